package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Sighting;

/**
 * Takes members back in time: restores servers from older snapshots, starts clones, and empties agents' state directories. A snapshot is
 * of the current epoch, so the agent's stored epoch gives no hint. These faults have their own random stream.
 */
final class RestoreFaults {
    /**
     * An agent without its state begins to fence 750 ms after its start, which only a lease that was renewed just before covers (see
     * docs/guarantees.md). {@link SimAgent#leaseNanos} excludes the 250 ms reserved for fencing, so it is at most 750 ms.
     */
    private static final long FRESH_LEASE_NANOS = 650_000_000;

    private final World world;
    private final Faults faults;
    private final Chance chance;

    RestoreFaults(World world, Faults faults, Chance chance) {
        this.world = world;
        this.faults = faults;
        this.chance = chance;
    }

    void start() {
        later(1_500, 5_000, this::inject);
    }

    private void inject() {
        later(1_500, 5_000, this::inject);
        SimGroup group = world.groups.get(chance.below(world.groups.size()));
        Group now = world.committed(group);
        if (now == null || now.followers().isEmpty()) {
            return;
        }
        SimServer primary = group.server(now.primary());
        List<Member> replicas = now.followers();
        SimServer replica =
                group.server(replicas.get(chance.below(replicas.size())).name());
        switch (chance.below(10)) {
            case 0, 1, 2 -> snapshot(primary, primary, now.epoch());
            case 3, 4, 5 -> snapshot(replica, primary, now.epoch());
            case 6 -> dropRelayLog(replica, primary);
            case 7 -> loseState(chance.percent(70) ? primary : replica, primary);
            default -> startClone(chance.percent(50) ? primary : replica);
        }
    }

    private void snapshot(SimServer server, SimServer primary, long epoch) {
        int logLength = server.logLength();
        String instance = server.instance();
        if (server != primary && chance.percent(70)) {
            replicateOnlyTo(server, primary);
        }
        later(100, 900, () -> {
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
        Group now = world.truth.newest().group(server.group.name);
        if (now == null
                || now.epoch() != epoch
                || !(now.phase() instanceof Phase.Steady)
                || !primary.writable
                || (server != primary && !server.follows())) {
            return;
        }
        boolean provedByReplicas = server == primary && now.losslessByAcknowledgements();
        // A write of a lossless group that waited for no replica may exist on one server alone, and no rule could save
        // it.
        if (now.losslessByAcknowledgements()
                && (!now.commitsWait() || primary.meddled || primary.required < now.acknowledgers())) {
            return;
        }
        world.count("fault-restored-" + (server == primary ? "primary-" : "replica-") + server.group.kind);
        world.timeline.note(server.name + " is restored from an older snapshot");
        List<Long> erased = server.erasedBy(logLength);
        boolean outage = chance.percent(60);
        boolean primaryFails = server == primary || outage || chance.percent(60);
        world.truth.restored(
                server,
                erased,
                erased.stream()
                        .filter(t -> !reportedEverywhere(primary, server, t))
                        .toList(),
                primaryFails);
        boolean restartAll = chance.percent(50);
        for (SimMaster master : world.masters) {
            // A master that last heard of the server before the snapshot cannot detect the restore: see
            // docs/guarantees.md.
            if (restartAll || !(provedByReplicas || heardOf(master, server, server, erased.get(0)))) {
                faults.killMaster(master, chance.millis(50, 400));
            }
        }
        for (SimServer next : server.group.servers) {
            if (next == server || outage || (next == primary && primaryFails)) {
                faults.killAgent(next.group.agent(next.name), true);
                faults.kill(next);
            }
        }
        boolean withAgentState = chance.percent(70);
        server.restore(logLength, withAgentState);
        SimAgent agent = server.group.agent(server.name);
        later(10, 300, () -> {
            world.bootIfDown(server);
            faults.startAgent(agent);
        });
    }

    /** True if every running master has heard that the primary has this transaction of the holder, and a restarted one will. */
    private boolean reportedEverywhere(SimServer primary, SimServer holder, long transaction) {
        Sighting seen = primary.group.agent(primary.name).sighting();
        return seen != null
                && holder.includes(primary.group.kind.parse(seen.received()), transaction)
                && world.masters.stream()
                        .allMatch(master -> !master.up() || heardOf(master, primary, holder, transaction));
    }

    private static boolean heardOf(SimMaster master, SimServer member, SimServer holder, long transaction) {
        Heard heard = master.up() ? master.arbiter().heardOf(member.group.name).get(member.name) : null;
        return heard != null && holder.includes(heard.received(), transaction);
    }

    /** Lets one replica alone acknowledge a few writes, too late for a heartbeat, and restarts it with {@code relay_log_recovery} before it has applied them. */
    private void dropRelayLog(SimServer replica, SimServer primary) {
        if (replica.group.kind != PositionKind.MYSQL_GTID) {
            return;
        }
        world.count("fault-relay-log-of-sole-holder");
        replicateOnlyTo(replica, primary);
        replica.applyLagNanos = chance.millis(200, 400);
        later(20, 60, () -> {
            faults.kill(primary);
            faults.kill(replica);
            replica.restartDrops = true;
            later(10, 100, () -> world.bootIfDown(replica));
        });
    }

    private void loseState(SimServer server, SimServer primary) {
        SimAgent agent = server.group.agent(server.name);
        if (!agent.up() || agent.frozen() || (server.writable && agent.leaseNanos() < FRESH_LEASE_NANOS)) {
            return;
        }
        world.count(server.writable ? "fault-state-lost-writable" : "fault-state-lost");
        world.timeline.note("the agent of " + server.name + " loses its state directory");
        if (server.writable) {
            if (agent.leave()) {
                faults.fenceFromOutside(server, "its agent, before it stops,");
            }
        } else {
            faults.killAgent(agent, true);
        }
        agent.loseState();
        faults.startAgent(agent);
        if (chance.percent(70)) {
            faults.isolate(primary.name, chance.percent(50));
        }
    }

    /**
     * Starts a second agent with the member's name beside a copy of its data, often while the masters cannot reach the original. The copy
     * can be fenced and sealed, but cannot replicate.
     */
    private void startClone(SimServer original) {
        if (!original.answers() || world.groups.size() > 1) {
            return;
        }
        world.count("fault-clone");
        world.timeline.note("a clone of " + original.name + " starts");
        String host = "clone-of-" + original.name;
        AgentCore core = original.group.agent(original.name).cloneAt(host, chance.next());
        SimAgent connection = new SimAgent(original, "", world, chance.split(host));
        connection.cloneListener = answer -> core.answered(answer, world.timeline.now());
        connection.begin();
        if (chance.percent(50)) {
            world.masters.forEach(master -> faults.cutOneWay(original.name, master.name, false));
        }
        runClone(core, connection, host, original.lookAtClone(), 3 + chance.below(25));
    }

    private void runClone(AgentCore core, SimAgent connection, String host, Observation copy, int heartbeats) {
        long now = world.timeline.now();
        Step step = core.next(now, world.wallMillis());
        if (step != null) {
            core.ended(step, step instanceof Step.Fence || step instanceof Step.Seal ? null : "it is a clone", now);
        }
        core.observed(copy, now);
        Heartbeat heartbeat = core.heartbeat(now);
        for (SimMaster master : world.masters) {
            int life = master.life();
            world.network.connected(
                    host, master.name, () -> master.arrive(life, () -> master.heardClone(connection, heartbeat)));
        }
        if (heartbeats > 1) {
            later(90, 110, () -> runClone(core, connection, host, copy, heartbeats - 1));
        }
    }

    private void later(int fromMillis, int toMillis, Runnable action) {
        world.timeline.after(chance.millis(fromMillis, toMillis), () -> {
            if (!world.calm) {
                action.run();
            }
        });
    }
}
