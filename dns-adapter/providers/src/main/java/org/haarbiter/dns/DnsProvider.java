package org.haarbiter.dns;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/**
 * Publishes records to the servers of a zone. Thread-safe; every call honors its timeout and reports failures as values
 * with a message.
 */
public interface DnsProvider extends AutoCloseable {

    /** The provider's display name, e.g. {@code rfc2136 db.example. at 127.0.0.1:53}. */
    String name();

    /**
     * Replaces a group's records if, and only if, the zone's epoch for the group is not newer. The update is idempotent
     * and atomic: all records and the epoch change, or nothing does.
     */
    PublishOutcome publish(DesiredRecords desired, Duration timeout);

    /**
     * Publishes several groups, each conditional on its own epoch, so that one failing group does not block the others.
     * A provider may batch them; this default sends them sequentially.
     *
     * @param timeout the timeout for all groups together
     * @return one outcome per group, in input order
     */
    default List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        List<PublishOutcome> outcomes = new ArrayList<>();
        for (DesiredRecords groupRecords : desired) {
            outcomes.add(publish(groupRecords, remainingTime(deadline)));
        }
        return outcomes;
    }

    /**
     * Queries all authoritative servers of the zone in parallel; returns one result per server, in configured order.
     */
    List<VerificationResult> readBack(DesiredRecords desired, Duration timeout);

    /**
     * Reads back the records of several groups.
     *
     * @param timeout the timeout for all groups together
     * @return the per-server results of each group, in input order
     */
    default List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        List<List<VerificationResult>> results = new ArrayList<>();
        for (DesiredRecords groupRecords : desired) {
            results.add(readBack(groupRecords, remainingTime(deadline)));
        }
        return results;
    }

    /**
     * Returns problems that will affect later updates, even if all records are served now; empty if there are none. The
     * problems have no subject. Does not modify the zone.
     */
    default List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        return List.of();
    }

    /** Creates the problem for a {@link #warnings} check that failed for a reason that would also fail an update. */
    static Problem checkFailed(String reason) {
        return Problem.warning(
                ProblemCode.DNS_CHECK_FAILED,
                Problem.withPeriod("A DNS update would fail: " + reason),
                "Fix the DNS server or the 'dns' settings before the next switch.");
    }

    private static Duration remainingTime(long deadlineNanos) {
        return Duration.ofNanos(Math.max(1, deadlineNanos - System.nanoTime()));
    }

    @Override
    void close();
}
