package org.haarbiter.master.core.rules.acks;

import java.util.Locale;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.CommitBarrier;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.PolicyEntries.Degraded;
import org.haarbiter.master.core.state.PolicyEntries.RequiredAcksChanged;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.jspecify.annotations.Nullable;

/** The rules that adjust the required acks, including when sync replicas are lost. */
public final class SemiSyncRules {
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        int required = group.requiredAcks();
        if (primary == null
                || required == 0
                || !snapshot.isFresh(group.primary())
                || !primary.report().writable()
                || primary.report().writableEpoch() != group.epoch()
                || primary.report().requiredAcks() != required) {
            return new Skip("commits are not known to wait for acks");
        }
        MemberReport report = primary.report();
        long timeoutNanos = Nanos.ofMillis(snapshot.settings().waits().syncReplicaTimeoutMillis());
        boolean tooFew = report.syncReplicas() >= 0 && report.syncReplicas() < required;
        // Only a primary that has outlived a timeout needs fewer acks. For a dead one they only weaken the proof.
        long shortfallNanos = tooFew ? primary.arrivedNanos() - primary.sinceNanos(MemberClock.ACKS_SHORTFALL) : 0;
        long waitedNanos = Nanos.ofMillis(Math.max(0, report.waitingMillis()));
        if (!tooFew && waitedNanos == 0) {
            return new Skip(report.syncReplicas() + " sync replica(s) attached, " + required + " required");
        }
        String evidence = tooFew
                ? report.syncReplicas() + " sync replica(s) attached, " + required + " required, for "
                        + DurationFormat.format(shortfallNanos / 1_000_000)
                : "a commit has waited " + DurationFormat.format(report.waitingMillis()) + " for an acknowledgement";
        // Whatever has silenced its replicas may have hit the primary too.
        if (snapshot.isSilent(group.primary())) {
            return new Skip(evidence + "; but the next heartbeat of " + group.primary() + " is overdue");
        }
        String lostSite = lostSite(snapshot, primary, timeoutNanos);
        if (lostSite != null) {
            return degrade(snapshot, "site " + lostSite + " is lost, and no other replica is left; " + evidence);
        }
        // Waiting for replicas that have exited would only block writes. They count until the waiting commits complete.
        boolean blockedByExits = tooFew
                && waitedNanos > 0
                && report.syncReplicas() > 0
                && group.syncSet().stream()
                                .filter(m -> !snapshot.isInState(ServerState.DEAD, m.name()))
                                .count()
                        < required;
        // Rejecting writes until the timeout would keep no data: the lag limit already prevents a bad failover.
        boolean rejectsWrites = report.ackStatus().rejectsWrites(group.protocol())
                && group.policy().onNoSyncReplica() == NoSyncReplicaPolicy.DEGRADE
                && !snapshot.replicasAttaching();
        // Count from when the current required acks were first reported; earlier waits were caused by another value.
        if (!blockedByExits
                && !rejectsWrites
                && (primary.arrivedNanos() - primary.sinceNanos(MemberClock.REQUIRED_ACKS) < timeoutNanos
                        || Math.max(shortfallNanos, waitedNanos) < timeoutNanos)) {
            return new Skip(
                    evidence + "; the timeout is " + snapshot.settings().waits().syncReplicaTimeoutMillis() + " ms");
        }
        // An attached replica that sends no acks is no better than a missing one.
        int remaining = Math.max(0, Math.min(report.syncReplicas(), required - 1));
        if (remaining > 0) {
            return changeAcks(
                    snapshot,
                    remaining,
                    evidence + "; a failover then needs " + (group.syncSet().size() - remaining + 1) + " of "
                            + group.syncSet().size() + " replicas");
        }
        boolean replicasRejected = EligibilityCheck.primaryRejectsReplicas(snapshot);
        if (replicasRejected) {
            evidence += "; every replica is running, but " + group.primary() + " rejects the replication account";
        }
        NoSyncReplicaPolicy policy = group.policy().onNoSyncReplica();
        return policy == NoSyncReplicaPolicy.DEGRADE || (policy == NoSyncReplicaPolicy.WAIT && replicasRejected)
                ? degrade(snapshot, evidence)
                : new Skip(evidence + "; writes block because on-no-sync-replica is "
                        + policy.name().toLowerCase(Locale.ROOT));
    }

    /**
     * The site whose loss blocks all commits although the group must survive it; null if there is none. A site that is
     * only cut off from the primary gets the full timeout, because {@code IsolatedPrimaryRule} may fail over to it
     * instead.
     */
    private static @Nullable String lostSite(GroupSnapshot snapshot, ReceivedReport primary, long timeoutNanos) {
        Group group = snapshot.adopted();
        long blockedNanos = primary.blockedNanos(primary.arrivedNanos());
        if (blockedNanos < snapshot.settings().waits().standInDelayNanos()
                || group.replicas().stream()
                        .anyMatch(replica -> SyncSetPlanner.isReady(snapshot, replica, primary)
                                || isEnablingAcks(snapshot, replica)
                                || (blockedNanos < timeoutNanos && isStopped(snapshot, replica)))) {
            return null;
        }
        return SyncSetPlanner.lostOtherSite(
                group,
                group.primaryMember().site(),
                member -> snapshot.isUnreachable(member)
                        || (blockedNanos >= timeoutNanos && IsolationCheck.isCutOff(snapshot, member)));
    }

    /** True for a local replica that could stand in once its goal has started its replication. */
    private static boolean isStopped(GroupSnapshot snapshot, Member replica) {
        Group group = snapshot.adopted();
        ReceivedReport lastReport = snapshot.runningReport(replica.name());
        return lastReport != null
                && !group.isRemote(replica)
                && SyncSetPlanner.isSuitable(snapshot, replica)
                && lastReport.report().hasSource(group.primaryMember().address())
                && !lastReport.isReplicating();
    }

    /**
     * True for a local replica that has just been told to acknowledge. It receives nothing while it reconnects for
     * that.
     */
    private static boolean isEnablingAcks(GroupSnapshot snapshot, Member replica) {
        ReceivedReport lastReport = snapshot.runningReport(replica.name());
        return lastReport != null
                && replica.ackRole() == AckRole.SYNC
                && !snapshot.adopted().isRemote(replica)
                && snapshot.nowNanos() - lastReport.sinceNanos(MemberClock.ACK_ROLE)
                        < snapshot.settings().waits().standInDelayNanos();
    }

    private static Fire degrade(GroupSnapshot snapshot, String evidence) {
        Group group = snapshot.adopted();
        return new Fire(
                new Degraded(group.name(), group.epoch(), evidence, snapshot.timestampMillis()),
                "commits continue without acknowledgement: " + evidence);
    }

    static Fire changeAcks(GroupSnapshot snapshot, int requiredAcks, String evidence) {
        Group group = snapshot.adopted();
        return new Fire(
                new RequiredAcksChanged(
                        group.name(), group.epoch(), requiredAcks, evidence, snapshot.timestampMillis()),
                group.protocol().describeAcks(requiredAcks) + " now: " + evidence);
    }

    /** {@code Rule.ACKS_DRIFTED}. */
    public static Verdict checkDrift(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return primary != null && group.phase().isSteady() && primary.hasAcksDrift(group)
                ? changeAcks(
                        snapshot,
                        primary.report().requiredAcks(),
                        "the settings of " + group.primary() + " were changed externally")
                : new Skip("the required acks match the log");
    }

    /** {@code Rule.DECREASE_ACKS}. */
    public static Verdict checkDecrease(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        int desired = group.desiredAcks();
        if (group.requiredAcks() > 0 && group.maintenance().overrides().acksSuspended()) {
            return changeAcks(snapshot, 0, "an adoption or a release is in progress");
        }
        return desired < group.requiredAcks()
                ? changeAcks(
                        snapshot,
                        desired,
                        group.durability() == Durability.LOSSLESS
                                ? "the group has " + group.syncReplicas().size() + " sync replicas"
                                : "the group is " + group.policy().describe(group.protocol()))
                : new Skip("the required acks do not exceed the desired acks");
    }

    /**
     * {@code Rule.INCREASE_ACKS}.
     * Model rules: {@code RAISE_AFTER_PROBE}, {@code RAISE_AFTER_CATCH_UP}.
     */
    public static Verdict checkIncrease(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null
                || primary.report().writableEpoch() != group.epoch()
                || primary.report().requiredAcks() <= group.requiredAcks()
                || group.desiredAcks() <= group.requiredAcks()) {
            return new Skip(group.protocol().describeAcks(group.requiredAcks()));
        }
        int targetAcks = Math.min(primary.report().requiredAcks(), group.desiredAcks());
        // An agent that was told to lower the acks may still do so, until it probes after a later response.
        long goalSentNanos = Math.max(
                snapshot.observations().leases().acksLoweredNanos() + 1,
                snapshot.leadership().leaderSinceNanos());
        if (!snapshot.probedAfter(goalSentNanos, primary)) {
            return new Skip(group.primary() + " is not yet known to have applied its latest goal");
        }
        // The report of a long-delayed heartbeat is stale: the setting may have been changed again since.
        if (snapshot.nowNanos() - primary.probedNanos()
                > Nanos.ofMillis(snapshot.settings().heartbeatTimeoutMillis())) {
            return new Skip("the latest probe of " + group.primary() + " is too old");
        }
        // Earlier commits may have waited for fewer acks, so the new number of replicas must have received them too.
        long raisedNanos = Math.max(goalSentNanos, primary.sinceNanos(MemberClock.REQUIRED_ACKS));
        CommitBarrier barrier = snapshot.barrierSince(raisedNanos);
        long caughtUp = snapshot.runningSyncReplicas().stream()
                .filter(replica -> replica.report().receiving() && barrier.isReachedBy(replica))
                .count();
        if (caughtUp < targetAcks) {
            return new Skip(
                    caughtUp + " replica(s) are known to have all commits from before the required acks were raised to "
                            + targetAcks);
        }
        return changeAcks(snapshot, targetAcks, "reported by " + group.primary());
    }
}
