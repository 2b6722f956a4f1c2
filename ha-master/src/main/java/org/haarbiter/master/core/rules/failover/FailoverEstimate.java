package org.haarbiter.master.core.rules.failover;

import java.util.List;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.selection.CandidateRanking;

/**
 * Estimates how long a failover would take now, in ms, without failure detection and any wait for a lease or a hook.
 * Stateless.
 */
public final class FailoverEstimate {
    /** A failover without a backlog, as measured on MySQL and MariaDB under sysbench. */
    public static final long BASE_MILLIS = 250;

    private FailoverEstimate() {}

    /** The estimate for a failover to this replica. */
    public static long millis(ReceivedReport candidate) {
        return BASE_MILLIS + candidate.backlog().applyMillis();
    }

    /** The estimate for an automatic failover, which waits up to the catch-up timeout for a preferred replica. */
    static long millis(GroupSnapshot snapshot, List<String> candidates) {
        List<ReceivedReport> reports = snapshot.reports().values().stream()
                .filter(replica -> candidates.contains(replica.report().member()))
                .toList();
        if (reports.stream().allMatch(replica -> replica.backlog().applyMillis() == 0)) {
            return BASE_MILLIS;
        }
        long timeoutMillis = snapshot.adopted().policy().promotion().catchUpTimeoutMillis();
        return Math.max(
                millis(CandidateRanking.best(snapshot, reports)),
                Math.min(millis(CandidateRanking.preferred(snapshot, reports)), BASE_MILLIS + timeoutMillis));
    }
}
