package org.haarbiter.master.core.rules;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * Handles a running candidate that does not become writable: it cannot apply, its replication delay has not elapsed, or
 * its agent is missing a privilege.
 */
final class StalledPromotion {
    /**
     * How long a candidate may stall. A large transaction may take longer; a member that has already applied it is then
     * the better candidate.
     */
    private static final long GRACE_NANOS = Timeouts.nanos(5_000);

    /** How long a candidate may stall if its agent reports a promotion blocker. */
    private static final long BLOCKED_GRACE_NANOS = Timeouts.nanos(1_000);

    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport candidate = snapshot.reportOf(group.primary());
        String message = "waiting for " + group.primary() + " to become writable";
        if (candidate == null || snapshot.writableSinceNanos() != Long.MAX_VALUE) {
            return new Block(message);
        }
        List<Problem> blockers = candidate.report().eligibility().blockers();
        List<Problem> problems = blockers.isEmpty() ? candidate.report().problems() : blockers;
        long stalledNanos = snapshot.stalledNanos();
        if (stalledNanos < (blockers.isEmpty() ? GRACE_NANOS : BLOCKED_GRACE_NANOS)) {
            return new Block(message);
        }
        String reason = problems.isEmpty()
                ? "it has applied nothing for " + stalledNanos / 1_000_000 + " ms"
                : problems.get(0).text();
        String alternative = readyAlternative(snapshot, candidate);
        return alternative == null
                ? new Block(message + ": " + reason, Remedy.manualRecovery(snapshot))
                : FailoverInitiator.start(
                        snapshot,
                        Trigger.CANDIDATE_LOST,
                        "candidate " + group.primary() + " cannot become writable: " + reason + "; " + alternative
                                + " could",
                        null);
    }

    /**
     * True if the member is the previous candidate and is still stalled. Selecting it again would cause an endless
     * loop.
     */
    static boolean isStillStalled(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        return sealing.trigger() == Trigger.CANDIDATE_LOST
                && lastReport.report().member().equals(group.primary())
                && !lastReport.applied().covers(group.parsedMinPosition())
                && readyAlternative(snapshot, lastReport) != null;
    }

    /** Another member that has applied everything that a primary needs; null if there is none. */
    private static @Nullable String readyAlternative(GroupSnapshot snapshot, ReceivedReport candidate) {
        Group group = snapshot.adopted();
        Position minPosition = group.parsedMinPosition();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport != null
                    && !member.name().equals(group.primary())
                    && snapshot.isInState(ServerState.RUNNING, member.name())
                    && EligibilityCheck.isElectable(snapshot, member)
                    && !lastReport.report().rebuilding()
                    && lastReport.applied().covers(minPosition)
                    && lastReport.applied().covers(group.committedPart(candidate.received()))) {
                return member.name();
            }
        }
        return null;
    }
}
