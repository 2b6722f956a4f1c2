package org.haarbiter.master.core.observed;

/**
 * The wait between two automatic failovers of a group. Each further failover in a row doubles the wait.
 *
 * @param initialMillis the wait after the first failover; 0 for no wait at all
 * @param maxMillis the longest wait
 * @param resetAfterMillis a failover this long after the previous one begins a new row
 */
public record FailoverCooldown(int initialMillis, int maxMillis, int resetAfterMillis) {

    /** The default waits. */
    public static final FailoverCooldown DEFAULTS = new FailoverCooldown(10_000, 3_600_000, 3_600_000);

    /** Never waits. */
    public static final FailoverCooldown NONE = new FailoverCooldown(0, 0, 0);

    /** The wait after this many failovers in a row. */
    long durationMillis(int consecutiveFailovers) {
        return consecutiveFailovers == 0 || initialMillis == 0
                ? 0
                : Math.min(maxMillis, (long) initialMillis << Math.min(30, consecutiveFailovers - 1));
    }
}
