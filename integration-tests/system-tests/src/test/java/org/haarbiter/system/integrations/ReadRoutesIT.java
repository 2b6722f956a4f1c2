package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.TestCluster.GROUP;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.SocketException;
import java.net.URI;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.api.TrafficClassSpec;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The read name, a traffic class and the health checks offer no SQL replica that does not have its data. */
@Tag("routing")
class ReadRoutesIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** Longer than the delay between two members' returns to the DNS records. */
    private static final Duration WATCH = Duration.ofSeconds(7);

    private static final String TRAFFIC_CLASS = "reports";

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB"})
    void replicaIsOfferedOnlyWithItsData(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-read-routes-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, false)
                .withOneMaster()
                .withMembers(3)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE);
        try (TestCluster cluster = TestCluster.open(spec)) {
            List<MemberView> members = cluster.recover(TIMEOUT).members();
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            SqlServer replica = members.stream()
                    .filter(member -> !member.name().equals(primary.name()))
                    .map(member -> cluster.server(member.name()))
                    .findFirst()
                    .orElseThrow();
            cluster.api()
                    .command(new AdminCommand.SetTrafficClass(
                            GROUP, new TrafficClassSpec(TRAFFIC_CLASS, "replicas", List.of(), ""), "test", "test"));
            awaitRoutes(cluster, replica, 3);

            emptyWithBacklog(cluster, primary, replica);
            rebuilding(cluster, replica);
        }
        WorkDirectories.delete(workDir);
    }

    private static void emptyWithBacklog(TestCluster cluster, SqlServer primary, SqlServer replica) throws Exception {
        // Without an agent, the empty server does not replicate before its table is locked.
        cluster.agent(replica.name()).terminate();
        cluster.agent(replica.name()).awaitExit(TIMEOUT);
        replica.startEmpty();
        replica.awaitReady(TIMEOUT);
        awaitRoutes(cluster, replica, 0);
        primary.executeAsRoot("SET sql_log_bin=1", "INSERT INTO app.writes VALUES (1)");
        try (Connection lock = replica.connectAsRoot();
                Statement statement = lock.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            cluster.agent(replica.name()).start();
            awaitMember(
                    cluster,
                    replica,
                    "has a backlog",
                    member -> Objects.requireNonNullElse(member.replication().transactionsToApply(), 0L) > 0);
            assertNotOffered(cluster, replica);
            cluster.agents().restart(replica.name(), List.of());
            Polling.await("the new agent has probed", TIMEOUT).until(() -> passes(cluster, replica, "/health"));
            assertNotOffered(cluster, replica);
            assertThat(replica.queryAsRoot("SELECT COUNT(*) FROM app.writes")).isEqualTo("0");
        }
        awaitRoutes(cluster, replica, 3);
    }

    private static void rebuilding(TestCluster cluster, SqlServer replica) {
        hactl(cluster, "fence", GROUP, replica.name(), "--reason=test");
        awaitRoutes(cluster, replica, 0);
        hactl(cluster, "rebuild", GROUP, replica.name(), "--reason=test", "--yes", "--no-wait");
        hactl(cluster, "unfence", GROUP, replica.name(), "--reason=test");
        awaitRoutesWithData(cluster, replica);
    }

    /** Retries until the masters have observed the effect of the previous command. */
    private static void hactl(TestCluster cluster, String... arguments) {
        Polling.await("hactl " + List.of(arguments) + " succeeds", TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> HactlRunner.capture(cluster, arguments), result -> result.exitCode() == 0);
    }

    private static void awaitRoutesWithData(TestCluster cluster, SqlServer replica) {
        Polling.await("all routes offer the rebuilt replica", TIMEOUT).until(() -> {
            List<String> routes = routesTo(cluster, replica);
            if (!routes.isEmpty()) {
                assertThat(replica.queryAsRoot("SELECT COUNT(*) FROM app.writes"))
                        .as("the rows behind %s", routes)
                        .isEqualTo("1");
            }
            return routes.size() == 3;
        });
    }

    private static void awaitMember(
            TestCluster cluster, SqlServer replica, String description, Predicate<MemberView> condition) {
        cluster.api()
                .await(
                        GROUP,
                        replica.name() + " " + description,
                        TIMEOUT,
                        group -> group.members().stream()
                                .anyMatch(member -> member.name().equals(replica.name()) && condition.test(member)));
    }

    private static void assertNotOffered(TestCluster cluster, SqlServer replica) {
        long endNanos = System.nanoTime() + WATCH.toNanos();
        Polling.await("the routes have been watched", TIMEOUT).until(() -> {
            assertThat(routesTo(cluster, replica)).isEmpty();
            return System.nanoTime() - endNanos > 0;
        });
    }

    private static void awaitRoutes(TestCluster cluster, SqlServer replica, int count) {
        Polling.await(count + " routes offer the replica", TIMEOUT)
                .until(() -> routesTo(cluster, replica), routes -> routes.size() == count);
    }

    private static List<String> routesTo(TestCluster cluster, SqlServer replica) throws IOException {
        List<String> routes = new ArrayList<>();
        for (String name : List.of(cluster.dns().readName(), TRAFFIC_CLASS + "." + TestCluster.ZONE + ".")) {
            if (DnsQuery.query(cluster.dns().server().address(), name, "A")
                    .contains(replica.address().host())) {
                routes.add(name);
            }
        }
        if (passes(cluster, replica, "/replica")) {
            routes.add("/replica");
        }
        return routes;
    }

    private static boolean passes(TestCluster cluster, SqlServer server, String path) throws IOException {
        var connection =
                (HttpURLConnection) URI.create("http://" + cluster.agents().healthAddress(server) + path)
                        .toURL()
                        .openConnection();
        try {
            return connection.getResponseCode() == HttpURLConnection.HTTP_OK;
        } catch (SocketException e) {
            // The agent is not running.
            return false;
        } finally {
            connection.disconnect();
        }
    }
}
