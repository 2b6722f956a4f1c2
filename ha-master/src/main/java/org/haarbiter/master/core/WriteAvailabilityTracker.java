package org.haarbiter.master.core;

import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.ReportEntries.OutageRecorded;
import org.haarbiter.master.core.state.audit.Detection;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the last moment at which a group's primary is known to have served writes. Every master tracks it, so that a
 * new leader knows when an outage began that started before its election. The result is only reported; no decision
 * depends on it. Confined to the arbiter's thread.
 */
final class WriteAvailabilityTracker {
    private static final long NEVER = Long.MIN_VALUE / 2;

    /**
     * A primary's agent reconnects within this time. After that, the replicas' reports or their absence show whether it
     * serves writes.
     */
    private static final long SILENCE_NANOS = Nanos.ofMillis(10_000);

    private final OutageRecorder outages = new OutageRecorder();

    /** When this master last began to receive the group's reports. */
    private long listeningSinceNanos = NEVER;

    /** Unlike {@link #lastServedNanos}, it does not advance merely because this master observed nothing. */
    private long seenServingNanos = NEVER;

    /** The heartbeat timeout. A shorter gap between heartbeats or probes is normal. */
    private final long timeoutNanos;

    private long lastServedNanos;

    /** True if writes may have stopped before {@link #lastServedNanos}. */
    private boolean lowerBound = true;

    /** True if the primary's latest report shows that it serves no writes. */
    private boolean stopped;

    /**
     * True if the primary's latest report shows it as writable, but its probes or commits have stalled for the
     * heartbeat timeout.
     */
    private boolean stalled;

    /** True if a replica has reported the primary's host as unreachable since the primary's latest report. */
    private boolean suspected;

    /** True from a switch until its primary is writable, and has the replicas that must acknowledge its commits. */
    private boolean awaitingAcks;

    private long primaryReportNanos = NEVER;
    private long anyReportNanos = NEVER;
    private long leaseGrantedNanos = NEVER;

    WriteAvailabilityTracker(long timeoutNanos) {
        this.timeoutNanos = timeoutNanos;
    }

    /** Resets the tracker for a new primary. */
    void onPrimaryChanged(long nowNanos) {
        stopped = false;
        stalled = false;
        primaryReportNanos = NEVER;
        leaseGrantedNanos = NEVER;
        mayHaveServedUntil(nowNanos);
    }

    /** Records that this master, as leader, responded to the primary's heartbeat that arrived at this time. */
    void onLeaseGranted(long arrivedNanos) {
        leaseGrantedNanos = arrivedNanos;
    }

    /**
     * Records a report from any agent of the group. For the primary's report, call this before
     * {@link #onPrimaryReport}.
     */
    void onAgentReport(Group group, MemberReport report, long arrivedNanos) {
        if (arrivedNanos - anyReportNanos >= timeoutNanos) {
            // This master was down, paused or cut off from the whole group.
            listeningSinceNanos = arrivedNanos;
            mayHaveServedUntil(arrivedNanos);
        }
        anyReportNanos = arrivedNanos;
        suspected |= report.agentStatus().primaryUnreachableEpoch() == group.epoch();
        // A primary can serve writes for hours without a heartbeat: its agent is dead, or holds a lease from its peers.
        long contactNanos = contactNanos(group, report, arrivedNanos);
        if (contactNanos - primaryReportNanos >= timeoutNanos && contactNanos > lastServedNanos) {
            mayHaveServedUntil(contactNanos);
            if (!stopped && contactNanos - Math.max(listeningSinceNanos, primaryReportNanos) >= SILENCE_NANOS) {
                seenServingNanos = contactNanos;
            }
        }
    }

    /** The latest time at which this report shows that the primary was alive; {@link #NEVER} if there is none. */
    private static long contactNanos(Group group, MemberReport report, long arrivedNanos) {
        if (report.member().equals(group.primary())) {
            return report.node() != null && servesWrites(report) ? arrivedNanos : NEVER;
        }
        long leaseRequestMillis = report.peerLeaseStatus().lastRequestMillis();
        long leaseRequestNanos = leaseRequestMillis < 0 ? NEVER : arrivedNanos - Nanos.ofMillis(leaseRequestMillis);
        boolean replicates = report.receiving()
                && !group.protocol().streamed()
                && group.primaryMember().address().equals(report.source())
                && report.sourceLastSeenMillis() >= 0;
        return replicates
                ? Math.max(leaseRequestNanos, arrivedNanos - Nanos.ofMillis(report.sourceLastSeenMillis()))
                : leaseRequestNanos;
    }

    private void mayHaveServedUntil(long nanos) {
        if (!stopped) {
            lastServedNanos = nanos;
            lowerBound = true;
        }
    }

    /** Records a report of the primary. */
    void onPrimaryReport(Group group, ReceivedReport primary) {
        MemberReport report = primary.report();
        long arrivedNanos = primary.arrivedNanos();
        suspected = false;
        long waitingNanos = waitingNanos(group, primary);
        // An agent reports an exit or a fence immediately, so writes stopped now, unless they had already stalled.
        boolean servedUntilNow =
                servesWrites(report) || (!stopped && !stalled && arrivedNanos - primaryReportNanos < timeoutNanos);
        boolean unknown = report.state() == ServerState.UNKNOWN;
        if (unknown) {
            mayHaveServedUntil(arrivedNanos);
        } else if (servedUntilNow) {
            // Until a probe times out, heartbeats repeat the previous result. The time of the last successful probe is
            // derived from the leader's responses, so it is only valid while this master sends them.
            boolean probeStalled = primary.probedNanos() != Long.MIN_VALUE
                    && arrivedNanos - leaseGrantedNanos < timeoutNanos
                    && arrivedNanos - primary.probedNanos() >= timeoutNanos;
            lastServedNanos = probeStalled ? primary.probedNanos() : arrivedNanos;
            // Without a stalled probe, as with a hung disk, the start time of the hang is unknown.
            lowerBound = !probeStalled && report.state() == ServerState.HUNG;
            stalled = probeStalled || waitingNanos >= timeoutNanos;
            if (waitingNanos >= timeoutNanos || report.state() == ServerState.HUNG) {
                lastServedNanos = Math.min(lastServedNanos, arrivedNanos - waitingNanos);
            }
        }
        stopped = unknown ? stopped : !servesWrites(report);
        primaryReportNanos = unknown ? NEVER : arrivedNanos;
        if (servesWrites(report) && waitingNanos < timeoutNanos) {
            seenServingNanos = arrivedNanos;
            outages.onUp(arrivedNanos);
        } else if (!unknown) {
            onDown(group, report, arrivedNanos);
        }
    }

    /**
     * How long the primary has been unable to acknowledge a commit. After a switch that counts even if no client
     * writes: the switch has not restored the service until a commit could be acknowledged.
     */
    private long waitingNanos(Group group, ReceivedReport primary) {
        MemberReport report = primary.report();
        long waitingNanos = Nanos.ofMillis(report.waitingMillis());
        if (report.writableEpoch() != group.epoch()) {
            return waitingNanos;
        }
        awaitingAcks &= report.requiredAcks() > 0 && report.syncReplicas() < report.requiredAcks();
        return awaitingAcks && report.syncReplicas() >= 0
                ? Math.max(waitingNanos, primary.arrivedNanos() - primary.writableSinceNanos(group.epoch()))
                : waitingNanos;
    }

    /** Records the group's new state, given the primary's latest report, if there is one. */
    void onApplied(Group group, @Nullable ReceivedReport primary, long nowNanos) {
        outages.onApplied(group, nowNanos);
        awaitingAcks |= group.unfinishedSwitch() != null;
        // A restarted master receives reports before it has applied its log, and its first response may end the outage.
        if (seenServingNanos == NEVER
                && primary != null
                && !primary.report().writable()
                && primary.report().agentStatus().writableUntilMillis() > 0) {
            onDown(group, primary.report(), nowNanos);
        }
    }

    private void onDown(Group group, MemberReport report, long nowNanos) {
        if (Math.max(report.acceptedEpoch(), report.agentStatus().stamp().epoch()) > group.epoch()) {
            // This master has not applied a switch yet.
            return;
        }
        // The agent of a cluster's node knows only its own node.
        boolean knowsStart = report.node() == null
                && report.member().equals(group.history().writerHistory().lastWritable());
        long agentMillis = knowsStart ? report.agentStatus().writableUntilMillis() : 0;
        if (agentMillis > 0) {
            // The agent's clock or file may be wrong, and a restarted master has not seen the group serve writes.
            agentMillis = Math.max(agentMillis, group.history().writerHistory().writableSinceMillis());
        }
        outages.onDown(
                group,
                report,
                new OutageRecorder.Start(lastServedNanos, lowerBound, agentMillis, seenServingNanos),
                nowNanos);
    }

    OutageRecorder outages() {
        return outages;
    }

    /** See {@link OutageRecorder#ongoing}. */
    @Nullable
    OutageRecorded ongoingOutage(Group group, long nowNanos, long timestampMillis) {
        OutageRecorder.Start silence = nowNanos - lastServedNanos < SILENCE_NANOS
                ? null
                : new OutageRecorder.Start(lastServedNanos, lowerBound, 0, seenServingNanos);
        return outages.ongoing(group, silence, nowNanos, timestampMillis);
    }

    private static boolean servesWrites(MemberReport report) {
        return report.state() == ServerState.RUNNING && report.writable();
    }

    /** The detection time of a failover that is decided now. */
    Detection detection(long nowNanos) {
        long nanos = Math.max(0, nowNanos - lastServedNanos);
        // The timeout is at least three heartbeat intervals. An operator can fail over from a healthy primary.
        boolean healthy = !stopped && !suspected && !lowerBound && nanos <= timeoutNanos / 3;
        return healthy ? Detection.NONE : new Detection(nanos / 1_000_000, lowerBound);
    }
}
