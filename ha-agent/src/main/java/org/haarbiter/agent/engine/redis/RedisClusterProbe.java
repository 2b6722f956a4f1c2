package org.haarbiter.agent.engine.redis;

import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.ShardStatus;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;

/** Probes a Redis Cluster node and interprets the response. Confined to the probe thread. */
final class RedisClusterProbe extends RedisServerProbe {
    /**
     * A node starts at most one election in this many node timeouts, or in {@link #MIN_ELECTION_INTERVAL_MILLIS} if
     * that is longer.
     */
    private static final int ELECTION_INTERVAL_TIMEOUTS = 4;

    private static final long MIN_ELECTION_INTERVAL_MILLIS = 4_000;

    private final RedisSettings settings;

    private final OpenSlotMonitor openSlots;

    private boolean wasReplica;

    /** When this process was last seen to change from a replica to a primary; null for never. */
    private @Nullable Long electedNanos;

    RedisClusterProbe(
            RedisSettings settings, RedisConnections connections, ExitHandler exitHandler, OpenSlotMonitor openSlots) {
        super(settings, connections, exitHandler, commands(settings.agent().user()));
        this.settings = settings;
        this.openSlots = openSlots;
    }

    private static List<String[]> commands(String user) {
        return List.of(
                ServerInfo.COMMAND,
                new String[] {"CLUSTER", "INFO"},
                new String[] {"CLUSTER", "NODES"},
                new String[] {
                    "CONFIG",
                    "GET",
                    "appendonly",
                    "dir",
                    "cluster-config-file",
                    "cluster-node-timeout",
                    "cluster-allow-replica-migration",
                    "cluster-replica-no-failover"
                },
                new String[] {"ACL", "DRYRUN", user, "CLUSTER", "FAILOVER"});
    }

    @Override
    void onAttached() {
        wasReplica = false;
        electedNanos = null;
    }

    @Override
    Observation interpret(ServerInfo info, List<Object> responses) {
        RedisProcess server = Objects.requireNonNull(monitor().server());
        String version = info.instance().version();
        if (!ServerVersion.isAtLeast(version, 7, 0, 0)) {
            return Observation.ofUnsupportedVersion(status(info, server, false, null), versionRejection(version));
        }
        if (!info.instance().clustered()) {
            return Observation.ofUnsupportedVersion(
                    status(info, server, false, null),
                    "The server is not a Redis Cluster node (cluster-enabled no), so its agent needs 'engine: redis'.");
        }
        if (info.loading()) {
            return Observation.ofState(ServerState.STARTING, "the server is loading its data", server.instance())
                    .withAge(0);
        }
        for (int i = 1; i < responses.size(); i++) {
            if (responses.get(i) instanceof JedisDataException error) {
                String[] command = commands(settings.agent().user()).get(i);
                Problem rejection = AclRequirements.rejectionProblem(
                        command[0],
                        command[1],
                        String.valueOf(error.getMessage()),
                        settings.agent().user());
                return Observation.ofState(ServerState.UNKNOWN, rejection.text(), server.instance())
                        .withAge(0);
            }
        }

        long now = System.nanoTime();
        lastContact().update(info, now);
        if (wasReplica && info.primary()) {
            electedNanos = now;
        }
        wasReplica = !info.primary();

        String clusterInfo = RedisConnection.text(responses.get(1));
        boolean clusterUp = clusterInfo.contains("cluster_state:ok");
        Map<String, String> config = LiveSettings.toMap(responses.get(3));
        String nodes = RedisConnection.text(responses.get(2));
        ShardStatus shard = ClusterNodes.parse(nodes, nodeTimeoutMillis(config), persistenceBlocker(config) == null);

        List<Problem> blockers = blockers(info, config, now);
        if (!RedisConnection.text(responses.get(4)).equals("OK")) {
            blockers.add(AclRequirements.rejectionProblem(
                    "CLUSTER", "FAILOVER", "NOPERM", settings.agent().user()));
        }

        List<Problem> problems = problems(server, clusterUp, config);
        Stream.ofNullable(diskProblem(info.persistence())).forEach(problems::add);
        ClusterNodes.OwnSlots slots = ClusterNodes.ownSlots(nodes);
        if (shard != null && slots != null) {
            Stream.ofNullable(openSlots.onResponse(shard, slots, nodesFile(config), now))
                    .forEach(problems::add);
        }
        boolean writable = clusterUp && shard != null && shard.servesSlots();

        boolean linkUp = info.source() != null && info.link().up();
        return new Observation(
                        status(info, server, writable, shard),
                        new ReplicationStatus(
                                info.source(),
                                linkUp || info.syncing(),
                                linkUp,
                                info.position(),
                                info.position(),
                                linkUp ? 0 : -1,
                                info.primary() ? -1 : lastContact().lastSeenMillis(now)),
                        AckStatus.UNKNOWN,
                        false,
                        problems)
                .withPriority(
                        "yes".equals(config.get("cluster-replica-no-failover")) ? 0 : Observation.DEFAULT_PRIORITY)
                .withChecks(CheckResults.NONE.withBlockers(blockers));
    }

    private static long nodeTimeoutMillis(Map<String, String> config) {
        return Long.parseLong(config.getOrDefault("cluster-node-timeout", "0"));
    }

    private static Path nodesFile(Map<String, String> config) {
        try {
            return Path.of(config.getOrDefault("dir", "")).resolve(config.getOrDefault("cluster-config-file", ""));
        } catch (InvalidPathException e) {
            // The agent's locale cannot encode the name. That counts as a file that cannot be read.
            return Path.of("");
        }
    }

    private ServerStatus status(ServerInfo info, RedisProcess server, boolean writable, @Nullable ShardStatus shard) {
        return new ServerStatus(
                ServerState.RUNNING,
                "",
                server.instance(),
                settings.address().toString(),
                info.instance().version(),
                writable,
                shard);
    }

    private static List<Problem> problems(RedisProcess server, boolean clusterUp, Map<String, String> config) {
        List<Problem> problems = new ArrayList<>();
        if (!clusterUp) {
            problems.add(
                    Problem.critical(
                            ProblemCode.REDIS_CLUSTER_DOWN,
                            "The node rejects commands (cluster_state:fail): it has just started, cannot reach a majority of the primaries, or a slot has no working primary.",
                            "Find the failed nodes with CLUSTER NODES, and start them or repair the network. After a failover during a resharding, run 'redis-cli --cluster fix HOST:PORT'."));
        }
        if ("yes".equals(config.get("cluster-allow-replica-migration"))) {
            problems.add(
                    Problem.warning(
                            ProblemCode.UNSAFE_SERVER_SETTING,
                            "cluster-allow-replica-migration is yes (must be no). Redis Cluster may move this node to another shard, while it stays in this group.",
                            "Run CONFIG SET cluster-allow-replica-migration no, and add the setting to the server's configuration file."));
        }
        Problem killProblem = server.process().killProblem();
        if (killProblem != null) {
            problems.add(killProblem);
        }
        return problems;
    }

    /** The problem of a node that cannot write its append-only file, and still responds; otherwise null. */
    static @Nullable Problem diskProblem(ServerInfo.Persistence persistence) {
        return persistence.aofEnabled() && persistence.aofFailed()
                ? Problem.critical(
                        ProblemCode.SERVER_REJECTS_CLIENTS,
                        "The node rejects writes (MISCONF), because it cannot write its append-only file. It is not replaced automatically.",
                        "Free space on its disk. If the disk has failed, run 'hactl switchover' or stop the server.")
                : null;
    }

    /** The problem of a node without an append-only file; null if it has one. Snapshots are not enough. */
    static @Nullable Problem persistenceBlocker(Map<String, String> config) {
        return "yes".equals(config.get("appendonly"))
                ? null
                : Problem.critical(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        "appendonly is no (must be yes). As a primary the node would come back from a quick restart empty or with an old snapshot, and its replicas would copy that.",
                        "Run CONFIG SET appendonly yes, and add the setting to the server's configuration file.");
    }

    private List<Problem> blockers(ServerInfo info, Map<String, String> config, long nowNanos) {
        List<Problem> blockers = new ArrayList<>();
        Problem persistence = persistenceBlocker(config);
        if (persistence != null) {
            blockers.add(persistence);
        }
        if (info.primary()) {
            return blockers;
        }

        // A forced election skips Redis Cluster's own check of the replica's data.
        long nodeTimeoutMillis = nodeTimeoutMillis(config);
        long downSeconds = info.link().downSeconds();
        if (!info.link().up() && (info.syncing() || downSeconds < 0 || (downSeconds - 1) * 1000 > nodeTimeoutMillis)) {
            blockers.add(Problem.warning(
                    ProblemCode.REDIS_CLUSTER_NOT_ELECTABLE,
                    "The replica has not synchronized with its primary, or has been disconnected for longer than "
                            + nodeTimeoutMillis + " ms.",
                    "If this persists, read the cause in the server's log."));
        }

        // A request within this interval is ignored, or reuses the votes and the outdated epoch of the last election.
        long intervalMillis = Math.max(MIN_ELECTION_INTERVAL_MILLIS, ELECTION_INTERVAL_TIMEOUTS * nodeTimeoutMillis);
        Long elected = electedNanos;
        if (elected != null && (nowNanos - elected) / 1_000_000 <= intervalMillis) {
            blockers.add(Problem.warning(
                    ProblemCode.REDIS_CLUSTER_NOT_ELECTABLE,
                    "The node was elected less than " + intervalMillis
                            + " ms ago, and Redis Cluster lets it start no other election in that time.",
                    ""));
        }
        return blockers;
    }
}
