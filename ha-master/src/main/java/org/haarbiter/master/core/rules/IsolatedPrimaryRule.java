package org.haarbiter.master.core.rules;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.ConnectivityFailure;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Fire;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * Fails over from a healthy primary whose commits block because it is partitioned from its replicas. Stateless.
 *
 * <p>A replica that receives nothing does not prove a partition: an operator may have stopped it, its password may be
 * wrong, or a large transaction may be in transit. So each replica's agent must also have failed to connect to the
 * primary's server.
 */
final class IsolatedPrimaryRule {
    /** The time that agents need to confirm a partition: two connection attempts that time out, with a delay between them. */
    static final long CONFIRMATION_MILLIS = 20_000;

    private IsolatedPrimaryRule() {}

    /** {@link Rule#PRIMARY_ISOLATED}. */
    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null || !replicasReceiveNothing(snapshot)) {
            return new Skip(group.primary() + " is not partitioned from its replicas, or they could not take over");
        }
        long shortfallNanos = primary.since().acksShortfallNanos();
        long blockedMillis = Math.max(
                primary.report().waitingMillis(),
                shortfallNanos == Long.MAX_VALUE ? 0 : (snapshot.nowNanos() - shortfallNanos) / 1_000_000);
        String cause = "no replica is receiving data from " + group.primary() + ", whose commits have been blocked for "
                + blockedMillis + " ms";
        int timeoutMillis = snapshot.timeouts().waits().syncReplicaTimeoutMillis();
        if (blockedMillis < timeoutMillis) {
            return new Skip(cause + "; the timeout is " + timeoutMillis + " ms");
        }
        List<MemberReport> replicas = replicas(snapshot);
        if (replicas.stream()
                .map(replica -> connectFailure(group, replica))
                .anyMatch(failure -> failure != null && failure.rejected())) {
            return new Skip(cause + "; but it rejects the replication account, which a failover would not fix");
        }
        if (!isIsolated(snapshot)) {
            // Fewer required acks would make the lossless proof harder or impossible.
            return blockedMillis < CONFIRMATION_MILLIS && SemiSyncRules.check(snapshot) instanceof Fire
                    ? new Block(cause + "; waiting for the replicas' agents to test their connections to it")
                    : new Skip(cause + "; but not every replica's agent fails to connect to it");
        }
        String blocker = Readiness.of(snapshot).firstBlocker();
        return blocker == null
                ? FailoverInitiator.startIfReady(
                        snapshot, Trigger.PRIMARY_ISOLATED, cause + ", and no replica's agent can connect to it")
                : new Skip(cause + "; but no failover is possible: " + blocker);
    }

    /** True if the primary is healthy, but two or more replicas are reachable and none of them can connect to it. */
    static boolean isIsolated(GroupSnapshot snapshot) {
        return replicasReceiveNothing(snapshot)
                && replicas(snapshot).stream()
                        .map(replica -> connectFailure(snapshot.adopted(), replica))
                        .allMatch(failure -> failure != null && !failure.rejected());
    }

    private static boolean replicasReceiveNothing(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!(group.phase() instanceof Phase.Steady)
                || !group.isLosslessByAcks()
                || !group.commitsWait()
                || !SwitchoverInitiator.isPrimaryHealthy(snapshot, group)) {
            return false;
        }
        List<MemberReport> replicas = replicas(snapshot);
        long timeoutNanos = snapshot.heartbeatTimeoutNanos(group.primary());
        // One replica takes over, and another must acknowledge its commits.
        return replicas.size() >= 2
                && replicas.stream()
                        .allMatch(replica ->
                                !replica.receiving() || Timeouts.nanos(replica.sourceLastSeenMillis()) >= timeoutNanos);
    }

    private static List<MemberReport> replicas(GroupSnapshot snapshot) {
        return snapshot.reachableReplicas().stream()
                .map(replica -> Objects.requireNonNull(snapshot.reportOf(replica.name()))
                        .report())
                .toList();
    }

    private static @Nullable ConnectivityFailure connectFailure(Group group, MemberReport replica) {
        return replica.eligibility().connectivityFailures().get(group.primary());
    }
}
