package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.redis.RedisClusterEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.redis.SentinelAccess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.TestAccount;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** The engine with leases on a real Redis Cluster node that serves all slots. */
@Tag("engines")
class RedisClusterEngineIT {
    private static final Duration TIMEOUT = EngineNode.TIMEOUT;

    private RedisServer server;
    private Engine engine;

    @BeforeEach
    void startWritablePrimary(@TempDir Path workDir) throws IOException, EngineException {
        server = new RedisServer(ServerSpec.of("a1", new HostPort("127.8.9.1", 16_379), 1, workDir)
                .withSettings(List.of("cluster-enabled yes", "busy-reply-threshold 50", "min-replicas-to-write 99")));
        server.initialize();
        server.start();
        server.awaitReady(TIMEOUT);
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(TestAccount.AGENT.user(), RedisServer.CLUSTER_LEASES_ACL.split(" ", -1));
            root.clusterAddSlotsRange(0, 16_383);
            Polling.await("the cluster is up", TIMEOUT)
                    .until(root::clusterInfo, info -> info.contains("cluster_state:ok"));
        }

        engine = new RedisClusterEngine(
                new RedisSettings(
                        server.address(),
                        null,
                        null,
                        new Credentials(TestAccount.AGENT.user(), TestAccount.AGENT.password()),
                        "agent.yaml",
                        null,
                        Map.of(),
                        null,
                        new ServerTimeouts(5_000, 5_000, 2_000, 2, 100),
                        workDir,
                        false,
                        ServerCommands.NONE,
                        SentinelAccess.DEFAULT),
                true);
        await("the node runs", node -> node.state() == ServerState.RUNNING);
        promote();
        await("the node is writable", Observation::writable);
    }

    @AfterEach
    void stop() throws IOException {
        try {
            engine.close();
        } finally {
            server.close();
        }
    }

    @Test
    void fenceAbortsReadOnlyScript() throws Exception {
        try (AutoCloseable script = RedisContract.runBusyScript(server, 60_000, false)) {
            assertThat(script).isNotNull();
            await("the node is busy", node -> node.state() == ServerState.REJECTING);
            fence(Duration.ofSeconds(10));
        }
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            assertFenced(root);
        }
    }

    @Test
    void fenceKillsNodeBusyWithWritingScript() throws Exception {
        try (AutoCloseable script = RedisContract.runBusyScript(server, 60_000, true)) {
            assertThat(script).isNotNull();
            await("the node is busy", node -> node.state() == ServerState.REJECTING);
            fence(Duration.ofMillis(200));
        }
        await("the node is killed", node -> node.state() == ServerState.DEAD);
    }

    @Test
    void nodeAtMaxclientsIsFencedAndPromoted() throws Exception {
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            Polling.await("the probe, command and fence connections are open", TIMEOUT)
                    .until(() -> root.clientList()
                                    .lines()
                                    .filter(client -> client.contains(" user=" + TestAccount.AGENT.user() + " "))
                                    .count()
                            == 3);
            root.configSet("maxclients", "1");

            fence(Duration.ofSeconds(10));
            assertFenced(root);
            promote();
            assertThat(root.set("key", "value")).isEqualTo("OK");
        }
    }

    @Test
    void nodeThatHangsAfterTheLeaseCheckIsKilled() throws Exception {
        fence(Duration.ofSeconds(10));
        BooleanSupplier freezingCheck = () -> {
            server.freeze();
            return true;
        };

        assertThatThrownBy(() -> engine.promote(new PromoteRequest(1, "", 0), freezingCheck, Duration.ofSeconds(3)))
                .hasMessageStartingWith("enabling writes: ");

        await("the node is killed", node -> node.state() == ServerState.DEAD);
    }

    /** Otherwise every failover would wait for the other primaries' reports. */
    @Test
    void fileOfAnExitedNodeRulesOutAResharding() {
        server.kill9();

        await("a resharding is ruled out", node -> node.server().isReshardingRuledOut());
    }

    @Test
    void releaseLeavesAFencedPrimaryFenced() throws Exception {
        engine.markAdopted();
        fence(Duration.ofSeconds(10));

        Objects.requireNonNull(engine.preparer()).applyOnline(Purpose.RELEASE, 1, TIMEOUT);

        try (Jedis root = server.connect(TestAccount.ROOT)) {
            assertFenced(root);
        }
    }

    private void promote() throws EngineException {
        engine.promote(new PromoteRequest(1, "", 0), () -> true, TIMEOUT);
    }

    private void fence(Duration gracePeriod) throws EngineException {
        long deadline = System.nanoTime() + gracePeriod.toNanos();
        engine.fence(TIMEOUT, () -> Math.max(0, deadline - System.nanoTime()));
    }

    private static void assertFenced(Jedis client) {
        assertThatThrownBy(() -> client.set("key", "value")).hasMessageStartingWith("NOREPLICAS");
    }

    private void await(String description, Predicate<Observation> condition) {
        Polling.await(description, TIMEOUT).until(() -> engine.observe(Duration.ofMillis(100)), condition);
    }
}
