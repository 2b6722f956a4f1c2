package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.Leases;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.PolicyEntries.RestartLeaseChanged;

/**
 * The rule that logs the {@linkplain org.haarbiter.common.model.Leases#restartMillis restart lease} of a primary's
 * agent. Stateless.
 *
 * <p><b>The invariant:</b> while an agent holds a restart lease, the log records one. An agent takes it only from a
 * goal with the ID that it has requested, and it and its successors report an ID for as long as they hold it.
 */
final class RestartLeaseRule {
    private RestartLeaseRule() {}

    /** {@link Rule#UPDATE_RESTART_LEASE}. */
    static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        long loggedId = group.primaryTerm().restartId();
        long reportedId =
                primary == null ? loggedId : primary.report().agentStatus().restartId();
        if (primary == null || reportedId == loggedId) {
            return new Skip(
                    "the agent of " + group.primary() + (loggedId == 0 ? " is not restarting" : " is restarting"));
        }
        // A delayed report may be from before the request. Model rule: RESTART_ENDS_AFTER_PROBE.
        long loggedNanos = Math.max(
                snapshot.observations().leases().restartLoggedNanos() + 1,
                snapshot.leadership().leaderSinceNanos());
        if (reportedId == 0 && group.protocol().streamed()) {
            // The report may come from another node's agent, so the lease must first have run out.
            loggedNanos +=
                    Nanos.ofMillis(Leases.restartMillis(2L * snapshot.settings().leaseMillis()));
        }
        // If the server has failed during the restart, its failover needs the lease's higher lag limit.
        boolean current = primary.report().writableEpoch() == group.epoch()
                && (reportedId != 0 || snapshot.probedAfter(loggedNanos, primary));
        return current
                ? new Fire(
                        new RestartLeaseChanged(group.name(), group.epoch(), reportedId, snapshot.timestampMillis()),
                        "the agent of " + group.primary() + (reportedId == 0 ? " has restarted" : " is stopping"))
                : new Skip("waiting for a later report of " + group.primary());
    }
}
