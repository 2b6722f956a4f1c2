package org.haarbiter.agent.core;

import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Role;
import org.jspecify.annotations.Nullable;

/** The steps that the engine was told to take, what they have done to the server, and which comes next. One thread. */
final class Steps {
    private final Traits traits;
    private final AgentLimits limits;
    private final Dialogue dialogue;
    private final WriteLease lease;
    private final Fences fences;
    private final History history;
    private final Acknowledgers acknowledgers;
    private final ClientEviction eviction;
    private final Drifts drifts = new Drifts();

    private Hold hold;
    private @Nullable Step running;
    private boolean fencing;

    /** A seal, fence or drain that has returned; it counts once an observation that began later confirms it. */
    private @Nullable Step unconfirmed;

    private long confirmableNanos;

    /** True if a partial response confirmed the fence or drain, and no response has included the server's position since. */
    private boolean fencedPositionStale;

    private @Nullable Step followed;

    private @Nullable Step last;
    private long retryNanos = Long.MIN_VALUE;
    private @Nullable Problem failure;

    /** When this agent itself opened writes; unlike {@link Hold#openedNanos} not when it found them open. */
    private long promotedNanos = Long.MIN_VALUE;

    private long rebuildNotBeforeNanos = Long.MIN_VALUE;

    /** The epoch of the newest rebuild. A rebuild that another epoch asks for needn't wait. */
    private long rebuiltEpoch;

    /** True if the server has been rebuilt since it last worked as a part of the group. */
    private boolean copied;

    /**
     * Starts without any step taken.
     *
     * @param leftOpen true if an earlier agent may have left the server open
     */
    Steps(
            Traits traits,
            AgentLimits limits,
            Dialogue dialogue,
            WriteLease lease,
            Fences fences,
            History history,
            ClientEviction eviction,
            boolean leftOpen) {
        this.traits = traits;
        this.limits = limits;
        this.dialogue = dialogue;
        this.lease = lease;
        this.fences = fences;
        this.history = history;
        this.eviction = eviction;
        this.acknowledgers = new Acknowledgers(dialogue);
        this.hold = Hold.first(leftOpen);
    }

    // What was done.

    Hold hold() {
        return hold;
    }

    /** True if the answer to a question of the given time shows the effect of opening the server. */
    boolean openingShows(long askedNanos) {
        return askedNanos > hold.openedNanos();
    }

    /** How many acknowledgements commits wait for, and will until the next answer. */
    int acknowledgersRequired(Observation server, long toldNanos) {
        return acknowledgers.required(server, hold.openEpoch() == 0 || openingShows(toldNanos), running);
    }

    /**
     * The fenced epoch to report to the masters; 0 for none. The leader takes the position in the same report as final, so a fence or
     * drain is reported only with a position that was read after it.
     */
    long reportedFencedEpoch() {
        return fencedPositionStale ? 0 : hold.fencedEpoch();
    }

    boolean fencing() {
        return fencing;
    }

    /** True if the server is being rebuilt, or is to be rebuilt. However good its position looks, an operator doesn't trust its data. */
    boolean rebuilding(@Nullable Goal wish) {
        return running instanceof Step.Rebuild || (wish != null && wish.role() == Role.REBUILT && !isCopied());
    }

    /** True if no step is under way, and the last step hasn't failed. */
    boolean rest() {
        return idle() && failure == null;
    }

    private boolean idle() {
        return running == null && !fencing && unconfirmed == null;
    }

    /** Why the last step failed; null where it didn't. */
    @Nullable
    Problem failure() {
        return failure != null ? failure : eviction.failure();
    }

    /** True if no readers may be sent to the server: it rejects them, or they would be disconnected. */
    boolean refusesReaders(Observation server) {
        return server.fitness().refusesReaders() || eviction.active();
    }

    /** The settings that somebody else has changed lately. */
    List<Problem> drifts(long nowNanos) {
        return drifts.problems(nowNanos);
    }

    // What was seen.

    /**
     * Takes an observation of a server that takes commands.
     *
     * @param began when the server was asked
     * @param shows the time up to which the effects of finished steps show in the observation
     */
    void seen(@Nullable Observation before, Observation now, @Nullable Goal wish, long began, long shows) {
        Step step = unconfirmed;
        // A seal is worth as much as the position that comes with it.
        boolean tells = step instanceof Step.Seal ? now.told() : now.answered();
        if (!tells
                && step != null
                && wish != null
                && (step.epoch() != wish.epoch() || (step instanceof Step.Seal && wish.role() == Role.REPLICA))) {
            // Nobody waits for this step any more, and the next one may be what makes the server answer.
            unconfirmed = null;
        }
        if (!now.answered()) {
            return;
        }
        boolean open = wish != null && hold.openEpoch() > 0 && hold.openEpoch() == wish.epoch();
        hold = hold.seen(now, began);
        // An order to open writes that had its lease may still be carried out after the fence.
        if (step != null && tells && shows >= confirmableNanos && !(running instanceof Step.Promote)) {
            unconfirmed = null;
            hold = hold.confirmed(step, now);
            fencedPositionStale = true;
        }
        fencedPositionStale &= !now.told();
        if (wish != null && before != null && idle() && before.instance().equals(now.instance())) {
            if (now.told() && hold.openEpoch() > 0 && hold.openEpoch() == wish.epoch()) {
                acknowledgers.noticeDrift(now, wish, began, drifts);
            }
            if (open && wish.role() == Role.PRIMARY && before.writable() && !now.writable()) {
                drifts.closed(began);
            }
            drifts.compare(before, now, wish, began);
        }
    }

    /** Records that the process has ended, so that no order to it counts any more. */
    void dead() {
        hold = hold.dead();
    }

    /** Forgets the earlier steps, since there is a new process, or a cluster that another agent spoke for. */
    void forget() {
        hold = hold.forgotten();
        followed = null;
        unconfirmed = null;
        last = null;
    }

    /**
     * Starts over as after a restart, since the agent that speaks for the cluster has changed. One agent doesn't know what another has
     * done to the cluster.
     */
    void speakerChanged() {
        hold = hold.closed();
        forget();
    }

    /** Takes a changed goal. A failure under the previous goal says nothing about the new goal. */
    void goalChanged(Goal wish) {
        retryNanos = Long.MIN_VALUE;
        failure = null;
        copied &= wish.role() != Role.REPLICA && wish.role() != Role.PRIMARY;
    }

    // What comes next.

    /** When a step may be taken again; {@link Long#MAX_VALUE} for none. */
    long retryNanos() {
        return retryNanos == Long.MIN_VALUE ? Long.MAX_VALUE : retryNanos;
    }

    /** As {@link AgentCore#next} says. */
    @Nullable
    Step next(Observation server, long toldNanos, @Nullable Goal wish, long nowNanos) {
        if (wish != null) {
            eviction.update(server, wish, nowNanos);
        }
        Step fence = fences.due(server, wish, hold, running, nowNanos);
        if (fence != null || fencing) {
            fences.closing(server, wish, hold, acknowledgersRequired(server, toldNanos));
        }
        if (fence != null) {
            if (fencing || waits(fence, nowNanos)) {
                return null;
            }
            fencing = true;
            return fence;
        }
        if (wish == null || !idle() || !Fences.takesCommands(server) || !dialogue.aboutThisProcess()) {
            return null;
        }
        Step step = wanted(server, toldNanos, wish, nowNanos);
        if (step == null || waits(step, nowNanos)) {
            running = eviction.start(server, wish, nowNanos);
            return running;
        }
        hold = hold.starting(step);
        if (step instanceof Step.Follow) {
            history.following();
        }
        running = step;
        return step;
    }

    /** As {@link AgentCore#fenceBeforeStop} says. */
    Step.@Nullable Fence beforeStop(Observation server, long toldNanos, @Nullable Goal wish, long nowNanos) {
        fences.closing(server, wish, hold, acknowledgersRequired(server, toldNanos));
        return fences.beforeStop(server, wish, hold, running, promotedNanos, nowNanos);
    }

    private boolean waits(Step step, long nowNanos) {
        return last != null && last.getClass() == step.getClass() && nowNanos < retryNanos;
    }

    private @Nullable Step wanted(Observation server, long toldNanos, Goal wish, long nowNanos) {
        return switch (wish.role()) {
            case OBSERVE -> null;
            // Whoever is fenced is sealed, too: what an older source still sends, and its own commits that still
            // wait, would part it from the new one after its position was compared.
            case FENCED, SEALED -> hold.sealedEpoch() == wish.epoch() ? null : new Step.Seal(wish.epoch());
            case REBUILT -> rebuildStep(server, wish, nowNanos);
            case PRIMARY -> primaryStep(server, toldNanos, wish, nowNanos);
            case DRAINED -> hold.fencedEpoch() == wish.epoch() ? null : new Step.Drain(wish.epoch());
            case KILLED -> new Step.Kill(wish.epoch());
            case REPLICA -> {
                Step.Follow follow = new Step.Follow(
                        wish.epoch(), new Following(Objects.requireNonNull(wish.source()), wish.acknowledges()));
                boolean there = followed instanceof Step.Follow before
                        && before.following().equals(follow.following())
                        && follows(server, wish)
                        && server.acknowledging() == wish.acknowledges()
                        && !server.writable();
                yield there ? null : follow;
            }
        };
    }

    /**
     * True if the server needs no further copy. No agent copies a cluster: an operator restores it, and its position tells when it is
     * whole.
     */
    private boolean isCopied() {
        return copied || traits.positionKind().streamed();
    }

    static boolean follows(Observation server, Goal wish) {
        return server.receiving() && Objects.equals(server.source(), wish.source());
    }

    /** False once a copy has begun to replace the server's data. A server whose log was reset still has its data. */
    private static boolean hasOwnData(Observation server) {
        return !server.rebuilding()
                || server.problems().stream().limit(1).anyMatch(state -> state.code() == ProblemCode.REBUILD_REQUIRED);
    }

    /**
     * The next step of a rebuild; null for none. The server is sealed first, so that its position is final, then rebuilt until a copy is
     * whole. Rows may be missing whatever its position says. An agent that restarts after the copy, but before the member joins, copies
     * once more.
     */
    private @Nullable Step rebuildStep(Observation server, Goal wish, long nowNanos) {
        if (!server.rebuilding() && hold.sealedEpoch() != wish.epoch()) {
            return new Step.Seal(wish.epoch());
        }
        Position received = traits.positionKind().parse(server.received());
        boolean whole = isCopied()
                && !server.rebuilding()
                && traits.positionKind().parse(wish.primaryPosition()).covers(received)
                && traits.positionKind().parse(server.applied()).covers(received)
                && received.reaches(traits.positionKind().parse(wish.upTo()));
        // A copy is newer than what the leader has heard of the primary yet.
        return whole || (rebuiltEpoch == wish.epoch() && nowNanos < rebuildNotBeforeNanos)
                ? null
                : new Step.Rebuild(
                        wish.epoch(),
                        Objects.requireNonNull(wish.source()),
                        wish.primaryPosition(),
                        hasOwnData(server));
    }

    private @Nullable Step primaryStep(Observation server, long toldNanos, Goal wish, long nowNanos) {
        boolean open = hold.openEpoch() == wish.epoch();
        if ((!open || openingShows(toldNanos)) && acknowledgers.fewerUntold(server, wish)) {
            return null;
        }
        if (!open) {
            if (server.writable() && wish.upTo().isEmpty() && server.acknowledgersRequired() == wish.acknowledgers()) {
                // A new agent beside an open primary, or the same primary under a new epoch: nothing has to move.
                opened(wish.epoch(), wish.acknowledgers(), nowNanos);
                hold = hold.settled(wish.epoch());
                return null;
            }
            return lease.allows(wish.epoch(), nowNanos)
                    ? new Step.Promote(wish.epoch(), new Promotion(wish.epoch(), wish.upTo(), wish.acknowledgers()))
                    : null;
        }
        if (!openingShows(toldNanos)) {
            return null;
        }
        if (server.acknowledgersRequired() != wish.acknowledgers()) {
            return new Step.RequireAcknowledgers(wish.epoch(), server.acknowledgersRequired(), wish.acknowledgers());
        }
        // Not at once: the first writes wait for followers to attach, and settling takes the server's time.
        boolean due = nowNanos >= hold.openedNanos() + AgentLimits.nanos(limits.retryMillis());
        return hold.settledEpoch() == wish.epoch() || !due ? null : new Step.Settle(wish.epoch());
    }

    private void opened(long epoch, int required, long nowNanos) {
        hold = hold.opened(epoch, nowNanos);
        acknowledgers.set(required, nowNanos);
        history.opened();
    }

    /**
     * A step has ended.
     *
     * @param problem a sentence where it failed; null where it succeeded
     * @param dead the server's process is known to have ended, or was never seen
     */
    void ended(Step step, @Nullable String problem, boolean dead, long nowNanos) {
        if (step instanceof Step.Fence) {
            fencing = false;
        } else {
            running = null;
        }
        if (step instanceof Step.DisconnectClients) {
            // It runs between the retries of other steps, and must not hide their failures or change their timing.
            eviction.ended(commandFailure(problem), nowNanos);
            return;
        }
        if (step instanceof Step.Promote) {
            confirmableNanos = nowNanos;
        }
        // Given again after a while if its effect doesn't show.
        last = step;
        retryNanos = nowNanos + AgentLimits.nanos(limits.retryMillis());
        if (step instanceof Step.Rebuild) {
            rebuildNotBeforeNanos = nowNanos + AgentLimits.nanos(limits.rebuildRetryMillis());
            rebuiltEpoch = step.epoch();
        }
        failure = commandFailure(problem);
        if (problem == null) {
            succeeded(step, dead, nowNanos);
        }
    }

    private static @Nullable Problem commandFailure(@Nullable String problem) {
        return problem == null
                ? null
                : Problem.warning(
                        ProblemCode.AGENT_COMMAND_FAILED,
                        "A command to the server failed: " + problem + ".",
                        "Fix the cause. The agent retries automatically.");
    }

    private void succeeded(Step step, boolean dead, long nowNanos) {
        if (step instanceof Step.Promote promote) {
            if (!dead) {
                promotedNanos = nowNanos;
                opened(promote.epoch(), promote.promotion().acknowledgers(), nowNanos);
            }
        } else if (step instanceof Step.RequireAcknowledgers required) {
            acknowledgers.set(required.acknowledgers(), nowNanos);
        } else if (step instanceof Step.Follow) {
            followed = step;
        } else if (step instanceof Step.Rebuild) {
            copied = true;
        } else if (step instanceof Step.Settle) {
            hold = hold.settled(step.epoch());
        } else if (step instanceof Step.Fence) {
            hold = hold.fenced(running instanceof Step.Promote);
            confirmLater(step, nowNanos);
        } else if (step instanceof Step.Drain) {
            hold = hold.closed();
            confirmLater(step, nowNanos);
        } else if (step instanceof Step.Seal) {
            confirmLater(step, nowNanos);
        }
    }

    private void confirmLater(Step step, long nowNanos) {
        // A fence is repeated until it is confirmed. Counted from each, a slow server's answers would all be too old.
        confirmableNanos = step.equals(unconfirmed) ? confirmableNanos : nowNanos;
        unconfirmed = step;
    }
}
