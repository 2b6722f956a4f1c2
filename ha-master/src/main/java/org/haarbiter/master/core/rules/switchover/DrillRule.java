package org.haarbiter.master.core.rules.switchover;

import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.failover.FailoverInitiator;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;

/** The rule for a drill that kills the primary's server. Stateless. */
public final class DrillRule {
    private DrillRule() {}

    /** {@code Rule.DRILL}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!(group.phase() instanceof Phase.Drilling)) {
            return new Skip("no kill drill is in progress");
        }
        String failureReason = FailoverInitiator.failureReason(snapshot);
        if (failureReason != null) {
            return new Skip("the drill has taken down " + group.primary() + ": " + failureReason);
        }
        // The primary's lease is not renewed during the drill and must not expire.
        ReceivedReport primary = snapshot.reportOf(group.primary());
        long timeoutMillis = (primary == null
                        ? snapshot.settings().leaseMillis()
                        : GoalPlanner.steadyLeaseMillis(group, primary.report(), snapshot.settings()))
                / 2;
        if (snapshot.phaseNanos() < Nanos.ofMillis(timeoutMillis)) {
            return new Skip("waiting for the agent of " + group.primary() + " to kill its server");
        }
        String cause = "the server of " + group.primary() + " was not killed within " + timeoutMillis + " ms";
        return new Fire(
                new SwitchEntries.DrillAborted(group.name(), group.epoch(), cause, snapshot.timestampMillis()), cause);
    }
}
