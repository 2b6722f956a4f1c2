package org.haarbiter.agent.engine.mysql.mariadb;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlHousekeeper;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.RunningEvents;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbQueries.Positions;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.time.Deadline;

/** Makes a MariaDB server the primary. Command thread only. */
final class MariadbPromoter {

    /** How long a stop of replication may take before the source is assumed to be unresponsive. */
    private static final Duration STOP_WAIT = Duration.ofMillis(20);

    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final SqlHousekeeper housekeeper;
    private final RunningEvents runningEvents;
    private final MariadbStatusReader statusReader;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbReceiver receiver;
    private final MariadbApplier applier;
    private final ServerIdReplacer serverIds;
    private final PrivilegedWriteGuard privilegedWrites;

    MariadbPromoter(
            SqlComponents parts,
            MariadbStatusReader statusReader,
            MariadbWaitingCommits waitingCommits,
            MariadbReceiver receiver,
            MariadbApplier applier,
            ServerIdReplacer serverIds,
            PrivilegedWriteGuard privilegedWrites) {
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.observer = parts.observer();
        this.housekeeper = parts.housekeeper();
        this.runningEvents = parts.runningEvents();
        this.statusReader = statusReader;
        this.waitingCommits = waitingCommits;
        this.receiver = receiver;
        this.applier = applier;
        this.serverIds = serverIds;
        this.privilegedWrites = privilegedWrites;
    }

    void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        MariadbWaitingCommits.requireAtMostOne(request.requiredAcks());
        boolean commitsWait = waitingCommits.keepForPromotion(request, deadline);
        String allowWrites = commitsWait
                ? MariadbQueries.ALLOW_WRITES + ";" + MariadbOfflineMode.DISABLE
                : MariadbQueries.ALLOW_WRITES;
        ReplicaStatus status = observer.lastReplication();
        waitingCommits.onPromoted();
        serverIds.prepareWrites(commands, local.process().instance(), request.writerId(), deadline);
        // A rotation would queue behind the waiting commits. Clients may have some if an earlier call enabled writes.
        boolean keepsLog = commitsWait
                || observer.isWritable()
                || (status != null && status.hasEnoughSyncReplicas(request.requiredAcks()));
        if (!keepsLog || !observer.hasApplied(request.targetPosition())) {
            Positions positions = commands.run(
                    "rotating the binary log",
                    MariadbQueries.POSITIONS.after(keepsLog ? SqlQueries.NO_OP : SqlQueries.NEW_BINARY_LOG),
                    deadline);
            applier.awaitTarget(positions, request.targetPosition(), deadline);
        }
        if (privilegedWrites.beforePromotion(local.process().instance(), deadline)) {
            housekeeper.wakeUp();
        }
        if (status != null && status.isReceiverStarted()) {
            enableWritesThenStop(request, allowWrites, leaseValid, deadline);
            return;
        }
        // Stop the applier first: its last transaction appears in the position just before the commit finishes, and
        // that commit would wait forever for an ack. Require acks before enabling writes, so that no commit succeeds
        // without them.
        commands.run(
                "setting required acks to " + request.requiredAcks(),
                (status == null || status.source() != null ? "STOP SLAVE;" : "")
                        + MariadbWaitingCommits.requiredAcksSql(request.requiredAcks()),
                deadline);
        fences.requireLease(request, leaseValid, deadline);
        commands.run("enabling writes", allowWrites, deadline);
    }

    /**
     * Enables writes, then stops replication: a drained source has nothing more to send, so clients need not wait for
     * the stop. Both go in one request, so that an agent crash cannot leave a writable server that still sends acks to
     * another.
     */
    private void enableWritesThenStop(
            PromoteRequest request, String allowWrites, BooleanSupplier leaseValid, Deadline deadline)
            throws EngineException {
        String operation = "enabling writes";
        fences.requireLease(request, leaseValid, deadline);
        try {
            commands.tryRun(
                    "STOP SLAVE SQL_THREAD;" + MariadbWaitingCommits.requiredAcksSql(request.requiredAcks()) + ";"
                            + allowWrites + ";STOP SLAVE",
                    deadline.atMost(STOP_WAIT));
            return;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
        }
        // The usual cause is an unresponsive source.
        receiver.stop(operation, deadline);
        if (!statusReader
                .onProbe(commands.run(operation, statusReader.probeQuery(), deadline))
                .writable()) {
            throw new EngineException(operation + ": the server is still read-only");
        }
    }

    void removeOldSource(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "removing the old source";
        ReplicaStatus status = observer.queryReplication(operation, deadline);
        if (status.source() != null) {
            commands.run(operation, "STOP SLAVE; RESET SLAVE ALL", deadline);
        }
        if (status.semiSync().replicaEnabled()) {
            commands.run(operation, "SET GLOBAL rpl_semi_sync_slave_enabled=0", deadline);
        }
        housekeeper.scheduleChannelRestart();
        EventScheduler.enable(commands, runningEvents, null, deadline);
    }
}
