package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Injects node, cluster, disk, shard and site failures into two Elasticsearch clusters in two sites. The tests share
 * the clusters, which are slow to start. Each node has its own network namespace, which needs root.
 */
@Tag("faults")
class ElasticsearchFaultsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int WRITES = 100;

    /** No disk has this much free space, so every disk counts as full. */
    private static final String EXCEEDED_WATERMARKS = """
            {"transient": {"cluster.routing.allocation.disk.threshold_enabled": true,
              "cluster.routing.allocation.disk.watermark.low": "900000gb",
              "cluster.routing.allocation.disk.watermark.high": "800000gb",
              "cluster.routing.allocation.disk.watermark.flood_stage": "700000gb",
              "cluster.info.update.interval": "10s"}}
            """;

    private static final String DEFAULT_WATERMARKS = """
            {"transient": {"cluster.routing.allocation.disk.threshold_enabled": null,
              "cluster.routing.allocation.disk.watermark.low": null,
              "cluster.routing.allocation.disk.watermark.high": null,
              "cluster.routing.allocation.disk.watermark.flood_stage": null,
              "cluster.info.update.interval": null}}
            """;

    /** No node has this name, so the shard stays unassigned. */
    private static final String UNASSIGNABLE_SHARD = """
            {"settings": {"number_of_shards": 1, "number_of_replicas": 0, "index.routing.allocation.require._name": "nobody"}}
            """;

    private interface Step {
        void apply(ElasticsearchCluster cluster) throws IOException;
    }

    private long firstId = 1;

    @Test
    void faultsLeaveOneWritableClusterAndLoseNoWrites() throws IOException, SQLException {
        RootPrivileges.assumeNetworkNamespaces();
        Path workDir = WorkDirectories.create("ha-arbiter-es-faults-");
        System.out.println("ELASTICSEARCH: logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.ELASTICSEARCH,
                2,
                workDir,
                TestClusterSpec.Layout.SITES,
                3,
                "normal",
                "lossless",
                "");
        try (TestCluster cluster = TestCluster.open(spec)) {
            ElasticsearchCluster first = awaitRecovered(cluster);
            logProgress("the clusters are ready");

            verifyNodeFaultCausesNoFailover(cluster, first, "hung", ElasticsearchNode::freeze, ElasticsearchNode::thaw);
            awaitRecovered(cluster);

            verifyMissingShardIsReported(cluster, first);
            verifyFullDiskIsReported(cluster, first);
            ElasticsearchCluster second = awaitRecovered(cluster);
            assertThat(second).isNotEqualTo(first);

            verifySitePartition(cluster, second);
            assertThat(awaitRecovered(cluster)).isEqualTo(first);
            assertThat(cluster.servers().dataClient().summary(second))
                    .isEqualTo(cluster.servers().dataClient().summary(first));

            ElasticsearchNode elected = first.electedMaster();
            assertThat(verifyFailover(cluster, "the elected node hangs", c -> elected.freeze(), c -> elected.thaw()))
                    .isEqualTo(second);
            awaitRecovered(cluster);

            assertThat(verifyFailover(
                            cluster, "all nodes hang", ElasticsearchCluster::freeze, ElasticsearchCluster::thaw))
                    .isEqualTo(first);
            verifyNodeFaultCausesNoFailover(cluster, first, "dead", ElasticsearchNode::kill9, node -> {});
        }
        WorkDirectories.delete(workDir);
    }

    private interface NodeStep {
        void apply(ElasticsearchNode node) throws IOException;
    }

    /** Injects the fault into a node other than the elected master. */
    private void verifyNodeFaultCausesNoFailover(
            TestCluster testCluster, ElasticsearchCluster cluster, String state, NodeStep injectFault, NodeStep heal)
            throws IOException {
        long epoch = currentGroup(testCluster).epoch();
        ElasticsearchNode elected = cluster.electedMaster();
        ElasticsearchNode node =
                cluster.nodes().stream().filter(n -> n != elected).findFirst().orElseThrow();
        String message = "Node " + node.name() + " is " + state;
        try (WriteWorkload load = WriteWorkload.start(
                testCluster.dns().writeTarget(),
                behaviour(testCluster, testCluster.topology().clientHost("south")))) {
            load.awaitAcknowledged(3 * WRITES, TIMEOUT);
            long faultedAt = System.nanoTime();
            injectFault.apply(node);
            await(testCluster, message, group -> hasProblem(group, cluster, message));
            double reportedMillis = millisSince(faultedAt);
            await(testCluster, "removes it from DNS", group -> isDnsServed(group) && !dnsContains(group, node));
            double dnsRemovalMillis = millisSince(faultedAt);
            load.awaitAcknowledged(load.history().ids().size() + 3 * WRITES, TIMEOUT);
            double writesMillis = millisSince(faultedAt);
            heal.apply(node);
            if (node.isAlive()) {
                await(
                        testCluster,
                        "has the node in DNS again",
                        g -> !hasProblem(g, cluster, message) && isDnsServed(g) && dnsContains(g, node));
            }
            System.out.printf(
                    Locale.ROOT,
                    "ELASTICSEARCH: a node is %s: reported after %.0f ms, removed from DNS after %.0f ms, %d writes later after %.0f ms, longest write outage %.0f ms%n",
                    state,
                    reportedMillis,
                    dnsRemovalMillis,
                    3 * WRITES,
                    writesMillis,
                    load.history().between(faultedAt, System.nanoTime()).maxGapMillis());
            assertThat(currentGroup(testCluster).epoch()).as("no switch").isEqualTo(epoch);
            assertThat(load.findLostWrites(cluster))
                    .as("acknowledged writes lost")
                    .isEmpty();
        }
        logProgress("a node was " + state);
    }

    private void verifyMissingShardIsReported(TestCluster testCluster, ElasticsearchCluster cluster)
            throws IOException {
        long epoch = currentGroup(testCluster).epoch();
        request(cluster, "PUT", "/stray?wait_for_active_shards=0", UNASSIGNABLE_SHARD);
        GroupView view = await(testCluster, "reports the shard", g -> hasProblem(g, cluster, "shard 0 of stray"));
        System.out.println("ELASTICSEARCH: " + view.problems());
        assertThat(view.epoch()).as("no switch").isEqualTo(epoch);
        request(cluster, "DELETE", "/stray", "");
        await(testCluster, "no longer reports the shard", g -> !hasProblem(g, cluster, "shard"));
        logProgress("a shard was missing");
    }

    private void verifyFullDiskIsReported(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        long epoch = currentGroup(testCluster).epoch();
        WriteWorkload load = WriteWorkload.start(
                testCluster.dns().writeTarget(),
                behaviour(testCluster, testCluster.topology().clientHost("south")));
        try (load) {
            load.awaitAcknowledged(3 * WRITES, TIMEOUT);
            request(cluster, "PUT", "/_cluster/settings", EXCEEDED_WATERMARKS);
            GroupView view = await(
                    testCluster,
                    "reports the disk",
                    g -> hasProblem(g, cluster, "flood-stage", "the fullest disk is on node"));
            System.out.println("ELASTICSEARCH: " + view.problems());
            logProgress("a disk was full");
            assertThat(view.epoch()).as("no automatic switch").isEqualTo(epoch);
            CommandOutput promoted = hactl(
                    testCluster,
                    "promote",
                    TestCluster.GROUP,
                    otherCluster(testCluster, cluster).name(),
                    "--reason",
                    "a full disk",
                    "--yes");
            assertThat(promoted.exitCode()).as(promoted.combined()).isZero();
            load.awaitAcknowledged(load.history().ids().size() + 3 * WRITES, TIMEOUT);
            // A fenced cluster rejects other settings until it has become the backup.
            await(testCluster, "has free disk space again", g -> tryApplySettings(cluster, DEFAULT_WATERMARKS));
            await(testCluster, "no longer reports the disk", g -> !hasProblem(g, cluster, "flood-stage"));
        }
        checkHistory(testCluster, "a full disk", cluster, List.of(load));
    }

    private static CommandOutput hactl(TestCluster cluster, String... arguments) throws IOException {
        try {
            return HactlRunner.capture(cluster, arguments);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    private static ElasticsearchCluster otherCluster(TestCluster testCluster, ElasticsearchCluster cluster) {
        return testCluster.servers().group().servers().stream()
                .filter(c -> c != cluster)
                .map(ElasticsearchCluster.class::cast)
                .findFirst()
                .orElseThrow();
    }

    /** Clients keep writing to every node of both clusters, so that a split brain would be detected. */
    private ElasticsearchCluster verifyFailover(TestCluster cluster, String description, Step injectFault, Step heal)
            throws IOException {
        ElasticsearchCluster oldPrimary = (ElasticsearchCluster) cluster.awaitPrimary(TIMEOUT);
        WriteWorkload load = WriteWorkload.start(
                cluster.servers().anyMemberTarget(),
                behaviour(cluster, cluster.topology().clientHost("south")));
        try (load) {
            load.awaitAcknowledged(3 * WRITES, TIMEOUT);
            long faultedAt = System.nanoTime();
            injectFault.apply(oldPrimary);
            WriteHistory.Outage outage = load.awaitOutageEnd(faultedAt, oldPrimary.address(), TIMEOUT);
            heal.apply(oldPrimary);
            load.awaitAcknowledged(load.history().ids().size() + 5 * WRITES, TIMEOUT);
            System.out.printf(
                    Locale.ROOT,
                    "ELASTICSEARCH: %s: last write after %.0f ms, the next %.0f ms later, phases %s%n",
                    description,
                    outage.lastOldMillis(),
                    outage.durationMillis(),
                    cluster.api().phases(TestCluster.GROUP));
        }
        return checkHistory(cluster, description, oldPrimary, List.of(load));
    }

    private void verifySitePartition(TestCluster testCluster, ElasticsearchCluster cluster) throws IOException {
        testCluster.masters().transferLeadership("m3", TIMEOUT);
        String site = testCluster.servers().siteOf(cluster);
        String otherSite = site.equals("north") ? "south" : "north";
        List<VirtualNetwork.Node> siteNodes = testCluster.topology().siteHosts(site);
        List<VirtualNetwork.Node> otherNodes =
                new ArrayList<>(testCluster.topology().siteHosts(otherSite));
        otherNodes.addAll(testCluster.topology().siteHosts("west"));
        WriteWorkload outside = WriteWorkload.start(
                testCluster.dns().writeTarget(),
                behaviour(testCluster, testCluster.topology().clientHost(otherSite)));
        WriteWorkload inside = WriteWorkload.start(
                testCluster.servers().anyMemberTarget(),
                behaviour(testCluster, testCluster.topology().clientHost(site)));
        try (outside;
                inside) {
            outside.awaitAcknowledged(3 * WRITES, TIMEOUT);
            inside.awaitAcknowledged(3 * WRITES, TIMEOUT);
            long partitionedAt = System.nanoTime();
            testCluster.topology().network().partition(siteNodes, otherNodes);
            WriteHistory.Outage outage = outside.awaitOutageEnd(partitionedAt, cluster.address(), TIMEOUT);
            outside.awaitAcknowledged(outside.history().ids().size() + 5 * WRITES, TIMEOUT);
            System.out.printf(
                    Locale.ROOT,
                    "ELASTICSEARCH: site partition: outage %.0f ms, last write in the isolated site after %.0f ms, first write in the other site after %.0f ms%n",
                    outage.durationMillis(),
                    lastAckMillis(inside, partitionedAt),
                    outage.firstNewMillis());
            testCluster.topology().network().healAll();
            inside.awaitAcknowledged(inside.history().ids().size() + WRITES, TIMEOUT);
        }
        checkHistory(testCluster, "site partition", cluster, List.of(outside, inside));
    }

    private static double lastAckMillis(WriteWorkload load, long since) {
        List<WriteHistory.Acknowledgement> acks = load.history().acks();
        return (acks.getLast().ackedNanos() - since) / 1e6;
    }

    private ElasticsearchCluster checkHistory(
            TestCluster cluster, String description, ElasticsearchCluster oldPrimary, List<WriteWorkload> loads)
            throws IOException {
        ElasticsearchCluster newPrimary = (ElasticsearchCluster) cluster.awaitPrimary(TIMEOUT);
        assertThat(newPrimary).isNotEqualTo(oldPrimary);
        List<WriteHistory.Acknowledgement> acks =
                loads.stream().flatMap(load -> load.history().acks().stream()).toList();
        Set<Long> present = new HashSet<>(cluster.servers().dataClient().storedIds(newPrimary, 0));
        HistoryChecker.CheckResult result = HistoryChecker.check(
                List.of(oldPrimary.address(), newPrimary.address()), acks, List.of(), List.of(), present, true);
        assertThat(result.lost())
                .as("%s: acknowledged writes lost", description)
                .isEmpty();
        assertThat(result.splitBrainWrites()).as("%s: split brain", description).isEmpty();
        assertThat(cluster.api().switches(TestCluster.GROUP).get(0).safety().proof())
                .contains("lossless");
        logProgress(description + ": no lost writes and no split brain");
        return newPrimary;
    }

    /**
     * Waits until the group has recovered and returns the primary. Restarts nodes that an agent has killed, as a
     * service manager would.
     */
    private static ElasticsearchCluster awaitRecovered(TestCluster cluster) {
        await(cluster, "has recovered and has no problems", group -> {
            cluster.servers().group().servers().forEach(ElasticsearchFaultsIT::restartExitedNodes);
            return ArbiterApi.isRecovered(group, 2) && group.problems().isEmpty();
        });
        return (ElasticsearchCluster) cluster.awaitPrimary(TIMEOUT);
    }

    static void restartExitedNodes(DatabaseServer cluster) {
        for (ElasticsearchNode node : ((ElasticsearchCluster) cluster).nodes()) {
            try {
                node.start();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private static GroupView currentGroup(TestCluster cluster) {
        return await(cluster, "exists", group -> true);
    }

    private static GroupView await(TestCluster cluster, String description, Predicate<GroupView> condition) {
        return cluster.api().await(TestCluster.GROUP, description, TIMEOUT, condition);
    }

    private static boolean isDnsServed(GroupView group) {
        return group.dns().state().equals("current");
    }

    private static boolean dnsContains(GroupView group, ElasticsearchNode node) {
        return group.dns().desired().stream()
                .anyMatch(name -> name.addresses().contains(node.http().host()));
    }

    private static boolean hasProblem(GroupView group, ElasticsearchCluster cluster, String... fragments) {
        return group.members().stream()
                .filter(member -> member.name().equals(cluster.name()))
                .map(MemberView::problems)
                .anyMatch(problems -> problems.stream()
                        .anyMatch(problem -> List.of(fragments).stream().allMatch(problem.message()::contains)));
    }

    private WriteWorkload.Config behaviour(TestCluster cluster, Host host) {
        firstId += 1_000_000;
        return WriteWorkload.Config.of(4, WRITES)
                .withWarmServers(cluster.servers().addresses())
                .withFirstId(firstId)
                .withHost(host)
                .withClient(cluster.servers().dataClient());
    }

    private static void request(ElasticsearchCluster cluster, String method, String path, String body)
            throws IOException {
        ElasticsearchNode.Response response = cluster.electedMaster().request(method, path, body);
        assertThat(response.isSuccess()).as("%s %s: %s", method, path, response).isTrue();
    }

    private static boolean tryApplySettings(ElasticsearchCluster cluster, String settings) {
        try {
            return cluster.electedMaster()
                    .request("PUT", "/_cluster/settings", settings)
                    .isSuccess();
        } catch (IOException e) {
            // The caller retries.
            return false;
        }
    }

    private static double millisSince(long nanos) {
        return (System.nanoTime() - nanos) / 1e6;
    }

    private final long startNanos = System.nanoTime();

    private void logProgress(String description) {
        System.out.printf(Locale.ROOT, "ELASTICSEARCH: after %.1f s %s%n", millisSince(startNanos) / 1e3, description);
    }
}
