package org.haarbiter.client;

import static org.haarbiter.client.SessionQueries.execute;
import static org.haarbiter.client.SessionQueries.queryValue;

import java.lang.System.Logger.Level;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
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
    private final String id = "x'" + UUID.randomUUID().toString().replace("-", "") + "'";
    private long sequence;
    private boolean hasRow;
    private boolean tracksCommits;

    private CommitTable(String name) {
        this.table = "`" + name.replace(".", "`.`") + "`";
    }

    /** The row of a session that is being borrowed. The first call verifies the table, and prepares the session. */
    static CommitTable of(RoutedSocket socket, DriverSession session) throws SQLException {
        CommitTable row = socket.commitTable;
        if (row != null && session.mayHaveBeenReset()) {
            row.tracksCommits = false;
        }
        if (row != null && (row.tracksCommits || !session.supportsStateTracking())) {
            return row;
        }
        // MySQL cannot begin to track in a transaction, which a pool's validation query may have opened.
        boolean idle = !session.isInTransaction();
        if (row == null) {
            String name = Objects.requireNonNull(socket.settings.commitTable);
            row = new CommitTable(name);
            row.verify(session.connection, name);
            if (idle && session.isInTransaction()) {
                execute(session.connection, "ROLLBACK");
            }
            socket.commitTable = row;
        }
        if (idle && session.supportsStateTracking()) {
            trackCommits(session.connection);
            row.tracksCommits = true;
        }
        return row;
    }

    private void verify(Connection connection, String name) throws SQLException {
        String engine;
        try {
            queryValue(connection, "SELECT id, seq, checks, used FROM " + table + " LIMIT 0");
            engine = queryValue(
                    connection,
                    "SELECT ENGINE FROM information_schema.TABLES WHERE TABLE_SCHEMA = '"
                            + name.replace(".", "' AND TABLE_NAME = '") + "'");
        } catch (SQLException e) {
            throw describe(e);
        }
        if (!engine.equalsIgnoreCase("InnoDB")) {
            // Its row would survive the rollback of a transaction.
            throw describe(ClientSettings.invalid("its engine must be InnoDB, got '" + engine + "'."));
        }
    }

    private static void trackCommits(Connection connection) throws SQLException {
        if (!queryValue(connection, "SELECT VERSION()").contains("MariaDB")) {
            execute(connection, "SET SESSION session_track_gtids = OWN_GTID");
            return;
        }
        String tracked = queryValue(connection, "SELECT @@session.session_track_system_variables");
        if (!tracked.equals("*") && !tracked.contains("last_gtid")) {
            execute(
                    connection,
                    "SET SESSION session_track_system_variables = 'last_gtid" + (tracked.isEmpty() ? "" : ",") + tracked
                            + "'");
        }
    }

    /** True if the server reports a change of the session's state whenever the session commits a write. */
    boolean tracksCommits() {
        return tracksCommits;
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
    boolean mark(Connection connection) throws SQLException {
        sequence++;
        try {
            execute(connection, upsert(sequence, 0, "seq = " + sequence));
            return true;
        } catch (SQLException e) {
            // After setReadOnly(true), Connector/J itself rejects the statement, although a procedure can still write.
            boolean rejectedByDriver = "S1009".equals(e.getSQLState()) && connection.isReadOnly();
            if (!rejectedByDriver && !CANNOT_MARK.contains(e.getErrorCode())) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Records that a marked transaction has committed. The first one has added a row, so it removes those of
     * connections that are gone.
     */
    void onCommitted(Connection connection, RoutedSocket socket) {
        boolean added = !hasRow;
        hasRow = true;
        try {
            for (int i = 0; added && i < REMOVALS_PER_CONNECTION; i++) {
                removeExpiredRow(connection, socket);
            }
        } catch (SQLException e) {
            LOG.log(Level.WARNING, "Cannot remove the expired rows of " + table + ": " + e.getMessage());
        }
    }

    private void removeExpiredRow(Connection connection, RoutedSocket socket) throws SQLException {
        try {
            // By key, because deleting a range would lock the gaps that transactions write to.
            String expired = queryValue(connection, "SELECT HEX(id) FROM " + table + " WHERE " + EXPIRED + " LIMIT 1");
            if (!expired.isEmpty()) {
                execute(connection, "DELETE FROM " + table + " WHERE id = x'" + expired + "' AND " + EXPIRED);
            }
        } finally {
            try {
                execute(connection, "COMMIT");
            } catch (SQLException e) {
                // It may have an open transaction that the application knows nothing of.
                socket.abandon();
                LOG.log(Level.DEBUG, "Cannot end the removal from " + table, e);
            }
        }
    }

    /**
     * The outcome of the last marked transaction. Waits for up to {@code haWaitMillis}, and adds its last error to the
     * commit's.
     */
    Outcome resolve(GroupAccess access, RoutedSocket lost, SQLException commitError) {
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(access.settings.waitMillis);
        GroupRouter router = access.router;
        SQLException failure = null;
        try {
            while (System.nanoTime() - deadline < 0) {
                PrimaryRoute route = router.current();
                if (route == null || router.admitsSocket(route)) {
                    // Not from the pool, which may have no connection left.
                    try (Connection connection = PrimaryConnector.openBefore(deadline, access.opener)) {
                        return ask(connection, lost, deadline);
                    } catch (SQLException e) {
                        failure = e;
                    }
                } else {
                    PromotionProbe.startOnce(access, route);
                }
                router.pause(route, RETRY_NANOS);
            }
        } catch (SQLException e) {
            failure = e;
        }
        if (failure != null) {
            commitError.addSuppressed(failure);
        }
        return Outcome.UNKNOWN;
    }

    private Outcome ask(Connection connection, RoutedSocket lost, long deadline) throws SQLException {
        // Not a query timeout, whose KILL would make MariaDB report a write that no replica has.
        connection.setNetworkTimeout(Runnable::run, PrimaryConnector.millisUntil(deadline));
        connection.setAutoCommit(true);
        // Without a route it may be a replica, to which a privileged account could write.
        if (!SessionQueries.isWritable(connection)) {
            throw new SQLException("The server that was asked for the outcome is read-only.", "08001");
        }
        execute(connection, upsert(0, 1, "checks = checks + 1"));
        String stored = queryValue(connection, "SELECT seq FROM " + table + " WHERE id = " + id);
        if (stored.equals(Long.toString(sequence))) {
            hasRow = true;
            return Outcome.COMMITTED;
        }
        boolean deleted = stored.isEmpty() || (hasRow && stored.equals("0"));
        RoutedSocket asked = RoutedSocket.of(connection);
        PrimaryRoute route = lost.router.current();
        // Another writable server has the transaction's history only if the masters have promoted it.
        boolean successor = asked != null
                && (asked.address.equals(lost.address) || (route != null && asked.leadsTo(route.primary)));
        return lost.router.isLossless() && successor && !deleted ? Outcome.NOT_COMMITTED : Outcome.UNKNOWN;
    }

    private String upsert(long firstSequence, int firstChecks, String update) {
        return "INSERT INTO " + table + " (id, seq, checks) VALUES (" + id + ", " + firstSequence + ", " + firstChecks
                + ") ON DUPLICATE KEY UPDATE " + update;
    }
}
