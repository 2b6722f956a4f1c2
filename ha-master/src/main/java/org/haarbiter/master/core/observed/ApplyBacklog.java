package org.haarbiter.master.core.observed;

import java.util.Locale;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.position.Position;

/**
 * What a replica has received but not applied, and how fast that changes. Derived from consecutive reports. Rates are
 * measured only while the applier is behind, because an idle applier is no faster than its input. Safety does not
 * depend on these values. Immutable.
 *
 * <p>Counts are those of {@link Position#transactions}. Times are arrival times on the master's monotonic clock, in ns.
 *
 * @param size the number of unapplied transactions
 * @param applyMillis how long the replica would need for them if it received no more, in ms
 * @param rates the rates up to the applier's last progress
 * @param gainingUntilNanos until when the replica counts as gaining on its source; no earlier than the start of the
 *     measurement
 * @param slowSinceNanos since when {@link #isSlow} has been true; {@link Long#MAX_VALUE} while it is false
 */
public record ApplyBacklog(long size, long applyMillis, Rates rates, long gainingUntilNanos, long slowSinceNanos) {
    /** A backlog that takes longer than this, in ms, takes several times as long as the rest of a failover. */
    public static final long SLOW_MILLIS = 1_000;

    /**
     * A replica counts as gaining if it would catch up within this time, in ms. That is the longest wait of a
     * switchover, which postpones routine changes of its group.
     */
    public static final long MAX_CATCH_UP_MILLIS = 120_000;

    /** The backlog of a replica that keeps up. */
    static final ApplyBacklog NONE =
            new ApplyBacklog(0, 0, new Rates(0, 0, 0, -1, 0, 0, 0), Long.MAX_VALUE, Long.MAX_VALUE);

    /** Less lag is normal under load. Ignoring it spares a large fleet the parsing of positions at each heartbeat. */
    private static final long MIN_LAG_MILLIS = 250;

    /** The rates average over about this time, a dozen heartbeats. */
    private static final double WINDOW_SECONDS = 3;

    /**
     * The greatest weight of one sample, so that one long statement does not erase the rate of ordinary transactions.
     */
    private static final double MAX_SAMPLE_SECONDS = 1;

    /**
     * A burst of input has ended once the backlog has shrunk for this long. The average would hide that for several
     * windows.
     */
    private static final double BURST_END_SECONDS = 1;

    /**
     * Moving averages. Each sample lasts from one progress of the applier to the next.
     *
     * @param nanos when the last sample ended
     * @param received the number of received transactions at that time
     * @param applied the number of applied transactions at that time
     * @param weightSeconds the weight of the averages; -1 until the first progress, which ends a statement of unknown
     *     age
     * @param receivedPerSecond the average input
     * @param appliedPerSecond the average output; 0 if unknown
     * @param shrinkingSeconds for how long the backlog has shrunk in every sample
     */
    public record Rates(
            long nanos,
            long received,
            long applied,
            double weightSeconds,
            double receivedPerSecond,
            double appliedPerSecond,
            double shrinkingSeconds) {
        private Rates next(long nowNanos, long nowReceived, long nowApplied) {
            if (weightSeconds < 0) {
                return new Rates(nowNanos, nowReceived, nowApplied, 0, 0, 0, 0);
            }
            double seconds = (nowNanos - nanos) / 1e9;
            double weight = Math.min(seconds, MAX_SAMPLE_SECONDS);
            double total = Math.min(weightSeconds + weight, WINDOW_SECONDS);
            double input = (nowReceived - received) / seconds;
            double output = (nowApplied - applied) / seconds;
            double shrinking = input < output ? shrinkingSeconds + seconds : 0;
            boolean burstEnded = shrinking >= BURST_END_SECONDS && receivedPerSecond > appliedPerSecond;
            return new Rates(
                    nowNanos,
                    nowReceived,
                    nowApplied,
                    total,
                    burstEnded ? input : receivedPerSecond + (input - receivedPerSecond) * weight / total,
                    appliedPerSecond + (output - appliedPerSecond) * weight / total,
                    shrinking);
        }

        private long catchUpMillis(long size) {
            return appliedPerSecond > receivedPerSecond
                    ? Math.round(1e3 * size / (appliedPerSecond - receivedPerSecond))
                    : Long.MAX_VALUE;
        }
    }

    /** The backlog after another report of the same server process. */
    ApplyBacklog next(Position receivedPosition, Position appliedPosition, long lagMillis, long nowNanos) {
        if (lagMillis < MIN_LAG_MILLIS) {
            return NONE;
        }
        long received = receivedPosition.transactions();
        long applied = appliedPosition.transactions();
        long newSize = received - applied;
        if (newSize <= 0) {
            return NONE;
        }
        Rates newRates = rates;
        long untilNanos = gainingUntilNanos;
        if (size == 0 || received < rates.received() || applied < rates.applied()) {
            newRates = new Rates(nowNanos, received, applied, -1, 0, 0, 0);
            untilNanos = nowNanos;
        } else if (applied > rates.applied() && nowNanos > rates.nanos()) {
            newRates = rates.next(nowNanos, received, applied);
            if (newRates.appliedPerSecond() == 0) {
                untilNanos = nowNanos;
            } else if (newRates.catchUpMillis(newSize) <= MAX_CATCH_UP_MILLIS) {
                // No progress is due before the next transaction ends.
                untilNanos = nowNanos + Math.round(1e9 / newRates.appliedPerSecond());
            }
        }
        // Nothing shows when a long statement will end, so it is expected to take as long again.
        long millis = newRates.appliedPerSecond() == 0
                ? lagMillis
                : Math.max(
                        Math.round(1e3 * newSize / newRates.appliedPerSecond()),
                        (nowNanos - newRates.nanos()) / 1_000_000);
        // Positions come from an agent, and callers add to the result.
        millis = Math.min(millis, Integer.MAX_VALUE);
        return new ApplyBacklog(
                newSize,
                millis,
                newRates,
                untilNanos,
                millis > SLOW_MILLIS ? Math.min(slowSinceNanos, nowNanos) : Long.MAX_VALUE);
    }

    /** True if applying the backlog would take longer than {@link #SLOW_MILLIS}. */
    public boolean isSlow() {
        return applyMillis > SLOW_MILLIS;
    }

    /**
     * How long the replica needs to catch up while its input continues, in ms; {@link Long#MAX_VALUE} if it never will,
     * or has no rate yet.
     */
    public long catchUpMillis() {
        return rates.catchUpMillis(size);
    }

    /** True if the applier has been measured to gain nothing for this long, in ms. */
    public boolean hasNotGainedFor(long millis, long nowNanos) {
        return gainingUntilNanos <= nowNanos - Nanos.ofMillis(millis);
    }

    /** True if the applier is blocked or in one long statement, so that the rates do not describe it. */
    public boolean isStalled(long nowNanos) {
        double seconds = (nowNanos - rates.nanos()) / 1e9;
        return rates.appliedPerSecond() == 0 || seconds > MAX_SAMPLE_SECONDS + 1 / rates.appliedPerSecond();
    }

    /** The size and the rates, as a predicate of the replica's name. */
    public String describe(String unit, long nowNanos) {
        return "has " + size + " " + unit + " to apply, and "
                + (isStalled(nowNanos)
                        ? "has completed none for " + DurationFormat.format((nowNanos - rates.nanos()) / 1_000_000)
                        : String.format(
                                Locale.ROOT,
                                "applies %.1f a second while it receives %.1f",
                                rates.appliedPerSecond(),
                                rates.receivedPerSecond()));
    }
}
