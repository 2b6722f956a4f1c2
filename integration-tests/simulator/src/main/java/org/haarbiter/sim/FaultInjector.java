package org.haarbiter.sim;

import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.Durability;

/** Injects faults into the simulation, and heals them. */
final class FaultInjector {
    /** How often a stopping agent looks for its restart lease. */
    private static final int STOP_POLLS = 6;

    private final World world;
    private final SeededRandom random;

    FaultInjector(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
    }

    /** Injects single and compound faults at random intervals until {@code endNanos}. */
    void injectUntil(long endNanos) {
        world.eventQueue.schedule(random.percent(40) ? random.millis(0, 60) : random.millis(100, 1_800), () -> {
            if (world.eventQueue.now() < endNanos) {
                injectOne();
                injectUntil(endNanos);
            }
        });
    }

    /**
     * Injects errant transactions and permanent applier errors on otherwise healthy servers. Uses a separate random
     * stream, so that a seed's other faults are unchanged.
     */
    void injectReplicaErrors(SeededRandom rng, long endNanos) {
        if (!rng.percent(30)) {
            return;
        }
        for (int i = 1 + rng.nextInt(4); i > 0; i--) {
            SimGroup group = world.groups.get(rng.nextInt(world.groups.size()));
            SimServer server = group.servers.get(rng.nextInt(group.servers.size()));
            boolean breaksApplier = rng.percent(40);
            world.eventQueue.schedule(rng.millis(2_500, (int) (endNanos / 1_000_000)), () -> {
                if (!breaksApplier) {
                    world.count("fault-local-transaction");
                    server.writeErrantTransaction();
                } else if (server.isReplicating() && group.kind != ReplicationProtocol.REDIS) {
                    world.count("fault-applier-error");
                    world.eventQueue.log("the applier of " + server.name + " stops permanently with an error");
                    server.brokenApplier = true;
                }
            });
        }
    }

    /** Lets clients commit in groups, and makes each commit and each statement of a probe take up to 40 ms. */
    void makeServersBusy(SeededRandom rng) {
        forEachServer(server -> {
            server.groupSize = 1 + rng.nextInt(3);
            server.commitNanos = rng.millis(0, rng.percent(70) ? 5 : 40);
        });
        world.eventQueue.schedule(rng.millis(200, 2_000), () -> makeServersBusy(rng));
    }

    /**
     * Partitions a primary from its replicas until the network heals, in half of the cases by a lost carrier. The
     * masters still reach all members.
     */
    void isolatePrimary(SeededRandom rng, long endNanos) {
        world.checksConnectivity = true;
        SimGroup group = world.groups.get(rng.nextInt(world.groups.size()));
        boolean resets = rng.percent(50);
        world.eventQueue.schedule(rng.millis(2_000, (int) (endNanos / 2_000_000)), () -> {
            Group committed = world.committed(group);
            if (committed == null) {
                return;
            }
            String primary = committed.primary();
            world.count("fault-primary-isolated");
            world.eventQueue.log(primary + " is partitioned from its replicas");
            for (SimServer other : group.servers) {
                if (!other.name.equals(primary)) {
                    world.network.cut(primary, other.name, resets);
                    world.network.cut(other.name, primary, resets);
                }
            }
            if (rng.percent(50)) {
                world.count("fault-no-carrier");
                group.agent(primary).switchoverRequest = SwitchoverRequest.NO_CARRIER;
            }
        });
    }

    /**
     * Takes down a site and then kills successive leaders, while some groups are being moved and others lose servers.
     */
    void injectMassFailure(long endNanos) {
        int endMillis = (int) (endNanos / 1_000_000);
        schedule(3_000, 4_000, () -> {
            String site = random.percent(70) ? "s1" : "s2";
            world.eventQueue.log("mass failure: site " + site + " is lost");
            if (random.percent(70)) {
                cutSite(site, random.percent(30));
            } else {
                forEachServer(server -> {
                    if (site.equals(world.sites.get(server.name))) {
                        kill(server);
                    }
                });
            }
            for (int i = 1 + random.nextInt(4); i > 0; i--) {
                schedule(1_500 * i, 1_500 * i + 500, () -> {
                    SimMaster leader = world.leader();
                    if (leader != null) {
                        world.count("mass-failure-leader-killed");
                        killMaster(leader, random.millis(100, 600));
                    }
                });
            }
        });
        for (int i = 0; i <= world.groups.size() / 10; i++) {
            SimGroup victim = randomGroup();
            schedule(2_500, endMillis, () -> kill(randomServer(victim)));
        }
    }

    private SimGroup randomGroup() {
        return world.groups.get(random.nextInt(world.groups.size()));
    }

    /** Picks a random server of the group, mostly the primary. */
    private SimServer randomServer(SimGroup group) {
        Group committed = world.committed(group);
        if (committed != null && random.percent(50)) {
            return group.server(committed.primary());
        }
        return group.servers.get(random.nextInt(group.servers.size()));
    }

    private SimMaster randomMaster() {
        SimMaster leader = world.leader();
        return leader != null && random.percent(60) ? leader : world.masters.get(random.nextInt(world.masters.size()));
    }

    private void injectOne() {
        SimGroup group = randomGroup();
        SimServer server = randomServer(group);
        if (world.groups.size() > 1 && random.percent(25)) {
            injectFleetFault();
            return;
        }
        if (random.percent(35)) {
            injectCompound(group);
            return;
        }
        switch (random.nextInt(23)) {
            case 21 -> restartAgent(group.agent(server.name));
            case 0, 1, 2 -> kill(server);
            case 3 -> hang(server, random.millis(50, 3_000));
            case 4, 5 -> killAgent(group.agent(server.name), random.percent(60));
            case 6 -> freezeAgent(group.agent(server.name));
            case 7, 8 -> killMaster(randomMaster(), random.millis(100, 3_000));
            case 9, 10 -> pauseMaster(randomMaster(), random.millis(50, 2_500));
            case 11, 12 -> isolate(random.percent(50) ? randomMaster().name : server.name, random.percent(50));
            case 13 -> cutSite("s" + (1 + random.nextInt(3)), random.percent(50));
            case 14, 15 -> cutOneWay(randomHost(server), randomHost(randomServer(group)), random.percent(50));
            case 16 -> slowLink(randomHost(server), randomHost(randomServer(group)));
            case 17 -> heal();
            case 18 -> slowApplier(server);
            case 19 -> changeSetting(group, server);
            case 20 -> changePolicy(group);
            default -> sendRandomCommand(group, server);
        }
        if (random.percent(30)) {
            heal();
        }
    }

    /** Injects a fault that affects many groups at once. */
    private void injectFleetFault() {
        SimMaster leader = world.leader();
        boolean resets = random.percent(50);
        switch (random.nextInt(4)) {
            case 0 -> {
                world.eventQueue.log("mass failure: all primaries exit at once");
                for (SimGroup group : world.groups) {
                    Group committed = world.committed(group);
                    if (committed != null) {
                        kill(group.server(committed.primary()));
                    }
                }
            }
            case 1 -> {
                if (leader != null) {
                    world.eventQueue.log("mass failure: " + leader.name + ", the leader, receives no heartbeats");
                    forEachServer(server -> world.network.cut(server.name, leader.name, resets));
                }
            }
            case 2 -> {
                world.eventQueue.log(
                        "mass failure: no master receives heartbeats from one site, possibly the leader's");
                String site = "s" + (1 + random.nextInt(3));
                forEachServer(server -> {
                    if (site.equals(world.sites.get(server.name))) {
                        world.masters.forEach(master -> world.network.cut(server.name, master.name, resets));
                    }
                });
            }
            default -> cutSite("s" + (1 + random.nextInt(3)), resets);
        }
        if (random.percent(40)) {
            schedule(200, 2_500, this::heal);
        }
        if (leader != null && random.percent(20)) {
            schedule(0, 1_500, () -> killMaster(leader, random.millis(100, 2_000)));
        }
    }

    private void forEachServer(Consumer<SimServer> action) {
        world.groups.forEach(group -> group.servers.forEach(action));
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }

    /** Injects a sequence of faults with worst-case timing, which independent random faults would rarely produce. */
    private void injectCompound(SimGroup group) {
        Group committed = world.committed(group);
        SimMaster leader = world.leader();
        if (leader == null) {
            return;
        }
        if (committed == null) {
            adoptWithMissingMember(group);
            return;
        }
        SimServer primary = group.server(committed.primary());
        SimServer other = group.servers.get(random.nextInt(group.servers.size()));
        switch (random.nextInt(27)) {
            case 25, 26 -> killUnreplicatedPrimary(group, primary);
            case 23, 24 -> restartIsolatedAgent(group, primary);
            case 17, 18 -> killAllMasters(group, primary, other);
            case 21, 22 -> expirePeerLease(group, primary, other);
            case 19, 20 -> cutPrimaryFromMasters(group, primary, other);
            case 12 -> dropReplicaConnections(group, primary);
            case 11 -> isolateLaggingCandidate(group, primary);
            case 10 -> delayResponses(primary);
            case 0 -> killOnlyUpToDateReplica(group, primary, other);
            case 7, 15, 16 -> failWhileRaisingAcks(group, primary, other);
            case 8 -> hangDuringDrain(group, primary, other);
            case 9, 13 -> isolatePrimaryAndReplica(primary, other);
            case 1, 14 -> failDuringLeaderTransfer(group, primary, leader, other);
            case 2 -> {
                world.eventQueue.log("compound fault: the primary and the leader die together");
                kill(primary);
                schedule(0, 300, () -> killMaster(leader, random.millis(50, 1_000)));
            }
            case 3 -> {
                world.eventQueue.log("compound fault: candidates die while they are promoted");
                kill(primary);
                killCandidate(group, committed.epoch(), 0);
            }
            case 4 -> isolateLeaderWithPrimary(primary, leader);
            case 5 -> restartReplicaWithoutMasters(primary, other);
            default -> {
                world.eventQueue.log("compound fault: a replica dies just before the primary");
                kill(other);
                schedule(0, 700, () -> kill(primary));
            }
        }
    }

    /** Kills all masters for longer than a lease, and may inject further faults meanwhile. */
    private void killAllMasters(SimGroup group, SimServer primary, SimServer other) {
        world.eventQueue.log("compound fault: all masters are down");
        long downtime = random.millis(1_200, 4_500);
        for (SimMaster master : world.masters) {
            killMaster(master, downtime + random.millis(0, 500));
        }
        for (int i = random.nextInt(3); i > 0; i--) {
            schedule(0, 2_500, () -> injectPeerFault(group, primary, other));
        }
    }

    /** Partitions the primary from the masters, so that it depends on peer leases, and then injects further faults. */
    private void cutPrimaryFromMasters(SimGroup group, SimServer primary, SimServer other) {
        world.eventQueue.log("compound fault: " + primary.name + " reaches only its peers");
        for (SimMaster master : world.masters) {
            cutOneWay(primary.name, master.name, random.percent(30));
            if (random.percent(60)) {
                cutOneWay(master.name, primary.name, random.percent(30));
            }
        }
        for (int i = 1 + random.nextInt(3); i > 0; i--) {
            schedule(500, 2_500, () -> injectPeerFault(group, primary, other));
        }
        if (random.percent(50)) {
            boolean acceptLoss = random.percent(50);
            schedule(
                    600,
                    2_500,
                    () -> world.command(new AdminCommand.Promote(
                            group.name, other.name, acceptLoss, 0, "operator", "it is unreachable")));
        }
    }

    /**
     * Partitions the primary from the masters, and later from the peers that renew its lease, while an operator
     * promotes another member.
     */
    private void expirePeerLease(SimGroup group, SimServer primary, SimServer other) {
        world.eventQueue.log("compound fault: " + primary.name + " reaches only its peers, and is then isolated");
        cutFromMasters(primary);
        boolean delayGrants = random.percent(50);
        schedule(1_100, 1_600, () -> {
            for (SimServer peer : group.servers) {
                if (delayGrants && peer != primary) {
                    world.network.setDelay(peer.name, primary.name, random.millis(300, 900));
                }
            }
        });
        schedule(1_700, 2_000, () -> {
            world.eventQueue.log("isolating " + primary.name);
            for (SimServer peer : group.servers) {
                world.network.cut(primary.name, peer.name, false);
                if (!delayGrants) {
                    world.network.cut(peer.name, primary.name, false);
                }
                if (peer != primary && random.percent(60)) {
                    killAgent(group.agent(peer.name), true);
                    schedule(20, 150, () -> startAgent(group.agent(peer.name)));
                }
            }
            for (int i = 0; i < 4; i++) {
                schedule(
                        100 * i,
                        100 * i + 100,
                        () -> world.command(
                                new AdminCommand.Promote(group.name, other.name, false, 0, "operator", "now")));
            }
            schedule(1_100, 2_500, () -> {
                for (SimServer peer : group.servers) {
                    world.network.heal(primary.name, peer.name);
                    world.network.heal(peer.name, primary.name);
                }
            });
        });
    }

    /** Restarts the primary's agent gracefully while the primary is partitioned or being promoted. */
    private void restartIsolatedAgent(SimGroup group, SimServer primary) {
        world.eventQueue.log("compound fault: the agent of " + primary.name + " is restarted while it is isolated");
        if (random.percent(30)) {
            kill(primary);
            schedule(1, 200, () -> world.bootIfDown(primary));
            for (SimServer server : group.servers) {
                schedule(20, 400, () -> restartAgent(group.agent(server.name)));
            }
        }
        schedule(0, 400, () -> isolate(primary.name, random.percent(30)));
        for (int i = 1 + random.nextInt(3); i > 0; i--) {
            schedule(0, 900, () -> restartAgent(group.agent(primary.name)));
        }
    }

    private void injectPeerFault(SimGroup group, SimServer primary, SimServer other) {
        switch (random.nextInt(7)) {
            case 0 -> {
                cutOneWay(primary.name, other.name, random.percent(50));
                cutOneWay(other.name, primary.name, random.percent(50));
            }
            case 1 -> killAgent(group.agent(other.name), true);
            case 2 -> killAgent(group.agent(primary.name), true);
            case 3 -> kill(random.percent(50) ? primary : other);
            case 4 -> isolate(primary.name, random.percent(50));
            case 5 -> slowLink(other.name, primary.name);
            default -> freezeAgent(group.agent(other.name));
        }
    }

    /** Lets only one replica receive the latest acknowledged writes, then kills that replica and the primary. */
    private void killOnlyUpToDateReplica(SimGroup group, SimServer primary, SimServer upToDate) {
        world.eventQueue.log(
                "compound fault: only " + upToDate.name + " keeps up with " + primary.name + ", and both die");
        boolean cut = random.percent(30);
        for (SimServer server : group.servers) {
            if (server != upToDate && server != primary) {
                if (cut) {
                    world.network.cut(primary.name, server.name, false);
                } else {
                    world.network.setDelay(primary.name, server.name, random.millis(50, 900));
                }
            }
        }
        schedule(20, 600, () -> {
            kill(upToDate);
            schedule(1, 300, () -> world.bootIfDown(upToDate));
            schedule(10, 900, () -> kill(primary));
        });
    }

    /**
     * Lets a replica rejoin, which raises the required acks, while only one replica has the latest acknowledged writes.
     * Then kills that replica and the primary.
     */
    private void failWhileRaisingAcks(SimGroup group, SimServer primary, SimServer rejoining) {
        if (rejoining == primary) {
            return;
        }
        world.eventQueue.log("compound fault: " + rejoining.name + " returns to lagging replicas of " + primary.name);
        SimServer upToDate = group.servers.get(random.nextInt(group.servers.size()));
        kill(rejoining);
        schedule(700, 1_500, () -> {
            for (SimServer server : group.servers) {
                if (server != upToDate && server != primary && server != rejoining) {
                    world.network.setDelay(primary.name, server.name, random.millis(200, 900));
                }
            }
            world.bootIfDown(rejoining);
        });
        schedule(1_500, 1_900, () -> world.network.setDelay(primary.name, rejoining.name, random.millis(100, 900)));
        if (random.percent(40)) {
            // The primary's agent can still report the rejoined replica, but does not receive the raised ack count.
            schedule(1_200, 1_900, () -> {
                for (SimMaster master : world.masters) {
                    world.network.cut(master.name, primary.name, false);
                }
            });
        }
        schedule(1_600, 2_600, () -> {
            kill(upToDate);
            schedule(1, 200, () -> kill(primary));
        });
    }

    /**
     * Requests a switchover while the primary is hung. The primary is then partitioned from the masters, and resumes.
     */
    void hangDuringDrain(SimGroup group, SimServer primary, SimServer other) {
        world.eventQueue.log("compound fault: " + primary.name + " hangs, is drained, is partitioned, and resumes");
        hang(primary, random.millis(1_300, 3_500));
        schedule(
                0,
                60,
                () -> world.command(new AdminCommand.Promote(group.name, other.name, false, 0, "operator", "now")));
        schedule(61, 160, () -> cutFromMasters(primary));
    }

    /** Drops the packets between a server's host and the masters, in both directions. */
    void cutFromMasters(SimServer server) {
        for (SimMaster master : world.masters) {
            world.network.cut(server.name, master.name, false);
            world.network.cut(master.name, server.name, false);
        }
    }

    /** Delays the masters' responses, so that they are still in flight when the primary is partitioned. */
    private void delayResponses(SimServer primary) {
        world.eventQueue.log("compound fault: responses to " + primary.name + " arrive late, and it is partitioned");
        for (SimMaster master : world.masters) {
            world.network.setDelay(master.name, primary.name, random.millis(300, 900));
        }
        schedule(300, 1_000, () -> {
            for (String other : world.sites.keySet()) {
                world.network.cut(primary.name, other, false);
            }
        });
    }

    /**
     * Isolates the primary and one replica separately, so that both miss a failover, and then reconnects them together.
     */
    private void isolatePrimaryAndReplica(SimServer primary, SimServer replica) {
        if (replica == primary) {
            return;
        }
        world.eventQueue.log("compound fault: " + primary.name + " and " + replica.name + " miss a switch");
        isolate(replica.name, false);
        schedule(0, 150, () -> isolate(primary.name, random.percent(50)));
        schedule(1_500, 3_500, this::heal);
    }

    /** An operator adopts a group while a member is missing. */
    private void adoptWithMissingMember(SimGroup group) {
        SimServer missing = group.servers.get(random.nextInt(group.servers.size()));
        SimServer primary = group.servers.get(random.nextInt(group.servers.size()));
        world.eventQueue.log("compound fault: " + primary.name + " is adopted manually without " + missing.name);
        if (random.percent(50)) {
            kill(missing);
        } else {
            isolate(missing.name, random.percent(50));
        }
        for (int i = 1; i <= 3; i++) {
            schedule(
                    700 * i,
                    700 * i + 600,
                    () -> world.command(
                            new AdminCommand.Promote(group.name, primary.name, false, 0, "operator", "now")));
        }
    }

    /** Partitions the primary during a leader change, while an operator requests a promotion. */
    private void failDuringLeaderTransfer(SimGroup group, SimServer primary, SimMaster leader, SimServer other) {
        world.eventQueue.log(
                "compound fault: " + primary.name + " is partitioned while " + leader.name + " switches over");
        if (random.percent(50)) {
            isolate(primary.name, random.percent(50));
        } else {
            for (SimMaster master : world.masters) {
                cutOneWay(primary.name, master.name, random.percent(50));
            }
        }
        schedule(0, 100, () -> {
            for (SimMaster master : world.masters) {
                if (master != leader && master.isUp() && !master.isFrozen()) {
                    master.campaignNow();
                    break;
                }
            }
        });
        boolean acceptLoss = random.percent(50);
        for (int i = 1; i <= 4; i++) {
            schedule(
                    100 * i,
                    100 * i + 100,
                    () -> world.command(
                            new AdminCommand.Promote(group.name, other.name, acceptLoss, 0, "operator", "now")));
        }
    }

    /** Drops all replication connections up to three times, and kills the primary around the last drop. */
    private void dropReplicaConnections(SimGroup group, SimServer primary) {
        world.eventQueue.log("compound fault: replicas of " + primary.name + " reconnect, and then it dies");
        int rounds = 1 + random.nextInt(3);
        for (int i = 0; i < rounds; i++) {
            schedule(150 * i, 150 * i + 50, () -> group.servers.forEach(SimServer::loseConnection));
        }
        schedule(150 * (rounds - 1) + 20, 150 * rounds + 50, () -> kill(primary));
    }

    /**
     * Partitions a candidate that is still applying its backlog, while an operator promotes another member. The first
     * candidate must not become writable when it catches up.
     */
    private void isolateLaggingCandidate(SimGroup group, SimServer primary) {
        world.eventQueue.log(
                "compound fault: each replica of " + primary.name + " applies slowly and will be partitioned");
        for (SimServer server : group.servers) {
            if (server != primary) {
                server.applyLagNanos = random.millis(1_500, 1_900);
            }
        }
        schedule(100, 600, () -> {
            Group before = world.committed(group);
            kill(primary);
            if (before != null) {
                isolateCandidate(group, before.epoch(), 0);
            }
        });
    }

    private void isolateCandidate(SimGroup group, long epoch, int attempts) {
        schedule(1, 6, () -> {
            Group current = world.committed(group);
            if (current == null || current.epoch() == epoch || !(current.phase() instanceof Phase.Promoting)) {
                if (attempts < 200) {
                    isolateCandidate(group, epoch, attempts + 1);
                }
                return;
            }
            SimServer candidate = group.server(current.primary());
            for (SimServer other : group.servers) {
                if (other != candidate) {
                    other.applyNow();
                }
            }
            schedule(5, 60, () -> {
                cutFromMasters(candidate);
            });
            for (SimServer other : group.servers) {
                if (other != candidate) {
                    schedule(
                            1_000,
                            1_500,
                            () -> world.command(
                                    new AdminCommand.Promote(group.name, other.name, true, 0, "operator", "now")));
                }
            }
        });
    }

    private void killCandidate(SimGroup group, long epoch, int attempts) {
        schedule(1, 6, () -> {
            Group current = world.committed(group);
            if (current != null && current.epoch() > epoch && current.phase() instanceof Phase.Promoting) {
                kill(group.server(current.primary()));
                if (random.percent(40)) {
                    killCandidate(group, current.epoch(), attempts + 1);
                }
            } else if (attempts < 400) {
                killCandidate(group, epoch, attempts + 1);
            }
        });
    }

    /**
     * Partitions the leader from the other masters, and lets the primary reach only the leader. The deposed leader
     * keeps responding while another master is elected.
     */
    private void isolateLeaderWithPrimary(SimServer primary, SimMaster leader) {
        world.eventQueue.log(
                "compound fault: " + leader.name + " is deposed, and only " + primary.name + " still reaches it");
        for (SimMaster master : world.masters) {
            if (master != leader) {
                cutOneWay(leader.name, master.name, false);
                cutOneWay(master.name, leader.name, false);
                cutOneWay(primary.name, master.name, false);
            }
        }
    }

    /** Restarts a replica and partitions it from the masters, but not from the primary. Then kills the primary. */
    private void restartReplicaWithoutMasters(SimServer primary, SimServer replica) {
        world.eventQueue.log("compound fault: " + replica.name + " restarts and only " + primary.name + " reaches it");
        kill(replica);
        schedule(0, 60, () -> {
            for (SimMaster master : world.masters) {
                cutOneWay(replica.name, master.name, random.percent(30));
                if (random.percent(50)) {
                    cutOneWay(master.name, replica.name, random.percent(30));
                }
            }
            for (SimServer server : replica.group.servers) {
                if (server != primary && server != replica && random.percent(70)) {
                    world.network.setDelay(primary.name, server.name, random.millis(100, 900));
                }
            }
        });
        schedule(10, 200, () -> world.bootIfDown(replica));
        schedule(400, 1_600, () -> kill(primary));
    }

    private String randomHost(SimServer server) {
        return random.percent(50) ? server.name : randomMaster().name;
    }

    void kill(SimServer server) {
        if (server.isUp()) {
            world.count("fault-server-killed");
            server.crash("killed");
            world.supervise(server);
        }
    }

    void hang(SimServer server, long nanos) {
        if (!server.isResponsive()) {
            return;
        }
        world.count("fault-server-hung");
        world.eventQueue.log("server " + server.name + " hangs");
        server.freeze();
        int incarnation = server.incarnation();
        world.eventQueue.schedule(nanos, () -> {
            if (server.incarnation() == incarnation && server.isFrozen()) {
                world.eventQueue.log("server " + server.name + " resumes");
                server.thaw();
            }
        });
    }

    /**
     * Kills an agent.
     *
     * @param runStopHook true if the service manager runs a stop hook. With a watchdog it always does; groups that are
     * not lossless require one, since nothing else would fence the server
     */
    void killAgent(SimAgent agent, boolean runStopHook) {
        if (!agent.isUp()) {
            return;
        }
        world.count("fault-agent-killed");
        agent.stop("killed");
        onAgentExit(agent, runStopHook);
    }

    /** Simulates the service manager's response to an agent that crashed or was killed. */
    private void onAgentExit(SimAgent agent, boolean runStopHook) {
        SimServer server = agent.server;
        boolean hasWatchdog = world.config.hasWatchdog();
        if (!runStopHook && !hasWatchdog) {
            server.unsupervised = true;
            world.eventQueue.schedule(random.millis(100, 2_500), () -> startAgent(agent));
            return;
        }
        server.unsupervised |= !hasWatchdog;
        agent.hookPending = true;
        // With a watchdog, which groups that are not lossless require, the hook must fence within the lease's safety
        // margin.
        boolean slow = !hasWatchdog && random.percent(30);
        world.eventQueue.schedule(slow ? random.millis(60, 1_500) : random.millis(1, 60), () -> {
            agent.hookPending = false;
            if (agent.watchdog.withinMillis() > 0) {
                server.limitAcksToConnection();
            }
            if (server.isResponsive() && (server.isReplicating() || agent.isStoppedByOperator())) {
                world.count("stop-hook-left-replica");
            } else {
                fenceExternally(server, "the stop hook");
                if (server.isUp()) {
                    agent.deleteReplicationMarker();
                    server.seal(problem -> {});
                }
            }
            world.eventQueue.schedule(random.millis(20, 2_400), () -> startAgent(agent));
        });
    }

    void fenceExternally(SimServer server, String actor) {
        if (server.isFrozen()) {
            kill(server);
        } else if (server.isUp()) {
            world.eventQueue.log(actor + " fences " + server.name);
            server.fence(true, problem -> {});
        }
    }

    /** Restarts an agent as an upgrade does. Under a restart lease, the next agent may take seconds to start. */
    void restartAgent(SimAgent agent) {
        restartAgent(agent, agent.incarnation(), STOP_POLLS);
    }

    private void restartAgent(SimAgent agent, int incarnation, int polls) {
        if (!agent.isUp() || agent.incarnation() != incarnation) {
            return;
        }
        if (agent.isFrozen() || (agent.prepareStop() && polls > 0)) {
            world.eventQueue.schedule(SimAgent.HEARTBEAT_NANOS / 2, () -> restartAgent(agent, incarnation, polls - 1));
            return;
        }
        world.count("fault-agent-restarted");
        boolean fence = agent.stopGracefully();
        agent.hookPending = fence;
        world.eventQueue.schedule(fence ? random.millis(0, 10) : 0, () -> {
            agent.hookPending = false;
            if (fence) {
                fenceExternally(agent.server, "its agent, before it stops,");
            }
            long slowNanos = random.millis(30, 4_000);
            boolean slow = slowNanos < agent.restartLeaseNanos() / 2;
            if (slow) {
                world.count("restart-lease-used");
            }
            world.eventQueue.schedule(slow ? slowNanos : random.millis(30, 240), () -> startAgent(agent));
        });
    }

    void startAgent(SimAgent agent) {
        if (agent.isUp()) {
            return;
        }
        if (agent.hookPending) {
            world.eventQueue.schedule(random.millis(5, 20), () -> startAgent(agent));
            return;
        }
        world.eventQueue.log("agent of " + agent.server.name + " starts");
        agent.start();
    }

    void freezeAgent(SimAgent agent) {
        freezeAgent(agent, random.percent(40) ? random.millis(10, 80) : random.millis(50, 3_000));
    }

    /**
     * Freezes an agent. If a watchdog monitors the agent and its timeout expires, the agent is killed and the stop hook
     * runs.
     */
    void freezeAgent(SimAgent agent, long nanos) {
        if (!agent.isUp() || agent.isFrozen()) {
            return;
        }
        world.count("fault-agent-frozen");
        world.eventQueue.log("agent of " + agent.server.name + " freezes");
        agent.freeze();
        boolean hasWatchdog = world.config.hasWatchdog();
        boolean monitored = hasWatchdog || random.percent(50);
        long watchdogTimeout = hasWatchdog ? random.millis(60, 80) : random.millis(200, 400);
        // The long timeout outlasts every freeze.
        boolean urgent = agent.mayNeedFence();
        agent.server.unsupervised |= !hasWatchdog;
        int incarnation = agent.incarnation();
        world.eventQueue.schedule(nanos, () -> {
            if (agent.incarnation() == incarnation) {
                world.eventQueue.log("agent of " + agent.server.name + " resumes");
                agent.thaw();
            }
        });
        long expiryNanos = agent.ackExpiryNanos();
        if (expiryNanos > 0 && expiryNanos < nanos) {
            agent.server.schedule(expiryNanos, () -> {
                if (agent.incarnation() == incarnation) {
                    agent.server.limitAcksToConnection();
                }
            });
        }
        world.eventQueue.schedule(watchdogTimeout, () -> {
            if (monitored && urgent && agent.incarnation() == incarnation && agent.isFrozen()) {
                world.count("watchdog-killed-agent");
                agent.stop("killed by the watchdog");
                onAgentExit(agent, true);
            }
        });
    }

    void killMaster(SimMaster master, long nanos) {
        if (!master.isUp()) {
            return;
        }
        world.count("fault-master-killed");
        master.stop("killed");
        world.eventQueue.schedule(nanos, () -> startMaster(master));
    }

    void startMaster(SimMaster master) {
        if (!master.isUp() && (!world.mastersLost || world.healed)) {
            world.eventQueue.log("master " + master.name + " starts");
            master.start();
        }
    }

    void pauseMaster(SimMaster master, long nanos) {
        if (!master.isUp() || master.isFrozen()) {
            return;
        }
        world.count("fault-master-paused");
        world.eventQueue.log("master " + master.name + " stalls");
        master.freeze();
        int incarnation = master.incarnation();
        world.eventQueue.schedule(nanos, () -> {
            if (master.incarnation() == incarnation) {
                world.eventQueue.log("master " + master.name + " resumes");
                master.thaw();
            }
        });
    }

    void isolate(String host, boolean resets) {
        world.count("fault-isolated");
        world.eventQueue.log("host " + host + " is partitioned" + (resets ? ", with resets" : ""));
        for (String other : world.sites.keySet()) {
            world.network.cut(host, other, resets);
            world.network.cut(other, host, resets);
        }
    }

    void cutSite(String site, boolean resets) {
        world.count("fault-site-partition");
        world.eventQueue.log("site " + site + " is partitioned" + (resets ? ", with resets" : ""));
        if (!world.isLarge()) {
            partition(world.sites, site, resets);
            return;
        }
        // Skip the links between servers of different groups: they carry no traffic, and there are millions of them.
        TreeMap<String, String> others = new TreeMap<>(world.sites);
        forEachServer(server -> others.remove(server.name));
        for (SimGroup group : world.groups) {
            TreeMap<String, String> hosts = new TreeMap<>(others);
            group.servers.forEach(server -> hosts.put(server.name, world.sites.get(server.name)));
            partition(hosts, site, resets);
        }
    }

    private void partition(TreeMap<String, String> sites, String site, boolean resets) {
        sites.forEach((host, hostSite) -> sites.forEach((other, otherSite) -> {
            if (hostSite.equals(site) && !otherSite.equals(site)) {
                world.network.cut(host, other, resets);
                world.network.cut(other, host, resets);
            }
        }));
    }

    void cutOneWay(String from, String to, boolean resets) {
        world.count("fault-one-way-partition");
        world.eventQueue.log("link " + from + " to " + to + " is down" + (resets ? ", with resets" : ""));
        world.network.cut(from, to, resets);
    }

    void slowLink(String from, String to) {
        world.count("fault-slow-link");
        long delay = random.millis(5, 700);
        world.eventQueue.log("link " + from + " to " + to + " is slow: " + delay / 1_000_000 + " ms");
        world.network.setDelay(from, to, delay);
    }

    void heal() {
        world.eventQueue.log("links heal");
        world.network.heal();
        world.groups.stream()
                .flatMap(group -> group.agents.stream())
                .filter(agent -> agent.switchoverRequest == SwitchoverRequest.NO_CARRIER)
                .forEach(agent -> agent.switchoverRequest = SwitchoverRequest.NONE);
    }

    void slowApplier(SimServer server) {
        world.count("fault-slow-applier");
        server.applyLagNanos = random.millis(1, random.percent(50) ? 300 : 2_000);
    }

    /** Injects configuration drift: changes a semi-sync setting that the arbiter manages. */
    private void changeSetting(SimGroup group, SimServer server) {
        world.count("fault-config-drift");
        server.tamper(random.nextInt(3));
        if (random.percent(40)) {
            schedule(0, 400, () -> kill(server));
        } else if (random.percent(40)) {
            schedule(0, 100, () -> killAgent(group.agent(server.name), true));
        }
    }

    /**
     * Cuts replication to all replicas, lets the primary continue to commit, and then kills it. In a lossless group,
     * semi-sync is disabled first so that commits do not block.
     */
    private void killUnreplicatedPrimary(SimGroup group, SimServer primary) {
        world.eventQueue.log("compound fault: no write of " + primary.name + " reaches its replicas, and it dies");
        for (SimServer other : group.servers) {
            if (other != primary) {
                world.network.cut(primary.name, other.name, false);
            }
        }
        boolean lossless = group.isLossless();
        if (lossless) {
            schedule(20, 300, () -> primary.tamper(1));
        }
        schedule(lossless ? 400 : 1_000, lossless ? 1_500 : 7_000, () -> {
            kill(primary);
            heal();
        });
    }

    /**
     * Changes the group's policy at random. Does nothing without a watchdog, which every durability except lossless
     * needs to fence a server whose agent has failed.
     */
    private void changePolicy(SimGroup group) {
        if (!world.config.hasWatchdog()) {
            return;
        }
        List<Durability> durabilities = List.of(Durability.LOSSLESS, Durability.BOUNDED, Durability.AVAILABLE);
        Durability durability = durabilities.get(random.nextInt(durabilities.size()));
        world.command(new AdminCommand.SetPolicy(
                group.name,
                new PolicyPatch(
                        durability.name().toLowerCase(Locale.ROOT),
                        2_000L + random.nextInt(3_000),
                        20L,
                        random.percent(50) ? "wait" : "degrade",
                        null,
                        null,
                        null,
                        null,
                        null,
                        null,
                        null,
                        null),
                "operator",
                "test"));
    }

    void sendRandomCommand(SimGroup group, SimServer server) {
        String actor = "operator";
        AdminCommand command = switch (random.nextInt(11)) {
            case 8 -> {
                Group committed = world.committed(group);
                yield committed != null && committed.isOutOfService(server.name)
                        ? new AdminCommand.Unfence(group.name, server.name, actor, "test")
                        : new AdminCommand.Fence(group.name, server.name, 0, actor, "test");
            }
            case 10 ->
                random.percent(70)
                        ? new AdminCommand.DrillKill(group.name, 0, actor, "test")
                        : new AdminCommand.Drill(group.name, actor, "test");
            case 9 -> new AdminCommand.Rebuild(group.name, server.name, null, 0, actor, "test");
            case 0, 1, 2, 3 -> new AdminCommand.Promote(group.name, server.name, false, 0, actor, "test");
            case 4 -> new AdminCommand.Demote(group.name, server.name, actor, "test");
            case 5 -> new AdminCommand.Failover(group.name, server.name, false, 0, actor, "test");
            case 6 ->
                new AdminCommand.Pause(
                        group.name, null, random.percent(50) ? 0 : 500 + random.nextInt(5_000), actor, "test");
            default -> new AdminCommand.Resume(group.name, null, actor, "test");
        };
        CommandOutcome outcome = world.command(command);
        if (command instanceof AdminCommand.Rebuild && outcome != null && outcome.entry() == null) {
            // The removal succeeds if the member's agent is unreachable. The member returns once the faults heal.
            world.command(new AdminCommand.RemoveMember(group.name, server.name, actor, "test"));
        }
    }

    /** Heals all faults: resumes or restarts every process, restores every link, and stops further injection. */
    void healAll() {
        heal();
        world.healed = true;
        for (SimMaster master : world.masters) {
            master.thaw();
            startMaster(master);
        }
        if (world.endpoints != null) {
            world.endpoints.heal();
        }
        for (SimGroup group : world.groups) {
            for (SimServer server : group.servers) {
                server.thaw();
                server.applyLagNanos = 1_000_000;
                world.bootIfDown(server);
            }
            List.copyOf(group.agents).forEach(agent -> {
                agent.thaw();
                startAgent(agent);
            });
        }
    }
}
