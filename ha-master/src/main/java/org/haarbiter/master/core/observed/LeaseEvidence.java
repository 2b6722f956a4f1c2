package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * What a snapshot of an adopted group proves about its primary's leases. Times are in ns on the leader's monotonic
 * clock. Confined to the snapshot's thread.
 *
 * <p><b>The invariant:</b> an agent that knows of the adoption keeps its server writable only while it holds a lease,
 * from a leader or from all its peers, and counts that lease from before the grant. Every end that this class computes
 * is therefore an upper bound: whatever this leader cannot know, such as an earlier leader's grants, counts as granted.
 */
public final class LeaseEvidence {
    private final GroupSnapshot snapshot;

    LeaseEvidence(GroupSnapshot snapshot) {
        this.snapshot = snapshot;
    }

    /** True if the primary has no lease left and its agent has had time to fence it. */
    public boolean fencedByLeaseExpiry() {
        String primary = snapshot.adopted().primary();
        return leaseEnforced() && fenceDeadlinePassed(primary) && peerLeaseExpired() && !mayOutliveLease(primary);
    }

    /**
     * The time by which the latest lease that the member can hold has certainly expired, on this master's clock.
     * Model rule: {@code WAIT_FOR_RESTART}.
     */
    public long leaseEndNanos(String member) {
        return ordinaryLeaseEndNanos(member) + restartNanos(member);
    }

    /** True if the primary's agent may be restarting, and its restart lease has not expired. */
    public boolean isAgentRestarting() {
        String primary = snapshot.adopted().primary();
        return restartNanos(primary) > 0 && !leaseExpired(primary);
    }

    /** How much longer than an ordinary lease the member's may be. */
    long restartNanos(String member) {
        Group group = snapshot.group();
        return group != null
                        && member.equals(group.primary())
                        && group.primaryTerm().restartId() != 0
                ? snapshot.settings().restartWaitNanos() - snapshot.settings().leaseWaitNanos()
                : 0;
    }

    /** As {@link #leaseEndNanos}, without a restart lease. Model rule: {@code NEW_LEADER_WAITS}. */
    private long ordinaryLeaseEndNanos(String member) {
        Long grantedNanos = snapshot.observations().leases().grantedNanos(member);
        long electedNanos = snapshot.leadership().leaderSinceNanos();
        long lastGrantNanos = grantedNanos == null ? electedNanos : Math.max(grantedNanos, electedNanos);
        return lastGrantNanos + snapshot.settings().leaseWaitNanos();
    }

    /** True if {@link #leaseEndNanos} has passed. */
    public boolean leaseExpired(String member) {
        return snapshot.nowNanos() >= leaseEndNanos(member);
    }

    /**
     * The time by which a member whose lease expires is certainly fenced. Fencing takes longer if commits wait for acks
     * under the latest goal that its agent can have accepted.
     */
    public long fencedByNanos(String member) {
        long end = leaseEndNanos(member);
        long semiSyncUntilNanos = snapshot.observations().leases().semiSyncUntilNanos(snapshot.nowNanos());
        return semiSyncUntilNanos == Long.MIN_VALUE
                ? end
                : Math.max(
                        end,
                        Math.min(end, semiSyncUntilNanos + snapshot.settings().leaseWaitNanos() + restartNanos(member))
                                + snapshot.settings().fenceWaitNanos());
    }

    /** True if the member's lease has expired and its agent has had time to fence it. */
    public boolean fenceDeadlinePassed(String member) {
        return snapshot.nowNanos() >= fencedByNanos(member);
    }

    /**
     * True if lease expiry does not fence the member. A clustered member is fenced by the agent of its elected node.
     * Until that agent is known to have done so, other active nodes may elect another node.
     */
    public boolean mayOutliveLease(String member) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        ClusterNode node = lastReport == null ? null : lastReport.report().node();
        boolean fenced = lastReport != null
                && node != null
                && node.elected()
                && snapshot.isFresh(member)
                && !lastReport.report().writable();
        return snapshot.activeClusters().contains(member) && !fenced;
    }

    /**
     * True if the previous epoch's primary has no peer lease and cannot get one. It needs a grant from all its peers,
     * and one of them has persisted the current epoch and has no unexpired grant.
     * Model rules: {@code WAIT_FOR_PEERS}, {@code WAIT_FOR_GRANT}, {@code EPOCH_ON_DISK}.
     */
    boolean peerLeaseExpired() {
        return peerLeaseEndNanos() != Long.MAX_VALUE;
    }

    /** Since when {@link #peerLeaseExpired} is known to be true; {@link Long#MAX_VALUE} if it is not. */
    long peerLeaseEndNanos() {
        Group current = snapshot.adopted();
        long endNanos = current.peers().isEmpty() ? Long.MIN_VALUE : Long.MAX_VALUE;
        for (String peer : current.peers()) {
            ReceivedReport lastReport = snapshot.reportOf(peer);
            if (lastReport != null
                    && lastReport.report().peerLeaseStatus().persistedEpoch() >= current.epoch()
                    && !lastReport.report().peerLeaseStatus().leaseGranted()) {
                endNanos = Math.min(endNanos, lastReport.sinceNanos(MemberClock.PEER_LEASE));
            }
        }
        return endNanos;
    }

    /** True if the member's agent has an address for peer lease requests. */
    public boolean acceptsPeerRequests(String member) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        return lastReport != null && lastReport.report().peerLeaseStatus().agent() != null;
    }

    /**
     * A peer that recently granted a lease to the agent of a writable primary. Null if no peer received a request, or
     * if any reachable peer did not: a primary sends its request to all of them.
     */
    @Nullable
    public String leaseGrantingPeer() {
        String grantor = null;
        for (String peer : snapshot.adopted().peers()) {
            ReceivedReport lastReport = snapshot.reportOf(peer);
            if (lastReport == null
                    || !snapshot.isFresh(peer)
                    || lastReport.report().acceptedEpoch() != snapshot.adopted().epoch()) {
                continue;
            }
            long requestedMillisAgo = lastReport.report().peerLeaseStatus().lastRequestMillis();
            if (requestedMillisAgo < 0
                    || requestedMillisAgo + snapshot.reportAgeMillis(lastReport)
                            >= snapshot.settings().heartbeatTimeoutMillis()) {
                return null;
            }
            grantor = peer;
        }
        return grantor;
    }

    /**
     * True if the primary's agent fences the primary when its lease expires. A primary that was writable before
     * adoption stays writable until its agent learns of the adoption.
     */
    boolean leaseEnforced() {
        ReceivedReport lastReport = snapshot.reportOf(snapshot.adopted().primary());
        return snapshot.adopted().history().writerHistory().leaseEverGranted()
                || (lastReport != null
                        && lastReport.report().acceptedEpoch()
                                >= snapshot.adopted().history().stamps().firstEpoch());
    }

    /**
     * The reason why the primary of a recently adopted group cannot be replaced yet; null if it can. If commits wait
     * for acks, the lossless proof does not depend on lease expiry. Without that proof, an operator would be asked to
     * accept data loss, not split brain.
     */
    @Nullable
    public String unleasedWriter() {
        return snapshot.isUnreachable(snapshot.adopted().primary()) ? neverLeasedReason() : null;
    }

    /** Like {@link #unleasedWriter}, but for use before the primary is known to be unreachable. */
    @Nullable
    public String neverLeasedReason() {
        Group current = snapshot.adopted();
        boolean provable = current.isLosslessByAcks() && current.requiredAcks() > 0;
        return !leaseEnforced() && !provable
                ? current.primary() + " has not reported since its adoption: it may be accepting writes"
                        + " without a lease that could expire"
                : null;
    }
}
