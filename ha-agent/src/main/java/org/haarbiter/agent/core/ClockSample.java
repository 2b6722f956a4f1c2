package org.haarbiter.agent.core;

/**
 * The wall-clock and monotonic time of the core's last iteration. The monotonic clock does not advance while the
 * machine is suspended. Not thread-safe.
 */
final class ClockSample {
    private final long clockJumpMillis;
    private long nanos = Long.MIN_VALUE;
    private long timestampMillis;

    ClockSample(AgentTimeouts timeouts) {
        this.clockJumpMillis = timeouts.clockJumpMillis();
    }

    /** Records an iteration; returns true if the machine was suspended since the previous one. */
    boolean update(long nowNanos, long nowMillis) {
        boolean first = nanos == Long.MIN_VALUE;
        long skewMillis = first ? 0 : nowMillis - timestampMillis - (nowNanos - nanos) / 1_000_000;
        nanos = nowNanos;
        timestampMillis = nowMillis;
        return skewMillis > clockJumpMillis;
    }

    /** The monotonic time of the last iteration; {@link Long#MIN_VALUE} before the first. */
    long nanos() {
        return nanos;
    }
}
