package org.haarbiter.master.core;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Policy;
import org.jspecify.annotations.Nullable;

/** The memories of all groups, in the order in which this master learnt of them. Confined to the arbiter's thread. */
final class Memories {
    /** Reports about members that the log doesn't name are forgotten once their agents have been silent for this long. */
    private static final long GONE_NANOS = Limits.nanos(600_000);

    private static final Comparator<GroupMemory> BY_PRIORITY =
            Comparator.comparingInt(Memories::priority).thenComparing(GroupMemory::name);

    private final Limits limits;
    private final LinkedHashMap<String, GroupMemory> memories = new LinkedHashMap<>();

    Memories(Limits limits) {
        this.limits = limits;
    }

    private static int priority(GroupMemory memory) {
        Group group = memory.group();
        return group == null ? Policy.USUAL_PRIORITY : group.policy().priority();
    }

    @Nullable
    GroupMemory get(String group) {
        return memories.get(group);
    }

    /** The group's memory; a new one if there is none yet. */
    GroupMemory of(String group) {
        GroupMemory memory = memories.get(group);
        if (memory == null) {
            memory = new GroupMemory(group, limits);
            memories.put(group, memory);
        }
        return memory;
    }

    Collection<GroupMemory> all() {
        return memories.values();
    }

    void remove(String group) {
        memories.remove(group);
    }

    /**
     * Forgets agents that never reached their servers, and groups that were never adopted, once they are silent. They would otherwise be
     * listed until this master ends, though nobody runs them any more.
     */
    void forgetGone(ClusterState state, long listeningSinceNanos, long nowNanos) {
        long silenceNanos = Limits.nanos(limits.silenceMillis());
        boolean longEnough = nowNanos - listeningSinceNanos >= GONE_NANOS;
        memories.values().removeIf(memory -> {
            memory.forgetSpeechless(nowNanos - 2 * silenceNanos);
            if (memory.group() != null) {
                return false;
            }
            // The agents of a group that has moved are meant to fall silent here.
            return state.keptElsewhere(memory.name())
                    ? memory.goneSince(nowNanos - silenceNanos)
                    : longEnough && memory.goneSince(nowNanos - GONE_NANOS);
        });
    }

    /** The groups that don't rest, the most important first. */
    List<GroupMemory> awake(ClusterState state, long nowNanos) {
        state.expected().keySet().forEach(this::of);
        List<GroupMemory> awake = new ArrayList<>();
        for (GroupMemory memory : memories.values()) {
            if (!memory.attention().rests(nowNanos) && knows(state, memory.name())) {
                awake.add(memory);
            }
        }
        awake.sort(BY_PRIORITY);
        return awake;
    }

    /** The groups that may have changed since this time: they don't rest, or were judged since. */
    List<GroupMemory> stirredSince(long nanos) {
        List<GroupMemory> stirred = new ArrayList<>();
        for (GroupMemory memory : memories.values()) {
            if (memory.attention().stirredSince(nanos)) {
                stirred.add(memory);
            }
        }
        return stirred;
    }

    /** Every group that the log names or an agent has reported. */
    SortedSet<String> names(ClusterState state) {
        TreeSet<String> names = new TreeSet<>(state.groups().keySet());
        names.addAll(state.expected().keySet());
        for (GroupMemory memory : memories.values()) {
            if (memory.group() == null && memory.spokenOf()) {
                names.add(memory.name());
            }
        }
        return Collections.unmodifiableSortedSet(names);
    }

    /** True if the group is among the {@link #names}. */
    boolean knows(ClusterState state, String group) {
        GroupMemory memory = memories.get(group);
        return (memory != null && (memory.group() != null || memory.spokenOf())) || state.expectedGroup(group) != null;
    }
}
