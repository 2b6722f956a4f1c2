package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests embedded DNS and HAProxy against a MariaDB group during a
 * failover and a quorum loss. The tests share the cluster and run in order.
 */
@Tag("routing")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class IntegrationsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MEMBERS = 3;
    private static final Pattern LEADER_LAST_SEEN = Pattern.compile("leader-last-seen-millis=(\\d+)");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("integrations");

    private static TestCluster cluster;
    private static HaproxyFixture haproxy;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, RESOURCES.workDir(), false)
                        .withMembers(MEMBERS)
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)
                        .withEmbeddedDns()));
        cluster.recover(TIMEOUT);
        haproxy = RESOURCES.add(new HaproxyFixture(cluster));

        // Both return the first primary before the failover, so that the tests after it show a change.
        RESOURCES.add(GuideResolvers.startResolver(cluster));
        awaitPrimaryAt(GuideResolvers.resolverAddress(cluster), cluster.dns().writeName());
        if (ServerBinaries.consul().isPresent()) {
            RESOURCES.add(
                    GuideResolvers.startConsul(cluster, ServerBinaries.consul().orElseThrow()));
            awaitPrimaryAt(GuideResolvers.CONSUL, "primary.orders.service.consul");
        }
    }

    private static void awaitPrimaryAt(HostPort resolver, String name) {
        String primary = cluster.awaitSteady(TIMEOUT).address().host();
        await(
                name + " to resolve to " + primary,
                () -> DnsQuery.query(resolver, name, "A").equals(List.of(primary)));
    }

    @Test
    @Order(5)
    void delegatedZoneFollowsTheFailover() {
        awaitPrimaryAt(GuideResolvers.resolverAddress(cluster), cluster.dns().writeName());
    }

    @Test
    @Order(5)
    void consulFollowsTheFailover() {
        Assumptions.assumeTrue(ServerBinaries.consul().isPresent(), "needs micromamba, to install Consul");
        awaitPrimaryAt(GuideResolvers.CONSUL, "primary.orders.service.consul");
        String primary = cluster.awaitSteady(TIMEOUT).address().host();
        await("the replica tag to resolve to replicas only", () -> {
            List<String> replicas = DnsQuery.query(GuideResolvers.CONSUL, "replica.orders.service.consul", "A");
            return !replicas.isEmpty() && !replicas.contains(primary);
        });
    }

    @Test
    @Order(2)
    void haproxySendsReadsToReplicasThatDoNotLag() throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        List<String> replicas = cluster.servers().sqlGroup().servers().stream()
                .<String>map(SqlServer::name)
                .filter(name -> !name.equals(primary.name()))
                .toList();
        haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, List.of(primary.name()));
        haproxy.awaitUp(HaproxyFixture.READ_BACKEND, replicas);
        assertThat(HaproxyFixture.serverId(haproxy.readFrontend))
                .isNotEqualTo(HaproxyFixture.serverId(haproxy.writeFrontend))
                .isPositive();

        try (Connection root = cluster.server(replicas.get(0)).connectAsRoot();
                Statement statement = root.createStatement();
                WriteWorkload load = WriteWorkload.start(
                        new WriteWorkload.AnyMember(List.of(primary.address())), WriteWorkload.Config.of(1, 50))) {
            // The lock blocks the replica's applier thread.
            statement.execute("LOCK TABLES app.writes READ");
            load.awaitAcknowledged(1, TIMEOUT);
            haproxy.awaitUp(HaproxyFixture.READ_BACKEND, replicas.subList(1, replicas.size()));
            statement.execute("UNLOCK TABLES");
            haproxy.awaitUp(HaproxyFixture.READ_BACKEND, replicas);
        }
    }

    @Test
    @Order(3)
    void haproxyKeepsPrimaryWhileItsAgentRestarts() throws Exception {
        List<String> primary = List.of(cluster.awaitSteady(TIMEOUT).name());
        ChildProcess agent = cluster.agent(primary.get(0));
        haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, primary);
        try (Connection session = HaproxyFixture.connect(haproxy.writeFrontend)) {
            long serverId = HaproxyFixture.serverId(session);
            agent.terminate();
            agent.awaitExit(TIMEOUT);
            long startNanos = System.nanoTime() + Duration.ofSeconds(10).toNanos();
            haproxy.awaitUp(HaproxyFixture.AGENTS_BACKEND, List.of());
            while (System.nanoTime() - startNanos < 0) {
                assertThat(HaproxyFixture.serverId(haproxy.writeFrontend)).isEqualTo(serverId);
                Thread.sleep(100);
            }
            agent.start();
            haproxy.awaitUp(HaproxyFixture.AGENTS_BACKEND, primary);
            assertThat(HaproxyFixture.serverId(session)).isEqualTo(serverId);
        }
        cluster.recover(TIMEOUT);
    }

    @Test
    @Order(3)
    void haproxyFollowsSwitchoverAndClosesSessionsOfLostHost() throws Exception {
        SqlServer first = cluster.awaitSteady(TIMEOUT);
        haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, List.of(first.name()));
        AtomicBoolean stop = new AtomicBoolean();
        FutureTask<Long> polls = new FutureTask<>(() -> haproxy.pollWriteBackend(stop));
        new Thread(polls, "poll-haproxy").start();
        try {
            cluster.switchOver("", "a test");
            cluster.recover(TIMEOUT);
            SqlServer lost = cluster.awaitSteady(TIMEOUT);
            assertThat(lost).isNotSameAs(first);
            haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, List.of(lost.name()));
            try (Connection session = HaproxyFixture.connect(haproxy.writeFrontend)) {
                // Like a lost host, these processes neither respond nor close a connection.
                cluster.agent(lost.name()).freeze();
                lost.freeze();
                assertThatThrownBy(() -> HaproxyFixture.serverId(session))
                        .rootCause()
                        .isNotInstanceOf(SocketTimeoutException.class);
                String successor = cluster.awaitSteady(TIMEOUT).name();
                assertThat(successor).isNotEqualTo(lost.name());
                haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, List.of(successor));
            } finally {
                lost.thaw();
                cluster.agent(lost.name()).thaw();
            }
            cluster.recover(TIMEOUT);
        } finally {
            stop.set(true);
        }
        assertThat(polls.get()).as("polls of HAProxy's write backend").isPositive();
    }

    @Test
    @Order(4)
    void dnsAndHaproxyFollowOneFailover() throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        FutureTask<Long> polls = new FutureTask<>(() -> haproxy.pollWriteBackend(stop));
        WriteWorkload proxied = WriteWorkload.start(
                new WriteWorkload.AnyMember(List.of(haproxy.writeFrontend)),
                WriteWorkload.Config.of(2, 100).withFirstId(FailoverRun.IDS_PER_RUN));
        FailoverRun.Result result;
        try (proxied) {
            proxied.awaitAcknowledged(1, TIMEOUT);
            new Thread(polls, "poll-haproxy").start();
            result = FailoverRun.run(cluster, Fault.KILL, FailoverRun.Client.DNS, 200, 2 * FailoverRun.IDS_PER_RUN);
            System.out.println(result);
            haproxy.awaitUp(HaproxyFixture.WRITE_BACKEND, List.of(result.to()));
            proxied.awaitAcknowledged(proxied.history().ids().size() + 10, TIMEOUT);
        } finally {
            stop.set(true);
        }
        SqlServer primary = cluster.server(result.to());
        assertThat(result.lost()).as("acknowledged writes lost").isZero();
        assertThat(result.twoWritersMillis()).as("time with two writers").isZero();
        assertThat(proxied.findLostWrites(primary))
                .as("writes through HAProxy that were lost")
                .isEmpty();
        assertThat(polls.get()).as("polls of HAProxy's write backend").isGreaterThan(20);
        awaitOnAllServers(
                cluster, cluster.dns().writeName(), "A", primary.address().host());
    }

    @Test
    @Order(5)
    void everyDnsServerServesManualRecord() throws Exception {
        CommandOutput result = HactlRunner.capture(
                cluster, "dns", "set", "mail", "A", "10.0.0.9", "--reason", "mail relay", "--ttl", "30");
        assertThat(result.exitCode()).as(result.combined()).isZero();
        awaitOnAllServers(cluster, "mail." + TestCluster.ZONE, "A", "10.0.0.9");
        assertThat(HactlRunner.capture(cluster, "dns", "set", "orders-rw", "MX", "10 x", "--reason", "no")
                        .combined())
                .contains("type: 'MX' (must be one of");
        awaitNoDifference(cluster);
        assertThat(HactlRunner.capture(cluster, "dns").out())
                .contains("managed by embedded ")
                .contains("mail")
                .contains("static");
    }

    /**
     * Clients on this machine are in the south region. The masters verify the default answer.
     */
    @Test
    @Order(1)
    void readersAreSentToNearestSite() {
        String primary = cluster.awaitSteady(TIMEOUT).address().host();
        await("the read name to resolve to the southern replica, or to all replicas if there is none", () -> {
            List<String> replicas = cluster.servers().group().servers().stream()
                    .map(server -> server.address().host())
                    .filter(host -> !host.equals(primary))
                    .sorted()
                    .toList();
            List<String> south = cluster.servers().group().servers().stream()
                    .filter(server -> cluster.servers().siteOf(server).equals("south"))
                    .map(server -> server.address().host())
                    .filter(replicas::contains)
                    .toList();
            List<String> localAnswer = sorted(DnsQuery.query(
                    cluster.dns().embeddedServers().get(0), cluster.dns().readName(), "A"));
            return localAnswer.equals(south.isEmpty() ? replicas : south);
        });
        awaitNoDifference(cluster);
    }

    private static void awaitNoDifference(TestCluster cluster) {
        await("every DNS server to be verified", () -> {
            CommandOutput diff = diff(cluster);
            return diff.exitCode() == 0 && diff.out().contains("no difference");
        });
    }

    private static CommandOutput diff(TestCluster cluster) throws IOException {
        try {
            return HactlRunner.capture(cluster, "dns", "diff");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    @Test
    @Order(6)
    void onlyHealthyEndpointsArePublished() throws Exception {
        int port = FreeEndpoint.at(shopAddress(1)).port();
        TreeMap<String, HttpServer> servers = new TreeMap<>();
        try {
            for (int i = 1; i <= 3; i++) {
                servers.put(shopAddress(i), serve(shopAddress(i), port));
            }
            Path file = Files.writeString(cluster.spec().workDir().resolve("shop.yaml"), """
                    min-healthy: 1
                    check: {kind: http, port: %d, path: /up, expected-body: ok, interval-millis: 300, rise: 2, fall: 2}
                    endpoints: {a: {address: %s}, b: {address: %s, weight: 2}, c: {address: %s}}
                    """.formatted(
                            port, shopAddress(1), shopAddress(2), shopAddress(3)));
            assertHactlPrints(
                    cluster, "set", "endpoint", "set", "shop", "--file", file.toString(), "--reason", "shop frontend");
            String name = "shop." + TestCluster.ZONE;
            awaitOnAllServers(cluster, name, "A", shopAddress(1), shopAddress(2), shopAddress(3));
            Objects.requireNonNull(servers.get(shopAddress(2))).stop(0);
            awaitOnAllServers(cluster, name, "A", shopAddress(1), shopAddress(3));
            assertHactlPrints(
                    cluster,
                    "a is drained; 'shop' resolves to ",
                    "endpoint",
                    "drain",
                    "shop",
                    "a",
                    "--reason",
                    "new kernel");
            awaitOnAllServers(cluster, name, "A", shopAddress(3));
            Objects.requireNonNull(servers.get(shopAddress(3))).stop(0);
            awaitEndpointOutput(cluster, "Clients are still sent to it");
            awaitOnAllServers(cluster, name, "A", shopAddress(3));
            servers.put(shopAddress(2), serve(shopAddress(2), port));
            awaitOnAllServers(cluster, name, "A", shopAddress(2));
            assertHactlPrints(
                    cluster,
                    "a is controlled by health checks again",
                    "endpoint",
                    "undrain",
                    "shop",
                    "a",
                    "--reason",
                    "done");
            awaitOnAllServers(cluster, name, "A", shopAddress(1), shopAddress(2));
            assertThat(HactlRunner.capture(cluster, "log", "shop").out())
                    .contains("b is unhealthy", "clients are no longer sent to it", "new kernel");
            assertThat(HactlRunner.capture(cluster, "dns", "set", "shop", "A", "10.0.0.9", "--reason", "no")
                            .combined())
                    .contains("the name 'shop' is used by group 'shop'");

            assertHactlPrints(cluster, "removed", "endpoint", "remove", "shop", "--reason", "closed");
            awaitOnAllServers(cluster, name, "A");
            awaitOnAllServers(cluster, "_ha-epoch." + name, "TXT");
        } finally {
            servers.values().forEach(server -> server.stop(0));
        }
    }

    private static String shopAddress(int number) {
        return "127.78.4." + number;
    }

    private static HttpServer serve(String host, int port) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(host, port), 50);
        server.createContext("/up", exchange -> {
            exchange.sendResponseHeaders(200, 2);
            exchange.getResponseBody().write("ok".getBytes(StandardCharsets.US_ASCII));
            exchange.close();
        });
        server.start();
        return server;
    }

    private static void assertHactlPrints(TestCluster cluster, String expected, String... command) throws Exception {
        CommandOutput result = HactlRunner.capture(cluster, command);
        assertThat(result.exitCode()).as(result.combined()).isZero();
        assertThat(result.combined()).contains(expected);
    }

    private static void awaitEndpointOutput(TestCluster cluster, String... fragments) {
        await("hactl endpoint show shop to print " + List.of(fragments), () -> {
            try {
                String output =
                        HactlRunner.capture(cluster, "endpoint", "show", "shop").out();
                return List.of(fragments).stream().allMatch(output::contains);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IOException("interrupted", e);
            }
        });
    }

    private static List<String> sorted(List<String> values) {
        return values.stream().sorted().toList();
    }

    @Test
    @Order(7)
    void lastMasterServesDnsWithoutQuorum() throws Exception {
        String primary = cluster.awaitPrimary(TIMEOUT).address().host();
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        List<String> names = List.copyOf(cluster.masters().names());
        List<String> victims = names.stream()
                .filter(name -> !name.equals(names.get((names.indexOf(leader) + 1) % names.size())))
                .toList();
        String survivor = names.stream()
                .filter(name -> !victims.contains(name))
                .findFirst()
                .orElseThrow();
        for (String name : victims) {
            cluster.master(name).kill9();
            cluster.master(name).awaitExit(TIMEOUT);
        }
        HostPort survivorDns = cluster.dns().embeddedServers().get(names.indexOf(survivor));
        awaitStaleState(survivorDns);
        assertThat(DnsQuery.query(survivorDns, cluster.dns().writeName(), "A")).containsExactly(primary);

        // The survivor restarts without a quorum, so it cannot know whether its state on disk is current.
        ChildProcess restarted = cluster.master(survivor);
        restarted.kill9();
        restarted.awaitExit(TIMEOUT);
        restarted.start();
        awaitServfail(survivorDns, cluster.dns().writeName());
        for (String name : victims) {
            cluster.master(name).start();
        }
        awaitOnAllServers(
                cluster,
                cluster.dns().writeName(),
                "A",
                cluster.awaitPrimary(TIMEOUT).address().host());
    }

    /** Waits until the DNS server reports that its state is stale. */
    private static void awaitStaleState(HostPort server) {
        await(server + " reports its staleness", () -> {
            String age = String.join(" ", DnsQuery.query(server, "_ha-state." + TestCluster.ZONE, "TXT"));
            Matcher millis = LEADER_LAST_SEEN.matcher(age);
            return millis.find() && Long.parseLong(millis.group(1)) > 1_000;
        });
    }

    private static void awaitServfail(HostPort server, String name) {
        await(server + " returns SERVFAIL", () -> {
            try {
                DnsQuery.query(server, name, "A");
                return false;
            } catch (IOException e) {
                return String.valueOf(e.getMessage()).contains("SERVFAIL");
            }
        });
    }

    private static void awaitOnAllServers(TestCluster cluster, String name, String type, String... values) {
        for (HostPort server : cluster.dns().embeddedServers()) {
            await(
                    server + " returns " + List.of(values) + " for " + name,
                    () -> sorted(DnsQuery.query(server, name, type)).equals(List.of(values)));
        }
    }

    private interface Condition {
        boolean isMet() throws IOException;
    }

    private static void await(String description, Condition condition) {
        Polling.await(description, TIMEOUT)
                .pollInterval(Duration.ofMillis(5))
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(condition::isMet);
    }
}
