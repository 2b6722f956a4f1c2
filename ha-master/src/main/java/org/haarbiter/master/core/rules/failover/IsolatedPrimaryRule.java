package org.haarbiter.master.core.rules.failover;

import java.util.List;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.IsolationCheck;
import org.haarbiter.master.core.rules.acks.SemiSyncRules;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Trigger;

/**
 * Fails over from a healthy primary that is partitioned from its replicas, if its commits block or it has lost its
 * carrier. Stateless.
 *
 * <p>A replica that receives nothing does not prove a partition: an operator may have stopped it, its password may be
 * wrong, or a large transaction may be in transit. So each replica's agent must also have failed to connect to the
 * primary's server.
 */
public final class IsolatedPrimaryRule {
    private IsolatedPrimaryRule() {}

    /** {@code Rule.PRIMARY_ISOLATED}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary != null && IsolationCheck.hasLostCarrier(snapshot)) {
            return failOver(
                    snapshot,
                    "the interface of " + group.primary() + " has no carrier, and no replica is receiving data from it",
                    carrierReturnNanos(snapshot, primary));
        }
        if (primary == null || !IsolationCheck.replicasReceiveNothing(snapshot)) {
            return new Skip(group.primary() + " is not partitioned from its replicas, or they could not take over");
        }
        long blockedMillis = primary.blockedNanos(snapshot.nowNanos()) / 1_000_000;
        String cause = "no replica is receiving data from " + group.primary() + ", whose commits have been blocked for "
                + DurationFormat.format(blockedMillis);
        int timeoutMillis = snapshot.settings().waits().syncReplicaTimeoutMillis();
        if (blockedMillis < timeoutMillis) {
            return new Skip(cause + "; the timeout is " + timeoutMillis + " ms");
        }
        List<MemberReport> replicas = IsolationCheck.replicas(snapshot);
        if (replicas.stream()
                .map(replica -> IsolationCheck.connectFailure(group, replica))
                .anyMatch(failure -> failure != null && failure.rejected())) {
            return new Skip(cause + "; but it rejects the replication account, which a failover would not fix");
        }
        if (!IsolationCheck.isIsolated(snapshot)) {
            // Fewer required acks would make the lossless proof harder or impossible.
            return blockedMillis < IsolationCheck.CONFIRMATION_MILLIS && SemiSyncRules.check(snapshot) instanceof Fire
                    ? new Block(cause + "; waiting for the replicas' agents to test their connections to it")
                    : new Skip(cause + "; but not every replica's agent fails to connect to it");
        }
        return failOver(snapshot, cause + ", and no replica's agent can connect to it", snapshot.nowNanos());
    }

    /**
     * The time until which a lost carrier counts as a pause: it may last a lease, and the agent must have checked again
     * after that. The first report may be outdated already, if it could only be sent once the carrier was back.
     */
    private static long carrierReturnNanos(GroupSnapshot snapshot, ReceivedReport primary) {
        int restMillis = Math.max(0, snapshot.settings().leaseMillis() - SwitchoverRequest.VIRTUAL_IP_DELAY_MILLIS);
        return primary.sinceNanos(MemberClock.SWITCHOVER_REQUEST)
                + Nanos.ofMillis(restMillis + SwitchoverRequest.VIRTUAL_IP_CHECK_MILLIS * 3 / 2);
    }

    private static Verdict failOver(GroupSnapshot snapshot, String cause, long returnNanos) {
        String blocker = Readiness.of(snapshot).firstBlocker();
        return blocker == null
                ? FailoverInitiator.startUnlessPaused(snapshot, Trigger.PRIMARY_ISOLATED, cause, returnNanos, 0)
                : new Skip(cause + "; but no failover is possible: " + blocker);
    }
}
