package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Disconnects clients that block writes. A replica may be promoted while a session holds a lock on it, such as a
 * backup's {@code FLUSH TABLES WITH READ LOCK}. If no write succeeds after a promotion, the sessions that predate it
 * are killed.
 *
 * <p>{@link #onPromoted}, {@link #disconnectAll} and {@link #disconnectApplications} are thread-safe; the rest is
 * confined to the probe thread.
 */
public final class BlockedWriteResolver {
    private static final Logger LOG = LoggerFactory.getLogger(BlockedWriteResolver.class);
    private static final long POLL_NANOS = 1_000_000_000;

    /** The maximum number of sessions killed at once; the next probe kills the rest. */
    static final int MAX_KILL_BATCH = 1_000;

    /**
     * The accounts that may manage connections, as {@code 'user'@'host'}. MySQL's offline_mode spares the same
     * accounts.
     */
    private static final String ADMIN_ACCOUNTS_SQL = "SELECT DISTINCT GRANTEE FROM information_schema.USER_PRIVILEGES"
            + " WHERE PRIVILEGE_TYPE IN ('SUPER', 'CONNECTION_ADMIN', 'CONNECTION ADMIN')";

    private final MysqlSettings settings;
    private final String sessionsSql;

    private final AtomicInteger promotions = new AtomicInteger();

    /** The number of the promotion that the following fields describe. */
    private int trackedPromotion;

    /** True while no write is known to have succeeded since the promotion. */
    private boolean awaitingFirstWrite;

    private long promotedNanos;

    /** The server's position at the first probe after the promotion. */
    private @Nullable Position promotedPosition;

    private long probedNanos;

    /** The id of the newest connection soon after the promotion; 0 while it is unknown. */
    private long newestConnectionId;

    /**
     * Creates the resolver for one server.
     *
     * @param sessionsSql the query for the client sessions: {@code ID}, {@code USER}, {@code COMMAND}, {@code TIME}
     *     (seconds spent in that command) and {@code REMOTE} (1 unless the session uses the Unix socket)
     */
    public BlockedWriteResolver(MysqlSettings settings, String sessionsSql) {
        this.settings = settings;
        this.sessionsSql = sessionsSql;
    }

    /** Records that the server has become writable. */
    public void onPromoted() {
        promotions.incrementAndGet();
    }

    /** Checks a writable server for such a lock. */
    void check(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Position applied,
            ReplicaStatus status,
            Deadline deadline)
            throws MysqlException {
        if (trackedPromotion != promotions.get()) {
            trackedPromotion = promotions.get();
            awaitingFirstWrite = true;
            promotedPosition = applied;
            newestConnectionId = 0;
            promotedNanos = System.nanoTime();
        }
        // Delayed, because masters and clients are waiting for the result of the first probe.
        if (awaitingFirstWrite && System.nanoTime() - promotedNanos >= POLL_NANOS / 2) {
            unblockFirstWrite(connection, server, applied, status, deadline);
        }
    }

    private void unblockFirstWrite(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Position applied,
            ReplicaStatus status,
            Deadline deadline)
            throws MysqlException {
        long nowNanos = System.nanoTime();
        if (promotedPosition != null && !promotedPosition.covers(applied)) {
            awaitingFirstWrite = false;
        } else if (newestConnectionId == 0) {
            try (ReconnectingMysqlConnection newConnection = new ReconnectingMysqlConnection(settings)) {
                newConnection.open(server, deadline);
                newestConnectionId = newConnection.connectionId();
            }
            probedNanos = nowNanos;
        } else if (status.semiSync().waitingCommits() == 0 && nowNanos - probedNanos >= POLL_NANOS) {
            probedNanos = nowNanos;
            List<Long> oldSessions = findBlockingSessions(
                    connection.run(server, sessionsSql, deadline).get(0),
                    newestConnectionId,
                    (nowNanos - promotedNanos) / 1_000_000_000);
            killSessions(oldSessions, connection, server, deadline);
            if (!oldSessions.isEmpty()) {
                LOG.warn(
                        "no write has succeeded since the promotion: killed {} older sessions, one of which"
                                + " may hold a lock",
                        oldSessions.size());
            }
        }
    }

    /**
     * Kills all sessions except those of the agent and of replicas. Thread-safe.
     *
     * @return the number of sessions killed
     */
    int disconnectAll(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        return killSessions(connection, server, deadline, false, Set.of());
    }

    /** Kills client sessions, except those on the Unix socket. */
    int disconnectRemote(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        return killSessions(connection, server, deadline, true, Set.of());
    }

    /** As {@link #disconnectRemote}, but also exempts administrative accounts. Thread-safe. */
    public int disconnectApplications(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        Set<String> exemptUsers = adminUsers(connection, server, deadline);
        // A session has no user until its login is complete, and may turn out to be a replica's.
        exemptUsers.add("");
        return killSessions(connection, server, deadline, true, exemptUsers);
    }

    /** The user names of the administrative accounts, in a new set. */
    static Set<String> adminUsers(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        QueryResult accounts =
                connection.run(server, ADMIN_ACCOUNTS_SQL, deadline).get(0);
        Set<String> users = new HashSet<>();
        for (int i = 0; i < accounts.size(); i++) {
            String account = accounts.text(i, 0);
            users.add(account.substring(1, account.lastIndexOf("'@'")));
        }
        return users;
    }

    private int killSessions(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Deadline deadline,
            boolean remoteOnly,
            Set<String> exemptUsers)
            throws MysqlException {
        QueryResult sessions = connection.run(server, sessionsSql, deadline).get(0);
        List<Long> sessionIds = new ArrayList<>();
        for (int i = 0; i < sessions.size() && sessionIds.size() < MAX_KILL_BATCH; i++) {
            if (isClient(sessions, i)
                    && (!remoteOnly || sessions.number(i, "REMOTE", 0) == 1)
                    && !exemptUsers.contains(sessions.text(i, "USER"))) {
                sessionIds.add(sessions.number(i, "ID", Long.MAX_VALUE));
            }
        }
        killSessions(sessionIds, connection, server, deadline);
        return sessionIds.size();
    }

    private static void killSessions(
            List<Long> sessions, ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        for (long session : sessions) {
            try {
                connection.run(server, "KILL " + session, deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.REJECTED) {
                    throw e;
                }
                LOG.debug("session {} is already closed", session, e);
            }
        }
    }

    private boolean isClient(QueryResult sessions, int row) {
        String user = sessions.text(row, "USER");
        String command = sessions.text(row, "COMMAND");
        return !user.equals(settings.agent().user())
                && !user.equals(settings.replication().user())
                && !command.startsWith("Binlog Dump")
                // A killed session keeps waiting for an ack, but its client is gone.
                && !command.equals("Killed");
    }

    /**
     * The sessions from before the promotion, if another session's statement that began after it has run for a second;
     * otherwise none.
     *
     * @param elapsedSeconds the time since the promotion
     */
    private List<Long> findBlockingSessions(QueryResult sessions, long maxOldSessionId, long elapsedSeconds) {
        List<Long> slowSessions = new ArrayList<>();
        List<Long> oldSessions = new ArrayList<>();
        for (int i = 0; i < sessions.size(); i++) {
            if (!isClient(sessions, i)) {
                continue;
            }
            String command = sessions.text(i, "COMMAND");
            long time = sessions.number(i, "TIME", 0);
            long session = sessions.number(i, "ID", Long.MAX_VALUE);
            if (command.equals("Query") && time >= 1 && time <= elapsedSeconds) {
                slowSessions.add(session);
            }
            if (session <= maxOldSessionId && oldSessions.size() < MAX_KILL_BATCH) {
                oldSessions.add(session);
            }
        }
        if (slowSessions.size() == 1) {
            // A session does not wait for its own lock, and its write may only be slow.
            oldSessions.removeAll(slowSessions);
        }
        return slowSessions.isEmpty() ? List.of() : oldSessions;
    }
}
