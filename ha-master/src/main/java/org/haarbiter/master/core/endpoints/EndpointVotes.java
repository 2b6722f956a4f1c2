package org.haarbiter.master.core.endpoints;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The masters' votes on endpoint health, and the resulting verdicts. An endpoint's health changes when recent votes
 * from a majority of all configured masters agree. A master abstains if it is unreachable or reports on an earlier
 * version of the group. So a master that is partitioned from an endpoint, or from the leader, cannot redirect clients.
 * Confined to the arbiter's thread.
 */
public final class EndpointVotes {
    /**
     * Maximum number of verdicts per entry, because entry size is limited. The remainder is evaluated after the next
     * report.
     */
    private static final int MAX_PER_ENTRY = 256;

    private record Vote(EndpointReport report, long requestedNanos) {}

    private SortedSet<String> masters;
    private final long voteTtlNanos;
    private final TreeMap<String, Vote> votes = new TreeMap<>();

    /**
     * Starts without any votes.
     *
     * @param masters the names of all masters, including this one
     * @param voteTtlNanos how long a master's report is valid after it was requested
     */
    public EndpointVotes(SortedSet<String> masters, long voteTtlNanos) {
        this.masters = new TreeSet<>(masters);
        this.voteTtlNanos = voteTtlNanos;
    }

    /** Discards the reports of an earlier term. */
    public void clear() {
        votes.clear();
    }

    /** Records a master's report, which may be this master's own. */
    public void recordReport(String master, EndpointReport report, long requestedNanos) {
        Vote previous = votes.get(master);
        if (masters.contains(master) && (previous == null || previous.requestedNanos() < requestedNanos)) {
            votes.put(master, new Vote(report, requestedNanos));
        }
    }

    /** How many masters must agree. */
    private int quorum() {
        return masters.size() / 2 + 1;
    }

    /** Each master's current check result for an endpoint; null for a master without one. */
    public SortedMap<String, EndpointReport.@Nullable CheckResult> checkResults(
            EndpointGroup group, String endpoint, long nowNanos) {
        TreeMap<String, EndpointReport.@Nullable CheckResult> results = new TreeMap<>();
        for (String master : masters) {
            Vote vote = votes.get(master);
            EndpointReport.GroupResults groupResults = vote == null || nowNanos - vote.requestedNanos() > voteTtlNanos
                    ? null
                    : vote.report().groups().get(group.name());
            results.put(
                    master,
                    groupResults == null || groupResults.setIndex() != group.setIndex()
                            ? null
                            : groupResults.results().get(endpoint));
        }
        return results;
    }

    /** The verdicts that change an endpoint's health, by group and endpoint; empty if there are none. */
    public SortedMap<String, SortedMap<String, EndpointGroup.HealthVerdict>> evaluate(
            SortedMap<String, EndpointGroup> groups, long nowNanos) {
        TreeMap<String, SortedMap<String, EndpointGroup.HealthVerdict>> verdicts = new TreeMap<>();
        int count = 0;
        for (EndpointGroup group : groups.values()) {
            TreeMap<String, EndpointGroup.HealthVerdict> groupVerdicts = new TreeMap<>();
            group.endpoints().forEach((endpoint, checked) -> {
                EndpointGroup.HealthVerdict verdict =
                        evaluate(checked.state().health(), checkResults(group, endpoint, nowNanos));
                if (verdict != null) {
                    groupVerdicts.put(endpoint, verdict);
                }
            });
            if (!groupVerdicts.isEmpty()) {
                verdicts.put(group.name(), groupVerdicts);
                count += groupVerdicts.size();
            }
            if (count >= MAX_PER_ENTRY) {
                break;
            }
        }
        return verdicts;
    }

    private EndpointGroup.@Nullable HealthVerdict evaluate(
            CheckedEndpoint.Health currentHealth, SortedMap<String, EndpointReport.@Nullable CheckResult> results) {
        List<String> healthy = new ArrayList<>();
        List<String> unhealthy = new ArrayList<>();
        results.forEach((master, result) -> {
            if (result != null) {
                (result.healthy() ? healthy : unhealthy).add(master + ": " + result.detail());
            }
        });
        if (unhealthy.size() >= quorum()) {
            return currentHealth == CheckedEndpoint.Health.UNHEALTHY
                    ? null
                    : new EndpointGroup.HealthVerdict(false, String.join("; ", unhealthy));
        }
        return healthy.size() < quorum() || currentHealth == CheckedEndpoint.Health.HEALTHY
                ? null
                : new EndpointGroup.HealthVerdict(true, String.join("; ", healthy));
    }

    /** Replaces the masters after one has joined or left. */
    public void setMasters(SortedSet<String> newMasters) {
        masters = new TreeSet<>(newMasters);
        votes.keySet().retainAll(masters);
    }
}
