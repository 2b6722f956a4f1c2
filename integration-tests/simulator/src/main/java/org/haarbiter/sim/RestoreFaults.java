package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;

/**
 * Rolls back member state: restores servers from older snapshots, starts clones, and wipes agents' state directories.
 * Snapshots are taken in the current epoch, so the agent's stored epoch does not reveal the restore. These faults have
 * their own random stream.
 */
final class RestoreFaults {
    /**
     * The minimum remaining lease for wiping the state of a writable primary's agent. An agent without state starts
     * fencing 750 ms after startup, which is in time only if the lease was just renewed (see
     * docs/explanation/design-notes.md). {@link SimAgent#leaseNanos} excludes the 250 ms reserved for fencing, so it is
     * at most 750 ms.
     */
    private static final long FRESH_LEASE_NANOS = 650_000_000;

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    RestoreFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        schedule(1_500, 5_000, this::inject);
    }

    private void inject() {
        schedule(1_500, 5_000, this::inject);
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        Group current = world.committed(group);
        if (current == null || current.replicas().isEmpty()) {
            return;
        }
        SimServer primary = group.server(current.primary());
        List<Member> replicas = current.replicas();
        SimServer replica =
                group.server(replicas.get(random.nextInt(replicas.size())).name());
        switch (random.nextInt(10)) {
            case 0, 1, 2 -> snapshot(primary, primary, current.epoch());
            case 3, 4, 5 -> snapshot(replica, primary, current.epoch());
            case 6 -> dropRelayLog(replica, primary);
            case 7 -> loseState(random.percent(70) ? primary : replica, primary);
            default -> startClone(random.percent(50) ? primary : replica);
        }
    }

    /** Takes a snapshot of the server, and restores it a little later. */
    void snapshot(SimServer server, SimServer primary, long epoch) {
        int logLength = server.logLength();
        String instance = server.instance();
        if (server != primary && random.percent(70)) {
            replicateOnlyTo(server, primary);
        }
        schedule(100, 900, () -> {
            if (server.instance().equals(instance) && server.canRestore(logLength)) {
                restore(server, primary, epoch, logLength);
            }
        });
    }

    private void replicateOnlyTo(SimServer replica, SimServer primary) {
        for (SimServer other : primary.group.servers) {
            if (other != replica && other != primary) {
                world.network.cut(primary.name, other.name, false);
            }
        }
    }

    private void restore(SimServer server, SimServer primary, long epoch, int logLength) {
        Group current = world.invariants.latestState().group(server.group.name);
        if (current == null
                || current.epoch() != epoch
                || !(current.phase() instanceof Phase.Steady)
                || !primary.writable
                || (server != primary && !server.isReplicating())) {
            return;
        }
        boolean provedByReplicas = server == primary && current.isLosslessByAcks();
        // Skip the restore if commits may not have waited for acks: such a write may exist on only one server, so no
        // rule could preserve it.
        if (current.isLosslessByAcks()
                && (!current.commitsWait()
                        || primary.semiSyncTampered
                        || primary.requiredAcks < current.requiredAcks())) {
            return;
        }
        world.count("fault-restored-" + (server == primary ? "primary-" : "replica-") + server.group.kind);
        world.eventQueue.log(server.name + " is restored from an older snapshot");
        List<Long> erased = server.erasedBy(logLength);
        boolean outage = random.percent(60);
        boolean primaryFails = server == primary || outage || random.percent(60);
        world.invariants.onRestored(
                server,
                erased,
                erased.stream()
                        .filter(t -> !reportedToAllMasters(primary, server, t))
                        .toList(),
                primaryFails);
        boolean restartAll = random.percent(50);
        for (SimMaster master : world.masters) {
            // A master that last saw the server before the snapshot cannot detect the restore: see
            // docs/explanation/design-notes.md.
            boolean sawErased = hasReported(master, server, server, erased.get(0));
            if (restartAll || !(provedByReplicas || sawErased)) {
                faults.killMaster(master, random.millis(50, 400));
            } else if (!sawErased && master.isUp()) {
                world.invariants.onRestoreWithinMark(server, erased);
            }
        }
        for (SimServer member : server.group.servers) {
            if (member == server || outage || (member == primary && primaryFails)) {
                faults.killAgent(member.group.agent(member.name), true);
                faults.kill(member);
            }
        }
        boolean withAgentState = random.percent(70);
        server.restore(logLength, withAgentState);
        SimAgent agent = server.group.agent(server.name);
        schedule(10, 300, () -> {
            world.bootIfDown(server);
            faults.startAgent(agent);
        });
    }

    /**
     * True if the primary's reported position includes the given transaction of {@code owner}, both on every running
     * master and in the agent's current report, which a restarted master will receive.
     */
    static boolean reportedToAllMasters(SimServer primary, SimServer owner, long transaction) {
        MemberReport report = primary.group.agent(primary.name).report();
        return report != null
                && owner.includes(primary.group.kind.parse(report.received()), transaction)
                && primary.group.world.masters.stream()
                        .allMatch(master -> !master.isUp() || hasReported(master, primary, owner, transaction));
    }

    private static boolean hasReported(SimMaster master, SimServer member, SimServer owner, long transaction) {
        ReceivedReport lastReport =
                master.isUp() ? master.arbiter().reportsOf(member.group.name).get(member.name) : null;
        return lastReport != null && owner.includes(lastReport.received(), transaction);
    }

    /**
     * Lets a single replica acknowledge a few writes that no heartbeat reports yet. Then kills the primary, and
     * restarts the replica with {@code relay_log_recovery} before it has applied them.
     */
    private void dropRelayLog(SimServer replica, SimServer primary) {
        if (replica.group.kind != ReplicationProtocol.MYSQL) {
            return;
        }
        world.count("fault-relay-log-of-sole-holder");
        replicateOnlyTo(replica, primary);
        replica.applyLagNanos = random.millis(200, 400);
        schedule(20, 60, () -> {
            faults.kill(primary);
            faults.kill(replica);
            replica.relayLogRecovery = true;
            schedule(10, 100, () -> world.bootIfDown(replica));
        });
    }

    private void loseState(SimServer server, SimServer primary) {
        SimAgent agent = server.group.agent(server.name);
        if (!agent.isUp() || agent.isFrozen() || (server.writable && agent.leaseNanos() < FRESH_LEASE_NANOS)) {
            return;
        }
        // MasterRestoreFaults has counted on this agent's stamp to reveal the restore.
        Group committed = world.committed(server.group);
        if (world.restores > 0 && (committed == null || !committed.issued(agent.storedStamp()))) {
            return;
        }
        world.count(server.writable ? "fault-state-lost-writable" : "fault-state-lost");
        world.eventQueue.log("the agent of " + server.name + " loses its state directory");
        if (server.writable) {
            if (agent.stopGracefully()) {
                faults.fenceExternally(server, "its agent, before it stops,");
            }
        } else {
            faults.killAgent(agent, true);
        }
        agent.loseState();
        faults.startAgent(agent);
        if (random.percent(70)) {
            faults.isolate(primary.name, random.percent(50));
        }
    }

    /**
     * Starts a second agent with the same member name on a copy of the member's data, often while the masters cannot
     * reach the original. The clone can be fenced and sealed, but cannot replicate.
     */
    private void startClone(SimServer original) {
        if (!original.isResponsive() || world.groups.size() > 1) {
            return;
        }
        world.count("fault-clone");
        world.eventQueue.log("a clone of " + original.name + " starts");
        String host = "clone-of-" + original.name;
        AgentCore core = original.group.agent(original.name).cloneAt(host, random.next());
        SimAgent connection = new SimAgent(original, "", world, random.split(host));
        connection.cloneListener = response -> core.onResponse(response, world.eventQueue.now());
        connection.markStarted();
        if (random.percent(50)) {
            world.masters.forEach(master -> faults.cutOneWay(original.name, master.name, false));
        }
        runClone(core, connection, host, original.probeClone(), 3 + random.nextInt(25));
    }

    private void runClone(AgentCore core, SimAgent connection, String host, Observation observation, int heartbeats) {
        long current = world.eventQueue.now();
        Step step = core.nextStep(current, world.timestampMillis());
        if (step != null) {
            core.onStepFinished(
                    step, step instanceof Step.Fence || step instanceof Step.Seal ? null : "it is a clone", current);
        }
        core.onObservation(observation, current);
        Heartbeat heartbeat = core.heartbeat(HostStatus.NONE, current);
        for (SimMaster master : world.masters) {
            int incarnation = master.incarnation();
            world.network.send(
                    host,
                    master.name,
                    () -> master.deliver(incarnation, () -> master.onCloneHeartbeat(connection, heartbeat)));
        }
        if (heartbeats > 1) {
            schedule(90, 110, () -> runClone(core, connection, host, observation, heartbeats - 1));
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
