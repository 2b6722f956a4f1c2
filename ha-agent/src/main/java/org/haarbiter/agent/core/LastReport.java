package org.haarbiter.agent.core;

import java.util.Objects;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.jspecify.annotations.Nullable;

/** The last report sent to the masters. A change from it triggers an immediate heartbeat. Not thread-safe. */
final class LastReport {
    /** The minimum advance of the last-caught-up time that counts as a change. Less may be a rounding error. */
    private static final long MIN_STREAM_ADVANCE_NANOS = 5_000_000;

    private @Nullable MemberReport last;

    /** The start time of the probe behind the last report. */
    private long lastProbeNanos;

    void update(MemberReport report, long probeStartNanos) {
        last = report;
        lastProbeNanos = probeStartNanos;
    }

    /**
     * True if state that a leader may be waiting for has changed since the last report.
     *
     * @param positionAwaited true if a switch is waiting for the server's position or stream progress
     * @param probeStartNanos the start time of the probe behind {@code current}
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
                || before.server().isReshardingRuledOut() != current.server().isReshardingRuledOut()
                || before.requiredAcks() != current.requiredAcks()
                || hasStallChanged(before, current)
                || !before.ackStatus()
                        .cancelledUpTo()
                        .equals(current.ackStatus().cancelledUpTo())
                || (before.data().validity() == DataValidity.VALID)
                        != (current.data().validity() == DataValidity.VALID)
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
                || before.agentStatus().requestedLeaseMillis()
                        != current.agentStatus().requestedLeaseMillis()
                || before.agentStatus().restartId() != current.agentStatus().restartId()
                || before.agentStatus().acksDisabled() != current.agentStatus().acksDisabled()
                || before.agentStatus().primaryUnreachableEpoch()
                        != current.agentStatus().primaryUnreachableEpoch()
                || !Objects.equals(before.node(), current.node());
    }

    /**
     * The leader acts on stalled commits after whole seconds, and when a replica has connected meanwhile. It acts on
     * rejected writes at once.
     */
    private static boolean hasStallChanged(MemberReport before, MemberReport current) {
        long seconds = current.waitingMillis() / 1_000;
        return before.waitingMillis() / 1_000 != seconds
                || (current.ackStatus().rejectsWrites(current.protocol())
                        && !before.ackStatus().rejectsWrites(before.protocol()))
                || (seconds > 0 && before.syncReplicas() != current.syncReplicas());
    }

    /** True if a server that consumes a message stream has caught up with it again since the last report. */
    private boolean hasStreamAdvanced(MemberReport before, MemberReport current, long probeStartNanos) {
        return current.protocol().streamed()
                && current.sourceLastSeenMillis() >= 0
                && probeStartNanos - AgentTimeouts.nanos(current.sourceLastSeenMillis())
                        > lastProbeNanos
                                - AgentTimeouts.nanos(before.sourceLastSeenMillis())
                                + MIN_STREAM_ADVANCE_NANOS;
    }

    /** True if the applied position has changed since the last report. */
    boolean hasAppliedMore(MemberReport current) {
        return last != null && !last.applied().equals(current.applied());
    }
}
