package org.haarbiter.sim;

import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.DrillPolicy;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.Policy;
import org.haarbiter.master.core.state.policy.PromotionPolicy;
import org.haarbiter.master.core.state.policy.RebuildPolicy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.haarbiter.master.core.state.policy.Survival;

/**
 * Injects one sequence of faults into a healthy group of the kind that it endangers. Random faults produce these
 * sequences in one seed of thousands, and any change of the simulator moves that seed.
 */
final class ScriptedFaults {
    /** A little above the lowest lag limit that the simulator's timing allows. */
    private static final Policy BOUNDED = new Policy(
            Durability.BOUNDED,
            1_700,
            0,
            NoSyncReplicaPolicy.WAIT,
            Policy.DEFAULT_PRIORITY,
            DrillPolicy.KILL,
            PromotionPolicy.DEFAULT,
            RebuildPolicy.MANUAL,
            Survival.AUTO,
            0);

    /** The order determines the seeds, so add a new script at the end. */
    @SuppressWarnings("EnumOrdinal") // The order assigns the seeds.
    enum Script {
        /** A Redis primary restarts while the masters reach no replica. */
        REDIS_PRIMARY_RESTARTS(Engines.REDIS),
        /** A Redis primary exits, one replica restarts, and the masters do not reach the other. */
        REDIS_REPLICA_RESTARTS(Engines.REDIS),
        /** A primary with a shortened lease is partitioned, and an operator replaces it at once. */
        SHORT_LEASE_EXPIRES(Engines.ANY, Policy.AVAILABLE, 3, Probing.EARLY_DETECTION),
        /** The agent of a primary that responds to no probe restarts, and is then partitioned. */
        BUSY_PRIMARY_LOSES_AGENT(Engines.SQL, Policy.AVAILABLE, 3, Probing.FAULTY),
        /** {@link FaultInjector#hangDuringDrain}. */
        DRAIN_HANGS(Engines.ANY),
        /** The primary exits while the replica that has received the most has applied the least. */
        ADVANCED_REPLICA_APPLIES_SLOWLY(Engines.SQL, Policy.LOSSLESS, 3, Probing.PLAIN),
        /** Of three replicas with two required acks, one falls behind and exits, and an operator fences another. */
        HOLDER_IS_FENCED(Engines.MYSQL, Policy.LOSSLESS, 4, Probing.PLAIN),
        /**
         * The link of a primary without acks is down for about a lease, while its clients write. A watchdog may then
         * kill its agent, as after a pause of the host.
         */
        LINK_PAUSES(Engines.ANY),
        /**
         * The process of a primary without acks is paused while its replicas are behind, until just before it would be
         * killed.
         */
        PROCESS_PAUSES(Engines.ANY),
        /** The agent of a primary without acks freezes, and its host is partitioned. */
        AGENT_FREEZES(Engines.SQL),
        /**
         * A primary without acks is partitioned while late responses are in flight, and an operator replaces it at
         * once.
         */
        RESPONSES_ARRIVE_LATE(Engines.SQL),
        /** A primary without acks is partitioned during a leader change, and an operator replaces it at once. */
        LEADER_CHANGES(Engines.SQL),
        /**
         * A candidate is partitioned while it applies its backlog, and finishes after another member has become
         * writable.
         */
        REPLACED_CANDIDATE_CATCHES_UP(Engines.SQL),
        /**
         * A candidate that lacks acknowledged writes is partitioned until its failover is superseded, and is selected
         * again.
         */
        LAGGING_CANDIDATE_RETURNS(Engines.SQL),
        /** The primary exits, and so does the only replica with its last writes before it is sealed. */
        HOLDER_EXITS_BEFORE_SEAL(Engines.SQL, Policy.LOSSLESS, 3, Probing.PLAIN),
        /** The primary exits, and so does the only replica with its last writes once it is selected. */
        HOLDER_EXITS_AS_CANDIDATE(Engines.MYSQL, Policy.LOSSLESS, 3, Probing.PLAIN),
        /** All replicas hang, so that they stay connected but receive nothing. */
        REPLICAS_HANG(Engines.MARIADB, Policy.LOSSLESS, 3, Probing.PLAIN),
        /**
         * A partitioned primary returns with errant transactions, and an operator pauses the group during its rebuild.
         */
        REBUILD_IS_PAUSED(Engines.MYSQL, Policy.LOSSLESS.withRebuild(RebuildPolicy.AUTOMATIC), 3, Probing.PLAIN),
        /**
         * A primary that is cut off from its replicas hangs and is selected again. A client retries a commit that the
         * promotion has completed.
         */
        WAITING_COMMIT_IS_RETRIED(Engines.MARIADB, Policy.LOSSLESS, 3, Probing.PLAIN),
        /** The data interface of a primary without acks has no carrier for about a lease. */
        CARRIER_PAUSES(Engines.SQL),
        /**
         * A bounded group's replicas receive nothing while its primary writes on their lease. The primary is then
         * partitioned.
         */
        PEER_LEASE_OUTLASTS_LAG_LIMIT(Engines.SQL, BOUNDED, 3, Probing.PLAIN),
        /** A primary without acks exits while the replica that has received the most has applied the least. */
        ADVANCED_ASYNC_REPLICA_APPLIES_SLOWLY(Engines.SQL),
        /** The primary and the only replica with its last writes restart with an unsupported version. */
        HOLDERS_ARE_UPGRADED(Engines.MYSQL, Policy.LOSSLESS, 3, Probing.PLAIN),
        /**
         * A member that missed a failover alone acknowledges the new primary's last writes. It reports them, and then
         * restarts with an unsupported version.
         */
        OUT_OF_SYNC_HOLDER_IS_UPGRADED(Engines.MYSQL, Policy.LOSSLESS, 4, Probing.PLAIN),
        /**
         * A replica loses its agent and its links, and is dropped. It then reaches the primary again, which no other
         * host does. An agent that was only frozen resumes.
         */
        DROPPED_REPLICA_RECONNECTS(Engines.SQL, Policy.LOSSLESS, 4, Probing.PLAIN);

        /** The number of scripts that the seeds of {@link SeedRange#SCRIPTED} take in turn. */
        private static final int FIRST_SCRIPTS = 10;

        /** The distance between a later script's seeds. It is fixed, so that a new script moves none of them. */
        private static final int LATER_STEP = 100;

        private final Engines engines;

        @SuppressWarnings("ImmutableEnumChecker") // A record of immutable values.
        private final Policy policy;

        private final int members;
        private final Probing probing;

        /** A script for three members without acks. */
        Script(Engines engines) {
            this(engines, Policy.AVAILABLE, 3, Probing.PLAIN);
        }

        Script(Engines engines, Policy policy, int members, Probing probing) {
            this.engines = engines;
            this.policy = policy;
            this.members = members;
            this.probing = probing;
        }

        static Script of(long seed) {
            SeedRange range = SeedRange.of(seed);
            int index = (int) (seed - range.firstSeed);
            return range == SeedRange.SCRIPTED
                    ? values()[index % FIRST_SCRIPTS]
                    : values()[FIRST_SCRIPTS + index % LATER_STEP % (values().length - FIRST_SCRIPTS)];
        }

        long firstSeed() {
            return ordinal() < FIRST_SCRIPTS
                    ? SeedRange.SCRIPTED.firstSeed + ordinal()
                    : SeedRange.MORE_SCRIPTS.firstSeed + ordinal() - FIRST_SCRIPTS;
        }

        /** The distance between this script's seeds. */
        int step() {
            return ordinal() < FIRST_SCRIPTS ? FIRST_SCRIPTS : LATER_STEP;
        }

        World.Config config(SeededRandom random) {
            return new World.Config(
                    3,
                    members,
                    engines.choose(random),
                    policy.withPromotion(new PromotionPolicy(SitePolicy.ANY, 0, new TreeMap<>()))
                            .withSurvive(Survival.HOST),
                    true,
                    -1,
                    QuorumLossPolicy.PEER_LEASE,
                    1,
                    probing == Probing.FAULTY,
                    probing == Probing.EARLY_DETECTION,
                    false);
        }
    }

    /** The engines that a script endangers. */
    private enum Engines {
        REDIS,
        MYSQL,
        MARIADB,
        SQL,
        ANY;

        ReplicationProtocol choose(SeededRandom random) {
            ReplicationProtocol sql = random.percent(50) ? ReplicationProtocol.MYSQL : ReplicationProtocol.MARIADB;
            return switch (this) {
                case REDIS -> ReplicationProtocol.REDIS;
                case MYSQL -> ReplicationProtocol.MYSQL;
                case MARIADB -> ReplicationProtocol.MARIADB;
                case SQL -> sql;
                case ANY -> random.percent(50) ? ReplicationProtocol.REDIS : sql;
            };
        }
    }

    /** Which of {@link World.Config#probeFaults} and {@link World.Config#earlyDetection} a script needs. */
    private enum Probing {
        PLAIN,
        FAULTY,
        EARLY_DETECTION
    }

    /** The virtual time at which all faults heal. */
    static final long END_NANOS = 11_000_000_000L;

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    ScriptedFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    /** Runs the script once the group has settled. */
    void start(Script script) {
        schedule(5_000, 6_000, () -> inject(script, world.groups.get(0)));
    }

    private void inject(Script script, SimGroup group) {
        Group committed = Objects.requireNonNull(world.committed(group), "the group was not adopted");
        SimServer primary = group.server(committed.primary());
        SimServer first = group.server(committed.replicas().get(0).name());
        SimServer second = group.server(committed.replicas().get(1).name());
        world.count("fault-script-" + script);
        world.eventQueue.log("scripted fault: " + script);
        switch (script) {
            case REDIS_PRIMARY_RESTARTS -> {
                faults.cutFromMasters(first);
                faults.cutFromMasters(second);
                schedule(0, 1_500, () -> restart(primary));
            }
            case REDIS_REPLICA_RESTARTS -> {
                faults.cutFromMasters(second);
                schedule(0, 1_500, () -> {
                    primary.crash("killed");
                    schedule(2_000, 4_000, () -> world.bootIfDown(primary));
                    restart(first);
                });
            }
            case SHORT_LEASE_EXPIRES -> {
                faults.isolate(primary.name, false);
                requestFailovers(group);
            }
            case BUSY_PRIMARY_LOSES_AGENT -> {
                primary.probeFault = new ProbeFaults.Fault(ProbeFaults.Kind.STALLED, END_NANOS);
                faults.restartAgent(group.agent(primary.name));
                schedule(100, 700, () -> faults.isolate(primary.name, false));
            }
            case AGENT_FREEZES -> {
                faults.freezeAgent(group.agent(primary.name), random.millis(4_000, 6_000));
                faults.isolate(primary.name, false);
            }
            case DRAIN_HANGS -> faults.hangDuringDrain(group, primary, first);
            case ADVANCED_REPLICA_APPLIES_SLOWLY -> {
                first.applyLagNanos = random.millis(1_000, 1_900);
                world.network.setDelay(primary.name, second.name, random.millis(100, 500));
                schedule(600, 1_000, () -> {
                    world.network.cut(primary.name, second.name, false);
                    faults.kill(primary);
                });
            }
            case LINK_PAUSES -> {
                SimAgent agent = group.agent(primary.name);
                agent.slowFences = false;
                if (random.percent(50)) {
                    agent.watchdog = new WatchdogStatus(WatchdogStatus.Kind.IN_TIME, 140);
                }
                // The leader has had a heartbeat with that watchdog by then.
                schedule(300, 400, () -> faults.isolate(primary.name, false));
                // Up to a lease, and a retransmission.
                schedule(1_100, 1_550, () -> {
                    if (agent.watchdog.killsHungAgent()) {
                        faults.killAgent(agent, true);
                    }
                    world.network.heal();
                });
                schedule(4_500, 4_900, () -> world.invariants.checkNothingLost(group));
            }
            case PROCESS_PAUSES -> {
                group.agent(primary.name).slowFences = false;
                world.network.cut(primary.name, first.name, false);
                world.network.cut(primary.name, second.name, false);
                schedule(300, 600, () -> faults.hang(primary, random.millis(500, 1_700)));
                schedule(2_500, 3_000, world.network::heal);
                schedule(4_000, 4_500, () -> world.invariants.checkNothingLost(group));
            }
            case HOLDER_IS_FENCED -> {
                world.network.cut(primary.name, second.name, true);
                schedule(100, 300, () -> {
                    world.network.cut(primary.name, first.name, true);
                    first.loseConnection();
                    second.crash("killed");
                });
                schedule(
                        500,
                        900,
                        () -> world.command(new AdminCommand.Fence(group.name, first.name, 0, "operator", "repair")));
                schedule(2_000, 4_000, () -> world.bootIfDown(second));
            }
            case RESPONSES_ARRIVE_LATE -> {
                long delayNanos = random.millis(550, 650);
                world.masters.forEach(master -> world.network.setDelay(master.name, primary.name, delayNanos));
                schedule(200, 300, () -> {
                    faults.isolate(primary.name, false);
                    requestFailovers(group);
                });
            }
            case LEADER_CHANGES -> {
                SimMaster next = world.masters.stream()
                        .filter(master -> !master.isLeader())
                        .findFirst()
                        .orElseThrow();
                // Otherwise it would respond to the primary's last heartbeat, and wait for that lease.
                world.network.cut(primary.name, next.name, false);
                schedule(1_000, 1_200, () -> {
                    faults.isolate(primary.name, false);
                    next.campaignNow();
                    requestFailovers(group);
                });
            }
            case REPLACED_CANDIDATE_CATCHES_UP -> {
                first.applyLagNanos = random.millis(3_000, 4_000);
                second.applyLagNanos = first.applyLagNanos;
                group.agent(first.name).slowFences = false;
                world.network.cut(primary.name, second.name, false);
                schedule(100, 200, () -> primary.crash("killed"));
                onFirstStep(first, Step.Promote.class, () -> {
                    faults.isolate(first.name, false);
                    second.applyNow();
                    schedule(
                            600,
                            700,
                            () -> world.command(
                                    new AdminCommand.Promote(group.name, second.name, true, 0, "operator", "now")));
                    // After its lease, and before the step's timeout.
                    schedule(1_600, 1_800, first::applyNow);
                });
            }
            case LAGGING_CANDIDATE_RETURNS -> {
                first.applyLagNanos = random.millis(3_500, 4_000);
                second.crash("killed");
                schedule(100, 200, () -> world.network.cut(primary.name, first.name, false));
                schedule(300, 400, () -> primary.crash("killed"));
                onFirstStep(first, Step.Promote.class, () -> {
                    faults.cutFromMasters(first);
                    // A candidate gets four heartbeat timeouts.
                    schedule(2_200, 2_400, () -> reconnectToMasters(first));
                });
            }
            case HOLDER_EXITS_BEFORE_SEAL -> losePrimaryAndHolder(primary, first, second, Step.Seal.class);
            case HOLDER_EXITS_AS_CANDIDATE -> losePrimaryAndHolder(primary, first, second, Step.Promote.class);
            case REPLICAS_HANG -> {
                faults.hang(first, random.millis(2_000, 3_000));
                faults.hang(second, random.millis(2_000, 3_000));
            }
            case REBUILD_IS_PAUSED -> {
                faults.isolate(primary.name, false);
                schedule(1_500, 2_000, faults::heal);
                onFirstStep(
                        primary,
                        Step.Rebuild.class,
                        () -> world.command(new AdminCommand.Pause(group.name, null, 1_000, "operator", "test")));
            }
            case WAITING_COMMIT_IS_RETRIED -> {
                group.agent(primary.name).slowFences = false;
                world.network.cut(primary.name, first.name, false);
                world.network.cut(primary.name, second.name, false);
                schedule(100, 200, () -> faults.hang(primary, random.millis(500, 700)));
                // With one sealed replica, no other member can be selected.
                onFirstStep(first, Step.Seal.class, () -> faults.cutFromMasters(first));
                onFirstStep(primary, Step.Promote.class, () -> retryAfterSwitch(primary, primary.lastTransaction()));
            }
            case CARRIER_PAUSES -> {
                for (SimServer replica : List.of(first, second)) {
                    world.network.cut(primary.name, replica.name, true);
                    world.network.cut(replica.name, primary.name, true);
                    replica.loseConnection();
                }
                // A request that precedes the replicas' reports would start a switchover.
                schedule(300, 400, () -> group.agent(primary.name).switchoverRequest = SwitchoverRequest.NO_CARRIER);
                schedule(800, 1_200, faults::heal);
                schedule(4_500, 4_900, () -> world.invariants.checkNothingLost(group));
            }
            case PEER_LEASE_OUTLASTS_LAG_LIMIT -> {
                first.stopReplication(ReplicationThreads.RECEIVER);
                second.stopReplication(ReplicationThreads.RECEIVER);
                faults.cutFromMasters(primary);
                schedule(2_700, 3_000, () -> {
                    faults.isolate(primary.name, false);
                    first.startReplication();
                    second.startReplication();
                });
            }
            case ADVANCED_ASYNC_REPLICA_APPLIES_SLOWLY -> {
                first.applyLagNanos = random.millis(1_000, 1_500);
                schedule(200, 300, () -> world.network.cut(primary.name, second.name, false));
                schedule(500, 700, () -> {
                    long received = first.lastTransaction();
                    primary.crash("killed");
                    schedule(3_000, 3_500, () -> world.invariants.checkWriterHas(group, first, received));
                });
            }
            case HOLDERS_ARE_UPGRADED -> {
                // Otherwise the holder's high-water mark would show the writes as applied, which is a second defence.
                first.applyLagNanos = random.millis(1_000, 1_500);
                world.network.cut(primary.name, second.name, false);
                schedule(100, 300, () -> List.of(primary, first).forEach(this::upgrade));
            }
            case DROPPED_REPLICA_RECONNECTS -> {
                SimAgent agent = group.agent(first.name);
                faults.isolate(first.name, true);
                schedule(0, 600, () -> {
                    switch (random.nextInt(3)) {
                        case 0 -> agent.stop("killed");
                        case 1 -> agent.stopGracefully();
                        default -> faults.freezeAgent(agent, END_NANOS - world.eventQueue.now());
                    }
                });
                reconnectOnceDropped(primary, first);
            }
            case OUT_OF_SYNC_HOLDER_IS_UPGRADED -> {
                SimServer holder = group.server(committed.replicas().get(2).name());
                faults.cutFromMasters(holder);
                primary.crash("killed");
                schedule(1_200, 1_400, () -> loseOutOfSyncHolder(holder));
            }
        }
    }

    private void reconnectOnceDropped(SimServer primary, SimServer replica) {
        schedule(100, 200, () -> {
            if (world.healed) {
                return;
            }
            if (Objects.requireNonNull(world.committed(primary.group)).isInSyncSet(replica.name)) {
                reconnectOnceDropped(primary, replica);
                return;
            }
            world.count("dropped-replica-reconnected");
            faults.isolate(primary.name, false);
            world.network.heal(primary.name, replica.name);
            world.network.heal(replica.name, primary.name);
            schedule(0, 300, primary.group.agent(replica.name)::thaw);
        });
    }

    private void loseOutOfSyncHolder(SimServer holder) {
        Group committed = Objects.requireNonNull(world.committed(holder.group));
        if (committed.replicas().size() != 1) {
            return;
        }
        SimServer primary = holder.group.server(committed.primary());
        SimServer replica = holder.group.server(committed.replicas().get(0).name());
        // The replica must not be sealed before the holder's report has arrived.
        faults.cutFromMasters(replica);
        world.network.cut(primary.name, replica.name, false);
        holder.configure(committed.member(primary.name).address(), false, 0);
        schedule(50, 150, () -> {
            primary.crash("killed");
            reconnectToMasters(holder);
            schedule(800, 900, () -> upgrade(holder));
            schedule(1_300, 1_400, () -> reconnectToMasters(replica));
        });
    }

    /**
     * Restarts the server with an unsupported version. An operator reverts that two seconds later, even if the faults
     * have healed by then.
     */
    private void upgrade(SimServer server) {
        restart(server);
        server.unsupportedVersion = true;
        world.eventQueue.schedule(random.millis(2_000, 2_500), () -> {
            server.crash("downgraded");
            server.unsupportedVersion = false;
            world.bootIfDown(server);
        });
    }

    private void reconnectToMasters(SimServer server) {
        for (SimMaster master : world.masters) {
            world.network.heal(server.name, master.name);
            world.network.heal(master.name, server.name);
        }
    }

    /**
     * Once the switch has ended, a client retries a write that is visible on the primary. That changes no row, and
     * succeeds without an ack.
     */
    private void retryAfterSwitch(SimServer primary, long write) {
        schedule(10, 20, () -> {
            Group committed = Objects.requireNonNull(world.committed(primary.group));
            if (!(committed.phase() instanceof Phase.Steady)) {
                retryAfterSwitch(primary, write);
            } else if (primary.writable && primary.isVisible(write)) {
                world.count("waiting-commit-retried");
                world.invariants.onAcknowledged(primary, write);
            }
        });
    }

    /**
     * Lets only the holder receive the primary's last writes. The primary then exits, and the holder follows at the
     * given step.
     */
    private void losePrimaryAndHolder(
            SimServer primary, SimServer holder, SimServer other, Class<? extends Step> step) {
        world.network.cut(primary.name, other.name, false);
        world.network.cut(holder.name, other.name, false);
        schedule(100, 300, () -> primary.crash("killed"));
        onFirstStep(holder, step, () -> holder.crash("killed"));
    }

    /** An operator requests a failover ten times within a second. */
    private void requestFailovers(SimGroup group) {
        for (int millis = 0; millis < 1_000; millis += 100) {
            schedule(
                    millis,
                    millis + 100,
                    () -> world.command(new AdminCommand.Failover(group.name, null, false, 0, "operator", "now")));
        }
    }

    /** Runs the action once, when the server's agent starts a step of this kind, even after the faults have healed. */
    private void onFirstStep(SimServer server, Class<? extends Step> kind, Runnable action) {
        SimAgent agent = server.group.agent(server.name);
        agent.onStep = step -> {
            if (kind.isInstance(step)) {
                agent.onStep = later -> {};
                world.eventQueue.schedule(0, action);
            }
        };
    }

    private void restart(SimServer server) {
        faults.kill(server);
        schedule(1, 100, () -> world.bootIfDown(server));
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
