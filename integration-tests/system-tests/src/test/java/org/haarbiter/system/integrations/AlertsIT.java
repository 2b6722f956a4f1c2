package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Counts the pages that conf/prometheus sends for real faults, at the shipped intervals. A MariaDB and a Redis group
 * each have two members in the north and one in the south. The faults add up, so a late page of one test fails a later
 * one.
 */
@Tag("operations")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AlertsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final String CACHE = "cache";
    private static final String SOUTHERN_MEMBER = "mariadb-3";
    private static final String PAGER = "/sms";
    private static final List<String> OUTAGES =
            List.of("ArbiterGroupWithoutPrimary " + CACHE, "ArbiterGroupWithoutPrimary " + TestCluster.GROUP);

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("alerts");

    private static TestCluster cluster;
    private static PrometheusFixture prometheus;
    private static List<? extends DatabaseServer> cacheServers;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, RESOURCES.workDir(), false)
                        .withMembers(3)
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)
                        .withEmbeddedDns()));
        cacheServers = cluster.addGroup(CACHE, 1, TestClusterSpec.Engine.REDIS).servers();
        cluster.recover(TIMEOUT);
        cluster.api().awaitSteady(CACHE, TIMEOUT);
        prometheus = RESOURCES.add(new PrometheusFixture(cluster));
        prometheus.start();
    }

    @Test
    @Order(1)
    void prometheusDiscoversEveryProcessAndEvaluatesEveryRule() {
        prometheus.awaitValue("sum(up{job='ha-master'})", up -> up == 3);
        prometheus.awaitValue("sum(up{job='ha-agent'})", up -> up == 6);
        prometheus.awaitValue("count(up)", targets -> targets == 9);
        prometheus.awaitValue("max(ha_group_candidates)", candidates -> candidates == 2);
        prometheus.awaitValue("max(ha_group_failover_estimate_seconds)", seconds -> seconds < 1);
        prometheus.awaitValue(
                "max(ha_lease_remaining_seconds)",
                seconds -> seconds > 0 && seconds * 1_000 <= TestClusterSpec.LONG_LEASE_MILLIS);
        prometheus.awaitHealthyRules();
        awaitWritesWithoutPage();
    }

    @Test
    @Order(2)
    void lostLeaderAndSwitchoverPageNobody() throws Exception {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        cluster.master(leader).kill9();
        cluster.master(leader).awaitExit(TIMEOUT);
        prometheus.awaitValue("sum(up{job='ha-master'}) * sum(ha_master_leader)", value -> value == 2);

        assertThat(hactl("promote", TestCluster.GROUP, SOUTHERN_MEMBER, "--reason", "test"))
                .contains("all DNS servers are updated, apart from the unreachable");

        prometheus.awaitValue("sum(ha_problems{code='DNS_SERVER_UNREACHABLE'})", servers -> servers == 1);
        prometheus.awaitValue(
                "sum(ha_server_serves_writes{member='" + SOUTHERN_MEMBER + "'})", serving -> serving == 1);
        awaitWritesWithoutPage();
    }

    @Test
    @Order(3)
    void powerOffAndBootOfThePrimaryPageNobody() throws Exception {
        DatabaseServer primary = cluster.database(SOUTHERN_MEMBER);

        silence(primary);
        prometheus.awaitValue("sum(up{job='ha-agent'})", up -> up == 5);
        awaitWritesWithoutPage();

        kill(primary);
        primary.restart();
        cluster.agent(primary.name()).start();
        cluster.recover(TIMEOUT);
        prometheus.awaitNotification("/chat", "ArbiterGroupSwitched " + TestCluster.GROUP);
        awaitWritesWithoutPage();
    }

    @Test
    @Order(4)
    void lostSiteIsOneNotificationAndItsOutagesAreOnePage() throws Exception {
        hactl("pause", "--fleet", "--reason", "no group may recover");
        List<DatabaseServer> north = new ArrayList<>(cacheServers.subList(0, 2));
        north.addAll(cluster.servers().group().servers().subList(0, 2));

        long startNanos = System.nanoTime();
        north.forEach(AlertsIT::silence);
        prometheus.awaitNotification(PAGER, OUTAGES.get(0));
        System.out.println("paged after "
                + Duration.ofNanos(System.nanoTime() - startNanos).toMillis() + " ms");

        prometheus.awaitInhibited("ArbiterMemberDown");
        prometheus.awaitInhibited("ArbiterAgentDown");
        assertThat(prometheus.notifications(PAGER)).containsExactly(OUTAGES);
        assertThat(prometheus.notifications("/mail"))
                .containsOnlyOnce(List.of("ArbiterSiteDown north"))
                .noneMatch(alerts -> alerts.contains("ArbiterMemberDown " + CACHE));
        for (DatabaseServer server : north) {
            kill(server);
        }
    }

    @Test
    @Order(5)
    void lostQuorumPagesAndOutagesStayKnown() {
        cluster.master(cluster.masters().awaitLeader(TIMEOUT)).kill9();

        prometheus.awaitNotification(PAGER, "ArbiterNoLeader");

        assertThat(prometheus.notifications(PAGER)).hasSize(2);
        assertThat(prometheus.notifications(PAGER).get(1)).containsAll(OUTAGES);
    }

    /** Waits until Prometheus sees that both groups write and no page is pending. */
    private static void awaitWritesWithoutPage() {
        prometheus.awaitValue("sum(ha_group_writable) + sum(ha_server_serves_writes)", writable -> writable == 4);
        prometheus.awaitValue("count(ALERTS{severity='critical'})", Double::isNaN);
        assertThat(prometheus.notifications(PAGER)).isEmpty();
    }

    /** As after a power-off, the host's connections stay open, and its scrapes time out. */
    private static void silence(DatabaseServer server) {
        cluster.agent(server.name()).freeze();
        server.freeze();
    }

    private static void kill(DatabaseServer server) throws IOException {
        cluster.agent(server.name()).kill9();
        server.kill9();
        cluster.agent(server.name()).awaitExit(TIMEOUT);
        server.awaitExit(TIMEOUT);
    }

    private static String hactl(String... arguments) throws Exception {
        CommandOutput result = HactlRunner.capture(cluster, arguments);
        assertThat(result.exitCode()).as(result.combined()).isZero();
        return result.out();
    }
}
