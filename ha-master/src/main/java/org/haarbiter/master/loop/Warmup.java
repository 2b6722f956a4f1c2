package org.haarbiter.master.loop;

import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.transport.InMemoryLink;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.HeartbeatResponder;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.QuorumTopology;
import org.jspecify.annotations.Nullable;

/**
 * Runs switches of a fake group through a private arbiter, so that the first real switch does not pay for class loading
 * and JIT compilation. That took 490 ms in {@code bench.sh failover}, on two cores. Has no side effects.
 */
public final class Warmup {
    private static final String GROUP = "warm-up";
    private static final long STEP_NANOS = 1_000_000;

    /** Each has its own position parser, and Redis has its own rules. */
    private static final List<ReplicationProtocol> KINDS =
            List.of(ReplicationProtocol.MYSQL, ReplicationProtocol.MARIADB, ReplicationProtocol.REDIS);

    private static final int ROUNDS_PER_SWITCHOVER = 4;

    private static final ConfigSnapshot CONFIG = new ConfigSnapshot(
            GROUP, new TreeMap<>(Map.of("app", "0")), new TreeMap<>(Map.of(ConfigSnapshot.DATABASES, "16")));

    private final RuleSettings settings;
    private final StateCodec codec;
    private final Consumer<Group> onChanged;
    private final TreeMap<String, InMemoryLink> links = new TreeMap<>();
    private ReplicationProtocol kind = ReplicationProtocol.MYSQL;
    private ClusterState state = ClusterState.empty();
    private long nowNanos;
    private long index;
    private long sequence;

    /** By member, the sequence number of its last heartbeat, whose response preceded the agent's next probe. */
    private final TreeMap<String, Long> lastSequences = new TreeMap<>();

    private long transactions = 100;

    /**
     * Creates a warm-up with the real arbiter's timeouts.
     *
     * @param onChanged further code to warm up, which gets the fake group after each entry. It must have no side
     *     effects
     */
    public Warmup(RuleSettings settings, StateCodec codec, Consumer<Group> onChanged) {
        this.settings = settings.withPolicies(settings.policies().withAdoption(AdoptionMode.AUTOMATIC));
        this.codec = codec;
        this.onChanged = onChanged;
    }

    /**
     * Runs the given number of switches. Every 12 include three failovers and a switchover each of MySQL, MariaDB and
     * Redis.
     *
     * @param pause the pause after each switch. The JVM postpones or drops compilations while its queue is long, and
     *     the first real switch would then request them again
     * @return the number completed; fewer than requested indicates a bug in the rules
     */
    public int run(int rounds, Duration pause) {
        int completed = 0;
        try {
            for (int round = 0; round < rounds; round++) {
                kind = KINDS.get(round % KINDS.size());
                completed += new Round().run(round % ROUNDS_PER_SWITCHOVER == 1) ? 1 : 0;
                LockSupport.parkNanos(pause.toNanos());
            }
            codec.state(codec.state(state));
        } catch (IOException | WireException e) {
            throw new IllegalStateException("a codec cannot read its own output", e);
        }
        return completed;
    }

    /** One switch from member a to member b, with a new arbiter. */
    private final class Round {
        private final Arbiter arbiter = new Arbiter(settings, QuorumTopology.SINGLE, nowNanos);
        private final HeartbeatResponder<InMemoryLink> responder = new HeartbeatResponder<>(arbiter, 0, 0);

        /** Returns true if the switch completes. */
        boolean run(boolean switchover) throws IOException, WireException {
            adoptGroup();
            if (switchover) {
                switchOver();
            } else {
                failOver();
            }
            completePromotion();
            return state.recentEvents().stream().anyMatch(e -> e.kind().equals("switch-completed") && e.epoch() == 2);
        }

        private void adoptGroup() throws IOException, WireException {
            state = ClusterState.empty();
            responder.onLeaderStarted(1, nowNanos);
            long step = idleStepNanos();
            for (long waited = 0;
                    waited <= settings.waits().adoptionDelayMillis() * 1_000_000L + 2 * step;
                    waited += step) {
                sendHeartbeat("a", 1, ServerState.RUNNING, null, 0, 0, 0);
                sendHeartbeat("b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
                sendHeartbeat("c", 3, ServerState.RUNNING, address(1), 0, 0, 0);
                decide();
                nowNanos += step;
            }
            sendHeartbeat("a", 1, ServerState.RUNNING, null, 1, 0, 0);
            decide();
        }

        private void failOver() throws IOException, WireException {
            sendHeartbeat("a", 1, ServerState.DEAD, null, 0, 0, 0);
            sendHeartbeat("b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
            sendHeartbeat("c", 3, ServerState.RUNNING, address(1), 0, 0, 0);
            decide();
            transactions++;
            sendHeartbeat("b", 2, ServerState.RUNNING, address(1), 0, 2, 0);
            decide();
            sendHeartbeat("c", 3, ServerState.RUNNING, address(1), 0, 2, 0);
            decide();
        }

        /** Repoints replica c to candidate b, then drains primary a. */
        private void switchOver() throws IOException, WireException {
            AdminCommand command = new AdminCommand.Switchover(GROUP, "b", 0, 0, "warm-up", "warm-up");
            commit(arbiter.submitCommand(command, nowNanos, 0).entry());
            for (int probe = 0; probe < 3; probe++) {
                transactions++;
                sendHeartbeat("a", 1, ServerState.RUNNING, null, 1, 0, 0);
                sendHeartbeat("b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
                sendHeartbeat("c", 3, ServerState.RUNNING, address(2), 0, 0, 0);
                decide();
            }
            sendHeartbeat("a", 1, ServerState.RUNNING, null, 0, 0, 2);
            sendHeartbeat("b", 2, ServerState.RUNNING, address(1), 0, 0, 0);
            decide();
        }

        private void completePromotion() throws IOException, WireException {
            sendHeartbeat("c", 3, ServerState.RUNNING, address(2), 0, 0, 0);
            decide();
            sendHeartbeat("b", 2, ServerState.RUNNING, null, 2, 0, 0);
            decide();
            nowNanos += idleStepNanos();
            decide();
            arbiter.onDnsVerified(GROUP, 2, Collections.emptySortedSet(), nowNanos);
            decide();
        }

        private void decide() throws IOException, WireException {
            nowNanos += STEP_NANOS;
            commit(arbiter.decide(GROUP, nowNanos, 0));
            HeartbeatResponder<InMemoryLink>.ConfirmationRound round = responder.maybeStartRound(nowNanos);
            if (round != null) {
                responder.onRoundEnded(round, true);
            }
            for (HeartbeatResponder.Reply<InMemoryLink> reply : responder.takeResponses()) {
                reply.path().transfer(reply.response());
            }
        }

        private void commit(@Nullable LogEntry entry) throws IOException {
            if (entry == null) {
                return;
            }
            responder.onProposed(GROUP);
            ClusterState before = state;
            state = StateCodec.applyChecked(codec.entry(codec.entry(entry)), before, ++index);
            MasterLoop.newEvents(before, state).forEach(codec::line);
            state.changedSince(before).forEach(onChanged);
            arbiter.onApplied(state, nowNanos);
            // No hooks are run: the hook of a started switch is reported as finished immediately.
            arbiter.onHookFinished(GROUP, index, "");
            responder.onCommitted(GROUP);
        }

        private void sendHeartbeat(
                String member,
                int memberNumber,
                ServerState serverState,
                @Nullable HostPort source,
                long writableEpoch,
                long sealedEpoch,
                long fencedEpoch)
                throws WireException {
            String position = position();
            long previousSequence = lastSequences.getOrDefault(member, 0L);
            lastSequences.put(member, ++sequence);
            Group group = state.group(GROUP);
            long epoch = group == null ? 0 : group.epoch();
            MemberReport report = new MemberReport(
                    new MemberReport.Identity(GROUP, member, "local", "memory", kind, address(memberNumber)),
                    new ServerStatus(
                            serverState, "", "boot/" + memberNumber, serverId(memberNumber), "1", writableEpoch > 0),
                    new ReplicationStatus(source, source != null, true, position, position, 0, 0),
                    new MemberReport.Epochs(1, epoch, sealedEpoch, fencedEpoch, writableEpoch),
                    new AckStatus(
                            2,
                            Math.min(1, kind.maxRequiredAcks()),
                            0,
                            "",
                            CancelledCommits.NONE,
                            "",
                            ReplicaConnections.of(2, List.of(connection(2), connection(3)))),
                    MemberReport.DataStatus.COMPLETE,
                    100,
                    new PeerLeaseStatus(address(memberNumber), List.of(), epoch, false, -1),
                    new AgentStatus(group == null ? EpochStamp.NONE : group.stamp(), 0, 0, "", false),
                    WatchdogStatus.NONE,
                    null,
                    List.of(new ResourceUsage(ResourceUsage.Resource.DISK, 1, 2)),
                    List.of(Problem.warning(ProblemCode.AGENT_NOT_GUARDED, "A warm-up.", "")),
                    CheckResults.of(List.of(), CONFIG),
                    null,
                    VirtualIpStatus.NONE);
            InMemoryLink link = links.computeIfAbsent(member, name -> InMemoryLink.ofMaster());
            responder.recordHeartbeat(
                    link.transfer(new Heartbeat(memberNumber, sequence, previousSequence, report)), nowNanos, link);
        }
    }

    /**
     * The simulated time between idle decisions. It must be short: an arbiter that is called too rarely assumes that it
     * was suspended.
     */
    private long idleStepNanos() {
        return settings.heartbeatTimeoutMillis() * 1_000_000L / 4;
    }

    private ReplicaConnections.Connection connection(int memberNumber) {
        return new ReplicaConnections.Connection(
                serverId(memberNumber), address(memberNumber).host());
    }

    private String serverId(int memberNumber) {
        return (kind == ReplicationProtocol.MYSQL ? "3e11fa47-71ca-11e1-9e33-c80aa942956" : "") + memberNumber;
    }

    private String position() {
        if (kind == ReplicationProtocol.MYSQL) {
            return serverId(1) + ":1-" + transactions;
        }
        return (kind == ReplicationProtocol.MARIADB ? "0-1-" : "3e11fa47:") + transactions;
    }

    private static HostPort address(int lastOctet) {
        return new HostPort("192.0.2." + lastOctet, 3306);
    }
}
