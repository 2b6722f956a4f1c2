package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * The positions that a group's primaries were heard to hold, with their times. They give a replica's lag in time, by this master's
 * clock alone. All of the newest samples are kept, and older ones are thinned out. That can make a large lag look larger than it is,
 * never smaller. Confined to one thread.
 */
public final class PositionHistory {
    private static final int MAX_SAMPLES = 128;

    /**
     * The maximum total length of all positions, as they were written. Less history is kept for a primary that has a hundred thousand
     * ranges.
     */
    private static final int MAX_CHARACTERS = 1_000_000;

    /**
     * One position of the primary, with its time.
     *
     * @param probedNanos the probe that reported the position is known to have begun after this moment
     */
    private record Sample(long probedNanos, Position position, int characters) {}

    private final List<Sample> samples = new ArrayList<>();
    private int characters;

    /**
     * Records the exact position that the primary held when its agent probed it. The time of arrival says little: a heartbeat may have
     * been on its way for as long as a link was cut.
     *
     * @param probedNanos the probe is known to have begun after this moment; {@link Long#MIN_VALUE} if that isn't known
     * @param length the length of the position as it was written, in characters
     */
    public void add(long probedNanos, Position position, int length) {
        int last = samples.size() - 1;
        if (last >= 0 && samples.get(last).position().equals(position)) {
            samples.set(
                    last,
                    new Sample(
                            Math.max(probedNanos, samples.get(last).probedNanos()),
                            position,
                            samples.get(last).characters()));
            return;
        }
        samples.add(new Sample(probedNanos, position, length));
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

    /** The position that the primary was last heard to hold; null if none was ever heard. */
    @Nullable
    public Position newest() {
        return samples.isEmpty() ? null : samples.get(samples.size() - 1).position();
    }

    /** The latest moment for which the position is known to contain all that the primary had; {@link Long#MIN_VALUE} if there is none. */
    public long caughtUpNanos(Position position) {
        for (int i = samples.size() - 1; i >= 0; i--) {
            Sample sample = samples.get(i);
            if (sample.probedNanos() != Long.MIN_VALUE && position.covers(sample.position())) {
                return sample.probedNanos();
            }
        }
        return Long.MIN_VALUE;
    }
}
