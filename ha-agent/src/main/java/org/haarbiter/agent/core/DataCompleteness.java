package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ReadEligibility;
import org.jspecify.annotations.Nullable;

/**
 * Tracks whether the server still has all data it ever acknowledged, and whether it has caught up with its primary.
 * Some engines discard received but unapplied transactions on a restart or when replication is stopped. Not
 * thread-safe.
 */
final class DataCompleteness {
    /**
     * Longer than a supervisor takes to start a killed server, and shorter than an operator takes to notice the kill
     * and restore a snapshot. The last probe may be too old to reveal that restore.
     */
    private static final long OWN_RESTART_NANOS = 60_000_000_000L;

    /** Precedes the marker of a process that has not {@link #caughtUp}. */
    private static final String BEHIND = "behind ";

    /** What the relay log that survived a restart shows about this process's data. */
    private enum RelayLogEvidence {
        /** The restart may have lost received data. */
        NONE,
        /** The server reported that its restart lost no received data, and it has only been a replica since. */
        INTACT,
        /**
         * The server has had a role other than replica, so its own earlier writes may be missing, or its data has been
         * proved complete since the restart. Lasts until the next restart.
         */
        IRRELEVANT
    }

    private final EngineCapabilities capabilities;
    private final String completeInstance;

    /** True if the previous agent saw {@link #completeInstance} catch up. */
    private final boolean caughtUpBefore;

    /**
     * The last known {@link Observation#relayLogGeneration}. A new agent knows the one with which the data was last
     * complete.
     */
    private String relayLogGeneration;

    private boolean neverAdopted;
    private boolean complete;

    /**
     * True if the server may have lost received data, so that a readable relay log does not show that it is complete.
     * Cleared once the server has caught up.
     */
    private boolean mustCatchUp;
    /**
     * True if this process was told to replicate while its data was incomplete. The engine first recovers the relay
     * log, which may still complete the data. It then resets that log, so the next process cannot reveal a loss.
     */
    private boolean followedIncomplete;

    private RelayLogEvidence relayLogEvidence = RelayLogEvidence.NONE;

    /**
     * The received position when the relay log came into doubt; empty once that is applied. A server does not fetch
     * again what it counts as received, so only its applier shows that those transactions are readable.
     */
    private String unverifiedPosition = "";

    /** True if the server has reached a barrier, and is complete once it has applied {@link #unverifiedPosition}. */
    private boolean barrierReached;

    /**
     * The first barrier for this process; null for none. Each goal brings a later one, which a receiver that lags
     * behind a busy primary would never reach.
     */
    private @Nullable String firstBarrier;

    private long firstBarrierEpoch;

    /** The leader may not see a second loss, so a barrier may predate it, and must not be kept. */
    private boolean lostSinceRestart;

    private boolean sourceChecked;

    /** See {@link #startConfirmed}. */
    private boolean startConfirmed;

    /** The last observation of a primary that this agent has killed, until the next process has shown its position. */
    private @Nullable Observation killedPrimary;

    private long ownRestartEndNanos;

    /** See {@link #lostMillis}. */
    private boolean keptAllAfterKill;

    private boolean goalSeen;
    private boolean observeGoalSeen;

    /**
     * This process's position when its data was last complete; empty while the data is complete, or if it never was.
     */
    private String missingPosition = "";

    /** True if the server was not receiving when {@link #missingPosition} was read. */
    private boolean missingIsFinal;

    /**
     * True if reaching {@link #missingPosition} proves that the server has everything again. Otherwise it needs a
     * barrier.
     */
    private boolean recoverable;

    /** True until the current process first responds. */
    private boolean awaitingFirstResponse = true;

    /**
     * True if the server has applied the position that the primary had when replication started. Until then the server
     * may report no lag although it has almost no data.
     */
    private boolean caughtUp;

    /** True if this process has been the writable primary, and has not been rebuilt since. */
    private boolean wasPrimary;

    /** The position that the server must apply to count as caught up; empty while unknown. */
    private String catchUpTarget = "";

    private long catchUpEpoch;

    /**
     * Creates the tracker of a new agent.
     *
     * @param knownEpoch the latest epoch accepted by a previous agent; 0 for none
     * @param marker the previous agent's {@link #marker}; empty for none
     */
    DataCompleteness(EngineCapabilities capabilities, long knownEpoch, String marker) {
        this.capabilities = capabilities;
        this.caughtUpBefore = !marker.startsWith(BEHIND);
        String[] words = marker.substring(caughtUpBefore ? 0 : BEHIND.length()).split(" ", 2);
        this.completeInstance = words[0];
        this.relayLogGeneration = words.length > 1 ? words[1] : "";
        this.neverAdopted = knownEpoch == 0;
        this.mustCatchUp = completeInstance.equals(AgentCore.LOST);
        // It is not yet known whether the server has restarted since the previous agent's last probe.
        this.complete = (capabilities.historySurvivesRestart() && !mustCatchUp) || knownEpoch == 0;
    }

    /** True if the server has all data it ever acknowledged. */
    boolean isComplete() {
        return complete;
    }

    /**
     * True if this server process has caught up with a primary, was promoted, was running before its member was
     * adopted, or {@linkplain #onKilled has all data of the one that this agent killed}. Until then a restart is
     * indistinguishable from a restore. Always true for a stream-fed member, because the stream replays what a restore
     * removes.
     */
    boolean startConfirmed() {
        return startConfirmed || capabilities.protocol().streamed();
    }

    /** What the server's restart has lost, as in {@link ObservedData#lostMillis}. */
    long lostMillis(Observation server) {
        return keptAllAfterKill ? 0 : server.data().lostMillis();
    }

    /** See {@link ReadEligibility#hasItsData}. */
    boolean hasItsData(Observation server) {
        return ReadEligibility.hasItsData(
                capabilities.protocol(), server.data().validity(), !startConfirmed(), server.replication());
    }

    /** True if the server has {@link #caughtUp}, or was the primary and has no successor to catch up with yet. */
    boolean isCaughtUp(Goal goal) {
        return caughtUp || (wasPrimary && goal.primaryPosition() == null);
    }

    /** The marker to persist for this member's next agent; empty to leave the stored marker unchanged. */
    String marker(@Nullable Observation server) {
        return mustCatchUp || followedIncomplete || !missingPosition.isEmpty()
                ? AgentCore.LOST
                : complete && startConfirmed() && !awaitingFirstResponse && server != null
                        ? (caughtUp ? "" : BEHIND) + (server.instance() + " " + relayLogGeneration).strip()
                        : "";
    }

    /**
     * Detects lost data. An operator or a command may stop replication in a way that discards unapplied transactions.
     *
     * @return true if the server has just lost some
     */
    boolean detectLoss(Observation before, Observation current) {
        boolean lost = compareReceived(before, current);
        // A loss is not detected on a writable server.
        lostSinceRestart |= lost || before.writable() || current.writable();
        return lost;
    }

    private boolean compareReceived(Observation before, Observation current) {
        if (!capabilities.protocol().gtidBased()
                || !before.instance().equals(current.instance())
                || before.writable()
                || current.writable()) {
            return false;
        }
        if (!awaitingFirstResponse && hasNewRelayLog(current)) {
            return true;
        }
        // The server may have acknowledged more than the last probe saw. Its relay log would restore that too, but
        // fetching up to that probe's position again does not.
        recoverable &= missingIsFinal || !current.receiving();
        if (current.received().equals(before.received())) {
            return false;
        }
        boolean lost = !covers(current.received(), before.received());
        barrierReached &= !lost;
        if (!missingPosition.isEmpty() && recoverable && covers(current.received(), missingPosition)) {
            complete = true;
            missingPosition = "";
        } else if (complete && lost) {
            complete = false;
            missingPosition = before.received();
            missingIsFinal = !before.receiving();
            recoverable = missingIsFinal || !current.receiving();
        } else if (lost) {
            recoverable = false;
        }
        return lost;
    }

    /** Records that the server process has changed. */
    void onRestart(long nowNanos) {
        killedPrimary = nowNanos <= ownRestartEndNanos ? killedPrimary : null;
        startConfirmed = false;
        keptAllAfterKill = false;
        resetCatchUp();
        complete &= capabilities.historySurvivesRestart();
        awaitingFirstResponse = true;
        mustCatchUp |= followedIncomplete || !missingPosition.isEmpty();
        missingPosition = "";
        relayLogEvidence = RelayLogEvidence.NONE;
        barrierReached = false;
        firstBarrier = null;
        lostSinceRestart = false;
    }

    /**
     * Records that this agent has killed the server. The next process has the same files if it appears within
     * {@link #OWN_RESTART_NANOS}, and has every commit that had begun by the last probe.
     */
    void onKilled(Observation last, long nowNanos) {
        boolean conclusive = capabilities.historySurvivesRestart()
                && capabilities.protocol().gtidBased()
                && startConfirmed
                && complete
                && last.source() == null
                && last.hasValidData()
                // A kill can then lose rows whose transactions are in the position.
                && !last.hasProblem(ProblemCode.UNSAFE_SERVER_SETTING);
        killedPrimary = conclusive ? last : null;
        ownRestartEndNanos = nowNanos + OWN_RESTART_NANOS;
    }

    private void compareWithKilledPrimary(Observation killed, Observation current) {
        killedPrimary = null;
        keptAllAfterKill = current.hasValidData()
                && current.serverId().equals(killed.serverId())
                && covers(current.applied(), killed.received())
                && covers(current.applied(), killed.ackStatus().waitingCommits());
        startConfirmed |= keptAllAfterKill;
    }

    /** Records that the masters made the server writable, which implies that they verified its data. */
    void onWritesEnabled() {
        startConfirmed = true;
        onProvedComplete();
    }

    /** The proof is independent of the relay log that survived the restart, so that log can no longer revoke it. */
    private void onProvedComplete() {
        complete = true;
        missingPosition = "";
        relayLogEvidence = RelayLogEvidence.IRRELEVANT;
    }

    /** Records that the masters do not know this member yet. They may adopt it before the next probe. */
    void onObserveGoal() {
        observeGoalSeen = true;
    }

    /** Records that the group was released. The next adoption is like the first. */
    void onReleased() {
        neverAdopted = true;
        observeGoalSeen = true;
    }

    /** Records that replication is being started, which resets the relay logs. */
    void onFollow() {
        recoverable &= missingIsFinal;
        followedIncomplete |= !complete && !capabilities.historySurvivesRestart();
    }

    /**
     * Processes a probe of a responsive server.
     *
     * @param goalIsCurrent false if the goal predates a restart or a loss, before which the server may have
     *     acknowledged more
     */
    void onObservation(Observation current, @Nullable Goal goal, boolean goalIsCurrent) {
        awaitingFirstResponse &= !current.fullResponse();
        if (!sourceChecked && current.fullResponse()) {
            sourceChecked = true;
            // In a group that was never adopted, it is unknown what a replica with a stopped receiver has discarded. An
            // empty replica has discarded nothing.
            boolean idleReplica = current.source() != null
                    && !current.receiving()
                    && !current.received().isEmpty();
            complete &= capabilities.historySurvivesRestart() || !idleReplica;
            complete |= current.instance().equals(completeInstance);
            startConfirmed |= current.instance().equals(completeInstance);
            // A replica that had caught up before this agent started keeps serving reads.
            caughtUp = caughtUpBefore && current.instance().equals(completeInstance);
        }
        if (!current.hasValidData()) {
            resetCatchUp();
        }
        Observation killed = killedPrimary;
        if (killed != null && current.fullResponse() && !current.instance().equals(killed.instance())) {
            compareWithKilledPrimary(killed, current);
        }
        if (hasNewRelayLog(current)) {
            onNewRelayLog(current);
        }
        if (!unverifiedPosition.isEmpty() && current.fullResponse()) {
            updateUnverified(current);
        }
        if (goal != null) {
            boolean atBarrier = reachesBarrier(current, goal, goalIsCurrent);
            confirmStart(current, goal);
            startConfirmed |= atBarrier;
            updateCaughtUp(current, goal);
            updateRelayLogEvidence(current, goal);
            barrierReached |= atBarrier && canApply(current);
        }
        if (barrierReached && unverifiedPosition.isEmpty() && canApply(current)) {
            onProvedComplete();
        }
        barrierReached &= !complete;
        mustCatchUp &= !complete;
        followedIncomplete &= !complete;
        missingPosition = complete ? "" : missingPosition;
    }

    private boolean reachesBarrier(Observation current, Goal goal, boolean goalIsCurrent) {
        String barrier = goalIsCurrent && goal.target() instanceof RoleGoal.Replica replica ? replica.barrier() : null;
        if (barrier == null || firstBarrier == null || lostSinceRestart || firstBarrierEpoch != goal.epoch()) {
            firstBarrier = barrier;
            firstBarrierEpoch = goal.epoch();
        }
        return barrier != null
                && firstBarrier != null
                && current.receiving()
                && (covers(current.received(), firstBarrier) || covers(current.received(), barrier));
    }

    /** A seal applies the relay log of an applier that an operator has stopped. */
    private static boolean canApply(Observation current) {
        return current.applying() || current.stoppedThreads().hasApplier();
    }

    private boolean hasNewRelayLog(Observation current) {
        return current.fullResponse() && !current.relayLogGeneration().equals(relayLogGeneration);
    }

    /** A replica acknowledges from its page cache, as in Kafka's KIP-966. Model rule: {@code REBOOT_IS_INCOMPLETE}. */
    private void onNewRelayLog(Observation current) {
        // A primary has its writes in its own log, which is on disk before any commit succeeds.
        boolean primary = current.source() == null || current.writable();
        boolean firstSight = neverAdopted
                && (!goalSeen || startConfirmed)
                && relayLogGeneration.isEmpty()
                && (current.receiving() || current.received().isEmpty());
        relayLogGeneration = current.relayLogGeneration();
        if (!primary && !firstSight) {
            complete = false;
            mustCatchUp = true;
            barrierReached = false;
            unverifiedPosition = current.received();
            recoverable = false;
        }
    }

    private void updateUnverified(Observation current) {
        if (!covers(current.received(), unverifiedPosition)) {
            unverifiedPosition = current.received();
        }
        // A delayed replica is never in the sync set.
        if (covers(current.applied(), unverifiedPosition) || current.checks().delayed()) {
            unverifiedPosition = "";
        }
    }

    private void confirmStart(Observation current, Goal goal) {
        // The masters send the primary goal only to the process that they promoted.
        boolean stillPrimary = !goalSeen && goal.role() == TargetRole.PRIMARY && current.writable();
        boolean notAdopted = neverAdopted && (goal.role() == TargetRole.OBSERVE || (!goalSeen && observeGoalSeen));
        if (stillPrimary || notAdopted) {
            startConfirmed = true;
        } else if (neverAdopted && !goalSeen && !startConfirmed) {
            // The masters know this member, so its state directory was lost, including any record of data lost in a
            // restart.
            boolean mayHaveRelayLog = current.source() != null && !relayLogGeneration.isEmpty();
            complete &= capabilities.historySurvivesRestart() && !mayHaveRelayLog;
            mustCatchUp |= mayHaveRelayLog;
        }
        goalSeen = true;
    }

    private void resetCatchUp() {
        caughtUp = false;
        wasPrimary = false;
        catchUpTarget = "";
    }

    private void updateCaughtUp(Observation current, Goal goal) {
        if (!current.hasValidData()) {
            return;
        }
        wasPrimary |= goal.role() == TargetRole.PRIMARY && current.writable();
        // No goal has the primary's position before the adoption, or in Redis Cluster.
        boolean observed = goal.role() == TargetRole.OBSERVE && goal.epoch() == 0;
        caughtUp |= (observed || capabilities.protocol().electsPrimary()) && current.receiving() && current.applying();
        if (caughtUp || goal.role() != TargetRole.REPLICA || goal.primaryPosition() == null) {
            return;
        }
        // A later primary may never reach the position of an earlier one.
        if (catchUpTarget.isEmpty() || catchUpEpoch != goal.epoch()) {
            catchUpTarget = goal.primaryPosition();
            catchUpEpoch = goal.epoch();
        }
        // Before its first write, a Redis primary's position is in the previous history, which a restarted replica has
        // forgotten.
        caughtUp = covers(current.applied(), catchUpTarget) || covers(current.applied(), goal.primaryPosition());
    }

    /**
     * Detects whether a restarted replica has recovered all data it had received, and thus all it ever acknowledged.
     */
    private void updateRelayLogEvidence(Observation current, Goal goal) {
        if (capabilities.historySurvivesRestart()
                || capabilities.protocol().resyncsAutomatically()
                || relayLogEvidence == RelayLogEvidence.IRRELEVANT) {
            return;
        }
        boolean replica = goal.role() == TargetRole.REPLICA || goal.role() == TargetRole.SEALED;
        boolean intact = replica && current.data().lostMillis() == 0 && !mustCatchUp;
        if (intact != (relayLogEvidence == RelayLogEvidence.INTACT)) {
            complete = intact;
        }
        relayLogEvidence =
                intact ? RelayLogEvidence.INTACT : replica ? RelayLogEvidence.NONE : RelayLogEvidence.IRRELEVANT;
    }

    private boolean covers(String position, String other) {
        return capabilities
                .protocol()
                .parse(position)
                .covers(capabilities.protocol().parse(other));
    }
}
