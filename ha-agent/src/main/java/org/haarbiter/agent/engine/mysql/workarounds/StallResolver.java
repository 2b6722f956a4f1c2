package org.haarbiter.agent.engine.mysql.workarounds;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Applies the workarounds for the known ways in which a primary stalls. For the probe thread, except for
 * {@link #onPromoted}, {@link #onRequiredAcksSet}, {@link #markLeaderContact} and {@link #close}.
 */
public final class StallResolver implements AutoCloseable {
    private final LocalServer local;
    private final SemiSyncDriftDetector driftDetector;
    private final BlockedWriteResolver writeResolver;
    private final AgentReplica agentReplica;
    private final BlockedCloneResolver cloneResolver;
    private final GlobalLockDetector lockDetector;
    private final DeadDumpThreadKiller dumpThreadKiller;

    /** Resolves a stuck binary log dump thread; null for MySQL, which does not have that bug. */
    private final @Nullable StuckDumpThreadResolver dumpThreadResolver;

    /** Null for MySQL, where no kill ends the wait for an ack. */
    private final @Nullable StalledCommitGuard commitGuard;

    public StallResolver(LocalServer local, BlockedWriteResolver writeResolver, SemiSyncDriftDetector driftDetector) {
        this.local = local;
        this.driftDetector = driftDetector;
        this.writeResolver = writeResolver;
        this.agentReplica = new AgentReplica(local);
        this.cloneResolver = new BlockedCloneResolver(
                local.settings(), local.dialect(), local.connectionReset(), agentReplica, writeResolver, driftDetector);
        this.lockDetector = new GlobalLockDetector(local.dialect().globalLockSql());
        this.dumpThreadKiller = new DeadDumpThreadKiller(local);
        this.dumpThreadResolver =
                local.dialect() == SqlDialect.MARIADB ? new StuckDumpThreadResolver(agentReplica) : null;
        this.commitGuard = local.dialect() == SqlDialect.MARIADB
                ? new StalledCommitGuard(
                        local.connectionReset(), agentReplica, local.settings().timeouts())
                : null;
    }

    /** Only for MariaDB. */
    public AgentReplica agentReplica() {
        return agentReplica;
    }

    /** True if the stalled commits of a writable server include one whose wait not even a shutdown ends. */
    public boolean hasKilledWaiter() {
        return commitGuard != null && commitGuard.hasKilledWaiter();
    }

    /** See {@link org.haarbiter.agent.engine.Engine#markLeaderContact}. */
    public void markLeaderContact(Duration validity) {
        if (commitGuard != null) {
            commitGuard.markLeaderContact(validity);
        }
    }

    /** Starts watching for the first write after a promotion. */
    public void onPromoted() {
        writeResolver.onPromoted();
    }

    /** Records that this agent has just set the required acks. */
    public void onRequiredAcksSet() {
        driftDetector.reset();
        cloneResolver.cancelRestore();
    }

    /**
     * Enables semi-sync again if a workaround has left it disabled. Call it before each query of the replication
     * status.
     */
    public void restoreSemiSync(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        cloneResolver.restoreSemiSync(connection, server, deadline);
    }

    /**
     * Keeps a query timeout from completing the stalled commits of a writable server. That is a race with the client,
     * so call it before any statement that may wait. The parameters are those of {@link #onWritable}.
     */
    public void guardCommits(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            ReplicaStatus status,
            long waitingMillis,
            Deadline deadline)
            throws MysqlException {
        if (commitGuard != null && local.isAdopted()) {
            commitGuard.check(connection, server, status.semiSync(), waitingMillis, deadline);
        }
    }

    /**
     * Detects stalls of a writable server, and resolves them if the server is adopted.
     *
     * @param waitingMillis how long a commit has been waiting for an acknowledgement
     * @param problems receives the stalls that were detected
     */
    public void onWritable(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Position applied,
            ReplicaStatus status,
            long waitingMillis,
            List<Problem> problems,
            Deadline deadline)
            throws MysqlException {
        if (local.isAdopted()) {
            writeResolver.check(connection, server, applied, status, deadline);
            cloneResolver.check(connection, server, status, waitingMillis, deadline);
            dumpThreadKiller.check(connection, server, status, deadline);
        }
        lockDetector.check(connection, server, applied, status.semiSync().waitingCommits() > 0, deadline);
        ProblemCollector.addIfAny(problems, lockDetector.problem());
        if (dumpThreadResolver != null && local.isAdopted()) {
            dumpThreadResolver.check(connection, server, status, deadline);
            ProblemCollector.addIfAny(problems, dumpThreadResolver.problem());
        }
    }

    /** Releases the lock that a workaround may hold on a server that is no longer writable. */
    public void onReadOnly() {
        cloneResolver.releaseLock();
        if (commitGuard != null) {
            commitGuard.onReadOnly();
        }
    }

    @Override
    public void close() {
        cloneResolver.close();
    }
}
