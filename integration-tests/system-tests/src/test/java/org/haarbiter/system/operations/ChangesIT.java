package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Undoes changes and freezes them with hactl, on a MariaDB group under load with three masters and BIND. */
@Tag("operations")
class ChangesIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String GROUP = TestCluster.GROUP;
    private static final String REASON = "--reason=a test";

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("changes");

    private static TestCluster cluster;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                3,
                RESOURCES.workDir(),
                false,
                3,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                "")));
    }

    @Test
    void changesAreUndoneAfterARestartAndAFreezeAllowsFailover() throws Exception {
        String first = cluster.recover(TIMEOUT).primary();
        WriteWorkload load = RESOURCES.add(WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(2, 20)
                        .withWarmServers(cluster.servers().addresses())
                        .withHost(cluster.topology().clientHost())
                        .withClient(cluster.servers().dataClient())));
        load.awaitAcknowledged(20, TIMEOUT);

        hactl(0, "switchover", GROUP, REASON);
        cluster.recover(TIMEOUT);
        assertThat(hactl(0, "undo", "1", "--yes", REASON)).contains(first + " is writable");
        cluster.recover(TIMEOUT);
        hactl(0, "traffic-class", "set", GROUP, "batch", "--follow", "primary", REASON);
        hactl(0, "traffic-class", "set", GROUP, "batch", "--follow", "replicas", REASON);
        awaitBatchAddresses(addresses -> addresses.size() == 2);
        hactl(0, "mark", "shop-2.4", REASON);
        hactl(0, "freeze", "--for", "1h", "--reason=the sale");

        String history = get(cluster.masters().awaitLeader(TIMEOUT), "/v1/changes");
        assertThat(history).contains("shop-2.4", "follows the replicas");
        for (String master : cluster.masters().names()) {
            cluster.master(master).kill9();
            cluster.master(master).awaitExit(TIMEOUT);
            cluster.master(master).start();
            Polling.await(master + " has the history and the freeze after a restart", TIMEOUT)
                    .ignoreExceptionsInstanceOf(IOException.class)
                    .until(() -> get(master, "/v1/changes?local=true").equals(history)
                            && get(master, "/metrics").contains("ha_changes_frozen 1"));
        }
        cluster.recover(TIMEOUT);

        assertThat(hactl(1, "switchover", GROUP, REASON)).contains("frozen", "the sale");
        assertThat(hactl(1, "undo", "3", "--yes", REASON)).contains("superseded by change 4");
        hactl(0, "undo", "4", "--yes", REASON);
        awaitBatchAddresses(List.of(cluster.database(first).address().host())::equals);

        cluster.database(first).kill9();
        cluster.api()
                .await(
                        GROUP,
                        "fails over during the freeze",
                        TIMEOUT,
                        group -> !group.primary().equals(first));
        load.awaitAcknowledged(load.history().ids().size() + 20, TIMEOUT);
        load.close();
        DatabaseServer last = cluster.awaitPrimary(TIMEOUT);
        assertThat(cluster.topology().clientHost().call(() -> load.findLostWrites(last)))
                .as("acknowledged writes lost")
                .isEmpty();
        assertThat(hactl(1, "undo", "2", "--yes", REASON)).contains("has switched since");

        hactl(0, "freeze", "--for", "1s", "--reason=the sale ends");
        Polling.await("the freeze expires", TIMEOUT)
                .until(() -> get(cluster.masters().awaitLeader(TIMEOUT), "/v1/changes")
                        .contains("expired"));
        assertThat(hactl(0, "changes")).contains("unfreeze by arbiter");
    }

    private static void awaitBatchAddresses(Predicate<List<String>> expected) {
        Polling.await("DNS has the records of the traffic class", TIMEOUT)
                .until(
                        () -> DnsQuery.query(cluster.dns().server().address(), "batch." + TestCluster.ZONE, "A"),
                        expected);
    }

    private static String get(String master, String path) throws IOException {
        URI uri = URI.create("http://" + cluster.masters().adminAddress(master) + path);
        try (InputStream body = uri.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
            return new String(body.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static String hactl(int exitCode, String... arguments) throws Exception {
        CommandOutput result = HactlRunner.captureAs("olivia", cluster, arguments);
        System.out.println("$ hactl " + String.join(" ", arguments) + "\n" + result.combined());
        assertThat(result.exitCode()).as(result.combined()).isEqualTo(exitCode);
        return result.combined();
    }
}
