package org.haarbiter.master.core.observed;

import org.haarbiter.master.core.state.history.ConsecutiveFailovers;

/**
 * The cooldown between two automatic failovers of a group. It doubles with each consecutive failover, so that a
 * statement that crashes or hangs every primary does not take one server after another.
 *
 * <p>A suspicion may be wrong, and must not delay the failover after a real failure. So the first hang starts no
 * cooldown, and that of a later one delays only the failover from another hang. A frozen process, a failed or stalled
 * disk and an unreachable host neither count nor wait for that cooldown, and a primary that continues ends the count.
 *
 * @param initialMillis the cooldown after the first failover; 0 disables it
 * @param maxMillis the longest cooldown
 * @param resetAfterMillis a failover this long after the end of the previous cooldown resets the count. Failures that
 *     recur more slowly are never delayed: the group has recovered in between, and a failover costs less than waiting
 *     for a restart
 */
public record FailoverCooldown(int initialMillis, int maxMillis, int resetAfterMillis) {

    /** The default cooldown. It covers a job that runs every minute. */
    public static final FailoverCooldown DEFAULTS = new FailoverCooldown(10_000, 3_600_000, 60_000);

    /** No cooldown. */
    public static final FailoverCooldown NONE = new FailoverCooldown(0, 0, 0);

    /** The cooldown after these failovers. */
    long durationMillis(ConsecutiveFailovers failovers) {
        int count = failovers.count() - (failovers.suspected() ? 1 : 0);
        return count <= 0 ? 0 : Math.min(maxMillis, (long) initialMillis << Math.min(30, count - 1));
    }
}
