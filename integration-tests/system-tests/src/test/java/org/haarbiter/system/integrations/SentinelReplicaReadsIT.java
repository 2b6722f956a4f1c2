package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import io.lettuce.core.masterreplica.StatefulRedisMasterReplicaConnection;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import redis.clients.jedis.Jedis;

/** Lettuce, which reads from a replica, learns of lost and returning replicas only from the Sentinel port's events. */
@Tag("routing")
class SentinelReplicaReadsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("sentinel-replica-reads");

    @Test
    void readsLeaveLostReplicasAndReturn() throws Exception {
        TestCluster cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.REDIS, RESOURCES.workDir(), false)
                        .withMembers(3)
                        .withOneMaster()
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)));
        cluster.recover(TIMEOUT);
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        List<DatabaseServer> replicas =
                cluster.api().await(TestCluster.GROUP, "exists", TIMEOUT, group -> true).members().stream()
                        .filter(member -> !member.name().equals(primary.name()))
                        .map(member -> cluster.database(member.name()))
                        .toList();
        HostPort sentinel = cluster.masters().sentinelAddresses().get(0);
        RedisClient client = RedisClient.create();
        RESOURCES.add(client);
        RedisURI uri = RedisURI.Builder.sentinel(sentinel.host(), sentinel.port(), TestCluster.GROUP)
                .withAuthentication(
                        TestAccount.APPLICATION.user(),
                        TestAccount.APPLICATION.password().toCharArray())
                .withTimeout(Duration.ofSeconds(3))
                .build();
        StatefulRedisMasterReplicaConnection<String, String> connection = Polling.await("Lettuce connects", TIMEOUT)
                .ignoreExceptionsInstanceOf(RedisException.class)
                .until(() -> MasterReplica.connect(client, StringCodec.UTF8, uri), opened -> true);
        connection.setReadFrom(ReadFrom.REPLICA_PREFERRED);

        DatabaseServer first = awaitReadFrom(connection, replicas);
        DatabaseServer second = replicas.get(1 - replicas.indexOf(first));
        first.freeze();
        cluster.agent(first.name()).freeze();
        awaitReadFrom(connection, List.of(second));

        second.kill9();
        awaitReadFrom(connection, List.of(primary));

        first.thaw();
        cluster.agent(first.name()).thaw();
        awaitReadFrom(connection, List.of(first));

        try (Jedis root = ((RedisServer) primary).connect(TestAccount.ROOT);
                Jedis port = new Jedis(sentinel.host(), sentinel.port())) {
            root.configSet("repl-diskless-sync-delay", "600");
            second.startEmpty();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has three running servers",
                            TIMEOUT,
                            group -> group.members().stream()
                                    .allMatch(member -> member.state().equals("running")));
            assertThat(flags(port, second)).as("while it waits for its data").contains("s_down");
            root.configSet("repl-diskless-sync-delay", "0");
            Polling.await("the replica is offered again", TIMEOUT)
                    .until(() -> flags(port, second).equals("slave"));
        }
    }

    private static String flags(Jedis sentinel, DatabaseServer replica) {
        return sentinel.sentinelReplicas(TestCluster.GROUP).stream()
                .filter(fields -> replica.address().toString().equals(fields.get("name")))
                .map(fields -> fields.get("flags"))
                .findFirst()
                .orElseThrow();
    }

    /** Reads until one of these servers has served a read, and returns it. */
    private static DatabaseServer awaitReadFrom(
            StatefulRedisMasterReplicaConnection<String, String> connection, List<DatabaseServer> servers) {
        List<String> before =
                servers.stream().map(SentinelReplicaReadsIT::readStatistics).toList();
        return Polling.await(
                        "Lettuce reads from "
                                + servers.stream().map(DatabaseServer::name).toList(),
                        TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptionsInstanceOf(RedisException.class)
                .until(
                        () -> {
                            connection.sync().strlen("key");
                            return servers.stream()
                                    .filter(server ->
                                            !readStatistics(server).equals(before.get(servers.indexOf(server))))
                                    .toList();
                        },
                        served -> !served.isEmpty())
                .get(0);
    }

    private static String readStatistics(DatabaseServer server) {
        try (Jedis root = ((RedisServer) server).connect(TestAccount.ROOT)) {
            return root.info("commandstats")
                    .lines()
                    .filter(line -> line.startsWith("cmdstat_strlen:"))
                    .findFirst()
                    .orElse("");
        }
    }
}
