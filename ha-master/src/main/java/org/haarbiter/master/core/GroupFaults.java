package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps a fault in the rules for one group from stopping the decisions on all others. Confined to the arbiter's thread. */
final class GroupFaults {
    private final Memories memories;
    private final TreeMap<String, RuntimeException> faults = new TreeMap<>();

    GroupFaults(Memories memories) {
        this.memories = memories;
    }

    /**
     * Judges one group in isolation. Members may report anything, and a report that makes a rule fail must not keep other groups from
     * being judged. The failed group is judged again once its agents have reported anew.
     */
    <T> @Nullable T alone(String group, Supplier<@Nullable T> look) {
        try {
            return look.get();
        } catch (RuntimeException e) {
            faults.put(group, e);
            GroupMemory memory = memories.get(group);
            if (memory != null) {
                memory.forgetHeard();
            }
            return null;
        }
    }

    /** The faults since the last call, by group name. */
    SortedMap<String, RuntimeException> take() {
        TreeMap<String, RuntimeException> taken = new TreeMap<>(faults);
        faults.clear();
        return taken;
    }
}
