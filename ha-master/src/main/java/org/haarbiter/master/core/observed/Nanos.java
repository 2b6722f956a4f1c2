package org.haarbiter.master.core.observed;

/** Converts to the unit of the monotonic clock. */
public final class Nanos {
    private Nanos() {}

    /** The duration in nanoseconds. */
    public static long ofMillis(long millis) {
        return millis * 1_000_000;
    }
}
