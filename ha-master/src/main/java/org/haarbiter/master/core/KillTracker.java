package org.haarbiter.master.core;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.history.LoggedKills;

/**
 * The kills that a group's agents have reported, and that the log lacks. They are kept by agent, because the report of
 * an Elasticsearch cluster omits those of its nodes. Confined to the arbiter's thread.
 */
final class KillTracker {
    /**
     * Each kill becomes a log entry, so a compromised agent gets one in this time, after a burst. Later ones are only
     * delayed.
     */
    private static final long INTERVAL_NANOS = 5_000_000_000L;

    private static final long BURST_NANOS = 20 * INTERVAL_NANOS;

    /** The oldest kill of each agent that is not logged, by agent name. */
    private final TreeMap<String, ServerKill> unlogged = new TreeMap<>();

    /** The earliest time at which another kill of each member is accepted. */
    private final TreeMap<String, Long> nextNanos = new TreeMap<>();

    /** Returns true if the report has a kill that must be logged. */
    boolean record(Group group, MemberReport report, long nowNanos) {
        List<ServerKill> kills = report.agentStatus().kills();
        if (kills.isEmpty()
                || !group.members().containsKey(report.member())
                || unlogged.containsKey(report.agentName())
                || unlogged.size() >= LoggedKills.MAX_AGENTS
                || nextNanos.getOrDefault(report.member(), nowNanos) > nowNanos) {
            return false;
        }
        for (ServerKill kill : kills) {
            if (!group.history().kills().includes(report.agentName(), kill.atMillis())) {
                unlogged.put(report.agentName(), kill);
                nextNanos.merge(
                        report.member(),
                        nowNanos + INTERVAL_NANOS - BURST_NANOS,
                        (last, first) -> Math.max(last + INTERVAL_NANOS, first));
                return true;
            }
        }
        return false;
    }

    /** Forgets the kills that the log has. */
    void onApplied(Group group) {
        nextNanos.keySet().retainAll(group.members().keySet());
        unlogged.entrySet().removeIf(kill -> isLogged(group, kill));
    }

    private static boolean isLogged(Group group, Map.Entry<String, ServerKill> kill) {
        return group.history().kills().includes(kill.getKey(), kill.getValue().atMillis());
    }

    /** A live view. */
    SortedMap<String, ServerKill> unlogged() {
        return Collections.unmodifiableSortedMap(unlogged);
    }
}
