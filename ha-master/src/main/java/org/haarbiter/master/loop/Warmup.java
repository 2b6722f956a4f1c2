package org.haarbiter.master.loop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collections;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.AckStatus;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PeerLeaseStatus;
import org.haarbiter.common.model.ReplicationStatus;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ServerStatus;
import org.haarbiter.common.model.WatchdogStatus;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.QuorumTopology;
import org.jspecify.annotations.Nullable;

/**
 * Runs switches of a fake group through a private arbiter, so that the first real switch does not pay for class loading
 * and JIT compilation, which was measured at hundreds of milliseconds. Has no side effects.
 */
public final class Warmup {
    private static final String GROUP = "warm-up";
    private static final long STEP_NANOS = 1_000_000;
    private static final String GTID_PREFIX = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-";

    private final Timeouts timeouts;
    private final StateCodec codec;
    private ClusterState state = ClusterState.empty();
    private long nowNanos;
    private long index;
    private long sequence;

    /** By member, the sequence number of its last heartbeat, whose response preceded the agent's next probe. */
    private final TreeMap<String, Long> lastSequences = new TreeMap<>();

    private long transactions = 100;

    /** Creates a warm-up with the real arbiter's timeouts. */
    public Warmup(Timeouts timeouts, StateCodec codec) {
        this.timeouts = timeouts.withPolicies(timeouts.policies().withAdoption(AdoptionMode.AUTOMATIC));
        this.codec = codec;
    }

    /**
     * Runs the given number of switches, alternating failovers and switchovers; 100 take about a second.
     *
     * @return the number completed; fewer than requested indicates a bug in the rules
     */
    public int run(int rounds) {
        int completed = 0;
        for (int round = 0; round < rounds; round++) {
            Arbiter arbiter = adoptGroup();
            if (round % 2 == 0) {
                failOver(arbiter);
            } else {
                switchOver(arbiter);
            }
            completed += switchCompleted() ? 1 : 0;
        }
        return completed;
    }

    private Arbiter adoptGroup() {
        state = ClusterState.empty();
        Arbiter arbiter = new Arbiter(timeouts, QuorumTopology.SINGLE, nowNanos);
        arbiter.onLeaderStarted(1, nowNanos);
        long step = idleStepNanos();
        for (long waited = 0;
                waited <= timeouts.waits().adoptionDelayMillis() * 1_000_000L + 2 * step;
                waited += step) {
            sendHeartbeat(arbiter, "a", 1, ServerState.RUNNING, null, 0, 0, 0);
            sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
            sendHeartbeat(arbiter, "c", 3, ServerState.RUNNING, address(1), 0, 0, 0);
            decide(arbiter);
            nowNanos += step;
        }
        sendHeartbeat(arbiter, "a", 1, ServerState.RUNNING, null, 1, 0, 0);
        decide(arbiter);
        return arbiter;
    }

    private void failOver(Arbiter arbiter) {
        sendHeartbeat(arbiter, "a", 1, ServerState.DEAD, null, 0, 0, 0);
        sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
        sendHeartbeat(arbiter, "c", 3, ServerState.RUNNING, address(1), 0, 0, 0);
        decide(arbiter);
        sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, address(1), 0, 2, 0);
        sendHeartbeat(arbiter, "c", 3, ServerState.RUNNING, address(1), 0, 2, 0);
        decide(arbiter);
        completePromotion(arbiter);
    }

    /** Repoints replica c to candidate b, then drains primary a. */
    private void switchOver(Arbiter arbiter) {
        AdminCommand command = new AdminCommand.Switchover(GROUP, "b", 0, 0, "warm-up", "warm-up");
        commit(arbiter, arbiter.submitCommand(command, nowNanos, 0).entry());
        for (int probe = 0; probe < 3; probe++) {
            transactions++;
            sendHeartbeat(arbiter, "a", 1, ServerState.RUNNING, null, 1, 0, 0);
            sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
            sendHeartbeat(arbiter, "c", 3, ServerState.RUNNING, address(2), 0, 0, 0);
            decide(arbiter);
        }
        sendHeartbeat(arbiter, "a", 1, ServerState.RUNNING, null, 0, 0, 2);
        sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
        decide(arbiter);
        completePromotion(arbiter);
    }

    private void completePromotion(Arbiter arbiter) {
        sendHeartbeat(arbiter, "b", 2, ServerState.RUNNING, null, 2, 0, 0);
        decide(arbiter);
        nowNanos += idleStepNanos();
        decide(arbiter);
        arbiter.onDnsVerified(GROUP, 2, Collections.emptySortedSet(), nowNanos);
        decide(arbiter);
    }

    /**
     * The simulated time between idle decisions. It must be short: an arbiter that is called too rarely assumes that it
     * was suspended.
     */
    private long idleStepNanos() {
        return timeouts.heartbeatTimeoutMillis() * 1_000_000L / 4;
    }

    private boolean switchCompleted() {
        return state.recentEvents().stream().anyMatch(e -> e.kind().equals("switch-completed") && e.epoch() == 2);
    }

    private void decide(Arbiter arbiter) {
        nowNanos += STEP_NANOS;
        commit(arbiter, arbiter.decide(GROUP, nowNanos, 0));
    }

    private void commit(Arbiter arbiter, @Nullable LogEntry entry) {
        if (entry == null) {
            return;
        }
        try {
            state = codec.entry(codec.entry(entry)).applyTo(state, ++index);
            codec.state(codec.state(state));
            codec.line(codec.line(state.recentEvents().get(state.recentEvents().size() - 1)));
        } catch (IOException e) {
            throw new UncheckedIOException("the codec cannot read its own output", e);
        }
        arbiter.onApplied(state, nowNanos);
        // No hooks are run: the hook of a started switch is reported as finished immediately.
        arbiter.onHookFinished(GROUP, index, "");
        arbiter.onProposalEnded(GROUP);
        for (String member : List.of("a", "b", "c")) {
            arbiter.goal(GROUP, member);
        }
    }

    private static HostPort address(int lastOctet) {
        return new HostPort("192.0.2." + lastOctet, 3306);
    }

    private void sendHeartbeat(
            Arbiter arbiter,
            String member,
            int memberNumber,
            ServerState serverState,
            @Nullable HostPort source,
            long writableEpoch,
            long sealedEpoch,
            long fencedEpoch) {
        String position = GTID_PREFIX + transactions;
        long previousSequence = lastSequences.getOrDefault(member, 0L);
        lastSequences.put(member, ++sequence);
        arbiter.recordHeartbeat(
                new Heartbeat(
                        memberNumber,
                        sequence,
                        previousSequence,
                        new MemberReport(
                                new MemberReport.Identity(
                                        GROUP,
                                        member,
                                        "local",
                                        "memory",
                                        PositionKind.MYSQL_GTID,
                                        address(memberNumber)),
                                new ServerStatus(
                                        serverState,
                                        "",
                                        "boot/" + memberNumber,
                                        "id-" + memberNumber,
                                        "1",
                                        writableEpoch > 0),
                                new ReplicationStatus(source, source != null, true, position, position, 0, 0),
                                new MemberReport.Epochs(
                                        1, state.group(GROUP) == null ? 0 : 1, sealedEpoch, fencedEpoch, writableEpoch),
                                new AckStatus(2, 1, 0),
                                new MemberReport.DataStatus(true, false, "", false),
                                100,
                                PeerLeaseStatus.NONE,
                                WatchdogStatus.NONE,
                                null,
                                List.of(),
                                Eligibility.UNKNOWN)),
                nowNanos);
    }
}
