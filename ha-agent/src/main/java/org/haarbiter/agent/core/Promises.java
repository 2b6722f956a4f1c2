package org.haarbiter.agent.core;

import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Peering;
import org.haarbiter.words.Role;
import org.jspecify.annotations.Nullable;

/**
 * The leases that this agent grants its group's primary while no master answers the primary. Each lease is a promise. The masters
 * are told that a promise is running, and wait for its end before they are sure that the primary writes no more.
 */
final class Promises {
    private final Identity identity;
    private final AgentLimits limits;
    private final long longestMillis;
    private final long startNanos;
    private long rememberedEpoch;
    private long untilNanos = Long.MIN_VALUE;
    /** The time of the last granted request from a primary that takes writes. */
    private long askedNanos = Long.MIN_VALUE;

    /**
     * Creates the promises of a new agent.
     *
     * @param longestMillis the longest lease that a primary asks for, in ms
     * @param knownEpoch the newest epoch on disk; 0 if this agent never belonged to a group
     */
    Promises(Identity identity, AgentLimits limits, long longestMillis, long knownEpoch, long nowNanos) {
        this.identity = identity;
        this.limits = limits;
        this.longestMillis = longestMillis;
        this.startNanos = nowNanos;
        this.rememberedEpoch = knownEpoch;
        if (knownEpoch > 0) {
            // What an earlier process of this agent promised isn't known.
            promise(longestMillis, nowNanos);
        }
    }

    /** Records that the masters know this member already. If the state directory was lost, an earlier agent's promise may still run. */
    void memberBeforeStart() {
        if (rememberedEpoch == 0 && identity.agent() != null) {
            promise(longestMillis, startNanos);
        }
    }

    /** Records that this agent takes over from another agent of this member, whose promises aren't known. */
    void takenOver(long nowNanos) {
        if (rememberedEpoch > 0) {
            promise(longestMillis, nowNanos);
        }
    }

    private void promise(long leaseMillis, long nowNanos) {
        long end = nowNanos + AgentLimits.nanos(leaseMillis) * (1_000 + limits.driftPerMille()) / 1_000;
        untilNanos = Math.max(untilNanos, end);
    }

    void remembered(long epoch) {
        rememberedEpoch = Math.max(rememberedEpoch, epoch);
    }

    long rememberedEpoch() {
        return rememberedEpoch;
    }

    boolean running(long nowNanos) {
        return untilNanos != Long.MIN_VALUE && nowNanos < untilNanos;
    }

    /** The end of the newest promise; {@link Long#MAX_VALUE} if no promise is running. */
    long endNanos(long nowNanos) {
        return running(nowNanos) ? untilNanos : Long.MAX_VALUE;
    }

    /** The report to the masters about the group's agents. */
    Peering peering(@Nullable Goal goal, EpochStamp stamp, long nowNanos) {
        return new Peering(
                identity.agent(),
                goal != null && goal.role() == Role.PRIMARY ? goal.peers().names() : List.of(),
                rememberedEpoch,
                running(nowNanos),
                askedNanos == Long.MIN_VALUE ? -1 : Math.max(0, (nowNanos - askedNanos) / 1_000_000),
                stamp);
    }

    /**
     * Grants or refuses a peer's request for a lease.
     *
     * @param at tests whether the asking agent is known to be at a given host
     */
    PeerAnswer answer(PeerRequest request, Predicate<String> at, @Nullable Goal goal, long nowNanos) {
        long known = Math.max(rememberedEpoch, goal == null ? 0 : goal.epoch());
        String refusal = refusal(request, at, goal, known);
        if (refusal.isEmpty()) {
            promise(request.leaseMillis(), nowNanos);
            if (request.open()) {
                askedNanos = nowNanos;
            }
        }
        return new PeerAnswer(identity.member(), request.session(), request.round(), known, refusal.isEmpty(), refusal);
    }

    private String refusal(PeerRequest request, Predicate<String> at, @Nullable Goal goal, long known) {
        if (!request.group().equals(identity.group())) {
            return "it belongs to group " + identity.group() + ", not to " + request.group();
        }
        if (known == 0) {
            return "it was never part of the group, or has lost its state directory";
        }
        if (request.epoch() < known) {
            return "it knows epoch " + known + ", which is newer than " + request.epoch();
        }
        if (request.leaseMillis() > longestMillis) {
            return "it is asked for a permission of " + request.leaseMillis() + " ms (must be at most " + longestMillis
                    + ")";
        }
        if (goal != null && goal.source() != null && !at.test(goal.source().host())) {
            return "who asks isn't at the primary's address, " + goal.source().host();
        }
        boolean primary = goal != null
                && goal.epoch() >= request.epoch()
                && (goal.role() == Role.PRIMARY || goal.role() == Role.DRAINED);
        return primary ? "it is the primary of epoch " + known + " itself" : "";
    }
}
