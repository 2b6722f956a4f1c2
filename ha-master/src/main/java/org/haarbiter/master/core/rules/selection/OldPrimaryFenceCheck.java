package org.haarbiter.master.core.rules.selection;

import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.PauseAllowance;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.jspecify.annotations.Nullable;

/** Checks whether the old primary of a switch can still accept writes, or return with its last ones. Stateless. */
final class OldPrimaryFenceCheck {
    private OldPrimaryFenceCheck() {}

    /** The reason why the old primary may be writable, for use when {@link #fenceProof} returns null. */
    static String mayBeWritableReason(GroupSnapshot snapshot) {
        String primary = snapshot.adopted().primary();
        String unleasedWriter = snapshot.leases().neverLeasedReason();
        if (unleasedWriter != null) {
            return unleasedWriter;
        }
        if (!snapshot.leases().leaseExpired(primary)) {
            return "its lease expires in "
                    + (snapshot.leases().leaseEndNanos(primary) - snapshot.nowNanos()) / 1_000_000 + " ms";
        }
        if (snapshot.leases().mayOutliveLease(primary)) {
            return "its lease has expired, but some of its nodes are active; once they elect a node, they accept writes"
                    + " until that node's agent fences the cluster (start the agents of its nodes, or stop the nodes)";
        }
        if (!snapshot.leases().fenceDeadlinePassed(primary)) {
            return "its lease has expired, and its agent has another "
                    + (snapshot.leases().fencedByNanos(primary) - snapshot.nowNanos()) / 1_000_000
                    + " ms to fence it, because its commits wait for acknowledgements";
        }
        return "it may hold a peer lease: one of "
                + String.join(", ", snapshot.adopted().peers())
                + " must report that it no longer grants one";
    }

    /**
     * Keeps a failover that can lose writes from replacing an unreachable primary that may only be paused; null once it
     * has had its time. The failover itself starts earlier, because that ends the peer lease, and with it the growth of
     * the replicas' lag.
     */
    static @Nullable Verdict awaitReturn(GroupSnapshot snapshot, Phase.Sealing sealing) {
        String primary = snapshot.adopted().primary();
        ReceivedReport lastReport = snapshot.reportOf(primary);
        if (lastReport == null
                || sealing.trigger() != Trigger.PRIMARY_UNREACHABLE
                || sealing.acceptDataLoss()
                || snapshot.adopted().durability() == Durability.LOSSLESS
                || snapshot.primaryExited()
                || snapshot.isFresh(primary)) {
            return null;
        }
        long returnNanos = PauseAllowance.selectionNanos(snapshot, lastReport);
        return snapshot.nowNanos() < returnNanos
                ? new Block(
                        "waiting for " + primary + " to return, because a failover could lose its last writes",
                        false,
                        returnNanos)
                : null;
    }

    /** The evidence that the old primary is not writable; null if that is not certain. */
    static @Nullable String fenceProof(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String primary = group.primary();
        ReceivedReport primaryReport = snapshot.reportOf(primary);
        boolean notClone = primaryReport == null || !primaryReport.mayBeClone(group);
        if (notClone && snapshot.primaryExited()) {
            return primaryReport != null && primaryReport.report().server().cause() == StateCause.SHUTDOWN
                    ? primary + " is shutting down"
                    : "the process of " + primary + " has exited";
        }
        if (notClone && primaryReport != null && primaryReport.isFenced(group.epoch())) {
            return primary + " is fenced";
        }
        return snapshot.leases().fencedByLeaseExpiry() ? "the lease of " + primary + " has expired" : null;
    }
}
