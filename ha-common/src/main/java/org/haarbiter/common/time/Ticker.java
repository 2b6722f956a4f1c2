package org.haarbiter.common.time;

/**
 * A monotonic clock. Only differences between its values are meaningful, so compare them by subtraction. Thread-safe.
 */
@FunctionalInterface
public interface Ticker {
    /**
     * The system's monotonic clock. It is unaffected by wall-clock changes, and stops while the machine is suspended.
     */
    Ticker SYSTEM = System::nanoTime;

    /** The current time in ns. */
    long nanos();
}
