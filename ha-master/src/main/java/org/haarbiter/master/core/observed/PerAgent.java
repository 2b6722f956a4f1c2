package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.common.protocol.WireLimits;
import org.jspecify.annotations.Nullable;

/**
 * A value for each agent of a group, by the agent's name. For each member only the agents that spoke last are kept, as many as a
 * cluster has nodes. An agent that renames its node each time must take neither all memory nor another member's place. For one
 * thread.
 */
public final class PerAgent<V> {
    private static final class Slot<V> {
        final String member;
        final V value;
        long lastReport;

        Slot(String member, V value) {
            this.member = member;
            this.value = value;
        }
    }

    private final LinkedHashMap<String, Slot<V>> values = new LinkedHashMap<>();

    /** The number of reports so far. Each agent is known by the number of its last report. */
    private long reportCount;

    private final Consumer<V> onEvicted;

    /** Knows no agent yet. {@code onEvicted} gets the value of each agent that makes room for another. */
    public PerAgent(Consumer<V> onEvicted) {
        this.onEvicted = onEvicted;
    }

    @Nullable
    V get(String agent) {
        Slot<V> slot = values.get(agent);
        return slot == null ? null : slot.value;
    }

    /**
     * The value for an agent of the member that has just reported.
     *
     * @param factory makes the value of an agent that is new. The member's agent that has been silent longest may be forgotten for it
     */
    public V touch(String member, String agent, Supplier<V> factory) {
        Slot<V> slot = values.get(agent);
        if (slot == null) {
            evictIfFull(member);
            slot = new Slot<>(member, factory.get());
            values.put(agent, slot);
        }
        slot.lastReport = ++reportCount;
        return slot.value;
    }

    private void evictIfFull(String member) {
        List<Slot<V>> agents = values.values().stream()
                .filter(slot -> slot.member.equals(member))
                .toList();
        if (agents.size() >= WireLimits.MAX_NODES) {
            Slot<V> oldest = Collections.min(agents, Comparator.comparingLong(slot -> slot.lastReport));
            values.values().remove(oldest);
            onEvicted.accept(oldest.value);
        }
    }

    /** Visits the values in the order in which their agents first reported, without copying them. */
    void forEach(Consumer<V> action) {
        values.values().forEach(slot -> action.accept(slot.value));
    }

    /** The values, in the order of the agents' names. */
    public List<V> values() {
        return new TreeMap<>(values).values().stream().map(slot -> slot.value).toList();
    }
}
