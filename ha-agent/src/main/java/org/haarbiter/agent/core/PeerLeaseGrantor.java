package org.haarbiter.agent.core;

import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.jspecify.annotations.Nullable;

/**
 * Grants peer leases to the group's primary while no master responds to it. An active grant is reported to the masters,
 * which wait for it to expire before they consider the primary fenced.
 */
final class PeerLeaseGrantor {
    private final MemberIdentity identity;
    private final AgentTimeouts timeouts;
    private final long maxLeaseMillis;
    private final long startNanos;
    private long persistedEpoch;
    private long grantEndNanos = Long.MIN_VALUE;
    /** The time of the last granted request from a writable primary. */
    private long requestedNanos = Long.MIN_VALUE;

    /**
     * Creates the grantor of a new agent.
     *
     * @param maxLeaseMillis the longest lease that a primary may request, in ms
     * @param knownEpoch the latest persisted epoch; 0 if this agent never belonged to a group
     */
    PeerLeaseGrantor(
            MemberIdentity identity, AgentTimeouts timeouts, long maxLeaseMillis, long knownEpoch, long nowNanos) {
        this.identity = identity;
        this.timeouts = timeouts;
        this.maxLeaseMillis = maxLeaseMillis;
        this.startNanos = nowNanos;
        this.persistedEpoch = knownEpoch;
        if (knownEpoch > 0) {
            // The previous agent's grants are unknown, so assume the longest. Model rule: RESTART_ASSUMES_GRANT.
            grant(maxLeaseMillis, nowNanos);
        }
    }

    /**
     * Records that the masters already know this member. If the state directory was lost, a previous agent's grant may
     * still be active.
     */
    void assumeEarlierGrant() {
        if (persistedEpoch == 0 && identity.agent() != null) {
            grant(maxLeaseMillis, startNanos);
        }
    }

    /** Records that this agent takes over from another agent of this member, whose grants are unknown. */
    void onTakeover(long nowNanos) {
        if (persistedEpoch > 0) {
            grant(maxLeaseMillis, nowNanos);
        }
    }

    private void grant(long leaseMillis, long nowNanos) {
        long end = nowNanos + AgentTimeouts.nanos(leaseMillis) * (1_000 + timeouts.maxClockDriftPerMille()) / 1_000;
        grantEndNanos = Math.max(grantEndNanos, end);
    }

    void onEpochPersisted(long epoch) {
        persistedEpoch = Math.max(persistedEpoch, epoch);
    }

    long persistedEpoch() {
        return persistedEpoch;
    }

    boolean hasActiveGrant(long nowNanos) {
        return grantEndNanos != Long.MIN_VALUE && nowNanos < grantEndNanos;
    }

    /** The expiry of the latest grant; {@link Long#MAX_VALUE} if none is active. */
    long endNanos(long nowNanos) {
        return hasActiveGrant(nowNanos) ? grantEndNanos : Long.MAX_VALUE;
    }

    /** The peer lease status to report to the masters. */
    PeerLeaseStatus peerLeaseStatus(@Nullable Goal goal, long nowNanos) {

        return new PeerLeaseStatus(
                identity.agent(),
                goal != null && goal.role() == TargetRole.PRIMARY ? goal.peers().names() : List.of(),
                persistedEpoch,
                hasActiveGrant(nowNanos),
                requestedNanos == Long.MIN_VALUE ? -1 : Math.max(0, (nowNanos - requestedNanos) / 1_000_000));
    }

    /**
     * Grants or denies a peer's lease request.
     *
     * @param isAtHost tests whether the requesting agent is known to be at a given host
     */
    PeerLeaseResponse respond(
            PeerLeaseRequest request, Predicate<String> isAtHost, @Nullable Goal goal, long nowNanos) {
        long knownEpoch = Math.max(persistedEpoch, goal == null ? 0 : goal.epoch());
        String rejection = rejectionReason(request, isAtHost, goal, knownEpoch);
        if (rejection.isEmpty()) {
            grant(request.leaseMillis(), nowNanos);
            if (request.writable()) {
                requestedNanos = nowNanos;
            }
        }
        return new PeerLeaseResponse(
                identity.member(), request.session(), request.round(), knownEpoch, rejection.isEmpty(), rejection);
    }

    /** A failover waits for each grant, so a name that no admin has accepted must get none from a sealed replica. */
    private static boolean isOutsider(String member, Goal goal) {
        return goal.stamp().epoch() > 0
                && !goal.stamp().primary().equals(member)
                && !goal.otherMembers().containsKey(member);
    }

    private String rejectionReason(
            PeerLeaseRequest request, Predicate<String> isAtHost, @Nullable Goal goal, long knownEpoch) {
        if (!request.group().equals(identity.group())) {
            return "it belongs to group " + identity.group() + ", not to " + request.group();
        }
        if (knownEpoch == 0) {
            return "it was never part of the group, or has lost its state directory";
        }
        if (request.epoch() < knownEpoch) {
            return "it knows epoch " + knownEpoch + ", which is newer than " + request.epoch();
        }
        if (request.leaseMillis() > maxLeaseMillis) {
            return "the requested lease must be at most " + maxLeaseMillis + " ms, got " + request.leaseMillis()
                    + " ms";
        }
        if (goal != null
                && goal.source() != null
                && !isAtHost.test(goal.source().host())) {
            return "the request does not come from the primary's address, "
                    + goal.source().host();
        }
        if (goal != null && goal.source() == null && isOutsider(request.member(), goal)) {
            return request.member() + " is not known to be a member";
        }
        boolean primary = goal != null
                && goal.epoch() >= request.epoch()
                && (goal.role() == TargetRole.PRIMARY || goal.role() == TargetRole.DRAINED);
        return primary ? "it is the primary of epoch " + knownEpoch + " itself" : "";
    }
}
