package org.haarbiter.agent.engine.redis;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * One Sentinel's configuration for a group.
 *
 * @param name the group's master name
 * @param options the values for {@code SENTINEL SET}, including the password
 */
record SentinelMonitor(HostPort sentinel, String name, Map<String, String> options) {
    private static final String KEY_PREFIX = "sentinel ";

    /** The entries that {@link #fromStored} reads. A master name contains no spaces. */
    Map<String, String> toStored() {
        Map<String, String> stored = new TreeMap<>();
        options.forEach((option, value) -> stored.put(KEY_PREFIX + sentinel + " " + name + " " + option, value));
        return stored;
    }

    static List<SentinelMonitor> fromStored(Map<String, String> stored) {
        Map<String, SentinelMonitor> monitors = new TreeMap<>();
        stored.forEach((key, value) -> {
            if (key.startsWith(KEY_PREFIX)) {
                String[] parts = key.split(" ", 4);
                monitors.computeIfAbsent(
                                parts[1] + " " + parts[2],
                                _ -> new SentinelMonitor(HostPort.parse(parts[1]), parts[2], new TreeMap<>()))
                        .options()
                        .put(parts[3], value);
            }
        });
        return List.copyOf(monitors.values());
    }

    /** The Sentinel's account on the servers; null if it needs none. */
    @Nullable
    Credentials account() {
        String password = options.get("auth-pass");
        return password == null ? null : new Credentials(options.getOrDefault("auth-user", "default"), password);
    }

    /** A description without the password. */
    @Override
    public String toString() {
        return "the Sentinel at " + sentinel;
    }
}
