package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.MemberReport;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Trigger;

/** The rule for a primary whose heartbeats have stopped. */
final class PrimaryUnreachableRule {
    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String primary = group.primary();
        if (!snapshot.isUnreachable(primary)) {
            return new Skip(primary + " is heard of");
        }
        MemberReport unattached = snapshot.agents().unattached().get(primary);
        String cause =
                "nothing heard of " + primary + " for " + snapshot.nanosSinceHeartbeat(primary) / 1_000_000 + " ms"
                        + (unattached == null
                                ? ""
                                : " (its agent runs, but cannot query the server: " + unattached.detail() + ")");
        String grantingPeer = snapshot.leaseGrantingPeer();
        if (grantingPeer != null) {
            return new Block(cause + "; but its agent is there and writes go on by its peers' permission, that of "
                    + grantingPeer + " among them: the masters and " + primary + " don't reach each other");
        }
        if (snapshot.agents().activeClusters().contains(primary)) {
            // Only the agent of the elected node would fence the cluster.
            return new Block(
                    cause + "; but agents of other nodes say that the cluster is at work, so only the agent beside"
                            + " its elected node is gone or cut off, and the cluster may be taking writes (start that agent, or"
                            + " stop its node)");
        }
        if (snapshot.switches().suspectedPartition() != null) {
            return new Block(cause + "; but " + snapshot.switches().suspectedPartition());
        }
        for (Member replica : snapshot.reachableReplicas()) {
            ReceivedReport lastReport = snapshot.reports().get(replica.name());
            // A stream consumer does not receive from the primary.
            if (lastReport == null || group.positionKind().streamed()) {
                continue;
            }
            MemberReport report = lastReport.report();
            // The repointed replica of a switchover receives from the candidate.
            boolean seesPrimary = report.receiving()
                    && group.primaryMember().address().equals(report.source())
                    && report.sourceLastSeenMillis() >= 0
                    && Timeouts.nanos(report.sourceLastSeenMillis()) < snapshot.heartbeatTimeoutNanos(primary);
            if (!seesPrimary) {
                continue;
            }
            if (group.durability() != Durability.LOSSLESS) {
                return new Block(cause + "; but replica " + replica.name()
                        + " still hears its server, so "
                        + (unattached == null ? "its agent is gone or cut off and " : "")
                        + "the server may be taking writes");
            }
            // A partitioned agent fences its server when the lease expires, which stops new writes. If writes still
            // arrive after that, the agent is dead and the server is healthy.
            long idleNanos =
                    snapshot.nowNanos() - Math.max(lastReport.since().receivedNanos(), snapshot.leaseEndNanos(primary));
            if (idleNanos < snapshot.heartbeatTimeoutNanos(primary)) {
                return new Block(cause + "; but replica " + replica.name()
                        + " still receives from its server: an agent's death isn't its server's");
            }
        }
        return FailoverInitiator.startIfReady(snapshot, Trigger.PRIMARY_UNREACHABLE, cause);
    }
}
