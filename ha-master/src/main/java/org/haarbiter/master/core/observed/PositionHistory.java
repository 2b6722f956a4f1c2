package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToLongFunction;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * The positions that a group's primaries have reported, with timestamps. They give a replica's time lag using only this
 * master's clock. The newest samples are all kept, and older ones are thinned out. That can overestimate a large lag,
 * but never underestimates it. Confined to one thread.
 */
public final class PositionHistory {
    private static final int MAX_SAMPLES = 128;

    /**
     * Maximum total length of all positions in text form. Less history is kept for a primary that has a hundred
     * thousand ranges.
     */
    private static final int MAX_CHARACTERS = 1_000_000;

    /**
     * MySQL's position omits commits that wait for acks. They form at most two commit groups, one in the commit stage and
     * one queued for it, so the position contains them after it has advanced twice. This needs
     * {@code binlog_order_commits}, and was measured on MySQL 9.7.
     */
    private static final int WAITING_COMMIT_GROUPS = 2;

    /**
     * An unchanged position omits no commit after this many probes. An agent reports a commit as stuck from the second
     * probe that sees it. It reads the position first, so a commit that ends during that probe shows only in the third.
     */
    private static final int IDLE_PROBES = 3;

    /**
     * One position of the primary, with its time.
     *
     * @param probedNanos a lower bound for the start of the probe that read the position
     * @param completeNanos the position contains the commits that were waiting for acks at this time;
     *     {@link Long#MIN_VALUE} if no such time is known
     */
    private record Sample(long probedNanos, long completeNanos, Position position, int characters) {}

    private final List<Sample> samples = new ArrayList<>();
    private int characters;

    /** The latest consecutive probes that read the newest position and reported no stuck commit, oldest first. */
    private final long[] idleProbesNanos = new long[IDLE_PROBES];

    /**
     * Records the primary's exact position at the time of a probe. The arrival time is not usable: a heartbeat can be
     * delayed for the duration of a network outage.
     *
     * @param probedNanos a lower bound for the start of the probe; {@link Long#MIN_VALUE} if unknown
     * @param length the length of the position in text form, in characters
     * @param mayBeStuck the probe found a stuck commit, or could not rule one out
     */
    public void add(long probedNanos, Position position, int length, boolean mayBeStuck) {
        int count = samples.size();
        boolean unchanged = position.equals(newest());
        if (!unchanged || mayBeStuck) {
            Arrays.fill(idleProbesNanos, Long.MIN_VALUE);
        }
        // Several heartbeats may report the same probe.
        if (!mayBeStuck && probedNanos > idleProbesNanos[IDLE_PROBES - 1]) {
            System.arraycopy(idleProbesNanos, 1, idleProbesNanos, 0, IDLE_PROBES - 1);
            idleProbesNanos[IDLE_PROBES - 1] = probedNanos;
        }
        if (unchanged) {
            Sample last = samples.get(count - 1);
            samples.set(
                    count - 1,
                    new Sample(
                            Math.max(probedNanos, last.probedNanos()),
                            Math.max(idleProbesNanos[0], last.completeNanos()),
                            position,
                            last.characters()));
            return;
        }
        long completeNanos =
                count == 0 ? Long.MIN_VALUE : samples.get(count - 1).completeNanos();
        if (count >= WAITING_COMMIT_GROUPS) {
            completeNanos = Math.max(
                    completeNanos, samples.get(count - WAITING_COMMIT_GROUPS).probedNanos());
        }
        samples.add(new Sample(probedNanos, completeNanos, position, length));
        characters += length;
        while (samples.size() > MAX_SAMPLES || (characters > MAX_CHARACTERS && samples.size() > 2)) {
            for (int i = samples.size() / 2; i > 0; i -= 2) {
                characters -= samples.remove(i).characters();
            }
        }
    }

    public void clear() {
        samples.clear();
        characters = 0;
    }

    /** The primary's last reported position; null if there is none. */
    @Nullable
    public Position newest() {
        return samples.isEmpty() ? null : samples.get(samples.size() - 1).position();
    }

    /**
     * The latest time at which the position is known to have covered the primary's; {@link Long#MIN_VALUE} if there is
     * none.
     */
    public long caughtUpNanos(Position position) {
        return latestCovered(position, Sample::probedNanos);
    }

    /**
     * Like {@link #caughtUpNanos}, but the position also covers the commits that were waiting for acks at that time.
     */
    public long caughtUpWithWaitingCommitsNanos(Position position) {
        return latestCovered(position, Sample::completeNanos);
    }

    private long latestCovered(Position position, ToLongFunction<Sample> time) {
        for (int i = samples.size() - 1; i >= 0; i--) {
            Sample sample = samples.get(i);
            long nanos = time.applyAsLong(sample);
            if (nanos != Long.MIN_VALUE && position.covers(sample.position())) {
                return nanos;
            }
        }
        return Long.MIN_VALUE;
    }
}
