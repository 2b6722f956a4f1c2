package org.haarbiter.master.endpoints;

import org.jspecify.annotations.Nullable;

/** Counts consecutive checks of one endpoint, so that a single failure or success moves no clients. Not thread-safe. */
public final class RiseFallCounter {
    private final int rise;
    private final int fall;
    private @Nullable Boolean healthy;
    private int oppositeStreak;

    /**
     * Starts without any known health.
     *
     * @param rise the number of successes in a row that make the endpoint healthy
     * @param fall the number of failures in a row that make the endpoint unhealthy
     */
    public RiseFallCounter(int rise, int fall) {
        this.rise = rise;
        this.fall = fall;
    }

    /** Counts the next check. The very first check decides alone, since something has to be known before clients come. */
    public void recordResult(boolean success) {
        if (healthy == null) {
            healthy = success;
        } else if (success == healthy) {
            oppositeStreak = 0;
        } else if (++oppositeStreak >= (success ? rise : fall)) {
            healthy = success;
            oppositeStreak = 0;
        }
    }

    /** Whether the endpoint counts as healthy; null before the first check. */
    public @Nullable Boolean healthy() {
        return healthy;
    }

    /** The number of checks in a row that contradicted the present health; 0 if the last check agreed. */
    int oppositeStreak() {
        return oppositeStreak;
    }
}
