package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;

/** Restarts the masters and agents of a cluster under load, as docs/how-to/install.md says for an upgrade. */
final class RollingRestart {
    static final Duration TIMEOUT = Duration.ofMinutes(1);
    static final int MEMBERS = 3;

    /** The rate of the load, per second. */
    static final int WRITES = 200;

    private RollingRestart() {}

    /**
     * Masters first, one after the other, and then the agents, with the launchers in this directory. Fails on a switch
     * or a failed write.
     */
    static void run(
            TestCluster cluster,
            WriteWorkload load,
            Path binDir,
            List<String> masters,
            List<? extends SqlServer> servers)
            throws IOException {
        Map<String, Long> failures = failedWrites(load);
        String primary = cluster.awaitSteady(TIMEOUT).name();
        int switches = cluster.api().switches(TestCluster.GROUP).size();
        long start = System.nanoTime();
        for (String master : masters) {
            ChildProcess oldProcess = cluster.master(master);
            cluster.masters().upgrade(master, binDir.resolve("ha-master"));
            assertThat(oldProcess.exitCode()).as("exit code of " + master).isEqualTo(143);
            awaitCaughtUp(cluster, master);
        }
        for (SqlServer server : servers) {
            ChildProcess oldProcess = cluster.agent(server.name());
            cluster.agents().upgrade(server.name(), binDir.resolve("ha-agent"));
            assertThat(oldProcess.exitCode())
                    .as("exit code of the agent of " + server.name())
                    .isEqualTo(143);
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            // An agent hands over at least half a lease only if a leader has responded to it since the last restart.
            load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);
        }
        WriteHistory history = load.history().between(start, System.nanoTime());
        System.out.printf(
                "masters %s and %d agents restarted from %s in %d ms; longest write outage %.0f ms%n",
                masters, servers.size(), binDir, (System.nanoTime() - start) / 1_000_000, history.maxGapMillis());
        assertThat(failedWrites(load)).as("writes that failed").isEqualTo(failures);
        assertThat(cluster.awaitSteady(TIMEOUT).name()).isEqualTo(primary);
        assertThat(cluster.api().switches(TestCluster.GROUP))
                .as("switches in the audit log")
                .hasSize(switches);
    }

    /** Excludes DNS timeouts, which occur on two busy cores and which clients retry. */
    private static Map<String, Long> failedWrites(WriteWorkload load) {
        Map<String, Long> failures = new TreeMap<>(load.failures());
        failures.keySet().removeIf(failure -> failure.startsWith("lookup: "));
        return failures;
    }

    static void awaitCaughtUp(TestCluster cluster, String master) {
        cluster.masters().awaitLeader(TIMEOUT);
        Polling.await(master + " has caught up", TIMEOUT)
                .pollInterval(Duration.ofMillis(5))
                .untilAsserted(() -> {
                    StatusView leader = cluster.api().status();
                    StatusView local =
                            cluster.api().localStatus(cluster.masters().adminAddress(master));
                    assertThat(leader != null
                                    && local != null
                                    && !leader.leader().isEmpty()
                                    && local.leader().equals(leader.leader())
                                    && local.appliedIndex() >= leader.appliedIndex())
                            .as("the leader has %s, this master has %s", leader, local)
                            .isTrue();
                });
    }
}
