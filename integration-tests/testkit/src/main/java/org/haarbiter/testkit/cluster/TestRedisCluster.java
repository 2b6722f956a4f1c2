package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Jedis;

/**
 * A Redis Cluster of three shards on loopback addresses, optionally with masters and agents. Shard N is the group
 * {@code cache-N}, with the primary {@code aN} and the replica {@code bN}. Each of three sites has one primary and
 * another shard's replica. Not thread-safe.
 */
public final class TestRedisCluster implements AutoCloseable {
    /** The number of shards. */
    public static final int SHARDS = 3;

    /** The port of every node. */
    public static final int PORT = 16_379;

    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final List<String> SITES = List.of("north", "south", "west");
    private static final int SLOTS = 16_384;

    /** For each shard, a hash tag whose slot it serves. */
    private static final List<String> HASH_TAGS = List.of("{b}", "{c}", "{a}");

    private final Path workDir;
    private final TreeMap<String, RedisServer> nodes = new TreeMap<>();
    private final List<AutoCloseable> resources = new ArrayList<>();
    private @Nullable ArbiterApi api;

    /** Starts nothing yet. */
    public TestRedisCluster(Path workDir) {
        this.workDir = workDir;
    }

    /**
     * Starts the nodes with this {@code cluster-node-timeout}, and waits until each replica is in sync and known to all
     * nodes.
     */
    public void startNodes(int nodeTimeoutMillis) throws IOException {
        for (int shard = 1; shard <= SHARDS; shard++) {
            startNode("a" + shard, "127.8.7." + shard, nodeTimeoutMillis);
            startNode("b" + shard, "127.8.8." + shard, nodeTimeoutMillis);
            try (Jedis primary = node("a" + shard).connect(TestAccount.ROOT)) {
                primary.clusterAddSlotsRange((shard - 1) * SLOTS / SHARDS, shard * SLOTS / SHARDS - 1);
                primary.clusterSetConfigEpoch(shard);
            }
        }
        for (RedisServer node : nodes.values()) {
            try (Jedis root = node.connect(TestAccount.ROOT)) {
                nodes.values().forEach(other -> root.clusterMeet(other.address().host(), PORT));
            }
        }
        awaitOnAllNodes(
                "know each other",
                root -> root.clusterNodes()
                                        .lines()
                                        .filter(line -> line.contains("master"))
                                        .count()
                                == nodes.size()
                        && !root.clusterNodes().contains("handshake"));

        for (int shard = 1; shard <= SHARDS; shard++) {
            try (Jedis primary = node("a" + shard).connect(TestAccount.ROOT);
                    Jedis replica = node("b" + shard).connect(TestAccount.ROOT)) {
                replica.clusterReplicate(primary.clusterMyId());
            }
        }
        awaitConverged();
    }

    private void startNode(String name, String host, int nodeTimeoutMillis) throws IOException {
        RedisServer node = new RedisServer(ServerSpec.of(name, new HostPort(host, PORT), nodes.size() + 1, workDir)
                .withSettings(List.of(
                        "cluster-enabled yes",
                        "cluster-node-timeout " + nodeTimeoutMillis,
                        "cluster-announce-ip " + host,
                        "cluster-allow-replica-migration no",
                        "repl-timeout 60",
                        "appendonly yes")));
        nodes.put(name, node);
        resources.add(node);
        node.initialize();
        node.start();
        node.awaitReady(TIMEOUT);
    }

    /**
     * Waits until every node knows all replicas, suspects no node, and is in sync. Only then would every primary grant
     * its vote.
     */
    public void awaitConverged() {
        awaitOnAllNodes("agree on the replicas", root -> {
            String known = root.clusterNodes();
            String replication = root.info("replication");
            return known.lines().filter(line -> line.contains("slave")).count() == SHARDS
                    && !known.contains(",fail")
                    && root.clusterInfo().contains("cluster_state:ok")
                    && (replication.contains("state=online") || replication.contains("master_link_status:up"));
        });
    }

    private void awaitOnAllNodes(String description, Predicate<Jedis> condition) {
        Polling.await("the nodes " + description, TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> nodes.values().stream().allMatch(node -> {
                    try (Jedis root = node.connect(TestAccount.ROOT)) {
                        return condition.test(root);
                    }
                }));
    }

    /** Sets {@code cluster-node-timeout} on all nodes, until they restart. */
    public void setNodeTimeout(int millis) {
        nodes.values().forEach(node -> node.configSet("cluster-node-timeout", String.valueOf(millis)));
    }

    /** Starts the masters, and one agent process for all nodes. Returns once every shard is adopted and healthy. */
    public void startArbiter(int masterCount) throws IOException {
        LoopbackMasters masters = new LoopbackMasters(workDir, masterCount);
        resources.add(0, masters);
        for (int number = 1; number <= masterCount; number++) {
            masters.start(number, "failover-cooldown: {initial-millis: 0}\n");
        }
        api = new ArbiterApi(masters.addresses(LoopbackMasters.ADMIN_PORT), Host.local());

        startProcess("agents", "ha-agent", writeAgentSettings(masters.addresses(LoopbackMasters.AGENT_PORT)));
        for (int shard = 1; shard <= SHARDS; shard++) {
            awaitHealthy(shard, "a" + shard);
        }
    }

    private Path writeAgentSettings(List<HostPort> masters) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("agents"));
        Path credentials = workDir.resolve("credentials.yaml").toAbsolutePath();
        WorkDirectories.writeSecret(
                credentials,
                "user: " + TestAccount.AGENT.user() + "\npassword: " + TestAccount.AGENT.password() + "\n");
        String masterList =
                masters.stream().map(address -> "\"" + address + "\"").collect(Collectors.joining(", "));
        for (RedisServer node : nodes.values()) {
            int shard = Integer.parseInt(node.name().substring(1));
            Files.writeString(directory.resolve(node.name() + ".yaml"), """
                    group: %s
                    member: %s
                    site: %s
                    address: "%s"
                    agent-address: "%s:17501"
                    masters: [%s]
                    state-directory: state-%s
                    engine: redis-cluster
                    server:
                      credentials-file: %s
                    """.formatted(
                            group(shard),
                            node.name(),
                            SITES.get((node.name().startsWith("a") ? shard - 1 : shard) % SITES.size()),
                            node.address(),
                            node.address().host(),
                            masterList,
                            node.name(),
                            credentials));
        }
        return directory;
    }

    private void startProcess(String name, String program, Path settings) throws IOException {
        ChildProcess process = new ChildProcess(
                name,
                Host.local(),
                // At the masters' priority, or the agents would starve them on a small machine.
                List.of(
                        "env",
                        "HA_ARBITER_NICENESS=0",
                        Checkout.launcher(program),
                        "--config",
                        settings.toAbsolutePath().toString()),
                workDir.resolve(name + ".log"));
        resources.add(0, process);
        process.start();
    }

    /** Waits until the shard has this primary, which DNS resolves to, and a replica that the arbiter could promote. */
    public void awaitHealthy(int shard, String primary) {
        api().await(
                        group(shard),
                        "is healthy with primary " + primary,
                        TIMEOUT,
                        group -> group.primary().equals(primary)
                                && group.state().equals("ok")
                                && group.dns().state().equals("current"));
    }

    /** The name of a shard's group. */
    public static String group(int shard) {
        return "cache-" + shard;
    }

    /** A prefix for keys that the shard serves. */
    public static String keyPrefix(int shard) {
        return HASH_TAGS.get(shard - 1);
    }

    /** The node with this name. */
    public RedisServer node(String name) {
        return Objects.requireNonNull(nodes.get(name), name);
    }

    /** The masters' API; only after {@link #startArbiter}. */
    public ArbiterApi api() {
        return Objects.requireNonNull(api, "the arbiter is not started");
    }

    /** The seed nodes: what the write names of all shards resolve to. */
    public List<String> seedsFromDns() throws IOException {
        List<String> hosts = new ArrayList<>();
        for (int shard = 1; shard <= SHARDS; shard++) {
            hosts.addAll(DnsQuery.query(
                    new HostPort(LoopbackMasters.host(1), LoopbackMasters.DNS_PORT),
                    group(shard) + "-rw." + LoopbackMasters.ZONE,
                    "A"));
        }
        return hosts;
    }

    /** Runs {@code hactl} as an operator would. */
    public CommandOutput hactl(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>();
        command.add(Checkout.launcher("hactl"));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("HA_MASTERS", api().addresses());
        return CommandOutput.run(builder);
    }

    /** Stops every process, but keeps the files. */
    @Override
    public void close() throws IOException {
        IOException failure = null;
        for (AutoCloseable resource : resources) {
            try {
                resource.close();
            } catch (Exception e) {
                failure = failure == null ? new IOException("can't close everything", e) : failure;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }
}
