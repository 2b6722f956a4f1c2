package org.haarbiter.bench.peers;

import java.io.IOException;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.DatabaseServer;

/** HA Arbiter with three masters, its default settings, and a watchdog for each agent as in the packages. */
record ArbiterPeer(Engine engine) implements PeerSystem {
    @Override
    public String name() {
        return "arbiter";
    }

    @Override
    public boolean tuned() {
        return false;
    }

    @Override
    public String version() throws IOException, InterruptedException {
        return "HA Arbiter "
                + Testbed.output(List.of(Checkout.launcher("hactl"), "--version"))
                        .replaceFirst("^\\D*(\\S+).*", "$1");
    }

    @Override
    public ClientRoute.Factory start(Testbed testbed) throws IOException, SQLException {
        TestCluster cluster = testbed.startWithArbiter();
        cluster.awaitPrimary(Testbed.START_TIMEOUT);
        cluster.api().awaitRecovered(TestCluster.GROUP, Testbed.SERVERS, Testbed.START_TIMEOUT);
        startWatchdogs(testbed, cluster);
        cluster.api().awaitStable();
        return engine == Engine.REDIS
                ? SentinelRoute.of(cluster.masters().sentinelAddresses())
                : host -> new HaClientRoute(cluster);
    }

    /** With a watchdog, a Redis group waits longer for a lost host, and a pause can cost the agent a restart. */
    private static void startWatchdogs(Testbed testbed, TestCluster cluster) throws IOException {
        List<ChildProcess> watchdogs = new ArrayList<>();
        for (DatabaseServer server : cluster.servers().group().servers()) {
            watchdogs.add(testbed.startProcess(
                    cluster.topology().node(server.name()),
                    "watchdog-" + server.name(),
                    Checkout.launcher("ha-agent"),
                    "watchdog",
                    "--config",
                    cluster.agents().configFile(server.name()).toAbsolutePath().toString()));
            testbed.supervise(cluster.agent(server.name()));
        }
        Polling.await("a watchdog guards each agent", Testbed.START_TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> watchdogs.stream()
                        .allMatch(watchdog -> watchdog.logTail().contains("guarding the agent")));
    }
}
