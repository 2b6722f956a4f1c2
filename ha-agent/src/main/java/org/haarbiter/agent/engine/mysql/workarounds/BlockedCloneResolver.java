package org.haarbiter.agent.engine.mysql.workarounds;

import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Unblocks a clone or backup of a primary. It can finish only between commits, commits wait for a semi-sync ack, and
 * the only replica that could send one may be the recipient. To break this deadlock, the waiting commits are released
 * after their clients are disconnected, so that no client sees them succeed. Use it only on the probe thread; otherwise
 * a probe could see semi-sync disabled.
 */
final class BlockedCloneResolver implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BlockedCloneResolver.class);
    private static final long POLL_NANOS = 1_000_000_000;

    /**
     * How long commits wait before their clients are disconnected. Most clones outlast a brief replica outage, which
     * must not disconnect clients. The recipient aborts a clone after 15 s.
     */
    private static final long GRACE_MILLIS = 5_000;

    private static final String ENABLE_SEMI_SYNC = "SET GLOBAL rpl_semi_sync_source_enabled=1";

    /** Counts the donor sessions of MySQL's clone plugin. */
    private static final String COUNT_CLONES =
            "SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_COMMAND='clone'";

    /** Counts the mariadb-backup sessions in their final phase, which block later commits. */
    private static final String COUNT_BACKUPS = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
            + " WHERE STATE LIKE 'Waiting for backup lock%' AND INFO LIKE 'BACKUP STAGE%'";

    /** Finds a session whose wait no kill can end. */
    private static final String KILLED_WAITER_SQL = "SELECT ID FROM information_schema.PROCESSLIST"
            + " WHERE COMMAND='Killed' AND STATE LIKE 'Waiting for semi-sync ACK%'";

    private final MysqlSettings settings;
    private final SqlDialect dialect;
    private final ConnectionReset connectionReset;
    private final AgentReplica agentReplica;
    private final BlockedWriteResolver writeResolver;
    private final SemiSyncDriftDetector driftDetector;

    /** The session whose lock blocks new commits while a clone finishes. */
    private final ReconnectingMysqlConnection lockConnection;

    /** True if the lock is held, or will be once the running commits have finished. */
    private boolean lockRequested;

    private boolean lockHeld;

    private SemiSyncPlugins plugins = SemiSyncPlugins.UNKNOWN;

    /** True while semi-sync may be disabled. It must be re-enabled before anything else is done. */
    private volatile boolean semiSyncDisabled;

    private long probedNanos = System.nanoTime() - POLL_NANOS;

    BlockedCloneResolver(
            MysqlSettings settings,
            SqlDialect dialect,
            ConnectionReset connectionReset,
            AgentReplica agentReplica,
            BlockedWriteResolver writeResolver,
            SemiSyncDriftDetector driftDetector) {
        this.settings = settings;
        this.dialect = dialect;
        this.connectionReset = connectionReset;
        this.agentReplica = agentReplica;
        this.writeResolver = writeResolver;
        this.driftDetector = driftDetector;
        this.lockConnection = new ReconnectingMysqlConnection(settings);
    }

    /**
     * Re-enables semi-sync if this class disabled it. Call it before each probe, which must never report that transient
     * state.
     */
    void restoreSemiSync(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        if (semiSyncDisabled) {
            enableSemiSync(connection, server, deadline);
        }
    }

    /**
     * Cancels the pending restore, because the required acks were set again or the server has restarted. Thread-safe.
     */
    void cancelRestore() {
        semiSyncDisabled = false;
    }

    /**
     * Evaluates a probe of a writable server, and releases waiting commits if they block a clone or backup.
     *
     * @param waitedMillis how long a commit has waited for an ack
     */
    void check(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            ReplicaStatus status,
            long waitedMillis,
            Deadline deadline)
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
                LOG.warn(
                        "commits that wait for a semi-sync ack block a replica's rebuild: disconnecting their clients");
                releaseCommits(connection, server, Deadline.atNanos(nowNanos + POLL_NANOS));
            }
        }
    }

    private void releaseCommits(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        try {
            if (dialect == SqlDialect.MYSQL) {
                releaseAllCommits(connection, server, deadline);
                return;
            }
            // Before the reset, so that it includes no commit of a client that connects afterwards.
            AgentReplica.LogPosition end = agentReplica.endOfLog(connection, server, deadline);
            // A client that is still connected would see its unacknowledged commit succeed.
            boolean reset = connectionReset.reset() >= 0;
            if (!reset
                    && !hasKilledWaiter(connection, server, deadline)
                    && (end == null || !agentReplica.mayConnect(deadline))) {
                // After KILL SOFT, only a fence would end the wait. A killed waiter needs that anyway.
                LOG.warn("cannot release the waiting commits: the agent can neither reset connections nor send an ack");
                return;
            }
            connection.run(server, MariadbOfflineMode.disconnectLocalSql(settings, end != null || !reset), deadline);
            if (reset) {
                writeResolver.disconnectRemote(connection, server, deadline);
            } else {
                // A hard kill of one session would complete its whole commit group, whose other clients are connected.
                connection.run(server, MariadbOfflineMode.DISCONNECT_REMOTE_CLIENTS, deadline);
            }
            if (hasKilledWaiter(connection, server, deadline)) {
                agentReplica.acknowledge(end, connection, server, deadline);
            }
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                throw e;
            }
            LOG.warn("cannot release the waiting commits: {}; retrying", e.getMessage());
        }
    }

    private static boolean hasKilledWaiter(
            ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) throws MysqlException {
        return !connection.run(server, KILLED_WAITER_SQL, deadline).get(0).isEmpty();
    }

    /**
     * Releases all commits that wait for an ack. MySQL can only release them all at once, and no new write may start
     * meanwhile. The statement that re-enables semi-sync is sent first, so that the server runs it even if the agent
     * exits.
     */
    private void releaseAllCommits(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        lockConnection.withSession(server, deadline, session -> {
            if (!lockRequested) {
                plugins = SemiSyncPlugins.of(
                        session.run(SemiSyncPlugins.SQL, deadline).get(0));
                session.run("SET SESSION lock_wait_timeout=60", deadline);
                lockRequested = true;
                session.send("FLUSH TABLES WITH READ LOCK;" + plugins.translate(ENABLE_SEMI_SYNC));
            }
            // If there are more sessions than one batch kills, the next probe continues.
            if (isLockBlocked(connection, server, session, deadline)
                    && writeResolver.disconnectAll(connection, server, deadline)
                            < BlockedWriteResolver.MAX_KILL_BATCH) {
                semiSyncDisabled = true;
                connection.run(server, plugins.translate("SET GLOBAL rpl_semi_sync_source_enabled=0"), deadline);
                session.await(deadline);
                lockHeld = true;
                enableSemiSync(connection, server, deadline);
            }
            return server;
        });
    }

    /**
     * True if waiting commits block the lock, so that new writes queue behind it. False if the lock is held, in which
     * case no commit needs to be released.
     */
    private boolean isLockBlocked(
            ReconnectingMysqlConnection connection, ServerProcess server, MysqlConnection session, Deadline deadline)
            throws MysqlException {
        String stateSql = "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID=" + session.connectionId();
        while (true) {
            try {
                session.await(Deadline.now());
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
            if (deadline.hasPassed()) {
                throw MysqlException.timeout("the server has not started to acquire the lock");
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private void enableSemiSync(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        connection.run(server, plugins.translate(ENABLE_SEMI_SYNC), deadline);
        semiSyncDisabled = false;
        // No client saw the released commits succeed.
        driftDetector.reset();
    }

    /** Releases the lock, so that new commits can start. A fenced server or a replica must not stay locked. */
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
