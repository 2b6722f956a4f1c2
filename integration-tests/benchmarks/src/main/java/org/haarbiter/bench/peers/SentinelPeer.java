package org.haarbiter.bench.peers;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.TestAccount;

/**
 * Three Redis Sentinels with a quorum of two.
 *
 * @param minReplicas whether a primary without a replica rejects writes, as under the arbiter. That is safer but
 *     slower, so it has its own row
 */
record SentinelPeer(boolean tuned, boolean minReplicas) implements PeerSystem {
    private static final int SENTINELS = 3;
    private static final int FIRST_PORT = 17_801;

    @Override
    public String name() {
        return "sentinel";
    }

    @Override
    public Engine engine() {
        return Engine.REDIS;
    }

    @Override
    public String settings() {
        return PeerSystem.super.settings() + (minReplicas ? "-min-replicas" : "");
    }

    @Override
    public String version() {
        return "Redis Sentinel " + Testbed.program(engine()).version();
    }

    @Override
    public ClientRoute.Factory start(Testbed testbed) throws IOException {
        TestCluster cluster = testbed.startServers(
                minReplicas ? List.of("min-replicas-to-write 1", "min-replicas-max-lag 2") : List.of());
        cluster.servers().group().enableWritesManually();
        SentinelProcess.configureServers(cluster.servers().group().servers());

        HostPort primary = cluster.servers().group().primary().address();
        SentinelProcess.MonitoredGroup group = tuned
                ? new SentinelProcess.MonitoredGroup(TestCluster.GROUP, primary, 2, 500, 3_000, 2, TestAccount.ROOT)
                : new SentinelProcess.MonitoredGroup(
                        TestCluster.GROUP, primary, 2, 30_000, 180_000, 1, TestAccount.ROOT);
        List<SentinelProcess> sentinels = new ArrayList<>();
        for (int i = 0; i < SENTINELS; i++) {
            SentinelProcess sentinel = testbed.closeLater(new SentinelProcess(
                    "sentinel-" + (i + 1),
                    new HostPort(cluster.topology().clientAddress(), FIRST_PORT + i),
                    cluster.topology().clientHost(),
                    testbed.workDir(),
                    List.of(group),
                    List.of()));
            sentinel.start();
            sentinels.add(sentinel);
        }
        for (SentinelProcess sentinel : sentinels) {
            sentinel.awaitDiscovery(TestCluster.GROUP, Testbed.SERVERS - 1, SENTINELS - 1, Testbed.START_TIMEOUT);
        }
        return SentinelRoute.of(sentinels.stream().map(SentinelProcess::address).toList());
    }
}
