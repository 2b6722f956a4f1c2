package org.haarbiter.master.core.rules.failover;

import java.util.List;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.selection.CandidateFilter;
import org.haarbiter.master.core.rules.selection.RecoveryAdvice;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Trigger;

/**
 * Handles a running candidate that does not become writable: it cannot apply, its replication delay has not elapsed, or
 * its agent is missing a privilege.
 */
final class StalledPromotion {
    /**
     * How long a candidate may stall. A large transaction may take longer; a member that has already applied it is then
     * the better candidate.
     */
    private static final long GRACE_NANOS = Nanos.ofMillis(5_000);

    /** How long a candidate may stall if its agent reports a promotion blocker. */
    private static final long BLOCKED_GRACE_NANOS = Nanos.ofMillis(1_000);

    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport candidate = snapshot.reportOf(group.primary());
        String message = "waiting for " + group.primary() + " to become writable";
        if (candidate == null || snapshot.writableSinceNanos() != Long.MAX_VALUE) {
            return new Block(message);
        }
        List<Problem> blockers = candidate.report().checks().blockers();
        long stalledNanos = snapshot.stalledNanos();
        // With nothing left to apply, no other member would have less to do. But a server that rejects the promotion is
        // not slow.
        boolean slow = candidate.applied().covers(group.parsedMinPosition())
                && candidate.report().agentStatus().commandFailure().isEmpty();
        long graceNanos =
                blockers.isEmpty() ? GRACE_NANOS * SwitchTimeouts.factor(snapshot, slow) : BLOCKED_GRACE_NANOS;
        if (stalledNanos < graceNanos) {
            return new Block(message);
        }
        String problems = blockers.isEmpty()
                ? candidate.report().describeProblems()
                : blockers.get(0).text();
        String reason = problems.isEmpty()
                ? "it has applied nothing for " + DurationFormat.format(stalledNanos / 1_000_000)
                : problems;
        String alternative = CandidateFilter.readyAlternative(snapshot, candidate);
        return alternative == null
                ? new Block(message + ": " + reason, RecoveryAdvice.manualRecovery(snapshot))
                : FailoverInitiator.start(
                        snapshot,
                        Trigger.CANDIDATE_LOST,
                        "candidate " + group.primary() + " cannot become writable: " + reason + "; " + alternative
                                + " could",
                        null);
    }
}
