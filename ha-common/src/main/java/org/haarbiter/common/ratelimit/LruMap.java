package org.haarbiter.common.ratelimit;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Supplier;

/**
 * A bounded map that evicts the least recently used entry. Thread-safe. {@link RateLimiter} gives the measured reason
 * for not using Caffeine.
 */
public final class LruMap<K, V> {
    private final int maxSize;
    private final Map<K, V> values = new LinkedHashMap<>(16, 0.75f, true);

    public LruMap(int maxSize) {
        this.maxSize = maxSize;
    }

    /** Returns the key's value, creating it if the key is new or was evicted. */
    public synchronized V getOrCreate(K key, Supplier<V> factory) {
        V value = values.computeIfAbsent(key, ignored -> factory.get());
        if (values.size() > maxSize) {
            Iterator<V> oldest = values.values().iterator();
            oldest.next();
            oldest.remove();
        }
        return value;
    }
}
