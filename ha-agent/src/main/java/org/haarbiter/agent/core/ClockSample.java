package org.haarbiter.agent.core;

/**
 * The time of the core's last turn, by both clocks of this machine. The monotonic clock stands still while the machine is
 * suspended. One thread.
 */
final class ClockSample {
    private final long clockJumpMillis;
    private long nanos = Long.MIN_VALUE;
    private long timestampMillis;

    ClockSample(AgentTimeouts timeouts) {
        this.clockJumpMillis = timeouts.clockJumpMillis();
    }

    /** Records a turn of the core; true if the machine was suspended since the last turn. */
    boolean update(long nowNanos, long nowMillis) {
        boolean first = nanos == Long.MIN_VALUE;
        long skewMillis = first ? 0 : nowMillis - timestampMillis - (nowNanos - nanos) / 1_000_000;
        nanos = nowNanos;
        timestampMillis = nowMillis;
        return skewMillis > clockJumpMillis;
    }

    /** The monotonic time of the last turn; {@link Long#MIN_VALUE} before the first turn. */
    long nanos() {
        return nanos;
    }
}
