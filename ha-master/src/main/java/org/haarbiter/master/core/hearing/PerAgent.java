package org.haarbiter.master.core.hearing;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.wire.WireLimits;
import org.jspecify.annotations.Nullable;

/**
 * A value for each agent of a group, by the agent's name. For each member only the agents that spoke last are kept, as many as a
 * cluster has nodes. An agent that renames its node each time must take neither all memory nor another member's place. For one
 * thread.
 */
public final class PerAgent<V> {
    private record Kept<V>(V value, long number) {}

    private final TreeMap<String, Kept<V>> values = new TreeMap<>();

    /** The agents of each member; the agent that has been silent longest comes first. */
    private final TreeMap<String, TreeMap<Long, String>> members = new TreeMap<>();

    /** The number of reports so far. Each agent is known by the number of its last report. */
    private long words;

    @Nullable
    V get(String agent) {
        Kept<V> kept = values.get(agent);
        return kept == null ? null : kept.value();
    }

    /**
     * Stores the value for an agent of the member that has just reported.
     *
     * @return the agent that is forgotten to make room; null if there is none
     */
    public @Nullable String put(String member, String agent, V value) {
        words++;
        Kept<V> before = values.put(agent, new Kept<>(value, words));
        TreeMap<Long, String> agents = members.computeIfAbsent(member, m -> new TreeMap<>());
        if (before != null) {
            agents.remove(before.number());
        }
        agents.put(words, agent);
        if (agents.size() <= WireLimits.NODES) {
            return null;
        }
        String silent = agents.remove(agents.firstKey());
        values.remove(silent);
        return silent;
    }

    /** The values, in the order of the agents' names. */
    public List<V> values() {
        return values.values().stream().map(Kept::value).toList();
    }
}
