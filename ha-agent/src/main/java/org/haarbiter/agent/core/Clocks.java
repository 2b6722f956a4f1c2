package org.haarbiter.agent.core;

/**
 * The time of the core's last turn, by both clocks of this machine. The monotonic clock stands still while the machine is
 * suspended. One thread.
 */
final class Clocks {
    private final long jumpMillis;
    private long nanos = Long.MIN_VALUE;
    private long wallMillis;

    Clocks(AgentLimits limits) {
        this.jumpMillis = limits.jumpMillis();
    }

    /** Records a turn of the core; true if the machine was suspended since the last turn. */
    boolean turn(long nowNanos, long nowWallMillis) {
        boolean first = nanos == Long.MIN_VALUE;
        long ahead = first ? 0 : nowWallMillis - wallMillis - (nowNanos - nanos) / 1_000_000;
        nanos = nowNanos;
        wallMillis = nowWallMillis;
        return ahead > jumpMillis;
    }

    /** The monotonic time of the last turn; {@link Long#MIN_VALUE} before the first turn. */
    long nanos() {
        return nanos;
    }
}
