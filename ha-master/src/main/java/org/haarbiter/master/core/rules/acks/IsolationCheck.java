package org.haarbiter.master.core.rules.acks;

import java.util.List;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Detects a healthy primary that is partitioned from its replicas; see {@code IsolatedPrimaryRule}. Stateless. */
public final class IsolationCheck {
    /**
     * The time that agents need to confirm a partition: two connection attempts that time out, with a delay between
     * them.
     */
    public static final long CONFIRMATION_MILLIS = 20_000;

    /** Two of Redis's replication pings, and less than an agent waits before it reports a lost carrier. */
    private static final long SILENCE_MILLIS = 2_000;

    private IsolationCheck() {}

    /**
     * True if the primary is healthy, but {@link #hasLostCarrier}, or two or more replicas are reachable and none can
     * connect to it.
     */
    public static boolean isIsolated(GroupSnapshot snapshot) {
        return hasLostCarrier(snapshot)
                || (replicasReceiveNothing(snapshot)
                        && replicas(snapshot).stream().allMatch(replica -> isCutOff(snapshot, replica.member())));
    }

    /**
     * True if the primary's own agent reports that no client can reach it, and no replica hears from it. The replicas'
     * connection tests are not needed, and would end after the default lag limit.
     */
    public static boolean hasLostCarrier(GroupSnapshot snapshot) {
        ReceivedReport primary = snapshot.healthyPrimary();
        return primary != null
                && primary.report().agentStatus().switchoverRequest() == SwitchoverRequest.NO_CARRIER
                && snapshot.adopted().phase() instanceof Phase.Steady
                && replicas(snapshot).stream()
                        .allMatch(replica -> !replica.receiving() || replica.sourceLastSeenMillis() >= SILENCE_MILLIS);
    }

    /** True if the member's agent gets no response from the primary's server. */
    public static boolean isCutOff(GroupSnapshot snapshot, String member) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        ConnectivityFailure failure =
                lastReport == null ? null : connectFailure(snapshot.adopted(), lastReport.report());
        return failure != null && !failure.rejected();
    }

    public static boolean replicasReceiveNothing(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!(group.phase() instanceof Phase.Steady)
                || !group.isLosslessByAcks()
                || !group.commitsWait()
                || !snapshot.isPrimaryHealthy()) {
            return false;
        }
        List<MemberReport> replicas = replicas(snapshot);
        long timeoutNanos = snapshot.heartbeatTimeoutNanos(group.primary());
        // One replica takes over, and another must acknowledge its commits.
        return snapshot.reachableReplicas().stream()
                                .filter(replica -> SyncSetPlanner.isSuitable(snapshot, replica))
                                .count()
                        >= 2
                && replicas.stream()
                        .allMatch(replica ->
                                !replica.receiving() || Nanos.ofMillis(replica.sourceLastSeenMillis()) >= timeoutNanos);
    }

    public static List<MemberReport> replicas(GroupSnapshot snapshot) {
        return snapshot.runningReplicas().stream().map(ReceivedReport::report).toList();
    }

    public static @Nullable ConnectivityFailure connectFailure(Group group, MemberReport replica) {
        return replica.checks().connectivityFailures().get(group.primary());
    }
}
