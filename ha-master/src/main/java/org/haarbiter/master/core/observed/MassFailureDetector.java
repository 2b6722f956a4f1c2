package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.state.QuorumTopology;
import org.jspecify.annotations.Nullable;

/**
 * Detects that the leader may be partitioned. The leader queries the other masters about unreachable members, because
 * every agent is connected to them too. If many primaries time out at once, failover waits until a master in another
 * site confirms it. A master that reaches more members should take over leadership. Confined to the arbiter's thread.
 */
public final class MassFailureDetector {
    private record PeerResponse(PeerLivenessReport livenessReport, long requestedNanos, long respondedNanos) {}

    private RuleSettings settings;
    private QuorumTopology masters;
    private SortedSet<String> inOtherSites;
    private final TreeMap<String, PeerResponse> responses = new TreeMap<>();

    /** The responses at the last {@link #acceptConfirmations}. */
    private final TreeMap<String, PeerResponse> accepted = new TreeMap<>();

    private SortedSet<MemberName> unreachable = Collections.emptySortedSet();
    private int reachableCount;
    private int unreachablePrimaries;
    private int groupCount;
    private long requestedNanos = Long.MIN_VALUE / 2;

    /**
     * Since when enough primaries are unreachable to count as a mass failure; {@link Long#MAX_VALUE} while too few are.
     */
    private long suspectedSinceNanos = Long.MAX_VALUE;

    public MassFailureDetector(RuleSettings settings, QuorumTopology masters) {
        this.settings = settings;
        this.masters = masters;
        this.inOtherSites = masters.inOtherSites();
    }

    /** Discards the liveness reports of an earlier term or an earlier mass failure. */
    public void reset() {
        responses.clear();
        accepted.clear();
        suspectedSinceNanos = Long.MAX_VALUE;
    }

    /** Records which members this leader can currently reach. */
    public void update(
            SortedSet<MemberName> unreachableMembers,
            int reachableMembers,
            int lostPrimaries,
            int adoptedGroups,
            long nowNanos) {
        unreachable = unreachableMembers;
        reachableCount = reachableMembers;
        unreachablePrimaries = lostPrimaries;
        groupCount = adoptedGroups;
        boolean massFailure = lostPrimaries >= settings.massFailure().minGroups()
                && lostPrimaries * 100L >= (long) settings.massFailure().minPercent() * adoptedGroups;
        suspectedSinceNanos = massFailure ? Math.min(suspectedSinceNanos, nowNanos) : Long.MAX_VALUE;
        responses.values().removeIf(r -> nowNanos - r.respondedNanos() > heartbeatTimeoutNanos());
    }

    public SortedSet<MemberName> unreachable() {
        return unreachable;
    }

    /**
     * The members to query every other master about now; empty if there is no need. Queries are rate-limited unless a
     * mass failure is suspected or they are urgent.
     */
    public SortedSet<MemberName> membersToQuery(boolean urgent, long nowNanos) {
        boolean due = urgent
                || suspectedSinceNanos != Long.MAX_VALUE
                || nowNanos - requestedNanos >= heartbeatTimeoutNanos() / 2;
        if (masters.others().isEmpty() || unreachable.isEmpty() || !due) {
            return Collections.emptySortedSet();
        }
        requestedNanos = nowNanos;
        return unreachable;
    }

    public void recordPeerReport(String master, PeerLivenessReport livenessReport, long requestedNanos, long nowNanos) {
        PeerResponse previous = responses.get(master);
        if (previous == null || previous.requestedNanos() < requestedNanos) {
            responses.put(master, new PeerResponse(livenessReport, requestedNanos, nowNanos));
        }
    }

    /**
     * Lets the confirmations received so far count. Called before all groups are evaluated, normally one tick after the
     * query. The other masters thus have time to contradict, and the confirmed groups fail over in priority order.
     */
    public void acceptConfirmations() {
        accepted.clear();
        accepted.putAll(responses);
    }

    /**
     * True if a master in another site has the primary among its {@link PeerLivenessReport#lostPrimaries}, and none
     * reaches it.
     */
    public boolean isConfirmedLost(MemberName primary) {
        return isConfirmed(primary, PeerLivenessReport::lostPrimaries);
    }

    private boolean isConfirmed(MemberName member) {
        return isConfirmed(member, PeerLivenessReport::queried);
    }

    private boolean isConfirmed(MemberName member, Function<PeerLivenessReport, SortedSet<MemberName>> covered) {
        boolean confirmed = false;
        for (Map.Entry<String, PeerResponse> entry : responses.entrySet()) {
            if (entry.getValue().livenessReport().reachable().contains(member)) {
                return false;
            }
            PeerResponse response = accepted.get(entry.getKey());
            confirmed |= response != null
                    && inOtherSites.contains(entry.getKey())
                    && covered.apply(response.livenessReport()).contains(member)
                    && !response.livenessReport().reachable().contains(member);
        }
        return confirmed;
    }

    /** The reason why failover from an unreachable primary must wait; null if it may proceed. */
    @Nullable
    public String blockReason(MemberName primary, long nowNanos) {
        if (suspectedSinceNanos == Long.MAX_VALUE || inOtherSites.isEmpty() || isConfirmed(primary)) {
            return null;
        }
        TreeSet<String> contradicting = new TreeSet<>();
        TreeSet<String> confirming = new TreeSet<>();
        responses.forEach((master, response) -> {
            if (response.livenessReport().reachable().contains(primary)) {
                contradicting.add(master);
            } else if (response.livenessReport().queried().contains(primary)) {
                confirming.add(master);
            }
        });
        boolean withinTimeout = nowNanos - suspectedSinceNanos
                < Nanos.ofMillis(settings.massFailure().confirmTimeoutMillis());
        if (!withinTimeout && !(contradicting.isEmpty() && confirming.isEmpty())) {
            return null;
        }
        String summary = unreachablePrimaries + " of " + groupCount
                + " primaries became unreachable at once, so this master may be partitioned";
        if (!contradicting.isEmpty()) {
            return summary + ": " + String.join(", ", contradicting) + " can still reach " + primary.member();
        }
        return summary + ": none of " + String.join(", ", inOtherSites) + " has confirmed yet that " + primary.member()
                + " is unreachable";
    }

    /** Describes the suspected mass failure for operators; null if there is none. */
    @Nullable
    public String message() {
        return suspectedSinceNanos == Long.MAX_VALUE
                ? null
                : unreachablePrimaries + " of " + groupCount + " primaries are unreachable at once";
    }

    /**
     * The master that should take over leadership. It reaches members that this master has not seen for two heartbeat
     * timeouts, and loses no others in exchange. Nothing is gained if each of two masters reaches members that the
     * other does not.
     */
    @Nullable
    public String betterLeader(SortedSet<MemberName> longUnreachable) {
        String best = null;
        int maxGained = 0;
        for (Map.Entry<String, PeerResponse> entry : responses.entrySet()) {
            PeerLivenessReport peerReport = entry.getValue().livenessReport();
            TreeSet<MemberName> regained = new TreeSet<>(peerReport.reachable());
            regained.retainAll(longUnreachable);
            int gained = regained.size();
            if (gained > maxGained
                    && peerReport.reachableCount() - peerReport.reachable().size() >= reachableCount) {
                best = entry.getKey();
                maxGained = gained;
            }
        }
        return best;
    }

    private long heartbeatTimeoutNanos() {
        return Nanos.ofMillis(settings.heartbeatTimeoutMillis());
    }

    /** Replaces the masters after one has joined or left. */
    public void setMasters(QuorumTopology newMasters) {
        masters = newMasters;
        inOtherSites = newMasters.inOtherSites();
    }

    /** Replaces the settings after a change of the shared ones. */
    public void setSettings(RuleSettings changed) {
        settings = changed;
    }
}
