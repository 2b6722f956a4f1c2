package org.haarbiter.agent.engine.mysql.truncation;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/**
 * The transactions at the end of a crashed server's binary log that the primary is missing. For each of them, crash
 * recovery either undoes every effect once it is removed from the log, or InnoDB has committed it together with its
 * GTID.
 *
 * @param headerBytes the length of the file's header, up to the end of the format description event
 * @param offset where the first of the transactions begins
 * @param gtids the complete transactions; the file may end with an incomplete one
 */
record BinlogTail(long headerBytes, long offset, MysqlGtidSet gtids) {
    /** Each session has at most one waiting commit, so a much longer tail is committed. */
    private static final int MAX_TRANSACTIONS = 20_000;

    private static final String XA_START = "XA START ";

    /**
     * These statements change files or libraries that a rollback does not restore. A match in a name or comment only
     * costs a rebuild.
     */
    private static final Pattern EXTERNAL_DDL =
            Pattern.compile("(?i)(?<![a-z_])(DATABASE|SCHEMA|TABLESPACE|PLUGIN|COMPONENT)\\b");

    /** Before 8.0.30, recovery does not resolve XA transactions from the binary log. */
    private static final Pattern WITHOUT_XA_RECOVERY = Pattern.compile("8\\.0\\.[12]?\\d(\\D.*)?");

    /**
     * Finds the tail.
     *
     * @param primary every transaction that the primary has
     * @return null if the server closed the file, or the primary has all its transactions
     * @throws IOException if the file is unreadable or damaged, or removing the tail would not be safe; the message
     *     gives the reason
     */
    static @Nullable BinlogTail find(Path log, MysqlGtidSet primary) throws IOException {
        try (BinlogReader reader = BinlogReader.open(log)) {
            if (!reader.isInUse()) {
                return null;
            }
            long headerBytes = reader.end();
            boolean recoversXa =
                    !WITHOUT_XA_RECOVERY.matcher(reader.serverVersion()).matches();
            do {
                if (!reader.next()) {
                    return null;
                }
            } while (reader.type() != BinlogReader.GTID || primary.contains(reader.gtidSource(), reader.gtidNumber()));

            long offset = reader.start();
            Set<String> xaStarts = new HashSet<>();
            MysqlGtidSet gtids = readTail(reader, primary, recoversXa, xaStarts);
            if (!xaStarts.isEmpty()) {
                requireUnusedXids(log, offset, xaStarts);
            }
            return gtids.isEmpty() ? null : new BinlogTail(headerBytes, offset, gtids);
        } catch (IndexOutOfBoundsException | IllegalArgumentException e) {
            throw new IOException("an event is malformed (" + ErrorText.of(e) + ")", e);
        }
    }

    private static MysqlGtidSet readTail(
            BinlogReader reader, MysqlGtidSet primary, boolean recoversXa, Set<String> xaStarts) throws IOException {
        MysqlGtidSet gtids = MysqlGtidSet.parse("");
        int count = 0;
        do {
            if (reader.type() != BinlogReader.GTID) {
                throw new IOException("the event at " + reader.start() + " has type " + reader.type()
                        + " (expected a GTID without a tag)");
            }
            String gtid = reader.gtidSource() + ":" + reader.gtidNumber();
            if (primary.contains(reader.gtidSource(), reader.gtidNumber())) {
                throw new IOException("the primary has " + gtid + ", but is missing an earlier transaction");
            }
            if (++count > MAX_TRANSACTIONS) {
                throw new IOException("the primary is missing more than " + MAX_TRANSACTIONS + " transactions");
            }
            if (!readTransaction(reader, gtid, recoversXa, xaStarts)) {
                break;
            }
            gtids = gtids.union(MysqlGtidSet.parse(gtid));
        } while (reader.next());
        return gtids;
    }

    /** Reads up to the last event of a transaction. Returns false if the file ends first. */
    private static boolean readTransaction(BinlogReader reader, String gtid, boolean recoversXa, Set<String> xaStarts)
            throws IOException {
        if (!reader.next()) {
            return false;
        }
        // MySQL compresses a transaction as a whole, and only if it consists of row changes in transactional tables.
        boolean compressed = reader.type() == BinlogReader.COMPRESSED_TRANSACTION;
        if (!compressed && reader.type() != BinlogReader.QUERY) {
            throw unsupported(gtid, "is of an unknown kind");
        }
        String first = firstStatement(reader);
        if (first.equals("BEGIN")) {
            return compressed || readRows(reader, gtid, BinlogReader.XID);
        }
        if (recoversXa && first.startsWith(XA_START)) {
            xaStarts.add(first);
            return compressed || readRows(reader, gtid, BinlogReader.XA_PREPARE);
        }
        // Not XA ROLLBACK: recovery completes an interrupted rollback without recording its GTID.
        if (recoversXa && first.startsWith("XA COMMIT ")) {
            return true;
        }
        if (!compressed
                && reader.isAtomicDdl()
                && reader.isStatementComplete()
                && !EXTERNAL_DDL.matcher(first).find()) {
            return true;
        }
        throw unsupported(gtid, "is a statement that crash recovery cannot undo");
    }

    private static String firstStatement(BinlogReader reader) throws IOException {
        return reader.type() == BinlogReader.COMPRESSED_TRANSACTION
                ? reader.firstCompressedStatement()
                : reader.statement();
    }

    private static boolean readRows(BinlogReader reader, String gtid, int lastType) throws IOException {
        while (reader.next()) {
            if (reader.type() == lastType) {
                return true;
            }
            boolean allowed = switch (reader.type()) {
                case BinlogReader.TABLE_MAP,
                        BinlogReader.ROWS_QUERY,
                        BinlogReader.WRITE_ROWS,
                        BinlogReader.UPDATE_ROWS,
                        BinlogReader.PARTIAL_UPDATE_ROWS,
                        BinlogReader.DELETE_ROWS -> true;
                case BinlogReader.QUERY ->
                    reader.statement().startsWith("SAVEPOINT ")
                            || reader.statement().startsWith("XA END ");
                default -> false;
            };
            if (!allowed) {
                throw unsupported(gtid, "is not a row-based InnoDB transaction");
            }
        }
        return false;
    }

    /**
     * Recovery looks prepared XA transactions up by XID. It would commit a removed one if an earlier one had the same
     * XID.
     */
    private static void requireUnusedXids(Path log, long offset, Set<String> xaStarts) throws IOException {
        try (BinlogReader reader = BinlogReader.open(log)) {
            while (reader.next() && reader.start() < offset) {
                if ((reader.type() == BinlogReader.COMPRESSED_TRANSACTION || reader.type() == BinlogReader.QUERY)
                        && xaStarts.contains(firstStatement(reader).replaceFirst("^XA (COMMIT|ROLLBACK) ", XA_START))) {
                    throw new IOException(
                            "an XA transaction that the primary is missing may reuse the XID at " + reader.start());
                }
            }
        }
    }

    private static IOException unsupported(String gtid, String predicate) {
        return new IOException(gtid + " " + predicate);
    }
}
