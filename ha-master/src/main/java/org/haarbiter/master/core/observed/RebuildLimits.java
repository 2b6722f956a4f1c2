package org.haarbiter.master.core.observed;

/**
 * The fleet's limits on automatic rebuilds of MySQL and MariaDB members.
 *
 * @param maxConcurrent the number of slots; at least 1
 * @param maxMibPerSecond the bandwidth of all slots together; 0 for no limit, otherwise at least {@code maxConcurrent}
 * @param initialBackoffMillis the wait after a member's first failed rebuild. It doubles with each further failure
 * @param maxBackoffMillis the longest wait
 */
public record RebuildLimits(int maxConcurrent, int maxMibPerSecond, int initialBackoffMillis, int maxBackoffMillis) {

    /** The default limits. The backoff is no setting; it exceeds the 30 s that an agent waits between two rebuilds. */
    public static final RebuildLimits DEFAULTS = new RebuildLimits(4, 200, 60_000, 3_600_000);

    /** The bandwidth of one slot, in MiB/s; 0 for no limit. It is fixed, because a running transfer keeps its limit. */
    public int slotMibPerSecond() {
        return maxMibPerSecond / maxConcurrent;
    }

    /** The wait after this number of consecutive failures, in ms. */
    public long backoffMillis(int failures) {
        return failures == 0
                ? 0
                : Math.min(maxBackoffMillis, (long) initialBackoffMillis << Math.min(failures - 1, 30));
    }
}
