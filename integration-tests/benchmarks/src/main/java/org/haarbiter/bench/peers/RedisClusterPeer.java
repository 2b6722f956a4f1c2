package org.haarbiter.bench.peers;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import redis.clients.jedis.Jedis;

/** A Redis Cluster in which the three servers are one shard. An election needs two more primaries, which get one unused slot each. */
record RedisClusterPeer(boolean tuned) implements PeerSystem {
    private static final int VOTERS = 2;
    private static final int FIRST_PORT = 16_379;
    private static final int LAST_SLOT = 16_383;

    @Override
    public String name() {
        return "redis-cluster";
    }

    @Override
    public Engine engine() {
        return Engine.REDIS;
    }

    @Override
    public String version() {
        return "Redis Cluster " + Testbed.program(engine()).version();
    }

    @Override
    public TestCluster start(Testbed testbed) throws IOException {
        List<String> settings =
                tuned ? List.of("cluster-enabled yes", "cluster-node-timeout 300") : List.of("cluster-enabled yes");
        TestCluster cluster = testbed.startServers(settings);
        List<RedisServer> nodes = new ArrayList<>();
        cluster.servers().group().servers().forEach(server -> nodes.add((RedisServer) server));
        for (int i = 0; i < VOTERS; i++) {
            HostPort address = new HostPort(cluster.topology().clientAddress(), FIRST_PORT + i);
            RedisServer voter =
                    testbed.closeLater(new RedisServer(ServerSpec.of("voter-" + i, address, 0, testbed.workDir())
                            .withHost(cluster.topology().clientHost())
                            .withSettings(settings)));
            voter.start();
            voter.awaitReady(Testbed.START_TIMEOUT);
            try (Jedis root = voter.connect(TestAccount.ROOT)) {
                root.clusterAddSlots(i);
            }
            nodes.add(voter);
        }

        String primaryId;
        try (Jedis root = nodes.get(0).connect(TestAccount.ROOT)) {
            root.clusterAddSlotsRange(VOTERS, LAST_SLOT);
            primaryId = root.clusterMyId();
        }
        for (RedisServer node : nodes) {
            try (Jedis root = node.connect(TestAccount.ROOT)) {
                nodes.forEach(other ->
                        root.clusterMeet(other.address().host(), other.address().port()));
            }
        }
        List<RedisServer> replicas = nodes.subList(1, Testbed.SERVERS);
        await(replicas, "know the primary", root -> root.clusterNodes().contains(primaryId));
        for (RedisServer replica : replicas) {
            try (Jedis root = replica.connect(TestAccount.ROOT)) {
                root.clusterReplicate(primaryId);
            }
        }
        await(replicas, "are in sync", root -> root.info("replication").contains("master_link_status:up"));
        // A primary votes only for a node that it knows as a replica.
        await(
                nodes,
                "know the replicas",
                root -> root.clusterInfo().contains("cluster_state:ok")
                        && root.clusterNodes()
                                        .lines()
                                        .filter(line -> line.contains("slave " + primaryId))
                                        .count()
                                == replicas.size());
        return cluster;
    }

    private static void await(List<RedisServer> nodes, String description, Predicate<Jedis> condition) {
        for (RedisServer node : nodes) {
            try (Jedis root = node.connect(TestAccount.ROOT)) {
                Polling.await("the nodes " + description, Testbed.START_TIMEOUT)
                        .pollInterval(Duration.ofMillis(100))
                        .until(() -> condition.test(root));
            }
        }
    }
}
