package org.haarbiter.master.core.observed;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** When each {@link MemberClock} of one member was started, in ns on the master's monotonic clock. Immutable. */
@SuppressWarnings("EnumOrdinal") // an EnumMap would box the times at every heartbeat
public final class ClockStartTimes {
    private static final long STOPPED = Long.MAX_VALUE;
    private static final MemberClock[] CLOCKS = MemberClock.values();

    /** The times before a member's first report. */
    static final ClockStartTimes ALL_STOPPED = new ClockStartTimes(
            Arrays.stream(CLOCKS).mapToLong(clock -> STOPPED).toArray());

    private final long[] startNanos;

    private ClockStartTimes(long[] startNanos) {
        this.startNanos = startNanos;
    }

    long of(MemberClock clock) {
        return startNanos[clock.ordinal()];
    }

    /** The times once the next report has arrived. */
    ClockStartTimes after(ReceivedReport previous, ReceivedReport next) {
        long[] updated = new long[CLOCKS.length];
        for (MemberClock clock : CLOCKS) {
            updated[clock.ordinal()] = switch (clock.actionFor(previous, next)) {
                case KEEP -> of(clock) == STOPPED ? next.arrivedNanos() : of(clock);
                case RESTART -> next.arrivedNanos();
                case STOP -> STOPPED;
            };
        }
        return new ClockStartTimes(updated);
    }

    ClockStartTimes restart(MemberClock clock, long nowNanos) {
        long[] updated = startNanos.clone();
        updated[clock.ordinal()] = nowNanos;
        return new ClockStartTimes(updated);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof ClockStartTimes times && Arrays.equals(startNanos, times.startNanos);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(startNanos);
    }
}
