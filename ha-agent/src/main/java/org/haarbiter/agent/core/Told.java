package org.haarbiter.agent.core;

import java.util.Objects;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** The sighting that the masters were told last, kept so that news needn't wait for the next heartbeat that is due. One thread. */
final class Told {
    /** The least advance in the time of a stream that counts as news. A smaller advance may come from the rounding of times. */
    private static final long STREAM_NEWS_NANOS = 5_000_000;

    private @Nullable Sighting last;

    /** The start of the probe that the last sighting is from. */
    private long seenNanos;

    void tell(Sighting sighting, long lookBeganNanos) {
        last = sighting;
        seenNanos = lookBeganNanos;
    }

    /**
     * True if something that a leader may be waiting for has changed since the last sighting.
     *
     * @param awaited true if a switch waits for the server's position, or for what the server hears of its stream
     * @param lookBeganNanos the start of the probe that {@code now} is from
     */
    boolean lacks(Sighting now, boolean awaited, long lookBeganNanos) {
        Sighting before = last;
        return before == null
                || before.state() != now.state()
                || !before.instance().equals(now.instance())
                || before.sealedEpoch() != now.sealedEpoch()
                || before.fencedEpoch() != now.fencedEpoch()
                || before.openEpoch() != now.openEpoch()
                || before.writable() != now.writable()
                || before.receiving() != now.receiving()
                || before.acknowledgersRequired() != now.acknowledgersRequired()
                || before.rebuilding() != now.rebuilding()
                || (awaited
                        && (!before.received().equals(now.received())
                                || heardMoreOfStream(before, now, lookBeganNanos)))
                || !before.peering().list().equals(now.peering().list())
                || before.peering().rememberedEpoch() != now.peering().rememberedEpoch()
                || before.peering().promised() != now.peering().promised()
                || !Objects.equals(before.node(), now.node());
    }

    /** True if the server has heard of its stream's end at a later time than the masters know. */
    private boolean heardMoreOfStream(Sighting before, Sighting now, long lookBeganNanos) {
        return now.positionKind().streamed()
                && now.sourceHeardMillis() >= 0
                && lookBeganNanos - AgentLimits.nanos(now.sourceHeardMillis())
                        > seenNanos - AgentLimits.nanos(before.sourceHeardMillis()) + STREAM_NEWS_NANOS;
    }
}
