package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_APPLIER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.isNotReplicaError;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.FenceRunner;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.replication.ApplierErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.MysqlChannels;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts, awaits and stops the applier of MySQL's group channel, for one command or rebuild at a time. */
final class MysqlApplier {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlApplier.class);

    private static final Duration STOP_TIMEOUT = Duration.ofMillis(100);
    private static final Duration WAIT_STEP = Duration.ofMillis(200);

    private final LocalServer local;
    private final CommandRunner commands;
    private final FenceRunner fences;
    private final ReaderEvictor evictor;
    private final SqlObserver observer;
    private final RelayLogFlusher relayLog;
    private final MysqlWaitingCommits waitingCommits;

    MysqlApplier(SqlComponents parts, MysqlWaitingCommits waitingCommits) {
        this.local = parts.local();
        this.commands = parts.commands();
        this.fences = parts.fences();
        this.evictor = parts.evictor();
        this.observer = parts.observer();
        this.relayLog = parts.relayLog();
        this.waitingCommits = waitingCommits;
    }

    void start(Deadline deadline) throws EngineException {
        try {
            commands.tryRun(START_APPLIER, deadline);
        } catch (MysqlException e) {
            if (MysqlFollowPlanner.isUnreadable(e.code())) {
                // The files stay until a primary can replace them, and the server's seal proves nothing.
                relayLog.distrust(deadline);
            } else if (!isNotReplicaError(e)) {
                throw commands.failure("starting the applier thread", e);
            }
        }
    }

    /**
     * Rotates the binary log and waits for the position in one request. On a busy host each extra request adds
     * scheduling delay for the server's and the agent's threads.
     */
    void startLogAndAwaitApplied(String startLogSql, String target, Deadline deadline) throws EngineException {
        if (target.isEmpty()) {
            commands.run("rotating the binary log", startLogSql, deadline);
            return;
        }
        String operation = "applying everything up to " + target;
        long startNanos = System.nanoTime();
        String missing = "";
        ApplierStallDetector stallDetector = new ApplierStallDetector();
        boolean polled = false;
        while (true) {
            long remainingMillis = deadline.remaining().toMillis();
            long stepMillis = Math.max(1, Math.min(WAIT_STEP.toMillis(), remainingMillis));
            MysqlQueries.GtidWait wait = commands.run(
                    operation,
                    MysqlQueries.awaitGtids(target, stepMillis).after(polled ? SqlQueries.NO_OP : startLogSql),
                    deadline.plus(WAIT_STEP));
            missing = polled ? missing : wait.missing();
            if (wait.reached()) {
                LOG.info(
                        "applied {} in {} ms",
                        missing.isEmpty() ? "no outstanding transactions" : missing,
                        (System.nanoTime() - startNanos) / 1_000_000);
                return;
            }
            ReplicaStatus status = observer.queryReplication(operation, deadline.plus(WAIT_STEP));
            // An earlier attempt may have killed the applier to remove its delay.
            if (status.applierErrno() != 0 && (polled || status.applierErrno() != MysqlQueries.APPLIER_KILLED)) {
                throw new EngineException(operation + ": error " + status.applierErrno() + ": "
                        + ApplierErrorTracker.summarize(status.applierError()));
            }
            if (!polled && status.semiSync().sourceEnabled()) {
                // Otherwise the applier's commits wait forever for acks from a replica that already has them.
                waitingCommits.disableWhileFenced(operation, deadline);
            }
            if (!polled && status.source() != null) {
                if (!status.applierRunning()) {
                    start(deadline);
                }
                MysqlDelay.remove(commands, this, status, deadline);
            }
            polled = true;
            if (deadline.hasPassed()) {
                throw new EngineException(operation + ": timed out");
            }
            if (stallDetector.isStalled(wait.missing(), System.nanoTime())) {
                evictor.disconnectReaders(deadline);
            }
        }
    }

    /**
     * Stops only the applier, and lets its workers finish their transactions. A client's lock may block those, so the
     * clients are disconnected after a second.
     */
    void stopEvictingReaders(String operation, Deadline deadline) throws EngineException {
        try {
            try {
                stopApplierThread(deadline.atMost(ApplierStallDetector.STALL_TIMEOUT));
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                    throw e;
                }
                evictor.disconnectReaders(deadline);
                stopApplierThread(deadline);
            }
        } catch (MysqlException e) {
            throw commands.failure(operation, e);
        }
    }

    /** Works also while a backup holds the instance lock. */
    private void stopApplierThread(Deadline deadline) throws EngineException, MysqlException {
        commands.connection().withSession(local.process(), deadline, session -> {
            new MysqlChannels().stopApplier(session, "", deadline);
            return session;
        });
    }

    /** As {@link #stop}, but also while a backup holds the instance lock. The backup continues. */
    void stopDespiteBackup(String operation, Deadline deadline) throws EngineException {
        stop(operation, deadline, attemptDeadline -> {
            try {
                commands.tryRunSlow(STOP_REPLICA, attemptDeadline);
            } catch (MysqlException e) {
                if (e.code() != MysqlException.LOCKED_FOR_BACKUP) {
                    throw e;
                }
                commands.run(operation, STOP_RECEIVER, deadline);
                stopApplierThread(attemptDeadline);
            }
        });
    }

    /**
     * Stops both replication threads. If the source failed while sending a transaction, the applier keeps its rows
     * locked and waits 60 s for the rest before it stops. Killing the workers rolls the partial transaction back
     * immediately. Only for a server that has applied everything it needs.
     */
    void stop(String operation, Deadline deadline) throws EngineException {
        stop(operation, deadline, attemptDeadline -> commands.tryRunSlow(STOP_REPLICA, attemptDeadline));
    }

    private interface StopAttempt {
        void run(Deadline deadline) throws EngineException, MysqlException;
    }

    private void stop(String operation, Deadline deadline, StopAttempt attempt) throws EngineException {
        try {
            attempt.run(deadline.atMost(STOP_TIMEOUT));
            return;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
        }
        ServerProcess server = local.process();
        List<String> workers = fences.queryOrNull(
                "listing the applier workers", server, MysqlQueries.APPLIER_WORKERS, Deadline.after(STOP_TIMEOUT));
        int killed = 0;
        if (workers != null) {
            for (String worker : workers) {
                if (fences.attempt(
                        "killing an applier worker", false, server, "KILL " + worker, Deadline.after(STOP_TIMEOUT))) {
                    killed++;
                }
            }
        }
        LOG.warn("the applier is slow to stop, as when it holds a partial transaction; killed {} workers", killed);
        try {
            attempt.run(deadline);
        } catch (MysqlException e) {
            throw killed > 0
                    ? commands.failure(operation, e)
                    : new EngineException(
                            operation
                                    + ": the applier holds row locks and waits 60 s for the rest of a partial transaction from the"
                                    + " failed source; to kill its workers, the agent's account needs: "
                                    + local.grantSql(),
                            e);
        }
    }
}
