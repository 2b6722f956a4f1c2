package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import org.haarbiter.master.core.observed.EndpointReport;
import org.haarbiter.master.core.observed.EndpointVotes;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.ServingMembers;
import org.jspecify.annotations.Nullable;

/**
 * The leader's decisions that concern no single group of databases: where clients are sent, endpoints, removed names, and the ends
 * of pauses. One entry of each kind is committed at a time. Confined to the arbiter's thread.
 */
final class FleetController {
    /** A master's report on endpoints counts for this many silences. Each master is asked more than once in a silence. */
    private static final int VOTE_TTL_TIMEOUTS = 2;

    private final EndpointVotes votes;

    /** True while a change of the members that serve clients is being committed. */
    private boolean servingPending;

    /** The end of the fleet's pause, or of a site's, is being committed. */
    private boolean resumePending;

    /** True while a change of the endpoints' state is being committed. */
    private boolean endpointUpdatePending;

    /** A master has spoken of endpoints since they were last judged. */
    private boolean hasNewReports;

    /** Names of removed endpoints that no DNS server shows, with the index of their removal. */
    private final TreeMap<String, Long> removedEndpointNames = new TreeMap<>();

    /** Names of forgotten groups that no DNS server shows, with the epoch of the forgetting. */
    private final TreeMap<String, Long> removedGroupNames = new TreeMap<>();

    FleetController(Timeouts timeouts, Masters masters) {
        this.votes = new EndpointVotes(masters, VOTE_TTL_TIMEOUTS * Timeouts.nanos(timeouts.heartbeatTimeoutMillis()));
    }

    void onLeaderStarted() {
        votes.clear();
        removedEndpointNames.clear();
        removedGroupNames.clear();
        onProposalEnded();
    }

    /** Records that an entry for no single group was committed or refused, so that another such entry may be decided on. */
    void onProposalEnded() {
        servingPending = false;
        endpointUpdatePending = false;
        resumePending = false;
    }

    boolean isServingPending() {
        return servingPending;
    }

    /** The entry for groups whose clients are to be sent elsewhere; null for none. */
    @Nullable
    LogEntry servingEntry(SortedMap<String, ServingMembers> changes, long timestampMillis) {
        servingPending = !changes.isEmpty();
        return servingPending ? new DnsEntries.ServingChanged(changes, timestampMillis) : null;
    }

    /** Ends a pause of the fleet or of a site that was set for a while; null where there is none to end. */
    @Nullable
    LogEntry expirePause(ClusterState state, long timestampMillis) {
        if (resumePending) {
            return null;
        }
        String expiryReason = Pause.expiryReason(state.fleetPause(), timestampMillis);
        LogEntry entry =
                expiryReason == null ? null : new FleetEntries.Resumed("", "arbiter", expiryReason, timestampMillis);
        for (String site : state.sites().keySet()) {
            expiryReason = Pause.expiryReason(state.site(site).pause(), timestampMillis);
            if (entry == null && expiryReason != null) {
                entry = new FleetEntries.SiteResumed(site, "arbiter", expiryReason, timestampMillis);
            }
        }
        resumePending = entry != null;
        return entry;
    }

    /** Records that every DNS server was read back. Returns true if the names were those of endpoints or of a forgotten group. */
    boolean onDnsVerified(ClusterState state, String group, long epoch, SortedSet<String> removedNames) {
        if (state.endpoints().containsKey(group) || state.removedEndpoints().containsKey(group)) {
            if (removedNames.contains(group)) {
                removedEndpointNames.put(group, epoch);
            }
            return true;
        }
        GroupTombstone tombstone = state.tombstones().get(group);
        if (tombstone != null && tombstone.epoch() == epoch && !tombstone.dnsRemoved() && !removedNames.isEmpty()) {
            removedGroupNames.put(group, epoch);
        }
        return tombstone != null;
    }

    void recordReport(String master, EndpointReport report, long requestedNanos) {
        votes.recordReport(master, report, requestedNanos);
        hasNewReports = true;
    }

    /** Judges the endpoints, or notes which names have left the DNS; null where nothing changes. */
    @Nullable
    LogEntry evaluate(ClusterState state, long nowNanos, long timestampMillis) {
        if (endpointUpdatePending) {
            return null;
        }
        LogEntry entry = null;
        if (!removedEndpointNames.isEmpty()) {
            entry = new DnsEntries.EndpointDnsRemoved(removedEndpointNames, timestampMillis);
            removedEndpointNames.clear();
        } else if (!removedGroupNames.isEmpty()) {
            entry = new DnsEntries.GroupDnsRemoved(removedGroupNames, timestampMillis);
            removedGroupNames.clear();
        } else if (hasNewReports && state.fleetPause() == null) {
            hasNewReports = false;
            entry = evaluateEndpoints(state, nowNanos, timestampMillis);
        }
        endpointUpdatePending = entry != null;
        return entry;
    }

    private @Nullable LogEntry evaluateEndpoints(ClusterState state, long nowNanos, long timestampMillis) {
        TreeMap<String, DnsEntries.EndpointHealthChanged.GroupVerdicts> changes = new TreeMap<>();
        votes.evaluate(state.endpoints(), nowNanos).forEach((name, verdicts) -> {
            EndpointGroup group = state.endpoints().get(name);
            if (group != null) {
                changes.put(name, new DnsEntries.EndpointHealthChanged.GroupVerdicts(group.setIndex(), verdicts));
            }
        });
        return changes.isEmpty() ? null : new DnsEntries.EndpointHealthChanged(changes, timestampMillis);
    }

    SortedMap<String, EndpointReport.@Nullable CheckResult> findingsOf(
            EndpointGroup group, String endpoint, long nowNanos) {
        return Collections.unmodifiableSortedMap(votes.findingsOf(group, endpoint, nowNanos));
    }
}
