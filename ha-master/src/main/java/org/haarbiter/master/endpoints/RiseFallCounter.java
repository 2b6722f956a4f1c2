package org.haarbiter.master.endpoints;

import org.jspecify.annotations.Nullable;

/**
 * Counts consecutive check results of one endpoint, so that a single failure or success does not redirect clients. Not
 * thread-safe.
 */
public final class RiseFallCounter {
    private final int rise;
    private final int fall;
    private @Nullable Boolean healthy;
    private int consecutiveOpposite;

    /**
     * Starts with unknown health.
     *
     * @param rise the number of consecutive successes that make the endpoint healthy
     * @param fall the number of consecutive failures that make the endpoint unhealthy
     */
    public RiseFallCounter(int rise, int fall) {
        this.rise = rise;
        this.fall = fall;
    }

    /**
     * Records a check result. The first result sets the health immediately, because it must be known before clients
     * arrive.
     */
    public void recordResult(boolean success) {
        if (healthy == null) {
            healthy = success;
        } else if (success == healthy) {
            consecutiveOpposite = 0;
        } else if (++consecutiveOpposite >= (success ? rise : fall)) {
            healthy = success;
            consecutiveOpposite = 0;
        }
    }

    /** Whether the endpoint counts as healthy; null before the first check. */
    public @Nullable Boolean healthy() {
        return healthy;
    }

    /** The number of consecutive checks that contradicted the current health; 0 if the last check agreed. */
    int consecutiveOpposite() {
        return consecutiveOpposite;
    }
}
