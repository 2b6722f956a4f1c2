package org.haarbiter.dns;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** Servers that hold a zone. Thread-safe; every call keeps to its limit and reports failures as values with a sentence. */
public interface DnsProvider extends AutoCloseable {

    /** The provider's name for people, e.g. {@code rfc2136 db.example. at 127.0.0.1:53}. */
    String name();

    /**
     * Replaces the records of a group's names if, and only if, the zone's epoch for the group is not newer. The message is atomic: all
     * names and the epoch change, or nothing does. A repeated call changes nothing more.
     */
    PublishOutcome publish(DesiredRecords desired, Duration timeout);

    /**
     * Publishes several groups, each by its own epoch: a problem of one group doesn't hold up the others. A provider may send them
     * together; this default sends them one after the other.
     *
     * @param timeout the time limit for all groups together
     * @return one outcome a group, in their order
     */
    default List<PublishOutcome> publish(List<DesiredRecords> desired, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        List<PublishOutcome> outcomes = new ArrayList<>();
        for (DesiredRecords groupRecords : desired) {
            outcomes.add(publish(groupRecords, remainingTime(deadline)));
        }
        return outcomes;
    }

    /** Asks every authoritative server of the zone for the names, side by side; one answer a server, in their order. */
    List<VerificationResult> readBack(DesiredRecords desired, Duration timeout);

    /**
     * Reads back the names of several groups.
     *
     * @param timeout the time limit for all groups together
     * @return the servers' answers about each group, in the order of the groups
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
     * Problems that will hinder publishing later, even if all names are served now. They have no subject; empty if there are
     * none. Changes nothing.
     */
    default List<Problem> warnings(DesiredRecords desired, Duration timeout) {
        return List.of();
    }

    /** The problem of a check by {@link #warnings} that failed for this reason, as an update would. */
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
