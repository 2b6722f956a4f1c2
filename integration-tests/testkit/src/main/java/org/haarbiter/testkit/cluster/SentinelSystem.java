package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.SentinelProcess;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.WriteWorkload;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** Three Redis Sentinels that manage a test cluster's servers. The cluster's arbiter must have been stopped first. */
public final class SentinelSystem implements HaSystem, AutoCloseable {
    private static final int SENTINELS = 3;
    private static final int FIRST_PORT = 17_801;
    private static final Duration START_TIMEOUT = Duration.ofSeconds(60);

    private final TestCluster cluster;
    private final int downAfterMillis;
    private final List<SentinelProcess> sentinels = new ArrayList<>();

    private SentinelSystem(TestCluster cluster, int downAfterMillis) {
        this.cluster = cluster;
        this.downAfterMillis = downAfterMillis;
    }

    /** Stops the test cluster's arbiter, and reconfigures its servers for Sentinel. */
    public static void replaceArbiter(TestCluster cluster) throws IOException {
        cluster.stopArbiter();
        configureForSentinel(cluster.servers().group().servers());
    }

    /** Configures the servers as in a typical Sentinel deployment. */
    public static void configureForSentinel(List<? extends DatabaseServer> servers) throws IOException {
        for (DatabaseServer server : servers) {
            RedisServer redis = (RedisServer) server;
            redis.configSet("min-replicas-to-write", "0");
            // Persist the current role. Sentinel rewrites the config file only at its first failover; until then, a
            // restarted server would come up fenced.
            try (Jedis root = redis.connect(TestAccount.ROOT)) {
                root.configRewrite();
            }
        }
    }

    /**
     * Starts the Sentinels and waits until they have discovered all servers and each other.
     *
     * @param primary the current primary
     * @param downAfterMillis the Sentinels' {@code down-after-milliseconds}
     */
    public static SentinelSystem start(TestCluster cluster, DatabaseServer primary, int downAfterMillis)
            throws IOException {
        SentinelSystem system = new SentinelSystem(cluster, downAfterMillis);
        try {
            for (int i = 0; i < SENTINELS; i++) {
                SentinelProcess sentinel = new SentinelProcess(
                        "sentinel-" + downAfterMillis + "-" + (i + 1),
                        new HostPort(cluster.masters().adminAddress("m1").host(), FIRST_PORT + i),
                        cluster.topology().clientHost(),
                        cluster.spec().workDir(),
                        List.of(SentinelProcess.MonitoredGroup.of(
                                TestCluster.GROUP, primary.address(), downAfterMillis)),
                        List.of());
                system.sentinels.add(sentinel);
                sentinel.start();
            }
            system.awaitRecovered(START_TIMEOUT);
            return system;
        } catch (IOException | RuntimeException e) {
            system.close();
            throw e;
        }
    }

    @Override
    public String label() {
        return "sentinel, down-after " + downAfterMillis;
    }

    @Override
    public DatabaseServer awaitRecovered(Duration timeout) throws IOException {
        for (SentinelProcess sentinel : sentinels) {
            sentinel.awaitDiscovery(TestCluster.GROUP, cluster.spec().members() - 1, SENTINELS - 1, timeout);
        }
        return awaitSettled(timeout);
    }

    @Override
    public DatabaseServer awaitSettled(Duration timeout) throws IOException {
        Optional<HostPort> primary = Polling.await("the Sentinels agree on a writable primary", timeout)
                .pollInterval(Duration.ofMillis(20))
                .until(this::agreedPrimary, Optional::isPresent);
        return cluster.servers().group().serverAt(primary.orElseThrow());
    }

    /** The primary that all Sentinels agree on, if that server also reports {@code role:master}. */
    private Optional<HostPort> agreedPrimary() {
        List<HostPort> primaries = sentinels.stream()
                .map(SentinelSystem::reportedPrimary)
                .distinct()
                .toList();
        if (primaries.size() != 1) {
            return Optional.empty();
        }
        RedisServer server = (RedisServer) cluster.servers().group().serverAt(primaries.get(0));
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            return root.info("replication").contains("role:master") ? Optional.of(primaries.get(0)) : Optional.empty();
        } catch (JedisException e) {
            // The Sentinels still report the failed primary.
            return Optional.empty();
        }
    }

    private static HostPort reportedPrimary(SentinelProcess sentinel) {
        try (Jedis client = sentinel.connect()) {
            List<String> address = client.sentinelGetMasterAddrByName(TestCluster.GROUP);
            return new HostPort(address.get(0), Integer.parseInt(address.get(1)));
        }
    }

    @Override
    public WriteWorkload.Target target(FailoverRun.Client client) {
        return switch (client) {
            case ANY -> cluster.servers().anyMemberTarget();
            case SENTINEL ->
                new WriteWorkload.Sentinels(
                        sentinels.stream().map(SentinelProcess::address).toList(), TestCluster.GROUP);
            case VIP -> throw new IllegalArgumentException("Sentinel moves no virtual IP");
            case DNS -> throw new IllegalArgumentException("Sentinel publishes nothing in DNS");
        };
    }

    @Override
    public void switchOver() {
        try (Jedis client = sentinels.get(0).connect()) {
            client.sentinelFailover(TestCluster.GROUP);
        }
    }

    @Override
    public SortedMap<String, Double> phases() {
        return new TreeMap<>();
    }

    @Override
    public void close() throws IOException {
        for (SentinelProcess sentinel : sentinels) {
            sentinel.close();
        }
    }
}
