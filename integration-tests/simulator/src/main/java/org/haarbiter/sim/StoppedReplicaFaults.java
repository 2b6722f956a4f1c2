package org.haarbiter.sim;

import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;

/**
 * Backups that stop replication, and start only what is still stopped when they end. These faults have their own random
 * stream.
 */
final class StoppedReplicaFaults {
    static final String STOP_UNDONE = "26 an operator's stop lasts";

    private static final long SETTLE_NANOS = 12_000_000_000L;

    private final World world;
    private final SeededRandom random;

    StoppedReplicaFaults(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
    }

    /** Runs backups among the other faults. */
    void start() {
        world.eventQueue.schedule(random.millis(500, 3_000), () -> {
            if (world.healed) {
                return;
            }
            SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
            SimServer server = group.servers.get(random.nextInt(group.servers.size()));
            if (world.committed(group) != null && server.isResponsive() && server.isReplicating()) {
                world.count("fault-replication-stopped");
                server.stopReplication(List.of(ReplicationThreads.values()).get(1 + random.nextInt(3)));
                world.eventQueue.schedule(random.millis(200, 6_000), server::startReplication);
            }
            start();
        });
    }

    /**
     * Stops the replicas of a healthy group for good, one after another. Writes must continue, and no replica's data
     * may change needlessly.
     */
    void abandonBackups() {
        world.runFor(SETTLE_NANOS);
        SimGroup group = world.groups.get(0);
        List<Member> replicas = committed(group).replicas();
        if (replicas.size() < 2) {
            return;
        }
        SimServer first =
                group.server(replicas.get(random.nextInt(replicas.size())).name());
        first.stopReplication(ReplicationThreads.BOTH);
        world.runFor(random.millis(0, 3_000));
        SimAgent agent = group.agent(first.name);
        agent.stopGracefully();
        world.runFor(random.millis(30, 240));
        agent.start();
        requireWrites(group);
        if (!first.stoppedByOperator.hasApplier()) {
            throw new InvariantChecker.Violation(STOP_UNDONE, "the applier of " + first.name + " was started");
        }

        boolean crash = committed(group).member(first.name).ackRole() == AckRole.ASYNC && random.percent(50);
        world.count(crash ? "only-stopped-replica-left" : "all-replicas-stopped");
        for (Member replica : replicas) {
            SimServer server = group.server(replica.name());
            if (server != first && crash) {
                server.crash("it is lost for good");
            } else if (server != first) {
                server.stopReplication(ReplicationThreads.BOTH);
            }
        }
        requireWrites(group);
    }

    private void requireWrites(SimGroup group) {
        world.runFor(SETTLE_NANOS);
        long nowNanos = world.eventQueue.now();
        if (!world.runUntil(() -> world.invariants.hasAcknowledgedSince(group, nowNanos), SETTLE_NANOS)) {
            throw new InvariantChecker.Violation(
                    "liveness",
                    "commits of group " + group.name + " wait for a stopped replica; " + world.explain(group.name));
        }
    }

    private Group committed(SimGroup group) {
        return Objects.requireNonNull(world.committed(group));
    }
}
