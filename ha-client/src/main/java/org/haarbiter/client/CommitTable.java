package org.haarbiter.client;

import java.lang.System.Logger.Level;
import java.sql.SQLException;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Finds out whether a commit whose response was lost has succeeded. Each connection has one row in a table, and each of
 * its transactions writes a new number there before it commits. For one thread at a time.
 *
 * <p>The answer is read only after another write to that row has been acknowledged. That write waits for the
 * transaction's lock, so the transaction has ended if it ran on the same server. And in a lossless group every later
 * primary has that write, and so the same history before it. A replaced primary gives no answer, because no replica
 * acknowledges its writes.
 */
final class CommitTable {
    enum Outcome {
        COMMITTED,
        NOT_COMMITTED,
        UNKNOWN
    }

    private static final System.Logger LOG = System.getLogger(CommitTable.class.getName());

    /** Far longer than any wait for an answer, or any difference between the servers' clocks. */
    private static final String EXPIRED = "used < NOW() - INTERVAL 1 DAY";

    /** Each connection adds at most one row, so removing two keeps the table bounded. */
    private static final int REMOVALS_PER_CONNECTION = 2;

    /** The errors of a transaction that is read-only, or has locked other tables. */
    private static final Set<Integer> CANNOT_MARK = Set.of(1792, 1100);

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final String table;
    private final ClientSettings settings;
    private final GroupRouter router;
    private final String id = "x'" + UUID.randomUUID().toString().replace("-", "") + "'";
    private long sequence;
    private boolean hasRow;

    CommitTable(String table, ClientSettings settings, GroupRouter router) {
        this.table = table;
        this.settings = settings;
        this.router = router;
    }

    /** Throws unless the table is usable. The session must have no open transaction. */
    void verify(ServerConnection server) throws SQLException {
        try {
            server.queryValue("SELECT id, seq, checks, used FROM " + table + " LIMIT 0");
            if (!server.jdbc().getAutoCommit()) {
                server.jdbc().commit();
            }
        } catch (SQLException e) {
            throw describe(e);
        }
    }

    /** True for a missing table, column or privilege. */
    static boolean isUnusable(SQLException error) {
        return error.getSQLState() != null && error.getSQLState().startsWith("42");
    }

    SQLException describe(SQLException error) {
        String message = "Cannot use haCommitTable " + table + ": " + error.getMessage();
        return new SQLException(message, error.getSQLState(), error.getErrorCode(), error);
    }

    /** Writes the next number in the open transaction. Returns false if that cannot write to the table. */
    boolean mark(ServerConnection server) throws SQLException {
        sequence++;
        try {
            server.execute(upsert(sequence, 0, "seq = " + sequence));
            return true;
        } catch (SQLException e) {
            if (!CANNOT_MARK.contains(e.getErrorCode())) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Records that a marked transaction has committed. The first one has added a row, so it removes those of
     * connections that are gone.
     */
    void onCommitted(ServerConnection server) {
        boolean added = !hasRow;
        hasRow = true;
        try {
            for (int i = 0; added && i < REMOVALS_PER_CONNECTION; i++) {
                removeExpiredRow(server);
            }
        } catch (SQLException e) {
            LOG.log(Level.WARNING, "Cannot remove the expired rows of " + table + ": " + e.getMessage());
        }
    }

    private void removeExpiredRow(ServerConnection server) throws SQLException {
        try {
            // By key, because deleting a range would lock the gaps that transactions write to.
            String expired = server.queryValue("SELECT HEX(id) FROM " + table + " WHERE " + EXPIRED + " LIMIT 1");
            if (!expired.isEmpty()) {
                server.execute("DELETE FROM " + table + " WHERE id = x'" + expired + "' AND " + EXPIRED);
            }
        } finally {
            try {
                server.execute("COMMIT");
            } catch (SQLException e) {
                // It may have an open transaction that the application knows nothing of.
                server.abandon();
                LOG.log(Level.DEBUG, "Cannot end the removal from " + table, e);
            }
        }
    }

    /**
     * The outcome of the last marked transaction. Waits for up to {@code haWaitMillis}, and adds its last error to the
     * commit's.
     */
    Outcome resolve(SQLException commitError) {
        PrimaryConnector connector =
                new PrimaryConnector(settings, router, server -> server.jdbc().setAutoCommit(true));
        long deadline = connector.deadline();
        try {
            while (true) {
                ServerConnection server = connector.begin(true, deadline);
                try {
                    return ask(server, deadline);
                } catch (SQLException e) {
                    connector.discard();
                    if (System.nanoTime() - deadline >= 0) {
                        throw e;
                    }
                    LOG.log(Level.DEBUG, "Asking again for the outcome of a commit", e);
                } finally {
                    router.end(connector);
                }
                router.pause(router.current(), RETRY_NANOS);
            }
        } catch (SQLException e) {
            commitError.addSuppressed(e);
            return Outcome.UNKNOWN;
        } finally {
            connector.close(false);
        }
    }

    private Outcome ask(ServerConnection server, long deadline) throws SQLException {
        // Not a query timeout, whose KILL would make MariaDB report a write that no replica has.
        server.jdbc().setNetworkTimeout(Runnable::run, PrimaryConnector.millisUntil(deadline));
        server.execute(upsert(0, 1, "checks = checks + 1"));
        String stored = server.queryValue("SELECT seq FROM " + table + " WHERE id = " + id);
        if (stored.equals(Long.toString(sequence))) {
            hasRow = true;
            return Outcome.COMMITTED;
        }
        boolean deleted = stored.isEmpty() || (hasRow && stored.equals("0"));
        return router.isLossless() && !deleted ? Outcome.NOT_COMMITTED : Outcome.UNKNOWN;
    }

    private String upsert(long firstSequence, int firstChecks, String update) {
        return "INSERT INTO " + table + " (id, seq, checks) VALUES (" + id + ", " + firstSequence + ", " + firstChecks
                + ") ON DUPLICATE KEY UPDATE " + update;
    }
}
