package org.haarbiter.bench.peers;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.TestAccount;

/**
 * One orchestrator node with an SQLite backend and automatic recovery. Its hook redirects the clients, and fences
 * nothing.
 */
record OrchestratorPeer(boolean tuned) implements PeerSystem {
    private static final int DEFAULT_POLL_SECONDS = 5;

    @Override
    public String name() {
        return "orchestrator";
    }

    @Override
    public Engine engine() {
        return Engine.MYSQL;
    }

    @Override
    public String version() throws IOException, InterruptedException {
        return "orchestrator " + Testbed.output(List.of(path(), "--version")).replaceFirst(" .*", "");
    }

    private static String path() {
        return PeersBench.orchestrator()
                .orElseThrow(
                        () -> new IllegalStateException("HA_ORCHESTRATOR must be the absolute path of its program"))
                .toString();
    }

    @Override
    public ClientRoute.Factory start(Testbed testbed) throws Exception {
        TestCluster cluster = testbed.startMysqlReplication(tuned);
        String address = cluster.topology().clientAddress() + ":13000";
        Map<String, Object> settings = new TreeMap<>(Map.of(
                "ListenAddress",
                address,
                "BackendDB",
                "sqlite",
                "SQLite3DataFile",
                testbed.workDir().resolve("orchestrator.db").toString(),
                "MySQLTopologyUser",
                TestAccount.ROOT.user(),
                "MySQLTopologyPassword",
                TestAccount.ROOT.password(),
                "HostnameResolveMethod",
                "none",
                "MySQLHostnameResolveMethod",
                "@@report_host",
                "DiscoverByShowSlaveHosts",
                true,
                "DiscoverySeeds",
                cluster.servers().addresses().stream().map(Object::toString).toList(),
                "RecoverMasterClusterFilters",
                List.of("*")));
        FailoverHook hook = testbed.closeLater(new FailoverHook(cluster, testbed.workDir()));
        settings.put("PostMasterFailoverProcesses", List.of(hook.command() + " --new_master_host={successorHost}"));
        testbed.setPollSeconds(tuned ? 1 : DEFAULT_POLL_SECONDS);
        if (tuned) {
            settings.putAll(Map.of(
                    "InstancePollSeconds", 1,
                    "MySQLConnectTimeoutSeconds", 1,
                    "MySQLDiscoveryReadTimeoutSeconds", 1,
                    "DelayMasterPromotionIfSQLThreadNotUpToDate", true));
        }
        Path file = testbed.workDir().resolve("orchestrator.conf");
        new ObjectMapper().writeValue(file.toFile(), settings);

        ChildProcess process = testbed.startProcess(
                cluster.topology().clientHost(),
                "orchestrator",
                path(),
                "--verbose",
                "--config",
                file.toString(),
                "http");
        List<String> query = new ArrayList<>(cluster.topology().clientHost().commandPrefix());
        query.addAll(List.of(
                "curl", "--silent", "--noproxy", "*", "--max-time", "5", "http://" + address + "/api/clusters-info"));
        Polling.await("orchestrator has discovered the servers", Testbed.START_TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(() ->
                        !process.isAlive() || Testbed.output(query).contains("\"CountInstances\":" + Testbed.SERVERS));
        if (!process.isAlive()) {
            throw new IOException("orchestrator exited at its start.\n" + process.logTail());
        }
        // It recovers nothing during its first three polling intervals.
        Thread.sleep(3L * testbed.pollMillis());
        return hook.routes();
    }
}
