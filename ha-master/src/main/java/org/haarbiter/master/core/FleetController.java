package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.endpoints.EndpointVotes;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.Change;
import org.haarbiter.master.core.state.ChangeEntries;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.jspecify.annotations.Nullable;

/**
 * The leader's decisions that concern no single database group: serving members, endpoints, DNS record removal and
 * pause expiry. Only one entry of each kind is in flight at a time. Confined to the arbiter's thread.
 */
final class FleetController {
    /**
     * Lifetime of a master's endpoint report, in heartbeat timeouts. Each master is polled more than once per timeout.
     */
    private static final int VOTE_TTL_TIMEOUTS = 2;

    private final EndpointVotes votes;

    /** True while a change of the members that serve clients is being committed. */
    private boolean servingPending;

    /** True while the expiry of a fleet or site pause is being committed. */
    private boolean resumePending;

    /** True while a change of the endpoints' state is being committed. */
    private boolean endpointUpdatePending;

    /** True if an endpoint report has arrived since the last evaluation. */
    private boolean hasNewReports;

    /** Removed endpoint groups whose records are gone from every DNS server, with the log index of the removal. */
    private final TreeMap<String, Long> removedEndpointNames = new TreeMap<>();

    /** Deleted groups whose records are gone from every DNS server, with the epoch of the tombstone. */
    private final TreeMap<String, Long> removedGroupNames = new TreeMap<>();

    FleetController(RuleSettings settings, QuorumTopology masters) {
        this.votes =
                new EndpointVotes(masters.all(), VOTE_TTL_TIMEOUTS * Nanos.ofMillis(settings.heartbeatTimeoutMillis()));
    }

    void onLeaderStarted() {
        votes.clear();
        removedEndpointNames.clear();
        removedGroupNames.clear();
        onProposalEnded();
    }

    /** Records that a fleet-level entry was committed or rejected, so that the next one can be proposed. */
    void onProposalEnded() {
        servingPending = false;
        endpointUpdatePending = false;
        resumePending = false;
    }

    boolean isServingPending() {
        return servingPending;
    }

    /** The entry for groups whose serving members change; null if there are none. */
    @Nullable
    LogEntry servingEntry(SortedMap<String, ServingMembers> changes, long timestampMillis) {
        servingPending = !changes.isEmpty();
        return servingPending ? new DnsEntries.ServingChanged(changes, timestampMillis) : null;
    }

    /** Ends an expired freeze, or pause of the fleet or a site; null if there is none. */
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
        Pause freeze = state.changes().freeze();
        if (entry == null && freeze != null && freeze.hasExpired(timestampMillis)) {
            String reason = "the freeze set by " + freeze.actor() + " expired: " + freeze.reason();
            entry = new ChangeEntries.ChangeRequested(
                    new Change.Request("unfreeze", "", "arbiter", reason, "planned changes are allowed again", 0),
                    false,
                    new ChangeEntries.Unfrozen(true, "arbiter", reason, timestampMillis));
        }
        resumePending = entry != null;
        return entry;
    }

    /**
     * Records a verification on every DNS server. Returns true if it concerned an endpoint group or a deleted group.
     */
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

    /** Evaluates the endpoints, or records removed DNS names; null if nothing changes. */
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

    SortedMap<String, EndpointReport.@Nullable CheckResult> checkResults(
            EndpointGroup group, String endpoint, long nowNanos) {
        return Collections.unmodifiableSortedMap(votes.checkResults(group, endpoint, nowNanos));
    }

    /** Replaces the masters after one has joined or left. */
    void setMasters(QuorumTopology newMasters) {
        votes.setMasters(newMasters.all());
    }
}
