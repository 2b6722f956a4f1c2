package org.haarbiter.agent.engine;

import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;

/**
 * The timeouts for a server and its disk.
 *
 * @param probeTimeoutMillis the server counts as hung after this time without a response; at least 100 ms
 * @param busyTimeoutMillis the same for a server that is using CPU time meanwhile, or may be waiting by design; at
 *     least 100 ms
 * @param diskTimeoutMillis the disk counts as hung when a 4 KiB write, or a response of a server that waits for it,
 *     takes this long; at least 100 ms
 * @param probeIntervalMillis the longest regular time between two probes of a writable SQL primary
 */
public record ServerTimeouts(
        int probeTimeoutMillis, int busyTimeoutMillis, int diskTimeoutMillis, int probeIntervalMillis) {
    /** A script or KEYS command that runs for a few seconds should not trigger a failover. */
    private static final int DEFAULT_BUSY_TIMEOUT_MILLIS = 10_000;

    /** Validates the values; throws {@link IllegalArgumentException} with the offending value. */
    public ServerTimeouts {
        requireAtLeast("probe-timeout-millis", probeTimeoutMillis, 100);
        requireAtLeast("busy-timeout-millis", busyTimeoutMillis, 100);
        requireAtLeast("disk-timeout-millis", diskTimeoutMillis, 100);
    }

    /** Reads {@code busy-timeout-millis} and {@code disk-timeout-millis}. The other values come from {@code timing}. */
    public static ServerTimeouts read(SettingsSection section, Timing timing) {
        int probeTimeout = Math.max(100, timing.probeTimeoutMillis());
        return new ServerTimeouts(
                probeTimeout,
                section.intAt(
                        "busy-timeout-millis",
                        Math.max(DEFAULT_BUSY_TIMEOUT_MILLIS, 4 * timing.probeTimeoutMillis()),
                        100,
                        600_000),
                section.intAt("disk-timeout-millis", 4 * probeTimeout, 100, 600_000),
                timing.primaryProbeIntervalMillis());
    }

    /**
     * Validates one value.
     *
     * @throws IllegalArgumentException with the setting's name and value if the value is below the minimum
     */
    public static void requireAtLeast(String name, int value, int min) {
        if (value < min) {
            throw new IllegalArgumentException(name + ": " + value + " (must be at least " + min + ")");
        }
    }
}
