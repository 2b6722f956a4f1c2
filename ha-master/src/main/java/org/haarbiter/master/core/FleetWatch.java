package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import org.haarbiter.master.core.hearing.EndpointReport;
import org.haarbiter.master.core.hearing.EndpointVotes;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.FormerGroup;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Serving;
import org.jspecify.annotations.Nullable;

/**
 * The leader's decisions that concern no single group of databases: where clients are sent, endpoints, removed names, and the ends
 * of pauses. One entry of each kind is committed at a time. Confined to the arbiter's thread.
 */
final class FleetWatch {
    /** A master's report on endpoints counts for this many silences. Each master is asked more than once in a silence. */
    private static final int ENDPOINT_VOTE_SILENCES = 2;

    private final EndpointVotes votes;

    /** True while a change of the members that serve clients is being committed. */
    private boolean servingPending;

    /** The end of the fleet's pause, or of a site's, is being committed. */
    private boolean resumePending;

    /** True while a change of the endpoints' state is being committed. */
    private boolean judgementPending;

    /** A master has spoken of endpoints since they were last judged. */
    private boolean reported;

    /** Names of removed endpoints that no DNS server shows, with the index of their removal. */
    private final TreeMap<String, Long> endpointNamesGone = new TreeMap<>();

    /** Names of forgotten groups that no DNS server shows, with the epoch of the forgetting. */
    private final TreeMap<String, Long> groupNamesGone = new TreeMap<>();

    FleetWatch(Limits limits, Masters masters) {
        this.votes = new EndpointVotes(masters, ENDPOINT_VOTE_SILENCES * Limits.nanos(limits.silenceMillis()));
    }

    void leaderStarted() {
        votes.forget();
        endpointNamesGone.clear();
        groupNamesGone.clear();
        proposalEnded();
    }

    /** Records that an entry for no single group was committed or refused, so that another such entry may be decided on. */
    void proposalEnded() {
        servingPending = false;
        judgementPending = false;
        resumePending = false;
    }

    boolean servingPending() {
        return servingPending;
    }

    /** The entry for groups whose clients are to be sent elsewhere; null for none. */
    @Nullable
    Entry serving(SortedMap<String, Serving> changes, long wallMillis) {
        servingPending = !changes.isEmpty();
        return servingPending ? new NameEntries.ServingChanged(changes, wallMillis) : null;
    }

    /** Ends a pause of the fleet or of a site that was set for a while; null where there is none to end. */
    @Nullable
    Entry endPause(ClusterState state, long wallMillis) {
        if (resumePending) {
            return null;
        }
        String over = Pause.overBecause(state.fleetPause(), wallMillis);
        Entry ends = over == null ? null : new FleetEntries.Resumed("", "arbiter", over, wallMillis);
        for (String site : state.sites().keySet()) {
            over = Pause.overBecause(state.site(site).pause(), wallMillis);
            if (ends == null && over != null) {
                ends = new FleetEntries.SiteResumed(site, "arbiter", over, wallMillis);
            }
        }
        resumePending = ends != null;
        return ends;
    }

    /** Records that every DNS server was read back. Returns true if the names were those of endpoints or of a forgotten group. */
    boolean namesServed(ClusterState state, String group, long epoch, SortedSet<String> gone) {
        if (state.endpoints().containsKey(group) || state.formerEndpoints().containsKey(group)) {
            if (gone.contains(group)) {
                endpointNamesGone.put(group, epoch);
            }
            return true;
        }
        FormerGroup former = state.formerGroups().get(group);
        if (former != null && former.epoch() == epoch && !former.namesGone() && !gone.isEmpty()) {
            groupNamesGone.put(group, epoch);
        }
        return former != null;
    }

    void reported(String master, EndpointReport report, long askedNanos) {
        votes.reported(master, report, askedNanos);
        reported = true;
    }

    /** Judges the endpoints, or notes which names have left the DNS; null where nothing changes. */
    @Nullable
    Entry judge(ClusterState state, long nowNanos, long wallMillis) {
        if (judgementPending) {
            return null;
        }
        Entry gone = null;
        if (!endpointNamesGone.isEmpty()) {
            gone = new NameEntries.EndpointNamesGone(endpointNamesGone, wallMillis);
            endpointNamesGone.clear();
        } else if (!groupNamesGone.isEmpty()) {
            gone = new NameEntries.GroupNamesGone(groupNamesGone, wallMillis);
            groupNamesGone.clear();
        } else if (reported && state.fleetPause() == null) {
            reported = false;
            gone = judgeEndpoints(state, nowNanos, wallMillis);
        }
        judgementPending = gone != null;
        return gone;
    }

    private @Nullable Entry judgeEndpoints(ClusterState state, long nowNanos, long wallMillis) {
        TreeMap<String, NameEntries.EndpointsJudged.OfEndpointGroup> judged = new TreeMap<>();
        votes.judge(state.endpoints(), nowNanos).forEach((name, found) -> {
            EndpointGroup group = state.endpoints().get(name);
            if (group != null) {
                judged.put(name, new NameEntries.EndpointsJudged.OfEndpointGroup(group.setIndex(), found));
            }
        });
        return judged.isEmpty() ? null : new NameEntries.EndpointsJudged(judged, wallMillis);
    }

    SortedMap<String, EndpointReport.@Nullable Finding> findingsOf(
            EndpointGroup group, String endpoint, long nowNanos) {
        return Collections.unmodifiableSortedMap(votes.of(group, endpoint, nowNanos));
    }
}
