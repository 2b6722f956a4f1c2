package org.haarbiter.testkit.cluster;

import static org.haarbiter.testkit.cluster.FaultScenario.Expected.EITHER;
import static org.haarbiter.testkit.cluster.FaultScenario.Expected.NO_SWITCH;
import static org.haarbiter.testkit.cluster.FaultScenario.Expected.NO_SWITCH_DURING_FAULT;
import static org.haarbiter.testkit.cluster.FaultScenario.Expected.SWITCH;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.LoopbackDisk;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.ConnectionHog;
import org.haarbiter.testkit.workload.DataClient;
import redis.clients.jedis.Jedis;

/** The catalogue of scenarios. */
public final class FaultScenarios {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int FLAPS = 3;
    private static final int FLAP_MILLIS = 1_000;
    private static final int DETECTION_MILLIS = 1_000;
    private static final int PAUSES = 8;
    private static final int PAUSE_MILLIS = 200;
    private static final Duration DELAY = Duration.ofMillis(100);
    private static final Duration JITTER = Duration.ofMillis(20);
    private static final int MAX_CONNECTIONS = 1_000;
    private static final int LOW_MAX_CLIENTS = 100;
    private static final int SECOND_KILL_MILLIS = 100;
    private static final int RESYNC_KEYS = 1_000;
    private static final int RESYNC_MICROS = 5_000_000;
    private static final Set<TestClusterSpec.Engine> SQL =
            EnumSet.of(TestClusterSpec.Engine.MYSQL, TestClusterSpec.Engine.MARIADB);
    private static final Set<TestClusterSpec.Engine> REDIS = EnumSet.of(TestClusterSpec.Engine.REDIS);
    private static final int CLOCK_SECONDS = 3;
    private static final long HOUR_SECONDS = 3_600;
    private static final int DISK_SECONDS = 8;
    private static final int DISK_MEGABYTES = 600;

    /** All scenarios, in the order in which they are listed. */
    public static final List<FaultScenario> ALL = List.of(
            FaultScenario.of(
                    "kill-primary", 2, FaultScenarios::killPrimary, s -> SWITCH, "the primary's server is killed"),
            FaultScenario.of(
                            "kill-primary-and-replica",
                            2,
                            FaultScenarios::killPrimaryAndReplica,
                            // If the failover needs that replica, it waits for its restart.
                            s -> SWITCH,
                            "the primary's server is killed, and a replica's within 100 ms")
                    .withAckingReplicaLoss(),
            FaultScenario.of(
                            "kill-primary-during-resync",
                            2,
                            FaultScenarios::prepareKillDuringResync,
                            s -> SWITCH,
                            "the primary's server is killed during the full resync of an empty replica")
                    .onlyFor(REDIS),
            FaultScenario.of(
                            "restart-primary-empty",
                            0,
                            s -> {
                                s.primary().startEmpty();
                                return () -> {};
                            },
                            s -> SWITCH,
                            "the primary's server is killed and an empty one started in its place at once")
                    .onlyFor(REDIS),
            FaultScenario.of(
                            "restart-primary-older",
                            0,
                            FaultScenarios::prepareOldSnapshot,
                            s -> SWITCH,
                            "the primary's server is killed and restarted immediately with an older snapshot")
                    .onlyFor(REDIS),
            FaultScenario.of(
                    "freeze-primary",
                    9,
                    FaultScenarios::freezePrimary,
                    s -> SWITCH,
                    "the primary's server is frozen (SIGSTOP)"),
            FaultScenario.of(
                    "partition-primary",
                    8,
                    s -> partition(s, s.primaryWithClients(), s.hostsExcept(s.primaryWithClients())),
                    s -> SWITCH,
                    "the primary's host, with a client, is partitioned from all other hosts"),
            FaultScenario.of(
                    "power-loss",
                    8,
                    FaultScenarios::cutPower,
                    s -> SWITCH,
                    "the primary's host loses power: no agent reports it, and no connection is reset"),
            FaultScenario.of(
                            "short-pauses",
                            0,
                            FaultScenarios::pauseRepeatedly,
                            s -> NO_SWITCH,
                            "the primary's server, its agent, both, its network and the leader each pause for 200 ms, eight times")
                    .optIn(),
            FaultScenario.of(
                            "light-packet-loss",
                            30,
                            s -> {
                                for (VirtualNetwork.Node host : s.hostsExcept(List.of())) {
                                    s.network().dropPackets(host, 1);
                                }
                                return s.network()::healAll;
                            },
                            s -> NO_SWITCH,
                            "every host loses 1 % of its packets in each direction")
                    .optIn(),
            FaultScenario.of(
                    "primary-without-masters",
                    5,
                    s -> partition(s, List.of(s.host(s.primary())), s.masterHosts()),
                    s -> NO_SWITCH,
                    "the primary's host is partitioned from the masters only"),
            FaultScenario.of(
                    "drop-primary-outbound",
                    8,
                    s -> {
                        s.network().partitionOneWay(s.primaryWithClients(), s.hostsExcept(s.primaryWithClients()));
                        return s.network()::healAll;
                    },
                    s -> SWITCH,
                    "packets from the primary's host are dropped, except to a client on its side"),
            FaultScenario.of(
                    "drop-primary-inbound",
                    8,
                    s -> {
                        s.network().partitionOneWay(s.hostsExcept(s.primaryWithClients()), s.primaryWithClients());
                        return s.network()::healAll;
                    },
                    s -> SWITCH,
                    "packets to the primary's host are dropped, except from a client on its side"),
            FaultScenario.of(
                            "partition-site",
                            9,
                            s -> {
                                List<VirtualNetwork.Node> side = s.primarySiteWithLeader();
                                return partition(s, side, s.hostsExcept(side));
                            },
                            s -> SWITCH,
                            "the servers and clients of the primary's site, with the leader, are partitioned from the others")
                    .withAckingReplicaLoss(),
            FaultScenario.of(
                    "freeze-agent",
                    5,
                    s -> freeze(s.cluster().agent(s.primary().name())),
                    s -> NO_SWITCH_DURING_FAULT,
                    "the primary's agent is frozen (SIGSTOP) while its server keeps running"),
            FaultScenario.of(
                    "kill-agent",
                    3,
                    s -> kill(List.of(s.cluster().agent(s.primary().name()))),
                    s -> NO_SWITCH_DURING_FAULT,
                    "the primary's agent is killed while its server keeps running"),
            FaultScenario.of(
                    "restart-primary",
                    0,
                    FaultScenarios::restartPrimary,
                    s -> SWITCH,
                    "the primary's server is killed and restarted immediately"),
            FaultScenario.of(
                    "flapping-primary",
                    0,
                    FaultScenarios::flapPrimary,
                    s -> SWITCH,
                    "the current primary is killed and restarted, three times in a row"),
            FaultScenario.of(
                    "flapping-replica",
                    0,
                    FaultScenarios::flapReplica,
                    s -> NO_SWITCH,
                    "a replica's server is killed and restarted, three times in a row"),
            FaultScenario.of(
                    "kill-replica",
                    4,
                    s -> {
                        DatabaseServer replica = s.randomReplica();
                        replica.kill9();
                        return replica::restart;
                    },
                    s -> NO_SWITCH,
                    "a replica's server is killed"),
            FaultScenario.of(
                    "partition-replica",
                    4,
                    s -> cut(s, s.host(s.randomReplica())),
                    s -> NO_SWITCH,
                    "a replica's host is partitioned from all other hosts"),
            FaultScenario.of(
                    "partition-leader",
                    4,
                    s -> cut(s, s.leaderHost()),
                    s -> NO_SWITCH,
                    "the leader's host is partitioned from all other hosts"),
            FaultScenario.of(
                    "kill-leader-and-primary",
                    2,
                    FaultScenarios::killLeaderAndPrimary,
                    s -> SWITCH,
                    "the leader and the primary's server are killed together"),
            FaultScenario.of(
                    "restart-masters",
                    0,
                    s -> kill(s.masters()),
                    s -> NO_SWITCH,
                    "all masters are killed and restarted immediately"),
            FaultScenario.of("kill-masters", 6, s -> kill(s.masters()), s -> NO_SWITCH, "all masters are killed"),
            FaultScenario.of(
                    "slow-links",
                    6,
                    s -> {
                        s.network().delay(s.host(s.primary()), DELAY, JITTER);
                        return () -> s.network().heal(s.host(s.primary()));
                    },
                    s -> EITHER,
                    "packets from and to the primary's host are delayed by 80 to 120 ms in each direction"),
            FaultScenario.of(
                    "connection-limit",
                    4,
                    FaultScenarios::exhaustConnections,
                    s -> NO_SWITCH,
                    "a client exhausts the primary's connection limit"),
            agentClockJump(
                    "agent-clock-forward",
                    HOUR_SECONDS,
                    "the clock of the primary's agent jumps an hour forward, and back"),
            agentClockJump(
                    "agent-clock-back",
                    -HOUR_SECONDS,
                    "the clock of the primary's agent jumps an hour back, and forward"),
            leaderClockJump("leader-clock-forward", HOUR_SECONDS, "the leader's clock jumps an hour forward, and back"),
            leaderClockJump("leader-clock-back", -HOUR_SECONDS, "the leader's clock jumps an hour back, and forward"),
            primaryDiskFault(
                    "hung-disk",
                    d -> {
                        d.hang(2 * DISK_SECONDS);
                        return () -> {};
                    },
                    s -> SWITCH,
                    "the disk of the primary's server hangs: writes wait, reads don't"),
            primaryDiskFault(
                    "slow-disk",
                    d -> {
                        d.slow(DISK_SECONDS);
                        return () -> {};
                    },
                    s -> EITHER,
                    "the disk of the primary's server stalls for three quarters of the time"),
            primaryDiskFault(
                            "full-disk",
                            FaultScenarios::fill,
                            s -> NO_SWITCH,
                            "the disk of the primary's server is full")
                    .optIn());

    private FaultScenarios() {}

    /** Returns the scenario with the given name. */
    public static FaultScenario named(String name) {
        return ALL.stream()
                .filter(s -> s.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("no scenario '" + name + "' (must be one of "
                        + ALL.stream().map(FaultScenario::name).toList() + ")"));
    }

    /**
     * A scenario in which the wall clock of the primary's agent jumps. This must not cause a switch, because leases and
     * heartbeat timeouts use the monotonic clock.
     */
    private static FaultScenario agentClockJump(String name, long jumpSeconds, String description) {
        return FaultScenario.of(
                name,
                CLOCK_SECONDS,
                (cluster, random) -> {
                    String server = cluster.awaitPrimary(TIMEOUT).name();
                    WallClock clock = new WallClock(cluster.spec().workDir().resolve("clock-" + server));
                    cluster.agents().restart(server, clock.environment());
                    makePrimary(cluster, server);
                    return new FaultScenario.Fixture(s -> setClock(clock, jumpSeconds), () -> {
                        cluster.agents().restart(server, List.of());
                        awaitRecovered(cluster);
                    });
                },
                s -> NO_SWITCH,
                description);
    }

    /**
     * A scenario in which the leader's wall clock jumps. Every master is restarted with a fake clock, because any of
     * them may then become the leader.
     */
    private static FaultScenario leaderClockJump(String name, long jumpSeconds, String description) {
        return FaultScenario.of(
                name,
                CLOCK_SECONDS,
                (cluster, random) -> {
                    Map<String, WallClock> clocks = new TreeMap<>();
                    for (String master : cluster.masters().names()) {
                        WallClock clock = new WallClock(cluster.spec().workDir().resolve("clock-" + master));
                        clocks.put(master, clock);
                        cluster.masters().restart(master, clock.environment());
                    }
                    awaitRecovered(cluster);
                    return new FaultScenario.Fixture(
                            s -> setClock(Objects.requireNonNull(clocks.get(s.leader())), jumpSeconds), () -> {
                                for (String master : cluster.masters().names()) {
                                    cluster.masters().restart(master, List.of());
                                }
                                awaitRecovered(cluster);
                            });
                },
                s -> NO_SWITCH,
                description);
    }

    private static FaultScenario.Undo setClock(WallClock clock, long jumpSeconds) throws IOException {
        clock.set(jumpSeconds);
        return () -> clock.set(0);
    }

    private interface DiskFault {
        FaultScenario.Undo inject(LoopbackDisk disk) throws IOException;
    }

    private static FaultScenario.Undo fill(LoopbackDisk disk) throws IOException {
        disk.fill();
        return disk::freeSpace;
    }

    /** A scenario with a fault on the primary's disk. The setup moves a replica to a loopback disk and promotes it. */
    private static FaultScenario primaryDiskFault(
            String name, DiskFault fault, FaultScenario.Expectation expectation, String description) {
        return FaultScenario.of(
                        name,
                        DISK_SECONDS,
                        (cluster, random) -> {
                            List<DatabaseServer> replicas = new FaultContext(cluster, random).replicas();
                            DatabaseServer server = replicas.get(random.nextInt(replicas.size()));
                            LoopbackDisk disk = whileDown(
                                    cluster, server, () -> LoopbackDisk.mountAt(server.dataDir(), DISK_MEGABYTES));
                            makePrimary(cluster, server.name());
                            return new FaultScenario.Fixture(
                                    s -> fault.inject(disk),
                                    () -> whileDown(cluster, server, () -> {
                                        disk.close();
                                        return disk;
                                    }));
                        },
                        expectation,
                        description)
                .onlyFor(SQL);
    }

    private interface DiskChange {
        LoopbackDisk apply() throws IOException;
    }

    /**
     * Changes a server's disk while the server is stopped. The agent is stopped too, because it holds a file open on
     * the disk and has its own view of the mounts.
     */
    private static LoopbackDisk whileDown(TestCluster cluster, DatabaseServer server, DiskChange change)
            throws IOException {
        cluster.agent(server.name()).close();
        server.terminate();
        server.awaitExit(TIMEOUT);
        LoopbackDisk disk = change.apply();
        server.start();
        cluster.agent(server.name()).start();
        awaitRecovered(cluster);
        return disk;
    }

    /**
     * Waits until the group has recovered. Sleeps first, so that the masters have time to detect a process that was
     * just restarted.
     */
    private static void awaitRecovered(TestCluster cluster) {
        FaultContext.sleep(DETECTION_MILLIS);
        cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), TIMEOUT);
    }

    private static void makePrimary(TestCluster cluster, String server) throws IOException {
        awaitRecovered(cluster);
        if (!cluster.awaitPrimary(TIMEOUT).name().equals(server)) {
            cluster.switchOver(server, "prepare a fault scenario");
        }
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has recovered with " + server + " as primary",
                        TIMEOUT,
                        g -> g.primary().equals(server)
                                && ArbiterApi.isRecovered(g, cluster.spec().members()));
    }

    private static FaultScenario.Undo killLeaderAndPrimary(FaultContext context) {
        FaultScenario.Undo leader = kill(List.of(context.leaderProcess()));
        FaultScenario.Undo primary = killPrimary(context);
        return () -> {
            leader.undo();
            primary.undo();
        };
    }

    private static FaultScenario.Undo killPrimary(FaultContext context) {
        DatabaseServer server = context.primary();
        server.kill9();
        return server::restart;
    }

    private static FaultScenario.Undo killPrimaryAndReplica(FaultContext context) {
        DatabaseServer replica = context.randomReplica();
        FaultScenario.Undo primary = killPrimary(context);
        FaultContext.sleep(context.randomUpTo(SECOND_KILL_MILLIS));
        replica.kill9();
        return () -> {
            primary.undo();
            replica.restart();
        };
    }

    /**
     * Prepares to kill the primary during a replica's full resync. {@code rdb-key-save-delay} stretches the resync to
     * several seconds.
     */
    private static FaultScenario.Fixture prepareKillDuringResync(TestCluster cluster, Random random)
            throws IOException {
        FaultContext context = new FaultContext(cluster, random);
        RedisServer primary = (RedisServer) context.primary();
        RedisServer replica = (RedisServer) context.randomReplica();
        try (Jedis root = primary.connect(TestAccount.ROOT)) {
            for (int i = 0; i < RESYNC_KEYS; i++) {
                root.set("copied:" + i, "1");
            }
        }
        cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), TIMEOUT);
        return new FaultScenario.Fixture(
                s -> {
                    primary.configSet("rdb-key-save-delay", Integer.toString(RESYNC_MICROS / RESYNC_KEYS));
                    replica.startEmpty();
                    awaitResync(primary);
                    return killPrimary(s);
                },
                () -> {});
    }

    private static void awaitResync(RedisServer primary) {
        try (Jedis root = primary.connect(TestAccount.ROOT)) {
            Polling.await("a full resync from " + primary.name() + " starts", TIMEOUT)
                    .pollInterval(Duration.ofMillis(2))
                    .until(() -> root.info("persistence").contains("rdb_bgsave_in_progress:1"));
        }
    }

    /**
     * Prepares to restart the primary from an old snapshot. The snapshot is saved explicitly, because a primary that
     * was never a replica has no RDB file from an earlier full resync.
     */
    private static FaultScenario.Fixture prepareOldSnapshot(TestCluster cluster, Random random) throws IOException {
        RedisServer primary = (RedisServer) new FaultContext(cluster, random).primary();
        try (Jedis root = primary.connect(TestAccount.ROOT)) {
            root.save();
        }
        return new FaultScenario.Fixture(
                FaultScenarios::restartPrimary,
                () -> Files.deleteIfExists(primary.dataDir().resolve("dump.rdb")));
    }

    private static FaultScenario.Undo exhaustConnections(FaultContext context) throws IOException, DataClient.Failure {
        FaultScenario.Undo restoreLimit =
                context.primary() instanceof RedisServer redis ? lowerMaxClients(redis) : () -> {};
        ConnectionHog hog = ConnectionHog.open(
                context.cluster().servers().dataClient(),
                context.primary().address(),
                MAX_CONNECTIONS,
                context.cluster().topology().clientHost("south"));
        return () -> {
            hog.close();
            restoreLimit.undo();
        };
    }

    private static FaultScenario.Undo lowerMaxClients(RedisServer server) {
        String before = server.configGet("maxclients");
        server.configSet("maxclients", Integer.toString(LOW_MAX_CLIENTS));
        return () -> server.configSet("maxclients", before);
    }

    private static FaultScenario.Undo freezePrimary(FaultContext context) {
        DatabaseServer server = context.primary();
        server.freeze();
        return server::thaw;
    }

    private static FaultScenario.Undo cutPower(FaultContext context) throws IOException {
        FaultScenario.Undo network = cut(context, context.host(context.primary()));
        FaultScenario.Undo agent =
                kill(List.of(context.cluster().agent(context.primary().name())));
        FaultScenario.Undo server = killPrimary(context);
        return () -> {
            network.undo();
            server.undo();
            agent.undo();
        };
    }

    /** Opt-in, because on a busy machine a pause may last longer than intended. */
    private static FaultScenario.Undo pauseRepeatedly(FaultContext context) throws IOException {
        ChildProcess agent = context.cluster().agent(context.primary().name());
        for (int i = 0; i < PAUSES; i++) {
            pause(context, freezePrimary(context));
            pause(context, freeze(agent));
            pause(context, freezePrimary(context), freeze(agent));
            pause(context, cut(context, context.host(context.primary())));
            pause(context, freeze(context.leaderProcess()));
        }
        return () -> {};
    }

    private static void pause(FaultContext context, FaultScenario.Undo... ends) throws IOException {
        FaultContext.sleep(PAUSE_MILLIS);
        for (FaultScenario.Undo end : ends) {
            end.undo();
        }
        FaultContext.sleep(2 * PAUSE_MILLIS + context.randomUpTo(PAUSE_MILLIS));
    }

    private static FaultScenario.Undo restartPrimary(FaultContext context) throws IOException {
        context.primary().restart();
        return () -> {};
    }

    private static FaultScenario.Undo flapPrimary(FaultContext context) throws IOException {
        for (int i = 0; i < FLAPS; i++) {
            flap(context.currentPrimary());
        }
        return () -> {};
    }

    private static FaultScenario.Undo flapReplica(FaultContext context) throws IOException {
        DatabaseServer server = context.randomReplica();
        for (int i = 0; i < FLAPS; i++) {
            flap(server);
        }
        return () -> {};
    }

    private static void flap(DatabaseServer server) throws IOException {
        server.kill9();
        FaultContext.sleep(FLAP_MILLIS);
        server.restart();
        FaultContext.sleep(FLAP_MILLIS);
    }

    private static FaultScenario.Undo cut(FaultContext context, VirtualNetwork.Node host) throws IOException {
        context.network().cut(host);
        return () -> context.network().heal(host);
    }

    private static FaultScenario.Undo partition(
            FaultContext context, List<VirtualNetwork.Node> side, List<VirtualNetwork.Node> others) throws IOException {
        context.network().partition(side, others);
        return () -> context.network().healAll();
    }

    private static FaultScenario.Undo freeze(ChildProcess process) {
        process.freeze();
        return process::thaw;
    }

    private static FaultScenario.Undo kill(List<ChildProcess> processes) {
        processes.forEach(ChildProcess::kill9);
        return () -> {
            for (ChildProcess process : processes) {
                process.awaitExit(TIMEOUT);
                process.start();
            }
        };
    }
}
