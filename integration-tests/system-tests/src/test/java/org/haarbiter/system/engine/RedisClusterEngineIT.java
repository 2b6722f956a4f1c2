package org.haarbiter.system.engine;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.redis.RedisClusterEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.redis.SentinelAccess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** The engine on a real Redis Cluster node that serves all slots. */
@Tag("engines")
class RedisClusterEngineIT {
    private static final Duration TIMEOUT = EngineNode.TIMEOUT;

    private RedisServer server;
    private Engine engine;

    @BeforeEach
    void startWritablePrimary(@TempDir Path workDir) throws IOException {
        server = new RedisServer(ServerSpec.of("a1", new HostPort("127.8.9.1", 16_379), 1, workDir)
                .withSettings(List.of("cluster-enabled yes")));
        server.initialize();
        server.start();
        server.awaitReady(TIMEOUT);
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.clusterAddSlotsRange(0, 16_383);
            Polling.await("the cluster is up", TIMEOUT)
                    .until(root::clusterInfo, info -> info.contains("cluster_state:ok"));
        }

        engine = new RedisClusterEngine(new RedisSettings(
                server.address(),
                null,
                null,
                new Credentials(TestAccount.AGENT.user(), TestAccount.AGENT.password()),
                "agent.yaml",
                null,
                Map.of(),
                null,
                new ServerTimeouts(5_000, 5_000, 2_000, 100),
                workDir,
                false,
                ServerCommands.NONE,
                SentinelAccess.DEFAULT));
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

    /** Otherwise every failover would wait for the other primaries' reports. */
    @Test
    void fileOfAnExitedNodeRulesOutAResharding() {
        server.kill9();

        await("a resharding is ruled out", node -> node.server().isReshardingRuledOut());
    }

    private void await(String description, Predicate<Observation> condition) {
        Polling.await(description, TIMEOUT).until(() -> engine.observe(Duration.ofMillis(100)), condition);
    }
}
