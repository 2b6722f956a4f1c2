package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.lab.DnsQuestion;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import org.haarbiter.net.FreeEndpoint;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * The embedded DNS server with a BIND secondary, HAProxy, and Prometheus with its Alertmanager observe one MariaDB group through one
 * failover and one loss of the quorum. The tests share the cluster and run in order.
 */
@Tag("servers")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class IntegrationsIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);
    private static final int MEMBERS = 3;
    private static final Pattern LEADER_SILENCE = Pattern.compile("leader-silence-millis=(\\d+)");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("integrations");

    private static Arena arena;
    private static HaproxyFixture haproxy;
    private static PrometheusFixture prometheus;

    @BeforeAll
    static void startCluster() throws Exception {
        arena = RESOURCES.add(Arena.open(ArenaPlan.of(ArenaPlan.Engine.MARIADB, RESOURCES.work(), false)
                .withMembers(MEMBERS)
                .withProfile(ArenaPlan.PATIENT)
                .withOwnDns()));
        arena.makeWhole(LIMIT);
        haproxy = RESOURCES.add(new HaproxyFixture(arena));
        prometheus = RESOURCES.add(new PrometheusFixture(arena));
        prometheus.start();
    }

    @Test
    @Order(2)
    void haproxySendsReadsToReplicasThatDoNotLag() throws Exception {
        SqlServer primary = arena.awaitSteady(LIMIT);
        List<String> replicas = arena.group().servers().stream()
                .<String>map(SqlServer::name)
                .filter(name -> !name.equals(primary.name()))
                .toList();
        haproxy.awaitUp(HaproxyFixture.WRITE, List.of(primary.name()));
        haproxy.awaitUp(HaproxyFixture.READ, replicas);
        assertThat(HaproxyFixture.serverId(haproxy.read))
                .isNotEqualTo(HaproxyFixture.serverId(haproxy.write))
                .isPositive();

        try (Connection root = arena.server(replicas.get(0)).root();
                Statement statement = root.createStatement();
                WriteLoad load = WriteLoad.start(
                        new WriteLoad.AnyMember(List.of(primary.address())), WriteLoad.Behaviour.of(1, 50))) {
            // The lock blocks the replica's applier thread.
            statement.execute("LOCK TABLES app.writes READ");
            load.awaitAcknowledged(1, LIMIT);
            haproxy.awaitUp(HaproxyFixture.READ, replicas.subList(1, replicas.size()));
            statement.execute("UNLOCK TABLES");
            haproxy.awaitUp(HaproxyFixture.READ, replicas);
        }
    }

    @Test
    @Order(3)
    void prometheusScrapesEveryProcessAndEvaluatesEveryRule() {
        int processes = arena.masterNames().size() + MEMBERS;
        prometheus.awaitValue("sum(up)", up -> up == processes);
        prometheus.awaitValue("max(ha_group_writable)", writable -> writable == 1);
        prometheus.awaitValue("max(ha_group_candidates)", candidates -> candidates == MEMBERS - 1);
        prometheus.awaitValue(
                "max(ha_permission_seconds)",
                seconds -> seconds > 0 && seconds * 1_000 <= ArenaPlan.PATIENT_LEASE_MILLIS);
        prometheus.awaitHealthyRules();
    }

    @Test
    @Order(4)
    void dnsHaproxyAndAlertsFollowOneFailover() throws Exception {
        AtomicBoolean stop = new AtomicBoolean();
        FutureTask<Long> polls = new FutureTask<>(() -> haproxy.pollWriteBackend(stop));
        WriteLoad proxied = WriteLoad.start(
                new WriteLoad.AnyMember(List.of(haproxy.write)),
                WriteLoad.Behaviour.of(2, 100).startingAt(FailoverTrial.NUMBERS));
        FailoverTrial.Result result;
        try (proxied) {
            proxied.awaitAcknowledged(1, LIMIT);
            new Thread(polls, "poll-haproxy").start();
            result = FailoverTrial.run(arena, Fault.KILL, FailoverTrial.Client.DNS, 200, 2 * FailoverTrial.NUMBERS);
            System.out.println(result);
            haproxy.awaitUp(HaproxyFixture.WRITE, List.of(result.to()));
            proxied.awaitAcknowledged(proxied.history().ids().size() + 10, LIMIT);
        } finally {
            stop.set(true);
        }
        SqlServer primary = arena.server(result.to());
        assertThat(result.lost()).as("acknowledged writes lost").isZero();
        assertThat(result.twoWritersMillis()).as("time with two writers").isZero();
        assertThat(proxied.verify(primary))
                .as("writes through HAProxy that were lost")
                .isEmpty();
        assertThat(polls.get()).as("polls of HAProxy's write backend").isGreaterThan(20);
        awaitEverywhere(arena, arena.writeName(), "A", primary.address().host());
        prometheus.awaitAlert("/chat", "ArbiterGroupSwitched");
    }

    @Test
    @Order(5)
    void everyDnsServerServesAManualRecord() throws Exception {
        Ended set = Hactl.ended(arena, "dns", "set", "mail", "A", "10.0.0.9", "--reason", "the relay", "--ttl", "30");
        assertThat(set.code()).as(set.said()).isZero();
        awaitEverywhere(arena, "mail." + Arena.ZONE, "A", "10.0.0.9");
        assertThat(Hactl.ended(arena, "dns", "set", "orders-rw", "MX", "10 x", "--reason", "no")
                        .said())
                .contains("type: 'MX' (must be one of");
        awaitNoDifference(arena);
        assertThat(Hactl.ended(arena, "dns").out())
                .contains("kept by embedded ")
                .contains("mail")
                .contains("by hand");
    }

    /** Who asks a master from this machine is near to the south; BIND's copy says the usual, and so do masters to each other. */
    @Test
    @Order(1)
    void readersAreSentToTheNearestSite() {
        await("readers of the south's replica, or all where there is none there", () -> {
            List<String> usual = sorted(DnsQuestion.ask(arena.dns().address(), arena.readName(), "A"));
            List<String> south = arena.databases().servers().stream()
                    .filter(server -> arena.siteOf(server).equals("south"))
                    .map(server -> server.address().host())
                    .filter(usual::contains)
                    .toList();
            List<String> near = sorted(DnsQuestion.ask(arena.mastersDns().get(0), arena.readName(), "A"));
            return usual.size() == MEMBERS - 1 && near.equals(south.isEmpty() ? usual : south);
        });
        awaitNoDifference(arena);
    }

    private static void awaitNoDifference(Arena arena) {
        await("every server to be seen to say the usual", () -> {
            Ended diff = diff(arena);
            return diff.code() == 0 && diff.out().contains("no difference");
        });
    }

    private static Ended diff(Arena arena) throws IOException {
        try {
            return Hactl.ended(arena, "dns", "diff");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    @Test
    @Order(6)
    void endpointsAreNamedWhileTheyAreHealthy() throws Exception {
        int port = FreeEndpoint.at(shop(1)).port();
        TreeMap<String, HttpServer> servers = new TreeMap<>();
        try {
            for (int i = 1; i <= 3; i++) {
                servers.put(shop(i), serve(shop(i), port));
            }
            Path file = Files.writeString(
                    arena.plan().work().resolve("shop.yaml"), """
                    min-healthy: 1
                    check: {kind: http, port: %d, path: /up, expected-body: ok, interval-millis: 300, rise: 2, fall: 2}
                    endpoints: {a: {address: %s}, b: {address: %s, weight: 2}, c: {address: %s}}
                    """.formatted(port, shop(1), shop(2), shop(3)));
            said(arena, "set", "endpoint", "set", "shop", "--file", file.toString(), "--reason", "the shop's front");
            String name = "shop." + Arena.ZONE;
            awaitEverywhere(arena, name, "A", shop(1), shop(2), shop(3));
            Objects.requireNonNull(servers.get(shop(2))).stop(0);
            awaitEverywhere(arena, name, "A", shop(1), shop(3));
            said(arena, "a is drained; 'shop' leads to ", "endpoint", "drain", "shop", "a", "--reason", "new kernel");
            awaitEverywhere(arena, name, "A", shop(3));
            Objects.requireNonNull(servers.get(shop(3))).stop(0);
            awaitShown(arena, "Clients are still sent to it");
            awaitEverywhere(arena, name, "A", shop(3));
            servers.put(shop(2), serve(shop(2), port));
            awaitEverywhere(arena, name, "A", shop(2));
            said(arena, "a is left to the checks again", "endpoint", "undrain", "shop", "a", "--reason", "done");
            awaitEverywhere(arena, name, "A", shop(1), shop(2));
            assertThat(Hactl.ended(arena, "log", "shop").out())
                    .contains("b is unhealthy", "no clients are sent to it any more", "new kernel");
            assertThat(Hactl.ended(arena, "dns", "set", "shop", "A", "10.0.0.9", "--reason", "no")
                            .said())
                    .contains("the name 'shop' is that of group 'shop'");

            said(arena, "removed", "endpoint", "remove", "shop", "--reason", "closed");
            awaitEverywhere(arena, name, "A");
            awaitEverywhere(arena, "_ha-epoch." + name, "TXT");
        } finally {
            servers.values().forEach(server -> server.stop(0));
        }
    }

    private static String shop(int number) {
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

    private static void said(Arena arena, String expected, String... command) throws Exception {
        Ended ended = Hactl.ended(arena, command);
        assertThat(ended.code()).as(ended.said()).isZero();
        assertThat(ended.said()).contains(expected);
    }

    private static void awaitShown(Arena arena, String... words) {
        await("hactl endpoint show shop to say " + List.of(words), () -> {
            try {
                String shown = Hactl.ended(arena, "endpoint", "show", "shop").out();
                return List.of(words).stream().allMatch(shown::contains);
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
    void withoutAQuorumTheLastMasterAnswersAndAnAlertIsSent() throws Exception {
        String primary = arena.awaitPrimary(LIMIT).address().host();
        String leader = arena.awaitLeader(LIMIT);
        List<String> names = List.copyOf(arena.masterNames());
        List<String> struck = names.stream()
                .filter(name -> !name.equals(names.get((names.indexOf(leader) + 1) % names.size())))
                .toList();
        String left = names.stream()
                .filter(name -> !struck.contains(name))
                .findFirst()
                .orElseThrow();
        for (String name : struck) {
            arena.master(name).kill9();
            arena.master(name).awaitEnd(LIMIT);
        }
        Endpoint own = arena.mastersDns().get(names.indexOf(left));
        awaitAge(own);
        assertThat(DnsQuestion.ask(own, arena.writeName(), "A")).containsExactly(primary);
        prometheus.awaitAlert("/sms", "ArbiterWithoutLeader");

        // It comes back alone: what it has on its disk may be old, and nobody can tell it.
        ServerProcess back = arena.master(left);
        back.kill9();
        back.awaitEnd(LIMIT);
        back.start();
        awaitRefusal(own, arena.writeName());
        for (String name : struck) {
            arena.master(name).start();
        }
        awaitEverywhere(
                arena,
                arena.writeName(),
                "A",
                arena.awaitPrimary(LIMIT).address().host());
    }

    /** The server says itself that it hasn't heard of a leader for a while. */
    private static void awaitAge(Endpoint server) {
        await(server + " tells how old its knowledge is", () -> {
            String age = String.join(" ", DnsQuestion.ask(server, "_ha-state." + Arena.ZONE, "TXT"));
            Matcher millis = LEADER_SILENCE.matcher(age);
            return millis.find() && Long.parseLong(millis.group(1)) > 1_000;
        });
    }

    private static void awaitRefusal(Endpoint server, String name) {
        await(server + " says SERVFAIL", () -> {
            try {
                DnsQuestion.ask(server, name, "A");
                return false;
            } catch (IOException e) {
                return String.valueOf(e.getMessage()).contains("SERVFAIL");
            }
        });
    }

    private static void awaitEverywhere(Arena arena, String name, String type, String... values) {
        List<Endpoint> servers = new ArrayList<>(arena.mastersDns());
        servers.add(arena.dns().address());
        for (Endpoint server : servers) {
            await(
                    server + " says " + List.of(values) + " of " + name,
                    () -> sorted(DnsQuestion.ask(server, name, type)).equals(List.of(values)));
        }
    }

    private interface Condition {
        boolean holds() throws IOException;
    }

    private static void await(String what, Condition condition) {
        long end = System.nanoTime() + LIMIT.toNanos();
        String last = "";
        while (System.nanoTime() - end < 0) {
            try {
                if (condition.holds()) {
                    return;
                }
            } catch (IOException e) {
                last = e.toString();
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
        }
        throw new AssertionError("not within " + LIMIT + ": " + what + " " + last);
    }
}
