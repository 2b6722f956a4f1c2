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
 * Maps the agent names of a group to values. For each member, only the agents that reported most recently are kept, up
 * to the maximum number of cluster nodes. An agent that keeps renaming its node must not exhaust memory or evict
 * another member. Not thread-safe.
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

    /** The number of reports so far; a logical clock for eviction. */
    private long reportCount;

    private final Consumer<V> onEvicted;

    /** Creates an empty map. {@code onEvicted} receives the value of each evicted agent. */
    public PerAgent(Consumer<V> onEvicted) {
        this.onEvicted = onEvicted;
    }

    @Nullable
    V get(String agent) {
        Slot<V> slot = values.get(agent);
        return slot == null ? null : slot.value;
    }

    /**
     * Returns the value for an agent that has just reported, and marks it as most recent.
     *
     * @param factory creates the value of a new agent, which may evict the member's least recent agent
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

    /** Removes the values of a member's agents. */
    void remove(String member) {
        values.values().removeIf(slot -> slot.member.equals(member));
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
