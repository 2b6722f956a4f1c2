package org.haarbiter.master.core.observed;

/**
 * The cooldown between two automatic failovers of a group. It doubles with each consecutive failover.
 *
 * @param initialMillis the cooldown after the first failover; 0 disables it
 * @param maxMillis the longest cooldown
 * @param resetAfterMillis a failover this long after the end of the previous cooldown resets the count
 */
public record FailoverCooldown(int initialMillis, int maxMillis, int resetAfterMillis) {

    /** The default cooldown. */
    public static final FailoverCooldown DEFAULTS = new FailoverCooldown(10_000, 3_600_000, 30_000);

    /** No cooldown. */
    public static final FailoverCooldown NONE = new FailoverCooldown(0, 0, 0);

    /** The cooldown after this many consecutive failovers. */
    long durationMillis(int consecutiveFailovers) {
        return consecutiveFailovers == 0 || initialMillis == 0
                ? 0
                : Math.min(maxMillis, (long) initialMillis << Math.min(30, consecutiveFailovers - 1));
    }
}
