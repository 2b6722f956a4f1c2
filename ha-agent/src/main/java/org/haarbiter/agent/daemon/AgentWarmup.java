package org.haarbiter.agent.daemon;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentTimeouts;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.transport.InMemoryLink;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes a fake member through failovers on a private {@link AgentCore}, so that the JVM has linked and compiled that
 * code before the first real failover. That saved 280 ms in {@code bench.sh failover}, on two cores. It has no engine
 * and no connection, and therefore no side effects.
 */
final class AgentWarmup {
    private static final Logger LOG = LoggerFactory.getLogger(AgentWarmup.class);

    /** The first round links the code. The others have the JVM compile its most frequent methods. */
    private static final int ROUNDS = 48;

    /**
     * The JVM postpones or drops compilations while its queue is long. The first failover would then request them
     * again.
     */
    private static final long PAUSE_NANOS = 40_000_000;

    private static final String NAME = "warm-up";
    private static final String POSITION = "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-100";
    private static final int LEASE_MILLIS = 2_000;
    private static final long STEP_NANOS = 1_000_000;
    private static final HostPort OLD_PRIMARY = new HostPort("192.0.2.1", 3306);
    private static final HostPort NEW_PRIMARY = new HostPort("192.0.2.2", 3306);
    private static final HostPort SELF = new HostPort("192.0.2.3", 3306);

    private final InMemoryLink link = InMemoryLink.ofAgent();
    private final AgentCore core = new AgentCore(
            new MemberIdentity(NAME, NAME, NAME, SELF, SELF, true),
            new EngineCapabilities(NAME, ReplicationProtocol.MYSQL, true),
            new AgentTimeouts(500, 100, 250, 30_000, 1_000, 1_500, LEASE_MILLIS, 10, 0, LEASE_MILLIS, 250),
            1,
            EpochStamp.NONE,
            Long.MIN_VALUE,
            "",
            0);
    private final List<Step.Kind> steps = new ArrayList<>();
    private long nowNanos;
    private long sequence;
    private @Nullable HostPort source = OLD_PRIMARY;
    private boolean receiving = true;

    /** Runs the warm-up once on a thread of its own, at a low priority. */
    static void start() {
        DaemonThreads.create("warmup", () -> {
                    Niceness.deprioritizeCurrentThread();
                    try {
                        for (int round = 0; round < ROUNDS; round++) {
                            new AgentWarmup().run();
                            LockSupport.parkNanos(PAUSE_NANOS);
                        }
                    } catch (WireException e) {
                        LOG.error("internal error in the warm-up; the first failover will be slower", e);
                    }
                })
                .start();
    }

    /**
     * Repoints the member in one failover, promotes it in a second, and then lets its server exit.
     *
     * @return the steps that the core has issued
     */
    List<Step.Kind> run() throws WireException {
        core.onObservation(observe(), tick());
        converge();
        reach(1, TargetRole.REPLICA, OLD_PRIMARY);
        reach(2, TargetRole.SEALED, null);
        reach(2, TargetRole.REPLICA, NEW_PRIMARY);
        reach(3, TargetRole.SEALED, null);
        reach(3, TargetRole.PRIMARY, null);
        core.onProcessExit(NAME, NAME);
        converge();
        reach(4, TargetRole.FENCED, null);
        return steps;
    }

    private void reach(long epoch, TargetRole role, @Nullable HostPort newSource) throws WireException {
        RoleGoal target = switch (role) {
            case PRIMARY ->
                new RoleGoal.Primary(
                        POSITION, LEASE_MILLIS, 1, new PeerList(List.of(new Peer("peer", OLD_PRIMARY)), true));
            case REPLICA ->
                new RoleGoal.Replica(Objects.requireNonNull(newSource), true, "", POSITION, null, PeerList.NONE);
            case SEALED -> new RoleGoal.Sealed("");
            case FENCED -> RoleGoal.Fenced.UNDECIDED;
            case DRAINED -> new RoleGoal.Drained();
            default -> throw new IllegalArgumentException("no failover or switchover has the role " + role);
        };
        Goal goal = new Goal(1, epoch, target, NAME)
                .withOtherMembers(new TreeMap<>(Map.of("peer", OLD_PRIMARY)))
                .withStamp(new EpochStamp(1, epoch, sequence, 1, NAME));
        core.onResponse(link.transfer(new HeartbeatResponse(1, sequence, goal)), tick());
        core.onEpochPersisted(epoch);
        converge();
    }

    /** Carries out the core's next step, if any, and sends the heartbeat. */
    private void converge() throws WireException {
        Step step = core.nextStep(tick(), 0);
        if (step != null) {
            steps.add(step.kind());
            receiving = step instanceof Step.Follow;
            if (step instanceof Step.Follow follow) {
                source = follow.request().source();
            } else if (step instanceof Step.Promote) {
                source = null;
            }
            if (step instanceof Step.Seal) {
                core.onStepFinished(step, observe(), tick(), tick());
            } else {
                core.onStepFinished(step, null, tick());
                core.onObservation(observe(), tick());
            }
        }
        if (core.hasUnreportedChange() || step == null) {
            HostStatus host = new HostStatus(
                    WatchdogStatus.NONE,
                    List.of(new ResourceUsage(ResourceUsage.Resource.DISK, 1, 2)),
                    null,
                    VirtualIpStatus.NONE,
                    SwitchoverRequest.NONE,
                    SELF,
                    new TreeMap<>(),
                    List.of(),
                    List.of());
            sequence = link.transfer(core.heartbeat(host, tick())).sequence();
        }
    }

    /** An observation with all the optional parts that real ones usually have. */
    private Observation observe() {
        TreeMap<String, String> values = new TreeMap<>(Map.of(NAME, NAME));
        ReplicaConnections.Connection replica = new ReplicaConnections.Connection(NAME, NAME);
        return new Observation(
                        new ServerStatus(ServerState.RUNNING, "", NAME, NAME, "1", source == null),
                        new ReplicationStatus(source, receiving, true, POSITION, POSITION, 0, 0),
                        new AckStatus(
                                2,
                                source == null ? 1 : 0,
                                0,
                                "",
                                CancelledCommits.NONE,
                                "",
                                ReplicaConnections.of(2, List.of(replica, replica))),
                        true,
                        List.of(Problem.warning(ProblemCode.REPLICATION_ERROR, "A warm-up.", "")))
                .withChecks(CheckResults.of(List.of(), new ConfigSnapshot(NAME, values, values)));
    }

    private long tick() {
        nowNanos += STEP_NANOS;
        return nowNanos;
    }
}
