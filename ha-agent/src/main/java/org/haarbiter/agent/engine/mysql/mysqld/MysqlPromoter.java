package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.RESET_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_RECEIVER;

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
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.time.Deadline;

/** Makes a MySQL server the primary. Command thread only. */
final class MysqlPromoter {

    private final CommandRunner commands;
    private final FenceRunner fences;
    private final SqlObserver observer;
    private final SqlHousekeeper housekeeper;
    private final RunningEvents runningEvents;
    private final MysqlStatusReader statusReader;
    private final MysqlWaitingCommits waitingCommits;
    private final MysqlApplier applier;

    MysqlPromoter(
            SqlComponents parts,
            MysqlStatusReader statusReader,
            MysqlWaitingCommits waitingCommits,
            MysqlApplier applier) {
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.observer = parts.observer();
        this.housekeeper = parts.housekeeper();
        this.runningEvents = parts.runningEvents();
        this.statusReader = statusReader;
        this.waitingCommits = waitingCommits;
        this.applier = applier;
    }

    void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        if (request.requiredAcks() > 0) {
            statusReader.requireSourcePlugin("enabling writes with semi-sync", deadline);
        }
        ReplicaStatus status = observer.lastReplication();
        boolean hasReplicas = status != null && status.hasEnoughSyncReplicas(request.requiredAcks());
        if (!hasReplicas || !observer.hasApplied(request.targetPosition())) {
            applier.startLogAndAwaitApplied(
                    hasReplicas || waitingCommits.mayExist(deadline) ? SqlQueries.NO_OP : SqlQueries.NEW_BINARY_LOG,
                    request.targetPosition(),
                    deadline);
        }
        if (request.requiredAcks() == 0
                && statusReader.plugins().sourceLoaded()
                && (status == null || status.semiSync().sourceEnabled())) {
            waitingCommits.disableWhileFenced("disabling semi-sync", deadline);
        }
        statusReader.cancelledCommits().onPromoted(observer::mayHaveApplied);
        fences.requireLease(request, leaseValid, deadline);
        // Require acks after catching up, or the applier would wait forever for them, and before enabling writes, so
        // that no commit succeeds without them. A SET assigns its variables in order and stops at the first failure. A
        // drained source has nothing more to send, so clients need not wait the 5 to 25 ms for the receiver to stop.
        // The stop is in the same request, so that an agent crash cannot leave a writable server that still sends acks
        // to another.
        commands.run(
                "enabling writes",
                (request.requiredAcks() > 0 ? waitingCommits.requiredAcksSql(request.requiredAcks()) + ", " : "SET ")
                        + "GLOBAL super_read_only=0, GLOBAL read_only=0, GLOBAL offline_mode=0"
                        + (status != null && status.isReceiverStarted() ? ";" + STOP_RECEIVER : ""),
                deadline);
    }

    void removeOldSource(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "removing the old source";
        ReplicaStatus status = observer.queryReplication(operation, deadline);
        if (status.source() != null) {
            applier.stopDespiteBackup(operation, deadline);
            commands.run(operation, RESET_REPLICA, deadline);
        }
        if (statusReader.plugins().replicaLoaded() && status.semiSync().replicaEnabled()) {
            commands.run(
                    operation,
                    statusReader.plugins().translate("SET GLOBAL rpl_semi_sync_replica_enabled=0"),
                    deadline);
        }
        housekeeper.scheduleChannelRestart();
        EventScheduler.enable(commands, runningEvents, MysqlQueries.IS_LOCKED_FOR_BACKUP, deadline);
    }
}
