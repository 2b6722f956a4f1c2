package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;

/**
 * The reachable agents of a group that have not connected to their servers since they started. Their reports carry no
 * server state, so they neither replace the server's last report nor reset its heartbeat timeout. They are kept to
 * explain that to operators, and to detect a cluster that no agent can fence. Confined to the arbiter's thread.
 */
public final class UnconnectedAgents {
    private record LastHeartbeat(MemberReport report, long session, long arrivedNanos) {}

    /** The reports, by member. For a cluster with several agents this is the newest report of any of them. */
    private final TreeMap<String, LastHeartbeat> heartbeats = new TreeMap<>();

    /** When any agent of a clustered member last reported that its node rejects it, by member. */
    private final TreeMap<String, Long> lockedOutNanos = new TreeMap<>();

    public void recordHeartbeat(Heartbeat heartbeat, long arrivedNanos) {
        if (heartbeat.report().protocol().streamed() && heartbeat.report().state() == ServerState.INACCESSIBLE) {
            lockedOutNanos.put(heartbeat.report().member(), arrivedNanos);
        }
        heartbeats.put(
                heartbeat.report().member(), new LastHeartbeat(heartbeat.report(), heartbeat.session(), arrivedNanos));
    }

    /** Records that this agent now reports on its server. */
    public void onConnected(Heartbeat heartbeat) {
        if (heartbeats.isEmpty()) {
            return;
        }
        heartbeats.computeIfPresent(
                heartbeat.report().member(), (member, last) -> last.session() == heartbeat.session() ? null : last);
    }

    /** Drops the report of this member. */
    public void forget(String member) {
        heartbeats.remove(member);
        lockedOutNanos.remove(member);
    }

    /** Drops the agents that have not reported since this time: they have exited or cannot reach this master. */
    public void expireBefore(long nanos) {
        if (!heartbeats.isEmpty()) {
            heartbeats.values().removeIf(last -> last.arrivedNanos() < nanos);
        }
        if (!lockedOutNanos.isEmpty()) {
            lockedOutNanos.values().removeIf(arrivedNanos -> arrivedNanos < nanos);
        }
    }

    /**
     * The clusters in which a running node has rejected its agent since this time. That agent can neither fence nor
     * kill it, because only a login identifies its process.
     */
    public List<String> lockedOutClustersSince(long nanos) {
        return lockedOutNanos.entrySet().stream()
                .filter(entry -> entry.getValue() >= nanos)
                .map(Map.Entry::getKey)
                .toList();
    }

    public boolean isEmpty() {
        return heartbeats.isEmpty();
    }

    /** The newest report of each member, if it arrived since this moment. */
    public SortedMap<String, MemberReport> reportsSince(long nanos) {
        TreeMap<String, MemberReport> reports = new TreeMap<>();
        heartbeats.forEach((member, last) -> {
            if (last.arrivedNanos() >= nanos) {
                reports.put(member, last.report());
            }
        });
        return Collections.unmodifiableSortedMap(reports);
    }
}
