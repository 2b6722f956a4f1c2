package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.MemberReport;

/**
 * The agents that report for an adopted group under a name that no admin has accepted. Only their addresses are kept,
 * so that no rule can use their reports. Confined to the arbiter's thread.
 */
public final class UnacceptedAgents {

    private record Arrival(HostPort address, long nanos) {}

    private final TreeMap<String, Arrival> arrivals = new TreeMap<>();

    /** Records a report, and returns the reason for its rejection. */
    public Problem record(MemberReport report, long arrivedNanos) {
        arrivals.put(report.member(), new Arrival(report.address(), arrivedNanos));
        return Problem.warning(
                        ProblemCode.MEMBER_NOT_ACCEPTED,
                        "The server at " + report.address()
                                + " is not a member, and is ignored until an admin accepts it.",
                        "If you expect this server, accept it. Otherwise revoke its certificate and the join token.")
                .withSubject(report.member())
                .withCommand("member accept " + report.group() + " " + report.member());
    }

    /** Drops the agents that have not reported since this time. */
    public void expireBefore(long nanos) {
        if (!arrivals.isEmpty()) {
            arrivals.values().removeIf(arrival -> arrival.nanos() < nanos);
        }
    }

    /** The reported server addresses, by name. */
    public SortedMap<String, HostPort> addresses() {
        if (arrivals.isEmpty()) {
            return Collections.emptySortedMap();
        }
        TreeMap<String, HostPort> addresses = new TreeMap<>();
        arrivals.forEach((member, arrival) -> addresses.put(member, arrival.address()));
        return addresses;
    }
}
