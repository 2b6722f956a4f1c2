package org.haarbiter.master.core.observed;

import java.util.Collection;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;

/**
 * The primary of a group that is not adopted, as the agents' reports show it. Another tool may move it at any time.
 * Immutable; times are this master's monotonic nanoseconds.
 *
 * @param member the member that last acted as the primary, even if it has failed since; empty if there is none
 * @param healthyNanos when it last reported as a running primary
 * @param failureRecordedNanos when the audit log last recorded a failure of the group's primary; {@link Long#MIN_VALUE}
 *     for never
 */
public record ObservedPrimary(String member, long healthyNanos, long failureRecordedNanos) {
    /** No primary has been seen. */
    public static final ObservedPrimary NONE = new ObservedPrimary("", Long.MIN_VALUE, Long.MIN_VALUE);

    /**
     * The primary after a report. Among several writable members without a source, it is one that has a replica: a
     * former primary often restarts writable.
     *
     * @param all the latest report of every member, including {@code latest}
     */
    public ObservedPrimary after(ReceivedReport latest, Collection<ReceivedReport> all) {
        MemberReport report = latest.report();
        boolean current = report.member().equals(member);
        if (!actsAsPrimary(report)) {
            return current && report.state() == ServerState.RUNNING
                    ? new ObservedPrimary("", healthyNanos, failureRecordedNanos)
                    : this;
        }
        boolean primary = current
                || all.stream().filter(other -> actsAsPrimary(other.report())).count() == 1
                || all.stream()
                        .anyMatch(
                                other -> report.address().equals(other.report().source()));
        return primary ? new ObservedPrimary(report.member(), latest.arrivedNanos(), failureRecordedNanos) : this;
    }

    /** A copy that notes that the audit log has recorded a failure at this time. */
    public ObservedPrimary withFailureRecorded(long nowNanos) {
        return new ObservedPrimary(member, healthyNanos, nowNanos);
    }

    private static boolean actsAsPrimary(MemberReport report) {
        return report.state() == ServerState.RUNNING
                && report.writable()
                && (report.protocol().streamed() || report.source() == null);
    }
}
