package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.TestClusterSpec.Layout;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.workload.DataClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** With the default timing, a client on one connection does not notice an agent that takes 10 s to restart. */
@Tag("pauses")
class AgentRestartIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final Duration START_DELAY = Duration.ofSeconds(10);

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB", "REDIS"})
    void restartsCostNothing(Engine engine) throws Exception {
        run(engine, Layout.SEPARATE_HOSTS, group -> {
            group.restartAgent(group.primary.name());
            group.restartAgent(group.syncReplica());
            group.awaitRestartLeasesEnded(1);
            if (engine.isSql()) {
                // The replicas then cannot tell from new transactions that the primary is running.
                group.idle = true;
                group.restartAgent(group.primary.name());
                group.awaitRestartLeasesEnded(2);
            }
        });
    }

    /** With one node, no other agent can report that the cluster is running. */
    @Test
    void restartOfActiveElasticsearchAgentCostsNothing() throws Exception {
        run(Engine.ELASTICSEARCH, Layout.SEPARATE_HOSTS, group -> {
            group.restartAgent(
                    ((ElasticsearchCluster) group.primary).electedMaster().name());
            group.awaitRestartLeasesEnded(1);
        });
    }

    @Test
    void virtualIpStaysDuringRestart() throws Exception {
        assumeTrue(NetworkInterface.getByInetAddress(InetAddress.getAllByName("::1")[0]) != null, "needs IPv6");
        run(Engine.REDIS, Layout.VIRTUAL_IP, group -> {
            // Only systemd can tell the agent that another one follows, so it would switch over first.
            group.hactl("pause");
            group.stopAgent(group.primary.name());
            group.hactl("resume");
            group.startAgentLate(group.primary.name());
            group.awaitRestartLeasesEnded(1);
        });
    }

    private interface Restarts {
        void run(GroupWithClient group) throws Exception;
    }

    private static void run(Engine engine, Layout layout, Restarts restarts) throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        Path workDir = WorkDirectories.create("ha-arbiter-agent-restart-");
        int members = engine == Engine.ELASTICSEARCH ? 2 : 3;
        String durability = engine.mayBeLossless() ? "lossless" : "bounded";
        try (TestCluster cluster = TestCluster.open(
                new TestClusterSpec(engine, members, workDir, layout, 1, "normal", durability, "").withNodes(1))) {
            long epoch = awaitRecovered(cluster).epoch();
            GroupWithClient group = new GroupWithClient(cluster);
            try {
                restarts.run(group);
                // A fence would have closed the connection, also an idle one.
                group.write();
            } finally {
                group.session.abort();
            }
            assertThat(awaitRecovered(cluster).epoch()).as("no switch").isEqualTo(epoch);
            assertThat(cluster.api().events()).extracting(EventView::kind).doesNotContain("server-killed");
        }
        WorkDirectories.delete(workDir);
    }

    private static GroupView awaitRecovered(TestCluster cluster) {
        return cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has recovered",
                        TIMEOUT,
                        group -> ArbiterApi.isRecovered(group, cluster.spec().members()));
    }

    /** A group whose client writes during every wait, unless it is idle. An error of the client fails the wait. */
    private static final class GroupWithClient {
        private final TestCluster cluster;
        private final Host clientHost;
        private final DatabaseServer primary;
        private final DataClient.Session session;
        private boolean idle;
        private long lastId;

        GroupWithClient(TestCluster cluster) throws Exception {
            this.cluster = cluster;
            this.clientHost = cluster.topology().clientHost();
            this.primary = cluster.awaitPrimary(TIMEOUT);
            HostPort address = cluster.spec().layout() == Layout.VIRTUAL_IP
                    ? new HostPort(
                            TestTopology.VIRTUAL_IPS.get(0), primary.address().port())
                    : primary.address();
            // Shorter than the agent's absence, so that a write that waits for the next agent fails.
            int timeoutMillis = (int) START_DELAY.toMillis() / 2;
            DataClient client = cluster.servers().dataClient();
            this.session = clientHost.call(() -> client.connect(address, timeoutMillis, timeoutMillis));
            write();
        }

        void write() throws Exception {
            clientHost.call(() -> {
                session.write(++lastId);
                return lastId;
            });
        }

        void restartAgent(String name) throws Exception {
            stopAgent(name);
            startAgentLate(name);
        }

        void stopAgent(String name) {
            ChildProcess agent = cluster.agent(name);
            agent.terminate();
            await("the agent of " + name + " exits", () -> !agent.isAlive());
        }

        void startAgentLate(String name) throws Exception {
            long startNanos = System.nanoTime() + START_DELAY.toNanos();
            await("the next agent is due", () -> System.nanoTime() - startNanos > 0);
            cluster.agent(name).start();
            await("the group recovers", () -> {
                GroupView group = cluster.api().group(TestCluster.GROUP);
                return group != null
                        && ArbiterApi.isRecovered(group, cluster.spec().members());
            });
        }

        /** Waits until the log has recorded the beginning and the end of this many restart leases. */
        void awaitRestartLeasesEnded(int count) {
            await("the restart lease ends", () -> {
                List<EventView> changes = cluster.api().events().stream()
                        .filter(event -> event.kind().equals("restart-lease-changed"))
                        .toList();
                return changes.size() == 2 * count && changes.get(0).message().contains("has an ordinary lease");
            });
        }

        /** Any replica, if the engine has no sync replicas. */
        String syncReplica() {
            return awaitRecovered(cluster).members().stream()
                    .filter(member -> member.role().equals("replica"))
                    .max(Comparator.comparing(
                            (MemberView member) -> member.writes().ackRole().equals("sync")))
                    .orElseThrow()
                    .name();
        }

        void hactl(String command) throws Exception {
            assertThat(HactlRunner.capture(cluster, command, TestCluster.GROUP, "--reason", "a test")
                            .exitCode())
                    .isZero();
        }

        private void await(String description, Callable<Boolean> condition) {
            Polling.await(description, TIMEOUT)
                    .pollInterval(Duration.ofMillis(50))
                    .until(() -> {
                        if (!idle) {
                            write();
                        }
                        return condition.call();
                    });
        }
    }
}
