package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.TestCluster.GROUP;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.Jedis;

/** A preferred replica that is missing acknowledged writes fetches them from the other replica, and takes over. */
@Tag("failover")
class PreferredReplicaIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int CLIENT_TIMEOUT_MILLIS = 30_000;

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB", "REDIS"})
    void preferredReplicaCatchesUpAndTakesOver(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-it-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(3)
                .inOneSite()
                .withProfile("normal"))) {
            DataClient client =
                    engine == TestClusterSpec.Engine.REDIS ? DataClient.redisWithWait(1, 20_000) : DataClient.jdbc();
            DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
            DatabaseServer donor = cluster.servers().group().servers().get(1);
            DatabaseServer preferred = cluster.servers().group().servers().get(2);
            PolicyPatch patch = new PolicyPatch(
                    null,
                    null,
                    null,
                    null,
                    null,
                    null,
                    null,
                    60_000L,
                    new TreeMap<>(Map.of(preferred.name(), 10L)),
                    null,
                    null,
                    null);
            cluster.api().command(new AdminCommand.SetPolicy(GROUP, patch, "test", "it is the larger host"));
            write(client, primary, 1, 10);

            // The pause delays the failover until the agent is back, which would otherwise repoint Redis.
            cluster.api().command(new AdminCommand.Pause(GROUP, null, 0, "test", "let a replica fall behind"));
            cluster.agent(preferred.name()).freeze();
            stopReceiver(cluster, preferred);
            write(client, primary, 11, 50);
            primary.kill9();
            primary.awaitExit(TIMEOUT);
            cluster.agent(preferred.name()).thaw();
            cluster.api()
                    .await(
                            GROUP,
                            "has two running replicas without a source",
                            TIMEOUT,
                            group -> group.members().stream()
                                            .filter(m -> m.role().equals("replica")
                                                    && m.state().equals("running")
                                                    && !m.replication().receiving())
                                            .count()
                                    == 2);
            assertThat(client.storedIds(preferred, 11)).isEmpty();
            cluster.api().command(new AdminCommand.Resume(GROUP, null, "test", "fail over"));

            cluster.api()
                    .await(
                            GROUP,
                            "has the preferred primary and a replica",
                            TIMEOUT,
                            group -> group.primary().equals(preferred.name())
                                    && group.members().stream()
                                                    .filter(m -> m.healthy())
                                                    .count()
                                            == 2);
            write(client, preferred, 51, 60);
            assertThat(client.storedIds(preferred, 1)).hasSize(60);
            assertThat(cluster.api().switches(GROUP).get(0).safety().proof())
                    .contains("it caught up from " + donor.name(), "promotion priority 10");
            for (DatabaseServer server : List.of(donor, preferred)) {
                if (server instanceof RedisServer redis) {
                    try (Jedis root = redis.connect(TestAccount.ROOT)) {
                        assertThat(root.info("stats")).contains("sync_full:0");
                    }
                }
            }
        }
        WorkDirectories.delete(workDir);
    }

    private static void write(DataClient client, DatabaseServer server, long firstId, long lastId)
            throws DataClient.Failure {
        DataClient.Session session = client.connect(server.address(), CLIENT_TIMEOUT_MILLIS, CLIENT_TIMEOUT_MILLIS);
        try {
            for (long id = firstId; id <= lastId; id++) {
                session.write(id);
            }
        } finally {
            session.abort();
        }
    }

    private static void stopReceiver(TestCluster cluster, DatabaseServer server) throws Exception {
        if (server instanceof RedisServer redis) {
            try (Jedis root = redis.connect(TestAccount.ROOT)) {
                root.replicaof("127.0.0.1", 1);
            }
        } else {
            cluster.server(server.name()).executeAsRoot("STOP REPLICA IO_THREAD");
        }
    }
}
