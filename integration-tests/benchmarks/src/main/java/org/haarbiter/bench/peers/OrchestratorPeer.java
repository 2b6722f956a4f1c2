package org.haarbiter.bench.peers;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.jspecify.annotations.Nullable;

/** One orchestrator node with an SQLite backend and automatic recovery. It has no hooks that fence or route. */
record OrchestratorPeer(boolean tuned, @Nullable Path program) implements PeerSystem {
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
        if (program == null) {
            throw new IllegalStateException("no program. Name it with --orchestrator PATH");
        }
        return "orchestrator " + Testbed.output(List.of(path(), "--version")).replaceFirst(" .*", "");
    }

    private String path() {
        return Objects.requireNonNull(program).toAbsolutePath().toString();
    }

    @Override
    public TestCluster start(Testbed testbed) throws IOException, SQLException, InterruptedException {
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
        if (tuned) {
            settings.putAll(Map.of(
                    "InstancePollSeconds", 1,
                    "MySQLConnectTimeoutSeconds", 1,
                    "MySQLDiscoveryReadTimeoutSeconds", 1,
                    "DelayMasterPromotionIfSQLThreadNotUpToDate", true));
        }
        Path file = testbed.workDir().resolve("orchestrator.conf");
        new ObjectMapper().writeValue(file.toFile(), settings);

        ChildProcess process =
                testbed.startProcess(cluster, "orchestrator", path(), "--verbose", "--config", file.toString(), "http");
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
        Thread.sleep(3_000L * (tuned ? 1 : DEFAULT_POLL_SECONDS));
        return cluster;
    }
}
