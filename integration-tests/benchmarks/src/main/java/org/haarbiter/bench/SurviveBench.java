package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures what each policy costs a group with a replica beside its primary and one in another site, and the outage
 * when the primary's site is lost. Each delay gets a new cluster, so the outage is that of a first failover.
 */
@Command(name = "scripts/bench.sh survive")
public final class SurviveBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final List<String> SITES = List.of("north", "north", "south");
    private static final int MAX_DELAY_MILLIS = 200;
    private static final int THROUGHPUT_CONNECTIONS = 32;
    private static final Duration WARM_UP = Duration.ofSeconds(2);
    private static final int OUTAGE_WRITES_PER_SECOND = 200;

    /**
     * The policies, with the number of replicas that each lets acknowledge. The last is the default, under which the
     * site is lost.
     */
    private enum Policy {
        ASYNCHRONOUS("available", "host", 0),
        HOST("lossless", "host", 2),
        SITE("lossless", "site", 1);

        final String durability;
        final String survive;
        final int syncReplicas;

        Policy(String durability, String survive, int syncReplicas) {
            this.durability = durability;
            this.survive = survive;
            this.syncReplicas = syncReplicas;
        }

        boolean isInEffect(GroupView group) {
            return ArbiterApi.isRecovered(group, SITES.size())
                    && group.guarantees().requiredAcks() == Math.min(1, syncReplicas)
                    && group.members().stream()
                            .filter(member -> member.name().equals(group.primary()))
                            .map(member -> member.writes())
                            .allMatch(writes -> Objects.equals(writes.requiredAcks(), Math.min(1, syncReplicas))
                                    && (syncReplicas == 0 || Objects.equals(writes.syncReplicas(), syncReplicas)));
        }
    }

    @Option(names = "--engine")
    private String engine = "mysql";

    @Option(names = "--delays", split = ",", defaultValue = "0,2,30")
    private List<Integer> delaysMillis = List.of();

    @Option(names = "--seconds")
    private int seconds = 10;

    @Option(names = "--leader-site")
    private String leaderSite = "west";

    @Option(names = "--json", description = "print the results as one JSON array on the last line")
    private boolean json;

    /** One element for each delay. */
    private final List<Map<String, Object>> results = new ArrayList<>();

    private final AtomicLong nextId = new AtomicLong(1);

    /** Exits with 1 after a failover without a fault or a lost write, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new SurviveBench()).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        List<String> errors = new ArrayList<>();
        if (!engine.matches("mysql|mariadb")) {
            errors.add("--engine must be mysql or mariadb, got '" + engine + "'.");
        }
        if (delaysMillis.stream().anyMatch(delay -> delay < 0 || delay > MAX_DELAY_MILLIS)) {
            errors.add("Each of --delays must be 0 to " + MAX_DELAY_MILLIS + ", got " + delaysMillis + ".");
        }
        if (seconds < 1) {
            errors.add("--seconds must be at least 1, got " + seconds + ".");
        }
        if (!TestTopology.SITES.contains(leaderSite)) {
            errors.add("--leader-site must be one of " + TestTopology.SITES + ", got '" + leaderSite + "'.");
        }
        if (!errors.isEmpty()) {
            errors.forEach(System.err::println);
            return CommandLine.ExitCode.USAGE;
        }
        System.out.printf(
                Locale.ROOT,
                "conditions: %s in %s, clients in north, leader in %s, default settings, load average %.1f%n",
                engine,
                SITES,
                leaderSite,
                ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage());
        System.out.printf(
                "%-10s  %-12s  %-28s  %s%n",
                "round trip", "policy", "1 client: median and p99, ms", THROUGHPUT_CONNECTIONS + " clients: commits/s");
        for (int delayMillis : delaysMillis) {
            try (TestCluster cluster = TestCluster.open(TestClusterSpec.withProductDefaults(
                            Engine.valueOf(engine.toUpperCase(Locale.ROOT)),
                            SITES,
                            WorkDirectories.createTemporary("ha-arbiter-bench-"),
                            "")
                    .withTls(true))) {
                measure(cluster, delayMillis);
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(results));
        }
        return 0;
    }

    private void measure(TestCluster cluster, int delayMillis)
            throws IOException, InterruptedException, ExecutionException {
        TestTopology topology = cluster.topology();
        if (delayMillis > 0) {
            topology.network()
                    .delayBetween(
                            TestTopology.SITES.stream().map(topology::siteHosts).toList(),
                            Duration.ofMillis(delayMillis).dividedBy(2));
        }
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        cluster.masters().transferLeadership(masterOfLeaderSite(), TIMEOUT);
        commit(cluster, primary, THROUGHPUT_CONNECTIONS, WARM_UP);
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("round_trip_ms", delayMillis);
        results.add(values);
        for (Policy policy : Policy.values()) {
            cluster.api()
                    .command(new AdminCommand.SetPolicy(
                            TestCluster.GROUP,
                            new PolicyPatch(
                                    policy.durability,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    null,
                                    policy.survive,
                                    null),
                            "bench",
                            "measure this policy"));
            cluster.api().await(TestCluster.GROUP, "has the policy " + policy, TIMEOUT, policy::isInEffect);
            Distribution latency = Distribution.of(commit(cluster, primary, 1, Duration.ofSeconds(seconds)).stream()
                    .mapToDouble(Double::doubleValue)
                    .toArray());
            long startNanos = System.nanoTime();
            int commits = commit(cluster, primary, THROUGHPUT_CONNECTIONS, Duration.ofSeconds(seconds))
                    .size();
            double commitsPerSecond = commits * 1e9 / (System.nanoTime() - startNanos);
            values.put(
                    policy.name().toLowerCase(Locale.ROOT),
                    new TreeMap<>(Map.of("commit_ms", latency, "commits_per_second", commitsPerSecond)));
            System.out.printf(
                    Locale.ROOT,
                    "%7d ms  %-12s  %19.2f %8.2f  %21.0f%n",
                    delayMillis,
                    policy.name().toLowerCase(Locale.ROOT),
                    latency.median(),
                    latency.p99(),
                    commitsPerSecond);
            requireNoFailover(cluster);
            cluster.api().await(TestCluster.GROUP, "has caught up", TIMEOUT, policy::isInEffect);
        }
        cluster.masters().transferLeadership(masterOfLeaderSite(), TIMEOUT);
        double outageMillis = loseSite(cluster, primary);
        values.put("outage_ms", outageMillis);
        System.out.printf(
                Locale.ROOT,
                "%7d ms  no failover without a fault; outage after the loss of north: %.0f ms%n",
                delayMillis,
                outageMillis);
        cluster.awaitSteady(TIMEOUT);
        SwitchView failover = cluster.api().switches(TestCluster.GROUP).get(0);
        System.out.printf(
                "%12s%s; the failover took %d ms%n", "", failover.origin().cause(), failover.durationMillis());
    }

    private String masterOfLeaderSite() {
        return "m" + (TestTopology.SITES.indexOf(leaderSite) + 1);
    }

    private static void requireNoFailover(TestCluster cluster) {
        cluster.api().switches(TestCluster.GROUP).stream()
                .filter(view -> !view.kind().equals("adoption"))
                .findFirst()
                .ifPresent(view -> {
                    throw new IllegalStateException("The group failed over without a fault: "
                            + view.origin().cause());
                });
    }

    /** Inserts rows as fast as this many connections can. Returns the duration of each insert, in ms. */
    private List<Double> commit(TestCluster cluster, SqlServer primary, int connections, Duration duration)
            throws InterruptedException, ExecutionException {
        long endNanos = System.nanoTime() + duration.toNanos();
        Callable<List<Double>> client = () -> commitUntil(primary, endNanos);
        ExecutorService executor = Executors.newCachedThreadPool(
                cluster.topology().clientHost("north").threadFactory("commit"));
        try {
            List<Double> durations = new ArrayList<>();
            for (Future<List<Double>> done : executor.invokeAll(Collections.nCopies(connections, client))) {
                durations.addAll(done.get());
            }
            return durations;
        } catch (ExecutionException e) {
            requireNoFailover(cluster);
            throw e;
        } finally {
            executor.shutdownNow();
        }
    }

    private List<Double> commitUntil(SqlServer primary, long endNanos) throws SQLException {
        int timeoutMillis = (int) TIMEOUT.toMillis();
        List<Double> durations = new ArrayList<>();
        try (Connection connection = Jdbc.connect(
                        Jdbc.url(primary.address(), TestAccount.APPLICATION, timeoutMillis, timeoutMillis));
                Statement statement = connection.createStatement()) {
            do {
                long startNanos = System.nanoTime();
                statement.executeUpdate("INSERT INTO writes VALUES (" + nextId.getAndIncrement() + ")");
                durations.add((System.nanoTime() - startNanos) / 1e6);
            } while (System.nanoTime() - endNanos < 0);
        }
        return durations;
    }

    /**
     * Cuts the power of the primary's site, and returns the outage of a client of the DNS name in the other site, in
     * ms.
     */
    private double loseSite(TestCluster cluster, SqlServer primary) throws IOException {
        TestTopology topology = cluster.topology();
        WriteWorkload client = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(THROUGHPUT_CONNECTIONS / 2, OUTAGE_WRITES_PER_SECOND)
                        .withWarmServers(cluster.servers().addresses())
                        .withFirstId(nextId.get())
                        .withHost(topology.clientHost("south")));
        WriteHistory.Outage outage;
        try (client) {
            client.awaitAcknowledged(3 * OUTAGE_WRITES_PER_SECOND, TIMEOUT);
            requireNoFailover(cluster);
            long faultNanos = System.nanoTime();
            topology.network().cutAll(topology.siteHosts("north"));
            cluster.master("m1").kill9();
            for (SqlServer server : cluster.servers().sqlGroup().servers()) {
                if (cluster.servers().siteOf(server).equals("north")) {
                    cluster.agent(server.name()).kill9();
                    server.kill9();
                }
            }
            outage = client.awaitOutageEnd(faultNanos, primary.address(), TIMEOUT);
        }
        int lost = client.findLostWrites(cluster.servers().group().serverAt(outage.newServer()))
                .size();
        if (lost > 0) {
            throw new IllegalStateException(lost + " acknowledged writes were lost with the site.");
        }
        return outage.durationMillis();
    }
}
