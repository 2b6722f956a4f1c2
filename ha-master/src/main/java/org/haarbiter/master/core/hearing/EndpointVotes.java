package org.haarbiter.master.core.hearing;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.state.CheckedEndpoint;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Masters;
import org.jspecify.annotations.Nullable;

/**
 * The masters' votes on the endpoints, and the resulting judgements. An endpoint's health changes when a majority of all configured
 * masters has said so lately. A master counts for neither side if it is silent, or reports on a group as it was before it was last
 * set. So a master that is cut off from an endpoint, or from the leader, moves no clients. Confined to the arbiter's thread.
 */
public final class EndpointVotes {
    /** The maximum number of endpoints that are judged at once. An entry's size is limited, and the rest is judged after the next report. */
    private static final int MOST_AT_ONCE = 256;

    private record Given(EndpointReport report, long askedNanos) {}

    private final Masters masters;
    private final long lastingNanos;
    private final TreeMap<String, Given> given = new TreeMap<>();

    /**
     * Starts without any votes.
     *
     * @param lastingNanos how long a master's report counts after the master was asked
     */
    public EndpointVotes(Masters masters, long lastingNanos) {
        this.masters = masters;
        this.lastingNanos = lastingNanos;
    }

    /** Discards the reports that were given to an earlier leader. */
    public void forget() {
        given.clear();
    }

    /** Records a master's report, which may be this master's own. */
    public void reported(String master, EndpointReport report, long askedNanos) {
        Given before = given.get(master);
        boolean known = master.equals(masters.self()) || masters.others().contains(master);
        if (known && (before == null || before.askedNanos() < askedNanos)) {
            given.put(master, new Given(report, askedNanos));
        }
    }

    /** How many masters must agree. */
    int quorum() {
        return checkers().size() / 2 + 1;
    }

    SortedSet<String> checkers() {
        TreeSet<String> names = new TreeSet<>(masters.others());
        names.add(masters.self());
        return names;
    }

    /** Each master's current finding on an endpoint; null for a master that reports nothing. */
    public SortedMap<String, EndpointReport.@Nullable Finding> of(EndpointGroup group, String endpoint, long nowNanos) {
        TreeMap<String, EndpointReport.@Nullable Finding> findings = new TreeMap<>();
        for (String master : checkers()) {
            Given said = given.get(master);
            EndpointReport.OfGroup found = said == null || nowNanos - said.askedNanos() > lastingNanos
                    ? null
                    : said.report().groups().get(group.name());
            findings.put(
                    master,
                    found == null || found.setIndex() != group.setIndex()
                            ? null
                            : found.found().get(endpoint));
        }
        return findings;
    }

    /** The judgements to decide on, by group and endpoint; empty if nothing changes. */
    public SortedMap<String, SortedMap<String, EndpointGroup.Judgement>> judge(
            SortedMap<String, EndpointGroup> groups, long nowNanos) {
        TreeMap<String, SortedMap<String, EndpointGroup.Judgement>> judgements = new TreeMap<>();
        int judged = 0;
        for (EndpointGroup group : groups.values()) {
            TreeMap<String, EndpointGroup.Judgement> ofGroup = new TreeMap<>();
            group.endpoints().forEach((endpoint, each) -> {
                EndpointGroup.Judgement found = judge(each.state().health(), of(group, endpoint, nowNanos));
                if (found != null) {
                    ofGroup.put(endpoint, found);
                }
            });
            if (!ofGroup.isEmpty()) {
                judgements.put(group.name(), ofGroup);
                judged += ofGroup.size();
            }
            if (judged >= MOST_AT_ONCE) {
                break;
            }
        }
        return judgements;
    }

    private EndpointGroup.@Nullable Judgement judge(
            CheckedEndpoint.Health present, SortedMap<String, EndpointReport.@Nullable Finding> findings) {
        List<String> healthy = new ArrayList<>();
        List<String> unhealthy = new ArrayList<>();
        findings.forEach((master, finding) -> {
            if (finding != null) {
                (finding.healthy() ? healthy : unhealthy).add(master + ": " + finding.detail());
            }
        });
        if (unhealthy.size() >= quorum()) {
            return present == CheckedEndpoint.Health.UNHEALTHY
                    ? null
                    : new EndpointGroup.Judgement(false, String.join("; ", unhealthy));
        }
        return healthy.size() < quorum() || present == CheckedEndpoint.Health.HEALTHY
                ? null
                : new EndpointGroup.Judgement(true, String.join("; ", healthy));
    }
}
