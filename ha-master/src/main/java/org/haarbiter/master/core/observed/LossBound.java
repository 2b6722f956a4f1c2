package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/**
 * Bounds the writes that a candidate may lack, in an adopted group whose acks do not prove that it has them all. Times
 * are in ns on the leader's monotonic clock. Confined to the snapshot's thread.
 *
 * <p><b>The invariant:</b> a candidate lacks only writes from between the last time at which it is known to have been
 * caught up, and the last time at which the primary may have accepted a write. Missing evidence must widen that
 * interval, never narrow it.
 */
public final class LossBound {
    private final GroupSnapshot snapshot;
    private final LeaseEvidence leases;

    LossBound(GroupSnapshot snapshot) {
        this.snapshot = snapshot;
        this.leases = snapshot.leases();
    }

    /**
     * Describes how the candidate may exceed a bounded policy's lag limits, which forbids its automatic promotion; null
     * if it is within them.
     */
    public @Nullable String lagLimitViolation(ReceivedReport candidate) {
        return lagLimitViolation(candidate, 0);
    }

    /** As {@link #lagLimitViolation(ReceivedReport)}, if the primary could accept writes for this much longer. */
    public @Nullable String lagLimitViolation(ReceivedReport candidate, long delayNanos) {
        Policy policy = snapshot.adopted().policy();
        Position newest = snapshot.positions().newest();
        String member = candidate.report().member();
        if (newest == null) {
            return "the lag of " + member + " is unknown: this master has received no report from a writable primary";
        }
        long caughtUpNanos = snapshot.positions().lagStartNanos(candidate.received());
        long writesEndNanos = lastPossibleWriteNanos() + delayNanos;
        long maxLagMillis = maxLagMillis();
        if (maxLagMillis > 0
                && (caughtUpNanos == Long.MIN_VALUE || writesEndNanos - caughtUpNanos > Nanos.ofMillis(maxLagMillis))) {
            return member
                    + (caughtUpNanos == Long.MIN_VALUE
                            ? " was never seen caught up with the primary"
                            : " may be missing the writes of the last "
                                    + DurationFormat.format((writesEndNanos - caughtUpNanos) / 1_000_000))
                    + " (the limit is " + maxLagMillis + " ms)";
        }
        long missing = newest.countAheadOf(candidate.received());
        return policy.maxLagTransactions() > 0 && missing > policy.maxLagTransactions()
                ? member + " is missing " + missing + " "
                        + snapshot.adopted().protocol().unit() + " that the primary reported (the limit is "
                        + policy.maxLagTransactions() + ")"
                : null;
    }

    /**
     * The longest period of writes that a candidate may lack, in ms; 0 for no limit. A primary may write for a whole
     * restart lease without a report. If it fails meanwhile, the policy's limit alone would rule out every replica.
     */
    public long maxLagMillis() {
        Group group = snapshot.adopted();
        long limitMillis = group.policy().maxLagMillis();
        return limitMillis > 0 ? limitMillis + leases.restartNanos(group.primary()) / 1_000_000 : 0;
    }

    /** The latest time at which the primary may have accepted writes, including unreported ones. */
    private long lastPossibleWriteNanos() {
        Group current = snapshot.adopted();
        ReceivedReport lastReport = snapshot.reportOf(current.primary());
        if (lastReport == null) {
            return lastLeaseEndNanos();
        }
        long endNanos;
        if (snapshot.primaryExited()) {
            endNanos = processEndNanos(lastReport.sinceNanos(MemberClock.STATE));
        } else if (!snapshot.isFresh(current.primary())) {
            endNanos = lastLeaseEndNanos();
        } else if (snapshot.primaryRestarted() && !lastReport.report().writable()) {
            // A restarted server starts read-only, so its later reports do not imply later writes.
            endNanos = processEndNanos(lastReport.sinceNanos(
                    snapshot.positions().hasSeen(current) ? MemberClock.FENCED : MemberClock.STATE));
        } else {
            endNanos = lastReport.arrivedNanos();
        }
        if (lastReport.mayBeClone(current)) {
            // Its original may write until the lease ends, unless its own agent has reported its exit.
            long exitNanos = snapshot.positions().exitNanos(current);
            return exitNanos == Long.MAX_VALUE ? Math.max(endNanos, lastLeaseEndNanos()) : processEndNanos(exitNanos);
        }
        // The fence is final, whatever happens to the server afterwards.
        return current.phase() instanceof Phase.Sealing && lastReport.isFenced(current.epoch())
                ? Math.min(endNanos, lastReport.sinceNanos(MemberClock.FENCED_EPOCH))
                : endNanos;
    }

    /**
     * When the writes of a primary ended whose exit or restart was first reported at this time. A report that arrives
     * while a failover waits for it must not rule out the replicas that would have replaced it had it stayed away.
     */
    private long processEndNanos(long reportedNanos) {
        boolean awaited = snapshot.adopted().phase() instanceof Phase.Sealing sealing
                && sealing.trigger() == Trigger.PRIMARY_UNREACHABLE
                && leases.leaseEnforced()
                && !leases.mayOutliveLease(snapshot.adopted().primary());
        // Until the failover started, the server may have run without its agent, and so without a lease.
        return awaited
                ? Math.min(reportedNanos, Math.max(snapshot.phaseSinceNanos(), lastLeaseEndNanos()))
                : reportedNanos;
    }

    /** When the primary's last lease ends or has ended. One from its peers counts until a failover has ended it. */
    private long lastLeaseEndNanos() {
        String primary = snapshot.adopted().primary();
        long endNanos = leases.leaseEndNanos(primary);
        if (!(snapshot.adopted().phase() instanceof Phase.Sealing)) {
            // Counting only reported grants would allow a failover at the end of a long network outage of the whole
            // group, or from a server whose agent was stopped long ago.
            return snapshot.adopted().peers().isEmpty() ? endNanos : Math.max(endNanos, snapshot.nowNanos());
        }
        // A new leader assumes a renewal at its election, but there has been none since the failover started.
        return Math.max(
                Math.min(
                        endNanos,
                        snapshot.phaseSinceNanos()
                                + snapshot.settings().leaseWaitNanos()
                                + leases.restartNanos(primary)),
                leases.peerLeaseExpired() ? leases.peerLeaseEndNanos() : snapshot.nowNanos());
    }

    /**
     * True if the member is known to have read the stream's end position after the primary stopped writing.
     *
     * @param candidate a member of a group with stream positions
     */
    public boolean hasReadEndOfStream(ReceivedReport candidate) {
        return snapshot.reportedInCurrentTerm(candidate) && candidate.sawSourceAfter(fencedSinceNanos());
    }

    /**
     * The time since which the old primary of a switch has certainly accepted no writes: it exited, was fenced, or its
     * lease expired. Valid only after {@code CandidateSelector} has established that.
     */
    private long fencedSinceNanos() {
        String primary = snapshot.adopted().primary();
        ReceivedReport lastReport = snapshot.reportOf(primary);
        // Two reports of a read-only member prove nothing about the time between them: this master may have missed its
        // whole time as the primary.
        if (lastReport != null && snapshot.primaryExited()) {
            return Math.max(lastReport.sinceNanos(MemberClock.STATE), lastReport.sinceNanos(MemberClock.TERM));
        }
        return lastReport != null && lastReport.isFenced(snapshot.adopted().epoch())
                ? Math.max(lastReport.sinceNanos(MemberClock.FENCED), lastReport.sinceNanos(MemberClock.FENCED_EPOCH))
                : leases.leaseEndNanos(primary);
    }
}
