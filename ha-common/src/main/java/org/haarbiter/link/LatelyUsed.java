package org.haarbiter.link;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;

/** A value for each of the senders that were asked about last. For any thread. */
final class LatelyUsed<K, V> {
    private final int most;
    private final Map<K, V> values = new LinkedHashMap<>(16, 0.75f, true);

    LatelyUsed(int most) {
        this.most = most;
    }

    /** The sender's value; a first one if the sender is new, or was forgotten. */
    synchronized V of(K sender, Supplier<V> first) {
        V value = values.computeIfAbsent(sender, unknown -> first.get());
        if (values.size() > most) {
            Iterator<V> oldest = values.values().iterator();
            oldest.next();
            oldest.remove();
        }
        return value;
    }
}
