package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.time.Duration;
import java.util.List;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.SqlObserver;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.Backlog;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbFollowPlanner.RelayLogVerdict;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbQueries.Positions;
import org.haarbiter.agent.engine.mysql.prepare.UnloggedGtids;
import org.haarbiter.agent.engine.mysql.replication.ApplierErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.WritableSourceCheck;
import org.haarbiter.agent.engine.mysql.workarounds.ReaderEvictor;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts, awaits and stops the applier of MariaDB's group channel. It remembers the progress of a repoint, which may
 * take several attempts. Command thread only.
 */
final class MariadbApplier {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbApplier.class);

    private static final Duration WAIT_STEP = Duration.ofMillis(200);

    private static final Query<Stopped> STOP = MariadbQueries.POSITIONS
            .and(MariadbStatusReader.PROBE, Stopped::new)
            .after("STOP SLAVE");

    private record Stopped(Positions positions, SelectedRow probe) {}

    private final CommandRunner commands;
    private final ReaderEvictor evictor;
    private final SqlObserver observer;
    private final MariadbStatusReader statusReader;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbReceiver receiver;
    private final MariadbRelayLogRecovery relayRecovery;
    private final UnloggedGtids unloggedGtids;
    private final TableRebuildKiller tableRebuilds;
    private final WritableSourceCheck writableSource;

    /** The position at which the last attempt to apply everything ended. */
    private String stuckAt = "";

    /**
     * Tracks the applier across repoint attempts, because one attempt may be too short to detect a stall.
     */
    private ApplierStallDetector repointStallDetector = new ApplierStallDetector();

    /** True if the last {@link #stop} timed out, so that its statement may still be waiting. */
    private boolean stopPending;

    MariadbApplier(
            SqlComponents parts,
            MariadbStatusReader statusReader,
            MariadbWaitingCommits waitingCommits,
            MariadbReceiver receiver,
            MariadbRelayLogRecovery relayRecovery,
            UnloggedGtids unloggedGtids) {
        this.commands = parts.commands();
        this.evictor = parts.evictor();
        this.observer = parts.observer();
        this.statusReader = statusReader;
        this.waitingCommits = waitingCommits;
        this.receiver = receiver;
        this.relayRecovery = relayRecovery;
        this.unloggedGtids = unloggedGtids;
        this.tableRebuilds = new TableRebuildKiller(commands);
        this.writableSource = new WritableSourceCheck(parts.local(), MariadbQueries.IS_WRITABLE);
    }

    /**
     * Starts applying the relay logs from before a restart. Call it before the first command that may start replication
     * or that reads the server's position.
     */
    void recoverRelayLog(ServerProcess server, Deadline deadline) throws EngineException {
        if (!relayRecovery.isRecovered(server.instance())) {
            Positions positions = commands.run("reading the applied position", MariadbQueries.POSITIONS, deadline);
            relayRecovery.recover(commands, server.instance(), positions.union(), deadline);
        }
    }

    /**
     * Restarts a stopped applier on the existing relay log; true if anything was left to apply. A normal start would
     * discard the received transactions, including acknowledged ones.
     */
    boolean resumeRelayLog(ServerProcess server, Position applied, Deadline deadline) throws EngineException {
        String operation = "reading the received position";
        MariadbChannelStatus status = commands.run(operation, MariadbChannelStatus.QUERY, deadline);
        // A change of source empties the relay log and the file name, but Gtid_IO_Pos keeps its value until a thread
        // starts.
        if (!status.exists() || status.sourceLogFile().isEmpty() || applied.covers(status.received())) {
            return false;
        }
        // Later events go into a new relay log, as after a restart.
        commands.run("rotating the relay log", "FLUSH RELAY LOGS", deadline);
        relayRecovery.resume(commands, server.instance(), status, deadline);
        return true;
    }

    /** Gives the applier half the time for a relay log that {@link #resumeRelayLog} has resumed, and stops it again. */
    void finishResumedRelayLog(String operation, Deadline deadline) throws EngineException {
        // A long backlog is fetched again: the replica sends no acks meanwhile, and its position shows that loss.
        commands.run(
                operation,
                MariadbQueries.gtidWaitSql(
                        relayRecovery.received(), deadline.half().remaining()),
                deadline);
        stop(operation, deadline);
    }

    /** Records that the relay log is about to be discarded, with the applier stopped at these positions. */
    void onRelayLogDiscarded(Positions positions) {
        relayRecovery.onDropped(positions.union());
    }

    /** Waits until a candidate has applied everything up to the target, and disconnects readers that block it. */
    void awaitTarget(Positions positions, String target, Deadline deadline) throws EngineException {
        awaitApplied(positions, target, new ApplierStallDetector(), false, deadline, deadline);
    }

    /** Makes the next {@link #awaitAppliedOrStall} a first attempt, which never finds the applier stuck. */
    void forgetLastAttempt() {
        stuckAt = "";
    }

    /**
     * As {@link #awaitApplied}, for a replica whose next source has all those transactions. A replica that makes no
     * progress between two attempts is treated as stuck, for example on a partially received transaction. The new
     * source resends the remainder.
     *
     * @param newSource true if the source changes. Its commits may wait for this replica, so readers that block the
     *     applier are disconnected, and a table rebuild is not awaited
     * @throws EngineException if a part is unapplied, and {@link MariadbFollowPlanner#afterWait} keeps it
     */
    void awaitAppliedOrStall(
            FollowRequest request, Positions positions, String target, boolean newSource, Deadline deadline)
            throws EngineException {
        Deadline halfDeadline = deadline.half();
        try {
            Positions reached = awaitApplied(
                    positions, target, newSource ? repointStallDetector : null, newSource, halfDeadline, deadline);
            if (!hasApplied(reached, target) && !mayDiscard(request, Backlog.TABLE_REBUILD, deadline)) {
                throw new EngineException(
                        "the applier is rebuilding a table, and is interrupted only once the new source is writable");
            }
            repointStallDetector = new ApplierStallDetector();
            stuckAt = "";
        } catch (EngineException e) {
            Positions latest = commands.run("reading the applied position", MariadbQueries.POSITIONS, deadline);
            String progress = latest.replicated() + " of " + target;
            if (!mayDiscard(request, progress.equals(stuckAt) ? Backlog.STUCK : Backlog.PROGRESSING, deadline)) {
                stuckAt = progress;
                throw e;
            }
            LOG.warn("{}; discarding the remainder, which the source will resend", e.getMessage());
        }
    }

    private boolean mayDiscard(FollowRequest request, Backlog backlog, Deadline deadline) {
        return MariadbFollowPlanner.afterWait(request, backlog) == RelayLogVerdict.DISCARD_IF_SOURCE_WRITABLE
                && writableSource.passes(request, deadline);
    }

    /** True if a part of the relay log that the agent has recovered or resumed is unapplied. */
    boolean hasRecoveredBacklog(Positions positions) throws EngineException {
        return !hasApplied(positions, relayRecovery.received().toString());
    }

    /** The check for {@link RelayLogVerdict#DISCARD_IF_SOURCE_WRITABLE}. */
    void requireWritableSource(FollowRequest request, Deadline deadline) throws EngineException {
        if (!writableSource.passes(request, deadline)) {
            throw new EngineException(
                    "the rest of the relay log is discarded only once " + request.source() + " is writable");
        }
    }

    /**
     * Waits until the server has applied everything up to the position.
     *
     * @param positions as recently read
     * @param untilTableRebuild true to return early if the applier is rebuilding a table, which may take hours
     * @param waitDeadline when to stop waiting. A query that has begun by then has until {@code deadline}, because a
     *     timeout would end the session
     * @return the current positions
     */
    private Positions awaitApplied(
            Positions positions,
            String target,
            @Nullable ApplierStallDetector stallDetector,
            boolean untilTableRebuild,
            Deadline waitDeadline,
            Deadline deadline)
            throws EngineException {
        String operation = "applying everything up to " + target;
        boolean polled = false;
        boolean delayRemoved = false;
        while (true) {
            if (hasApplied(positions, target)) {
                if (delayRemoved) {
                    MariadbDelay.switchToGtid(commands, deadline);
                }
                return positions;
            }
            long remainingMillis = waitDeadline.remaining().toMillis();
            if (remainingMillis <= 0) {
                throw new EngineException(operation + ": timed out; applied so far: " + positions.replicated());
            }
            if (polled) {
                ReplicaStatus status = observer.queryReplication(operation, deadline);
                if (status.applierErrno() != 0) {
                    throw new EngineException(operation + ": error " + status.applierErrno() + ": "
                            + ApplierErrorTracker.summarize(status.applierError()));
                }
                if (status.semiSync().sourceEnabled()) {
                    // Otherwise the applier's commits wait forever for acks from a replica that already has them.
                    waitingCommits.disableOnReplica(operation, deadline);
                }
                MariadbGtidSet applied = positions.union();
                if (!delayRemoved && MariadbDelay.remove(commands, receiver, applied, parse(target), deadline)) {
                    delayRemoved = true;
                } else if (status.source() != null && !status.applierRunning()) {
                    throw new EngineException(operation
                            + ": the applier thread is stopped, so the relay log is lost; applied so far: "
                            + positions.replicated());
                }
                if (untilTableRebuild && !delayRemoved && tableRebuilds.isRebuilding(deadline)) {
                    return positions;
                }
                if (stallDetector != null && stallDetector.isStalled(positions.replicated(), System.nanoTime())) {
                    evictor.disconnectReaders(deadline);
                }
            }
            polled = true;
            Duration step = Duration.ofMillis(Math.min(WAIT_STEP.toMillis(), remainingMillis));
            positions = commands.run(
                    operation,
                    MariadbQueries.POSITIONS.after(
                            MariadbQueries.gtidWaitSql(parse(target).newest(), step)),
                    deadline.notBefore(waitDeadline.plus(WAIT_STEP)));
        }
    }

    /** The server's own earlier writes are only in the binary log state, which MASTER_GTID_WAIT ignores. */
    private boolean hasApplied(Positions positions, String target) throws EngineException {
        return unloggedGtids
                .position(positions.replicated(), positions.logged())
                .covers(parse(target));
    }

    /**
     * Briefly waits until a channel that uses file positions has applied its relay log. No GTID shows those
     * transactions, and reconfiguring the channel discards them. The only other server that has them may be the source,
     * which can fail. Transactions that are not applied in time are fetched again.
     */
    void awaitAppliedByFilePosition(String operation, Deadline deadline) throws EngineException {
        if (receiver.stop(operation, deadline) == null) {
            return;
        }
        MariadbChannelStatus status = commands.run(operation, MariadbChannelStatus.QUERY, deadline);
        commands.run(
                operation,
                MariadbQueries.filePositionWaitSql(status, deadline.half().remaining()),
                deadline);
    }

    /**
     * Stops both replication threads, so that the next start discards the relay log. The applier first finishes its
     * statement, so readers that block it are disconnected, and a table rebuild is killed.
     *
     * @return the final positions
     */
    Positions stop(String operation, Deadline deadline) throws EngineException {
        ResumableQuery stop = new ResumableQuery(STOP.sql());
        ApplierStallDetector stallDetector = new ApplierStallDetector();
        boolean killed = false;
        stopPending = true;
        while (true) {
            if (stallDetector.isStalled("", System.nanoTime())) {
                evictor.disconnectReaders(deadline);
            }
            try {
                Stopped stopped = STOP.parse(commands.tryRun(stop, deadline.atMost(WAIT_STEP)));
                stopPending = false;
                if (killed) {
                    // A statement that completes despite the kill is in the binary log, but may be missing from
                    // gtid_slave_pos.
                    skipWritesOfFormerIds(stopped.positions(), statusReader.onProbe(stopped.probe()), deadline);
                }
                return stopped.positions();
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                    throw commands.failure(operation, e);
                }
            }
            killed |= tableRebuilds.kill(deadline);
        }
    }

    /** Kills a table rebuild for which the {@link #stop} of an earlier command still waits. */
    void unblockPendingStop(Deadline deadline) throws EngineException {
        if (stopPending && commands.connection().isPending()) {
            tableRebuilds.kill(deadline);
        } else {
            stopPending = false;
        }
    }

    /**
     * Makes a stopped server continue after what it wrote with an earlier {@code server_id}.
     * {@code MASTER_DEMOTE_TO_SLAVE} skips only what has the current one.
     *
     * @param positions as recently read
     * @return true if there were such writes
     */
    boolean skipWritesOfFormerIds(Positions positions, ProbeResult probe, Deadline deadline) throws EngineException {
        MariadbGtidSet replicated = parse(positions.replicated());
        MariadbGtidSet start = positions.union().newest();
        MariadbGtidSet written = start.minus(replicated);
        if (written.equals(written.guaranteedPart(List.of(probe.serverId()), parse("")))) {
            return false;
        }
        commands.run(
                "skipping the server's own writes (all its replication connections must be stopped: STOP ALL SLAVES)",
                "SET GLOBAL gtid_slave_pos=" + SqlLiterals.quote(start.toString()),
                deadline);
        return true;
    }
}
