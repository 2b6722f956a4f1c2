package org.haarbiter.dns;

import java.time.Duration;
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
     * Replaces each group's records if, and only if, the zone's epoch for that group is not newer. A group's update is
     * idempotent and atomic: all its records and its epoch change, or nothing does. One failing group does not block
     * the others.
     *
     * @param timeout the timeout for all groups together
     * @return one outcome per group, in input order
     */
    List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout);

    /** Publishes a single group. */
    default PublishOutcome publish(DesiredRecords desired, Duration timeout) {
        return publish(List.of(desired), timeout).get(0);
    }

    /**
     * Queries all authoritative servers of the zone in parallel.
     *
     * @param timeout the timeout for all groups together
     * @return for each group, in input order, one result per server, in configured order
     */
    List<List<VerificationResult>> readBack(List<DesiredRecords> desired, Duration timeout);

    /** Reads back a single group. */
    default List<VerificationResult> readBack(DesiredRecords desired, Duration timeout) {
        return readBack(List.of(desired), timeout).get(0);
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

    @Override
    void close();
}
