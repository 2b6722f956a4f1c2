package org.haarbiter.agent.core;

import java.util.Objects;
import org.haarbiter.common.model.MemberReport;
import org.jspecify.annotations.Nullable;

/** The sighting that the masters were told last, kept so that news needn't wait for the next heartbeat that is due. One thread. */
final class LastReport {
    /** The least advance in the time of a stream that counts as news. A smaller advance may come from the rounding of times. */
    private static final long MIN_STREAM_ADVANCE_NANOS = 5_000_000;

    private @Nullable MemberReport last;

    /** The start of the probe that the last sighting is from. */
    private long lastProbeNanos;

    void update(MemberReport report, long probeStartNanos) {
        last = report;
        lastProbeNanos = probeStartNanos;
    }

    /**
     * True if something that a leader may be waiting for has changed since the last sighting.
     *
     * @param positionAwaited true if a switch waits for the server's position, or for what the server hears of its stream
     * @param probeStartNanos the start of the probe that {@code current} is from
     */
    boolean isOutdated(MemberReport current, boolean positionAwaited, long probeStartNanos) {
        MemberReport before = last;
        return before == null
                || before.state() != current.state()
                || !before.instance().equals(current.instance())
                || before.sealedEpoch() != current.sealedEpoch()
                || before.fencedEpoch() != current.fencedEpoch()
                || before.writableEpoch() != current.writableEpoch()
                || before.writable() != current.writable()
                || before.receiving() != current.receiving()
                || before.requiredAcks() != current.requiredAcks()
                || before.rebuilding() != current.rebuilding()
                || (positionAwaited
                        && (!before.received().equals(current.received())
                                || hasStreamAdvanced(before, current, probeStartNanos)))
                || !before.peerLeaseStatus()
                        .peerNames()
                        .equals(current.peerLeaseStatus().peerNames())
                || before.peerLeaseStatus().persistedEpoch()
                        != current.peerLeaseStatus().persistedEpoch()
                || before.peerLeaseStatus().leaseGranted()
                        != current.peerLeaseStatus().leaseGranted()
                || !Objects.equals(before.node(), current.node());
    }

    /** True if the server has heard of its stream's end at a later time than the masters know. */
    private boolean hasStreamAdvanced(MemberReport before, MemberReport current, long probeStartNanos) {
        return current.positionKind().streamed()
                && current.sourceLastSeenMillis() >= 0
                && probeStartNanos - AgentTimeouts.nanos(current.sourceLastSeenMillis())
                        > lastProbeNanos
                                - AgentTimeouts.nanos(before.sourceLastSeenMillis())
                                + MIN_STREAM_ADVANCE_NANOS;
    }
}
