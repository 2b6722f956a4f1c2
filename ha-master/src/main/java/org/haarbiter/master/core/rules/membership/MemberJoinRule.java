package org.haarbiter.master.core.rules.membership;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.goals.AdditionRules;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.MemberJoined;
import org.haarbiter.master.core.state.MembershipStatus;
import org.jspecify.annotations.Nullable;

/** {@code Rule.MEMBER_JOINS}: makes a new or out-of-sync member a replica. An instance examines one member. */
public final class MemberJoinRule {
    /** A member joins once it passes every step. Positions are compared only after {@link #checkPositionFinal}. */
    private static final List<Step> STEPS = List.of(
            MemberJoinRule::checkSupported,
            MemberJoinRule::checkInService,
            MemberJoinRule::checkRestarted,
            MemberJoinRule::checkNotClone,
            MemberJoinRule::checkNotFlapping,
            MemberJoinRule::checkDataValid,
            MemberJoinRule::checkRebuilt,
            MemberJoinRule::checkAdditionFinished,
            MemberJoinRule::checkPositionFinal,
            MemberJoinRule::checkNoErrantTransactions,
            MemberJoinRule::checkCanCatchUp);

    /** A step returns the reason why the member must wait, or null. */
    private interface Step {
        @Nullable
        String check(MemberJoinRule join);
    }

    private final GroupSnapshot snapshot;
    private final Group group;
    private final ReceivedReport primary;
    private final ReceivedReport lastReport;
    private final MemberReport report;

    /** Null if the log does not have the member. */
    private final @Nullable Member loggedMember;

    private MemberJoinRule(GroupSnapshot snapshot, ReceivedReport primary, ReceivedReport lastReport) {
        this.snapshot = snapshot;
        this.group = snapshot.adopted();
        this.primary = primary;
        this.lastReport = lastReport;
        this.report = lastReport.report();
        this.loggedMember = group.members().get(report.member());
    }

    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null) {
            return new Skip(group.primary() + " is not known to be writable");
        }
        // Promotion may have discarded transactions that it had received but could not apply.
        if (!primary.applied().covers(primary.received())
                && !snapshot.probedAfter(primary.sinceNanos(MemberClock.WRITABLE), primary)) {
            return new Skip("the position of " + group.primary() + " since it became writable is not known yet");
        }
        Fire settingsChange = checkElectableChanged(snapshot);
        if (settingsChange != null) {
            return settingsChange;
        }
        String waitReason = "no member is waiting to join";
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            MemberJoinRule join = new MemberJoinRule(snapshot, primary, lastReport);
            if (join.isWaiting()) {
                String obstacle = join.firstObstacle();
                if (obstacle == null) {
                    return join.fire();
                }
                waitReason = obstacle;
            }
        }
        return new Skip(waitReason);
    }

    private boolean isWaiting() {
        boolean outside = loggedMember == null || loggedMember.status() == MembershipStatus.OUT_OF_SYNC;
        if (!outside || report.member().equals(group.primary())) {
            return false;
        }
        // An unsupported mode is named in any state of the server. Such a member never passes the first step.
        return report.checks().unsupportedMode() != null
                || (snapshot.isInState(ServerState.RUNNING, report.member())
                        && !report.writable()
                        && report.protocol() == group.protocol());
    }

    private @Nullable String firstObstacle() {
        for (Step step : STEPS) {
            String obstacle = step.check(this);
            if (obstacle != null) {
                return obstacle;
            }
        }
        return null;
    }

    private @Nullable String checkSupported() {
        Problem unsupported = report.checks().unsupportedMode();
        if (unsupported != null) {
            return report.member() + " cannot be managed: " + unsupported.text();
        }
        return null;
    }

    private @Nullable String checkInService() {
        if (group.isOutOfService(report.member())) {
            return report.member() + " is out of service (hactl unfence " + group.name() + " " + report.member()
                    + " --reason ... ends it)";
        }
        return null;
    }

    private @Nullable String checkRestarted() {
        if (TransitionEffects.mustRestartFirst(snapshot, report)) {
            return report.member() + " must be restarted with its new settings first";
        }
        return null;
    }

    private @Nullable String checkNotClone() {
        if (lastReport.mayBeClone(group)) {
            return report.member() + " reports from " + report.address()
                    + " and may be a clone: stop it, or confirm its new address";
        }
        return null;
    }

    private @Nullable String checkNotFlapping() {
        return snapshot.rejoinBackoffReason(report.member());
    }

    private @Nullable String checkDataValid() {
        if (!lastReport.data().isValid()) {
            return report.member() + "'s data is incomplete: " + report.describeProblems();
        }
        return null;
    }

    private @Nullable String checkRebuilt() {
        if (loggedMember != null && loggedMember.rebuildFailure() != null) {
            return "the rebuild of " + report.member() + " has failed";
        }
        if (loggedMember != null && loggedMember.donor() != null && !hasReceivedRebuildGoal(loggedMember)) {
            return report.member() + " is waiting to be rebuilt";
        }
        return null;
    }

    private @Nullable String checkAdditionFinished() {
        return AdditionRules.joinObstacle(group, lastReport, primary);
    }

    private @Nullable String checkPositionFinal() {
        // A new member has had no goal, and replicates from the primary or has no source.
        boolean newMember = loggedMember == null
                && !group.history().membership().removed().contains(report.member())
                && (report.source() == null || group.primaryMember().address().equals(report.source()));
        // Any other member's position is final only once it is sealed at this epoch. Transactions from an old
        // source may still arrive, and an old primary's commits may still be waiting for acks.
        if (!newMember && (report.fencedEpoch() != group.epoch() || report.sealedEpoch() != group.epoch())) {
            return report.member() + " is not fenced and sealed yet, so its position is not final";
        }
        return null;
    }

    private @Nullable String checkNoErrantTransactions() {
        // A member that has a donor and gets this far has been rebuilt, so its data is from after any fork.
        Position errant = loggedMember != null && loggedMember.donor() != null
                ? lastReport.errantRelativeTo(primary)
                : lastReport.errantRelativeTo(primary, group);
        if (!errant.isEmpty() && !hasOnlyLocalWrites()) {
            return lastReport.describeErrant(errant, primary);
        }
        return null;
    }

    private @Nullable String checkCanCatchUp() {
        String blocker = lastReport.catchUpBlocker(primary, group);
        if (blocker != null) {
            return group.rebuildRequiredMessage(report.member(), blocker);
        }
        return null;
    }

    private Fire fire() {
        // A known member keeps its address and site, or a stolen agent key could change them by leaving and
        // rejoining.
        Member reported = Member.of(report, MembershipStatus.IN_SYNC);
        Member member = loggedMember == null ? reported : reported.withPlaceOf(loggedMember);
        return new Fire(
                new MemberJoined(
                        group.name(),
                        group.epoch(),
                        member.withAckRole(SyncSetPlanner.atJoin(snapshot, member, lastReport, primary)),
                        "its position is part of the primary's history: "
                                + lastReport.received().abbreviated()
                                + (report.errantTransactions().isEmpty() ? "" : "; " + report.errantTransactions()),
                        report.errantTransactions(),
                        snapshot.timestampMillis()),
                report.member() + " joins");
    }

    /** True if the member's agent received the rebuild goal before it last reported the state of its data. */
    private boolean hasReceivedRebuildGoal(Member member) {
        long goalSentNanos = Math.max(
                Math.max(snapshot.observations().overridesSinceNanos(), snapshot.phaseSinceNanos()),
                Math.max(snapshot.leadership().leaderSinceNanos(), primary.sinceNanos(MemberClock.WRITABLE)));
        return GoalPlanner.activeDonor(snapshot.adopted(), member, snapshot.reports()) != null
                && snapshot.probedAfter(goalSentNanos, lastReport);
    }

    /**
     * True if the member's extra transactions were written locally while it was a replica. It had them before it went
     * out of sync, and replicated normally with them.
     */
    private boolean hasOnlyLocalWrites() {
        String name = lastReport.report().member();
        Position extra = lastReport.received().minus(primary.received());
        return group.history().writerHistory().isKnown()
                && group.members().containsKey(name)
                && !group.history().writerHistory().divergenceOf(name).mayHaveErrant()
                && lastReport.applied().conflictsWith(primary.applied()).isEmpty()
                && group.committedPart(extra).isEmpty();
    }

    /** Updates a replica's electable flag if an operator has changed the setting since it was logged. */
    private static @Nullable Fire checkElectableChanged(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (Member replica : group.replicas()) {
            String name = replica.name();
            ReceivedReport lastReport = snapshot.runningReport(name);
            if (lastReport == null
                    || lastReport.mayBeClone(group)
                    || lastReport.report().electable() == replica.electable()
                    || (!replica.electable() && snapshot.rejoinBackoffReason(name) != null)) {
                continue;
            }
            String cause = "its settings " + (replica.electable() ? "forbid" : "allow") + " its promotion now";
            return new Fire(
                    MemberJoined.of(
                            group.name(),
                            group.epoch(),
                            new Member(
                                            name,
                                            replica.site(),
                                            replica.address(),
                                            replica.serverId(),
                                            !replica.electable(),
                                            MembershipStatus.IN_SYNC,
                                            null)
                                    .withAckRole(replica.ackRole()),
                            cause,
                            snapshot.timestampMillis()),
                    name + ": " + cause);
        }
        return null;
    }
}
