package org.haarbiter.sim;

import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The writes that clients saw succeed, and that no switch has lost yet. Each is guaranteed, or has an {@link Exemption}. */
final class WriteLedger {
    private final Set<Long> writes = new LinkedHashSet<>();
    private final Map<Long, Exemption> exemptions = new HashMap<>();

    void add(long write, @Nullable Exemption exemption) {
        writes.add(write);
        if (exemption != null) {
            exemptions.put(write, exemption);
        }
    }

    /** Exempts the matching writes that were guaranteed so far. */
    void exempt(Predicate<Long> matches, Exemption exemption) {
        writes.stream().filter(matches).forEach(write -> exemptions.putIfAbsent(write, exemption));
    }

    /** Guarantees those of these writes that had this exemption. */
    void guarantee(List<Long> exempted, Exemption exemption) {
        exempted.forEach(write -> exemptions.remove(write, exemption));
    }

    boolean contains(long write) {
        return writes.contains(write);
    }

    boolean isGuaranteed(long write) {
        return writes.contains(write) && !exemptions.containsKey(write);
    }

    /** The guaranteed writes, oldest first. */
    Stream<Long> guaranteed() {
        return writes.stream().filter(this::isGuaranteed);
    }

    /** Removes the exempt writes that a new primary lacks, and passes on the exemption of each. */
    void removeLost(SimServer primary, Consumer<Exemption> lost) {
        for (Iterator<Long> iterator = writes.iterator(); iterator.hasNext(); ) {
            long write = iterator.next();
            Exemption exemption = exemptions.get(write);
            if (exemption != null && !primary.contains(write)) {
                iterator.remove();
                lost.accept(exemption);
            }
        }
    }
}
