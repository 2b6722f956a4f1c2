package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Two real Elasticsearch clusters: a writable primary and a backup fed by a message stream. Each cluster handles its
 * own node failures. After the loss of the whole primary, or a switchover, the backup takes over without losing writes.
 */
@Tag("faults")
class ElasticsearchIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int WRITES = 100;

    /** The writes per second while nodes restart, which takes most of the CPU time. */
    private static final int STEADY_WRITES = 20;

    /** What an agent logs when it blocks its cluster's writes or kills its node. */
    private static final Pattern INTERVENTION =
            Pattern.compile("step: fence|fencing before the stop|killing the server");

    private static final int MEMBERS = 3;
    private static final String BACKUP_CLUSTER = "elasticsearch-2";
    private static final String PINNED_CLUSTER = "elasticsearch-3";
    private static final String TRAFFIC_CLASS = "marketing";

    private long firstId;

    @Test
    void clusterSurvivesNodeFailureAndFailsOverAsUnit() throws IOException, SQLException, InterruptedException {
        Path workDir = WorkDirectories.create("ha-arbiter-es-");
        System.out.println("ELASTICSEARCH: logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster =
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.ELASTICSEARCH, workDir, false)
                        .withOneMaster()
                        .withProfile("normal")
                        .withMembers(MEMBERS))) {
            awaitRecovered(cluster);
            GroupView adopted = currentGroup(cluster);
            ElasticsearchCluster first = (ElasticsearchCluster) cluster.database(adopted.primary());

            verifyPinnedTrafficClass(cluster);
            verifyHarmless(cluster, first, "a kill of the elected node", () -> killElectedNode(cluster, first));
            verifyHarmless(cluster, first, "a rolling restart", () -> restartAllNodes(cluster, first));
            verifyHarmless(cluster, first, "a slow restart of an agent", () -> restartActiveAgent(cluster, first));
            assertThat(currentGroup(cluster).epoch()).as("no switch").isEqualTo(adopted.epoch());

            FailoverRun.Result switchover =
                    FailoverRun.run(cluster, Fault.SWITCHOVER, FailoverRun.Client.DNS, WRITES, 1_000_000);
            System.out.println(switchover);
            assertLossless(switchover);

            awaitRecovered(cluster);
            FailoverRun.Result failover =
                    FailoverRun.run(cluster, Fault.KILL, FailoverRun.Client.DNS, WRITES, 2_000_000);
            System.out.println(failover);
            assertLossless(failover);
            assertThat(cluster.api().switches(TestCluster.GROUP).get(0).safety().proof())
                    .contains("lossless");

            DatabaseServer oldPrimary = cluster.database(failover.from());
            oldPrimary.restart();
            awaitRecovered(cluster);
            assertThat(cluster.servers().dataClient().summary(oldPrimary))
                    .isEqualTo(cluster.servers().dataClient().summary(cluster.database(failover.to())));
            assertThat(cluster.servers().dataClient().summary(cluster.database(PINNED_CLUSTER)))
                    .as("the traffic class's cluster received all writes across the switches")
                    .isEqualTo(cluster.servers().dataClient().summary(oldPrimary));
            verifyTrafficClassRemoval(cluster);
        }
        WorkDirectories.delete(workDir);
    }

    /** When its cluster hangs, the class falls back to the backup, never to the primary, and returns afterwards. */
    private static void verifyPinnedTrafficClass(TestCluster cluster) throws IOException, InterruptedException {
        CommandOutput result = HactlRunner.capture(
                cluster,
                "traffic-class",
                "set",
                TestCluster.GROUP,
                TRAFFIC_CLASS,
                "--pin",
                PINNED_CLUSTER,
                "--fallback",
                "replicas",
                "--reason",
                "its load must not hurt the orders");
        assertThat(result.exitCode()).as(result.err()).isZero();
        awaitAddresses(cluster, TRAFFIC_CLASS, PINNED_CLUSTER);
        awaitAddresses(cluster, TestCluster.GROUP + "-ro", BACKUP_CLUSTER);
        DatabaseServer pinned = cluster.database(PINNED_CLUSTER);
        pinned.freeze();
        awaitAddresses(cluster, TRAFFIC_CLASS, BACKUP_CLUSTER);
        assertThat(HactlRunner.capture(cluster, "why", TestCluster.GROUP).out())
                .contains("TRAFFIC_CLASS_UNHEALTHY", TRAFFIC_CLASS + " is pinned to " + PINNED_CLUSTER)
                .contains("fallen back to " + BACKUP_CLUSTER);
        pinned.thaw();
        awaitAddresses(cluster, TRAFFIC_CLASS, PINNED_CLUSTER);
        awaitRecovered(cluster);
    }

    private static void verifyTrafficClassRemoval(TestCluster cluster) throws IOException, InterruptedException {
        CommandOutput result = HactlRunner.capture(
                cluster, "traffic-class", "remove", TestCluster.GROUP, TRAFFIC_CLASS, "--reason", "the sale is over");
        assertThat(result.exitCode()).as(result.err()).isZero();
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has removed the class and its DNS name",
                        TIMEOUT,
                        group -> group.dns().state().equals("current")
                                && group.dns().desired().stream()
                                        .noneMatch(name -> name.name().equals(TRAFFIC_CLASS)));
        assertThat(addresses(cluster, TRAFFIC_CLASS)).isEmpty();
    }

    /** Waits until the DNS server resolves the name to exactly the nodes of this cluster. */
    private static void awaitAddresses(TestCluster testCluster, String name, String cluster) throws IOException {
        List<String> expected = ((ElasticsearchCluster) testCluster.database(cluster))
                .nodes().stream().map(node -> node.http().host()).sorted().toList();
        testCluster
                .api()
                .await(
                        TestCluster.GROUP,
                        "resolves " + name + " to " + expected,
                        TIMEOUT,
                        group -> group.dns().state().equals("current")
                                && group.dns().desired().stream()
                                        .anyMatch(entry -> entry.name().equals(name)
                                                && entry.addresses().equals(expected)));
        assertThat(addresses(testCluster, name)).containsExactlyInAnyOrderElementsOf(expected);
    }

    /** The addresses that the DNS server returns for a name. */
    private static List<String> addresses(TestCluster cluster, String name) throws IOException {
        return DnsQuery.query(cluster.dns().server().address(), name + "." + TestCluster.ZONE, "A");
    }

    /** Restarts nodes that an agent has killed, as a service manager would. */
    private static void awaitRecovered(TestCluster cluster) {
        cluster.api().await(TestCluster.GROUP, "has recovered", TIMEOUT, group -> {
            cluster.servers().group().servers().forEach(ElasticsearchFaultsIT::restartExitedNodes);
            return ArbiterApi.isRecovered(group, MEMBERS);
        });
    }

    private static GroupView currentGroup(TestCluster cluster) {
        return cluster.api().await(TestCluster.GROUP, "exists", TIMEOUT, group -> true);
    }

    private static void assertLossless(FailoverRun.Result result) {
        assertThat(result.lost()).as("acknowledged writes lost").isZero();
        assertThat(result.twoWritersMillis()).as("time with two writers").isZero();
        assertThat(result.to()).isNotEqualTo(result.from());
    }

    private interface Event {
        void run() throws IOException;
    }

    /** Runs an event under load. The agents must leave it to Elasticsearch. */
    private void verifyHarmless(TestCluster testCluster, ElasticsearchCluster cluster, String description, Event event)
            throws IOException {
        long epoch = currentGroup(testCluster).epoch();
        List<String> before = interventions(testCluster, cluster);
        firstId += 100_000;
        WriteWorkload load = WriteWorkload.start(
                testCluster.dns().writeTarget(),
                WriteWorkload.Config.of(4, STEADY_WRITES)
                        .withFirstId(firstId)
                        .withWarmServers(testCluster.servers().addresses())
                        .withClient(testCluster.servers().dataClient()));
        try (load) {
            load.awaitAcknowledged(3 * STEADY_WRITES, TIMEOUT);
            event.run();
            load.awaitAcknowledged(load.history().ids().size() + 3 * STEADY_WRITES, TIMEOUT);
        }
        System.out.println("ELASTICSEARCH: " + description + ": longest write outage "
                + Math.round(load.history().maxGapMillis()) + " ms, errors " + load.failures());
        assertThat(interventions(testCluster, cluster))
                .as("fences and kills in %s", description)
                .isEqualTo(before);
        assertThat(load.failures().keySet())
                .as("write blocks in %s", description)
                .noneMatch(error -> error.contains("no write index") || error.contains("FORBIDDEN"));
        assertThat(currentGroup(testCluster).epoch())
                .as("epoch after %s", description)
                .isEqualTo(epoch);
        assertThat(load.findLostWrites(cluster))
                .as("writes lost in %s", description)
                .isEmpty();
    }

    private static List<String> interventions(TestCluster testCluster, ElasticsearchCluster cluster)
            throws IOException {
        List<String> lines = new ArrayList<>();
        for (ElasticsearchNode node : cluster.nodes()) {
            Path log = testCluster.agents().configFile(node.name()).resolveSibling("log");
            Files.readAllLines(log).stream().filter(INTERVENTION.asPredicate()).forEach(lines::add);
        }
        return lines;
    }

    private static void killElectedNode(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        ElasticsearchNode elected = cluster.electedMaster();
        elected.kill9();
        testCluster
                .api()
                .await(
                        TestCluster.GROUP,
                        "reports the exited node, and removes it from DNS",
                        TIMEOUT,
                        group -> reportsDeadNode(group, cluster.name(), elected.name())
                                && group.dns().state().equals("current")
                                && group.dns().desired().stream()
                                        .noneMatch(name -> name.addresses()
                                                .contains(elected.http().host())));
        elected.restart();
        awaitAllNodes(testCluster, cluster);
    }

    /** Restarts each node together with its agent. The elected node goes first, which causes the most elections. */
    private static void restartAllNodes(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        List<ElasticsearchNode> remaining = new ArrayList<>(cluster.nodes());
        while (!remaining.isEmpty()) {
            ElasticsearchNode node = remaining.remove(Math.max(0, remaining.indexOf(cluster.electedMaster())));
            ChildProcess agent = testCluster.agent(node.name());
            node.terminate();
            agent.terminate();
            node.awaitExit(TIMEOUT);
            agent.awaitExit(TIMEOUT);
            agent.start();
            node.start();
            // For about a second, the other nodes and the masters still count the stopped node as healthy.
            Polling.await(node + " responds", TIMEOUT)
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .until(() -> node.request("GET", "/_cluster/health", "").isSuccess());
            awaitAllNodes(testCluster, cluster);
        }
    }

    /** Starts the elected node's agent again only after the masters have missed it. */
    private static void restartActiveAgent(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        String node = cluster.electedMaster().name();
        Path log = testCluster.agents().configFile(node).resolveSibling("log");
        int logged = Files.readString(log).length();
        ChildProcess agent = testCluster.agent(node);
        agent.terminate();
        agent.awaitExit(TIMEOUT);
        assertThat(Files.readString(log).substring(logged)).doesNotContain("server process exited");
        testCluster
                .api()
                .await(
                        TestCluster.GROUP,
                        "misses the elected node's agent",
                        TIMEOUT,
                        group ->
                                problems(group, cluster.name()).anyMatch(p -> p.code() == ProblemCode.NO_ELECTED_NODE));
        agent.start();
        awaitAllNodes(testCluster, cluster);
    }

    /** Waits for what docs/how-to/patch-hosts.md requires before the next node is stopped. */
    private static void awaitAllNodes(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        cluster.awaitReady(TIMEOUT);
        cluster.awaitGreen(TIMEOUT);
        Set<ProblemCode> missing =
                Set.of(ProblemCode.NO_ELECTED_NODE, ProblemCode.AGENT_UNREACHABLE, ProblemCode.CLUSTER_NODE_UNHEALTHY);
        testCluster
                .api()
                .await(
                        TestCluster.GROUP,
                        "has all nodes and agents of " + cluster.name(),
                        TIMEOUT,
                        group -> problems(group, cluster.name()).noneMatch(p -> missing.contains(p.code())));
        awaitAddresses(testCluster, TestCluster.GROUP + "-rw", cluster.name());
    }

    private static boolean reportsDeadNode(GroupView group, String member, String node) {
        return problems(group, member)
                .anyMatch(p -> p.code() == ProblemCode.CLUSTER_NODE_UNHEALTHY
                        && p.message().contains(node + " is dead"));
    }

    private static Stream<Problem> problems(GroupView group, String member) {
        return group.members().stream()
                .filter(m -> m.name().equals(member))
                .map(MemberView::problems)
                .flatMap(List::stream);
    }
}
