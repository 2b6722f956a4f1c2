package org.haarbiter.agent.engine.mysql.workarounds;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a MariaDB server from issuing a GTID twice. Crash recovery and a rebuild discard its last transactions, and it would continue with
 * their sequence numbers. Its {@code server_id} belongs to the operator, so its next promotion skips those numbers instead.
 *
 * <p>Invariant: no GTID that the server has issued in its domain is more than {@link #MAX_DISCARDED} above both its position and the
 * recorded floor. Thread-safe.
 */
public final class GtidReuseGuard {
    private static final Logger LOG = LoggerFactory.getLogger(GtidReuseGuard.class);

    /**
     * Only the error log tells what crash recovery has discarded. With {@code innodb_flush_log_at_trx_commit=3} that is at most one
     * transaction of each session, and this is the highest {@code max_connections}.
     */
    private static final long MAX_DISCARDED = 100_000;

    private static final long QUERY_TIMEOUT_NANOS = 10_000_000_000L;

    /** No server can have this ID. */
    private static final String PLACEHOLDER_SERVER = "-0-";

    private static final String POSITIONS_SQL =
            "SELECT @@global.gtid_slave_pos, @@global.gtid_binlog_state, @@global.gtid_domain_id";

    private final Path file;

    /** Null if the server has never been writable or rebuilt. */
    private volatile @Nullable Usage usage;

    /**
     * The durable record.
     *
     * @param instance the server process whose next sequence number is known to be unused; empty if there is none
     * @param floor the highest sequence number that was skipped, or that the server had before a rebuild
     */
    private record Usage(String instance, long floor) {}

    /** Reads the record of a previous agent. */
    public GtidReuseGuard(Path stateDirectory) {
        this.file = stateDirectory.resolve("gtid-floor");
        try {
            List<String> lines = Files.readAllLines(file);
            usage = new Usage(lines.get(0), Long.parseLong(lines.get(1)));
        } catch (NoSuchFileException e) {
            LOG.debug("the server is not known to have issued GTIDs");
        } catch (IOException | NumberFormatException | IndexOutOfBoundsException e) {
            LOG.error("cannot read {}, so the next promotion skips from the server's position: {}", file, e.toString());
            usage = new Usage("", 0);
        }
    }

    /** Parses a position without the placeholder that {@link #skip} briefly puts into {@code gtid_slave_pos}. */
    public static MariadbGtidSet parsePosition(String text) {
        return MariadbGtidSet.parse(
                text.contains(PLACEHOLDER_SERVER)
                        ? gtids(text)
                                .filter(gtid -> !gtid.contains(PLACEHOLDER_SERVER))
                                .collect(Collectors.joining(","))
                        : text);
    }

    /**
     * The statement that removes a placeholder that a crash in {@link #skip} has left, with a semicolon; empty if there is none.
     *
     * @param positions a row that begins with {@code gtid_slave_pos} and {@code gtid_binlog_state}
     */
    public static String repairSql(QueryResult positions) {
        return positions.text(0, 0).contains(PLACEHOLDER_SERVER)
                ? "SET GLOBAL gtid_slave_pos=" + SqlLiterals.quote(newest(positions)) + ";"
                : "";
    }

    /** True if this server process must {@link #skip} before it accepts writes. */
    public boolean mustSkip(String instance) {
        Usage current = usage;
        return current != null && !current.instance().equals(instance);
    }

    /** Records that this server process may issue GTIDs. Only the server's first call writes to the disk. */
    public synchronized void onWritable(String instance) {
        if (usage == null) {
            storeOrWarn(new Usage(instance, 0));
        }
    }

    /** Records the position of a running server whose data is about to be replaced. */
    public synchronized void beforeRebuild(LocalServer local) throws EngineException {
        long deadline = System.nanoTime() + QUERY_TIMEOUT_NANOS;
        try (MysqlConnection session = local.openSession(deadline)) {
            store(new Usage(
                    "", highestSequence(session.run(POSITIONS_SQL, deadline).get(0))));
        } catch (IOException | MysqlException e) {
            throw new EngineException(
                    "recording the server's last GTID: " + e + "; this server's data is unchanged", e);
        }
    }

    /**
     * Raises the server's next sequence number above any that it may have issued. Replication must be stopped.
     *
     * <p>Setting {@code gtid_slave_pos} raises the counter, and setting it back does not lower it. Unlike {@code gtid_seq_no}, that needs no
     * further privilege, and logs no transaction, which would be errant if the promotion failed.
     */
    public synchronized void skip(CommandRunner commands, String instance, long deadline) throws EngineException {
        String operation = "skipping the sequence numbers of discarded transactions";
        QueryResult positions = commands.run(operation, POSITIONS_SQL, deadline).get(0);
        String domain = positions.text(0, 2);
        long floor = highestSequence(positions) + MAX_DISCARDED;
        String raised = Stream.concat(
                        gtids(newest(positions)).filter(gtid -> !gtid.startsWith(domain + "-")),
                        Stream.of(domain + PLACEHOLDER_SERVER + floor))
                .collect(Collectors.joining(","));
        try {
            commands.tryRun(
                    "SET GLOBAL gtid_slave_pos=" + SqlLiterals.quote(raised) + ", GLOBAL gtid_slave_pos="
                            + SqlLiterals.quote(newest(positions)),
                    deadline);
            LOG.info("the server's sequence numbers in domain {} continue after {}", domain, floor);
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REJECTED) {
                throw commands.failure(operation, e);
            }
            // For example, an unmanaged channel is running. That must not leave the group without a primary.
            LOG.warn("{}: {}; the server may reuse their GTIDs", operation, e.getMessage());
        }
        storeOrWarn(new Usage(instance, floor));
    }

    /** The higher of the floor and the server's last sequence number in its own domain. */
    private long highestSequence(QueryResult positions) {
        Usage current = usage;
        return gtids(newest(positions))
                .filter(gtid -> gtid.startsWith(positions.text(0, 2) + "-"))
                .mapToLong(gtid -> Long.parseLong(gtid.substring(gtid.lastIndexOf('-') + 1)))
                .reduce(current == null ? 0 : current.floor(), Math::max);
    }

    private static String newest(QueryResult positions) {
        return parsePosition(positions.text(0, 0) + "," + positions.text(0, 1))
                .newest()
                .toString();
    }

    private static Stream<String> gtids(String position) {
        return Arrays.stream(position.split(",", -1)).filter(gtid -> !gtid.isEmpty());
    }

    /** A full disk must not prevent a promotion. The record then lasts as long as this agent. */
    private void storeOrWarn(Usage newUsage) {
        try {
            store(newUsage);
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the server may reuse GTIDs after a crash of its host: {}", file, e.toString());
        }
    }

    private void store(Usage newUsage) throws IOException {
        usage = newUsage;
        Files.createDirectories(file.toAbsolutePath().resolveSibling(""));
        DurableFiles.replace(file, newUsage.instance() + "\n" + newUsage.floor() + "\n");
    }
}
