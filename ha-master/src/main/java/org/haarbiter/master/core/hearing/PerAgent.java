package org.haarbiter.master.core.hearing;

import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.wire.WireLimits;
import org.jspecify.annotations.Nullable;

/**
 * A value for each agent of a group, by the agent's name. For each member only the agents that spoke last are kept, as many as a
 * cluster has nodes. An agent that renames its node each time must take neither all memory nor another member's place. For one
 * thread.
 */
public final class PerAgent<V> {
    private static final class Kept<V> {
        final String member;
        final V value;
        long number;

        Kept(String member, V value) {
            this.member = member;
            this.value = value;
        }
    }

    private final LinkedHashMap<String, Kept<V>> values = new LinkedHashMap<>();

    /** The number of reports so far. Each agent is known by the number of its last report. */
    private long words;

    private final Consumer<V> forgotten;

    /** Knows no agent yet. {@code forgotten} gets the value of each agent that makes room for another. */
    public PerAgent(Consumer<V> forgotten) {
        this.forgotten = forgotten;
    }

    @Nullable
    V get(String agent) {
        Kept<V> kept = values.get(agent);
        return kept == null ? null : kept.value;
    }

    /**
     * The value for an agent of the member that has just reported.
     *
     * @param first makes the value of an agent that is new. The member's agent that has been silent longest may be forgotten for it
     */
    public V heard(String member, String agent, Supplier<V> first) {
        Kept<V> kept = values.get(agent);
        if (kept == null) {
            makeRoom(member);
            kept = new Kept<>(member, first.get());
            values.put(agent, kept);
        }
        kept.number = ++words;
        return kept.value;
    }

    private void makeRoom(String member) {
        List<Kept<V>> agents = values.values().stream()
                .filter(kept -> kept.member.equals(member))
                .toList();
        if (agents.size() >= WireLimits.NODES) {
            Kept<V> silent = Collections.min(agents, Comparator.comparingLong(kept -> kept.number));
            values.values().remove(silent);
            forgotten.accept(silent.value);
        }
    }

    /** Visits the values in the order in which their agents first reported, without copying them. */
    void forEach(Consumer<V> action) {
        values.values().forEach(kept -> action.accept(kept.value));
    }

    /** The values, in the order of the agents' names. */
    public List<V> values() {
        return new TreeMap<>(values).values().stream().map(kept -> kept.value).toList();
    }
}
