package org.haarbiter.agent.engine.mysql;

import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ServerProcess;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets a copy of a primary's data finish. A copy ends only between commits, and commits wait for a replica. But the only replica
 * that could acknowledge them may be waiting for the copy. So the waiting commits are released after their clients are cut: no
 * client takes them for acknowledged. Use it on the thread that probes the server: otherwise a probe could find that commits wait
 * for no replica.
 */
final class BlockedCloneResolver implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BlockedCloneResolver.class);
    private static final long POLL_NANOS = 1_000_000_000;

    /**
     * The time that commits wait before their clients are cut. Most copies outlast the short loss of a replica, which must cut no
     * client. The recipient gives a copy up after 15 s.
     */
    private static final long GRACE_MILLIS = 5_000;

    private static final String ENABLE_SEMI_SYNC = "SET GLOBAL rpl_semi_sync_source_enabled=1";

    /** The query that counts the sessions that take a copy by MySQL's clone plugin. */
    private static final String COUNT_CLONES =
            "SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_COMMAND='clone'";

    /** The query that counts mariadb-backup sessions at the end of their copy, for which later commits wait. */
    private static final String COUNT_BACKUPS = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
            + " WHERE STATE LIKE 'Waiting for backup lock%' AND INFO LIKE 'BACKUP STAGE%'";

    private final SqlDialect dialect;
    private final ConnectionReset connectionReset;
    private final BlockedWriteResolver writeResolver;
    private final SemiSyncDriftDetector driftDetector;

    /** The session whose lock keeps new commits from beginning while a clone ends. */
    private final ReconnectingMysqlConnection lockConnection;

    /** True if the lock is held, or will be once the commits under way have ended. */
    private boolean lockRequested;

    private boolean lockHeld;

    /** True while commits may be waiting for no replica; this must be ended before anything else. */
    private volatile boolean semiSyncDisabled;

    private long probedNanos = System.nanoTime() - POLL_NANOS;

    BlockedCloneResolver(
            MysqlSettings settings,
            SqlDialect dialect,
            ConnectionReset connectionReset,
            BlockedWriteResolver writeResolver,
            SemiSyncDriftDetector driftDetector) {
        this.dialect = dialect;
        this.connectionReset = connectionReset;
        this.writeResolver = writeResolver;
        this.driftDetector = driftDetector;
        this.lockConnection = new ReconnectingMysqlConnection(settings);
    }

    /**
     * Turns waiting for replicas on again if this class had turned it off. Call it before each probe, which must never report that brief
     * state.
     */
    void restoreSemiSync(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        if (semiSyncDisabled) {
            enableSemiSync(connection, server, deadline);
        }
    }

    /**
     * Drops the pending restore, because the number of required acknowledgements was set anew or the server is another process. Any
     * thread.
     */
    void cancelRestore() {
        semiSyncDisabled = false;
    }

    /**
     * Takes in a probe of a server that takes writes, and releases commits if they block a copy.
     *
     * @param waitedMillis how long a commit has waited for a replica
     */
    void check(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            ReplicaStatus status,
            long waitedMillis,
            long deadline)
            throws MysqlException {
        long nowNanos = System.nanoTime();
        if (status.semiSync().syncReplicas() >= status.semiSync().requiredAcks()) {
            releaseLock();
        } else if ((lockRequested || waitedMillis >= GRACE_MILLIS) && nowNanos - probedNanos >= POLL_NANOS) {
            probedNanos = nowNanos;
            boolean cloning = connection
                            .run(server, dialect == SqlDialect.MARIADB ? COUNT_BACKUPS : COUNT_CLONES, deadline)
                            .get(0)
                            .number(0, "COUNT(*)", 0)
                    > 0;
            if (!cloning) {
                releaseLock();
            } else if (!lockHeld) {
                LOG.warn("a replica's copy can't end while commits wait for a replica: their clients are cut");
                releaseCommits(connection, server, nowNanos + POLL_NANOS);
            }
        }
    }

    private void releaseCommits(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        try {
            if (dialect == SqlDialect.MYSQL) {
                releaseAllCommits(connection, server, deadline);
            } else if (connectionReset.reset() >= 0) {
                // A client whose connection is still there would hear that its commit is safe.
                writeResolver.disconnectRemote(connection, server, deadline);
            }
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                throw e;
            }
            LOG.warn("letting them go: {}; trying again", e.getMessage());
        }
    }

    /**
     * Releases all commits that wait for a replica: MySQL can release them only all together, and new changes mustn't begin meanwhile.
     * The statement that makes commits wait again is sent first, so the server runs it even if this agent ends.
     */
    private void releaseAllCommits(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        lockConnection.withSession(server, deadline, session -> {
            if (!lockRequested) {
                session.run("SET SESSION lock_wait_timeout=60", deadline);
                lockRequested = true;
                session.send("FLUSH TABLES WITH READ LOCK;" + ENABLE_SEMI_SYNC);
            }
            // Where more are connected than are cut at once, the next look goes on.
            if (isLockBlocked(connection, server, session, deadline)
                    && writeResolver.disconnectAll(connection, server, deadline)
                            < BlockedWriteResolver.MAX_KILL_BATCH) {
                semiSyncDisabled = true;
                connection.run(server, "SET GLOBAL rpl_semi_sync_source_enabled=0", deadline);
                session.await(deadline);
                lockHeld = true;
                enableSemiSync(connection, server, deadline);
            }
            return server;
        });
    }

    /**
     * True if commits hold up the lock, so that new changes wait behind it. False if the lock is held: no commit needs to be released
     * then.
     */
    private boolean isLockBlocked(
            ReconnectingMysqlConnection connection, ServerProcess server, MysqlConnection session, long deadline)
            throws MysqlException {
        String stateSql = "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID=" + session.connectionId();
        while (true) {
            try {
                session.await(System.nanoTime());
                lockHeld = true;
                return false;
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT) {
                    lockRequested = false;
                    throw e;
                }
            }
            QueryResult result = connection.run(server, stateSql, deadline).get(0);
            if (!result.isEmpty() && result.text(0, 0).startsWith("Waiting for")) {
                return true;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw MysqlException.timeout("the server hasn't begun to lock");
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private void enableSemiSync(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        connection.run(server, ENABLE_SEMI_SYNC, deadline);
        semiSyncDisabled = false;
        // Nobody has heard that what was let go is safe.
        driftDetector.reset();
    }

    /** Releases the lock, so that new commits may begin. A server that is fenced or follows a source must not stay locked. */
    void releaseLock() {
        if (lockRequested) {
            lockRequested = false;
            lockHeld = false;
            lockConnection.close();
        }
    }

    @Override
    public void close() {
        lockConnection.close();
    }
}
