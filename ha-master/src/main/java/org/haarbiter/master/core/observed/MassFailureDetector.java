package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.state.Masters;
import org.jspecify.annotations.Nullable;

/**
 * Makes a leader that hears much less than before suspect itself first. The leader asks the other masters about the silent members,
 * since every agent keeps a connection to them as well. If many primaries are silent at once, a master of another site must confirm
 * the silence before the leader acts. A master that hears more is to lead. Confined to the arbiter's thread.
 */
public final class MassFailureDetector {
    private record PeerResponse(PeerLivenessReport livenessReport, long requestedNanos, long respondedNanos) {}

    private final Timeouts timeouts;
    private final Masters masters;
    private final TreeMap<String, PeerResponse> responses = new TreeMap<>();
    private SortedSet<MemberName> unreachable = Collections.emptySortedSet();
    private int reachableCount;
    private int unreachablePrimaries;
    private int groupCount;
    private long requestedNanos = Long.MIN_VALUE / 2;

    /** The time since which enough primaries are silent to make the leader doubt; {@link Long#MAX_VALUE} while too few are. */
    private long suspectedSinceNanos = Long.MAX_VALUE;

    public MassFailureDetector(Timeouts timeouts, Masters masters) {
        this.timeouts = timeouts;
        this.masters = masters;
    }

    /** Discards the testimony that was given to an earlier leader, or about an earlier silence. */
    public void reset() {
        responses.clear();
        suspectedSinceNanos = Long.MAX_VALUE;
    }

    /** Records which members this leader hears now. */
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
        boolean massFailure = lostPrimaries >= timeouts.massFailure().minGroups()
                && lostPrimaries * 100L >= (long) timeouts.massFailure().minPercent() * adoptedGroups;
        suspectedSinceNanos = massFailure ? Math.min(suspectedSinceNanos, nowNanos) : Long.MAX_VALUE;
        responses.values().removeIf(r -> nowNanos - r.respondedNanos() > heartbeatTimeoutNanos());
    }

    public SortedSet<MemberName> unreachable() {
        return unreachable;
    }

    /**
     * The members to ask every other master about now; empty if there is no need. A leader in doubt always asks, otherwise only now and
     * then.
     */
    public SortedSet<MemberName> membersToQuery(long nowNanos) {
        boolean due = suspectedSinceNanos != Long.MAX_VALUE || nowNanos - requestedNanos >= heartbeatTimeoutNanos() / 2;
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

    /** Why a primary's silence isn't acted upon yet; null where it may be. */
    @Nullable
    public String blockReason(MemberName primary, long nowNanos) {
        if (suspectedSinceNanos == Long.MAX_VALUE || masters.others().isEmpty()) {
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
                < Timeouts.nanos(timeouts.massFailure().confirmTimeoutMillis());
        if (!withinTimeout && !(contradicting.isEmpty() && confirming.isEmpty())) {
            return null;
        }
        String summary = unreachablePrimaries + " of " + groupCount
                + " primaries fell silent at once, so this master suspects itself";
        if (!contradicting.isEmpty()) {
            return summary + ": " + String.join(", ", contradicting) + " still hears " + primary.member();
        }
        confirming.retainAll(masters.inOtherSites());
        return confirming.isEmpty()
                ? summary + ": none of " + String.join(", ", masters.inOtherSites()) + " has confirmed yet that "
                        + primary.member() + " is silent"
                : null;
    }

    /** The leader's doubt as a sentence for operators; null while there is no doubt. */
    @Nullable
    public String message() {
        return suspectedSinceNanos == Long.MAX_VALUE
                ? null
                : unreachablePrimaries + " of " + groupCount + " primaries are silent at once";
    }

    /**
     * The master that should lead instead. It hears members that this master hasn't heard for two silences, and loses no others in
     * exchange. Nothing is gained if each of two masters hears members that the other doesn't.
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
        return Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
    }
}
