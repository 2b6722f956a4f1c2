package org.haarbiter.common.time;

import java.time.Duration;

/**
 * The time on a monotonic clock at which a wait must end. It must be within 292 years of the present, and stays correct
 * when the clock's value overflows. Immutable.
 */
public final class Deadline {
    private final Ticker ticker;
    private final long nanos;

    private Deadline(Ticker ticker, long nanos) {
        this.ticker = ticker;
        this.nanos = nanos;
    }

    /** The end of a timeout that starts now. A zero or negative timeout has already passed. */
    public static Deadline after(Duration timeout) {
        return after(timeout, Ticker.SYSTEM);
    }

    static Deadline after(Duration timeout, Ticker ticker) {
        return new Deadline(ticker, ticker.nanos() + timeout.toNanos());
    }

    /** A deadline that has just passed, for an operation that must not wait. */
    public static Deadline now() {
        return after(Duration.ZERO);
    }

    /** The deadline at a value of {@link System#nanoTime}. */
    public static Deadline atNanos(long nanos) {
        return new Deadline(Ticker.SYSTEM, nanos);
    }

    /** The inverse of {@link #atNanos}. */
    public long nanos() {
        return nanos;
    }

    /** The time that is left; negative after the deadline. */
    public Duration remaining() {
        return Duration.ofNanos(nanos - ticker.nanos());
    }

    /** True at the deadline and after it. */
    public boolean hasPassed() {
        return ticker.nanos() - nanos >= 0;
    }

    /** Halfway between now and this deadline, for a wait that must leave time for the steps after it. */
    public Deadline half() {
        long now = ticker.nanos();
        return new Deadline(ticker, now + (nanos - now) / 2);
    }

    /** This deadline, or the end of a timeout that starts now if that is earlier. */
    public Deadline atMost(Duration timeout) {
        Deadline limit = after(timeout, ticker);
        return limit.nanos - nanos < 0 ? limit : this;
    }

    /** The later of this deadline and the other. */
    public Deadline notBefore(Deadline other) {
        return other.nanos - nanos > 0 ? other : this;
    }

    /** A deadline that is this much later. */
    public Deadline plus(Duration extension) {
        return new Deadline(ticker, nanos + extension.toNanos());
    }
}
