package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.Closeable;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.Security;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterSystem;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsQuery;
import org.haarbiter.testkit.server.HaproxyServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.haarbiter.testkit.workload.BankApplication.Attempt;
import org.haarbiter.testkit.workload.BankApplication.Outcome;
import org.haarbiter.testkit.workload.WriteHistory;
import org.haarbiter.testkit.workload.WriteWorkload;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * The program behind {@code scripts/bench.sh applications}. A {@link BankApplication} on each route and the probe all
 * see the same fault.
 */
@Command(
        name = "applications",
        mixinStandardHelpOptions = true,
        description = "Measures what a switch costs an application.")
@SuppressWarnings("NullAway.Init") // call() sets the cluster and the host.
public final class ApplicationsBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final String HOST = "application";
    private static final int MEMBERS = 3;
    private static final int HAPROXY_PORT = 13_307;

    /** Three times the 32 MB of a test server's buffer pool. */
    private static final int ACCOUNTS = 96_000;

    /** Latency is normal once the median of this many commits is at most twice that before the fault. */
    private static final int LATENCY_WINDOW = 25;

    /** The settings of {@code connect-application.md} for routes without {@code ha-client}. */
    private static final String TIMEOUTS = "&connectTimeout=1000&socketTimeout=5000";

    /** How an application reaches the primary. */
    enum Route {
        DNS,
        VIP,
        HAPROXY,
        HA_CLIENT,
        /** With a commit table. */
        HA_CLIENT_COMMITS
    }

    @Option(names = "--engine", converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine engine = TestClusterSpec.Engine.MYSQL;

    @Option(names = "--fault", split = ",", converter = Demo.FaultConverter.class)
    private List<Fault> faults = List.of(Fault.SWITCHOVER, Fault.KILL, Fault.POWER_LOSS, Fault.PARTITION);

    @Option(names = "--route", split = ",", converter = RouteConverter.class)
    private List<Route> routes = List.of(Route.values());

    @Option(names = "--tuned")
    private boolean tuned;

    @Option(names = "--limit")
    private int limitSeconds = 60;

    @Option(names = "--switchovers")
    private int switchovers;

    @Option(names = "--watchers")
    private int watchers;

    @Option(names = "--json", description = "print the results of the faults as one JSON object on the last line")
    private boolean json;

    /** By fault and route. */
    private final Map<String, Map<String, Object>> values = new LinkedHashMap<>();

    private final Path hostsFile;
    private TestCluster cluster;
    private VirtualNetwork.Node host;
    private volatile String name = "";
    private volatile boolean running = true;
    private int runs;
    private int violations;

    /** Parses a route's name. */
    static final class RouteConverter implements CommandLine.ITypeConverter<Route> {
        @Override
        public Route convert(String value) {
            return EnumNames.parse(Route.class, value);
        }
    }

    private ApplicationsBench(Path hostsFile) {
        this.hostsFile = hostsFile;
    }

    /** Exits with 1 if an application was told something that the data contradicts. */
    public static void main(String[] arguments) throws IOException {
        // The JVM reads this once. It caches the file's entries like the answers of a DNS server.
        Path hostsFile = Files.writeString(
                WorkDirectories.createTemporary("ha-arbiter-hosts-").resolve("hosts"), "127.0.0.1 localhost\n");
        System.setProperty("jdk.net.hosts.file", hostsFile.toString());
        System.exit(new CommandLine(new ApplicationsBench(hostsFile)).execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        String error = !engine.isSql()
                ? "--engine must be mysql or mariadb, got " + engine.label()
                : limitSeconds < 1 || switchovers < 0 || watchers < 0 || watchers > 4_000
                        ? "--limit must be at least 1, --switchovers at least 0, and --watchers 0 to 4000"
                        : VirtualNetwork.unavailableReason().orElse("");
        if (!error.isEmpty()) {
            System.err.println(error);
            return CommandLine.ExitCode.USAGE;
        }
        if (tuned) {
            Security.setProperty("networkaddress.cache.ttl", "1");
        }
        TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                        engine,
                        Collections.nCopies(MEMBERS, "north"),
                        WorkDirectories.createTemporary("ha-arbiter-bench-"),
                        "")
                .withLayout(TestClusterSpec.Layout.VIRTUAL_IP)
                .withExtraHosts(List.of(HOST))
                .withTls(true)
                .withDisks(faults.contains(Fault.POWER_LOSS));
        try (TestCluster opened = TestCluster.open(spec)) {
            cluster = opened;
            host = cluster.topology().node(HOST);
            BankApplication.createTables(awaitHealthy(), ACCOUNTS);
            System.out.println("conditions: " + MEMBERS + " " + engine.label() + " members with " + ACCOUNTS / 1_000
                    + " MB of data, profile normal, HikariCP and Connector/J with "
                    + (tuned ? "timeouts and a DNS cache of 1 s" : "their defaults") + ", " + watchers
                    + " further watchers");
            startWatchers();
            if (switchovers > 0) {
                measureSwitchovers();
            } else {
                measureFaults();
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return violations == 0 ? 0 : 1;
    }

    private SqlServer awaitHealthy() throws IOException {
        cluster.recover(TIMEOUT);
        // Ends the cooldown. This is rejected if there is none.
        cluster.api().tryCommand(new AdminCommand.ClearCooldown(TestCluster.GROUP, "bench", "the next run"));
        cluster.api().awaitStable();
        return cluster.awaitSteady(TIMEOUT);
    }

    /**
     * Opens the connections that this many idle application processes would have. Their messages stay in the sockets'
     * buffers.
     */
    private void startWatchers() throws Exception {
        List<Socket> sockets = new ArrayList<>();
        for (int i = 0; i < watchers; i++) {
            for (HostPort master : cluster.masters().sentinelAddresses()) {
                Socket socket = host.call(() -> new Socket(master.host(), master.port()));
                socket.getOutputStream()
                        .write(("ARBITER WATCH " + TestCluster.GROUP + "\r\n").getBytes(StandardCharsets.US_ASCII));
                sockets.add(socket);
            }
        }
        // Keeps them from being collected, which would close them.
        Runtime.getRuntime().addShutdownHook(new Thread(sockets::clear));
    }

    private void measureFaults() throws IOException {
        host.threadFactory("resolver").newThread(this::followDns).start();
        try (HaproxyServer haproxy = new HaproxyServer(
                cluster.spec().workDir().resolve("haproxy"),
                cluster.haproxySample(
                        new HostPort("127.0.0.1", HAPROXY_PORT),
                        new HostPort("127.0.0.1", HAPROXY_PORT + 1),
                        HAPROXY_PORT + 2),
                host)) {
            haproxy.start();
            System.out.printf(
                    "%-11s %-18s %14s %7s %8s %14s %12s %10s%n",
                    "fault",
                    "route",
                    "without writes",
                    "failed",
                    "unknown",
                    "normal latency",
                    "stale reads",
                    "latency");
            for (Fault fault : faults) {
                measure(fault);
            }
        } finally {
            running = false;
        }
    }

    /** Copies the write name from the group's DNS server to the JVM's hosts file: a resolver without a cache. */
    private void followDns() {
        String written = "";
        while (running) {
            try {
                String text = "127.0.0.1 localhost\n"
                        + String.join(
                                "",
                                DnsQuery.query(
                                        cluster.dns().server().address(),
                                        cluster.dns().writeName(),
                                        "A"))
                        + " " + name + "\n";
                if (!text.equals(written)) {
                    Files.move(
                            Files.writeString(hostsFile.resolveSibling("next"), text),
                            hostsFile,
                            StandardCopyOption.ATOMIC_MOVE);
                    written = text;
                }
            } catch (IOException e) {
                System.err.println("cannot resolve the write name: " + e.getMessage());
            }
            LockSupport.parkNanos(20_000_000);
        }
    }

    private String url(Route route, int port) {
        String client = cluster.clientUrl("mysql");
        String options = "/app?allowPublicKeyRetrieval=true" + (tuned ? TIMEOUTS : "");
        return switch (route) {
            case DNS -> "jdbc:mysql://" + name + ":" + port + options;
            case VIP -> "jdbc:mysql://" + TestTopology.VIRTUAL_IPS.get(0) + ":" + port + options;
            case HAPROXY -> "jdbc:mysql://127.0.0.1:" + HAPROXY_PORT + options;
            case HA_CLIENT -> client;
            case HA_CLIENT_COMMITS -> client + BankApplication.COMMIT_TABLE_OPTION;
        };
    }

    private void measure(Fault fault) throws IOException {
        SqlServer old = awaitHealthy();
        // A name that the JVM has not cached.
        name = "run" + ++runs + ".ha.test";
        Polling.await("the name resolves", TIMEOUT)
                .until(() -> Files.readString(hostsFile).contains(old.address().host() + " " + name));
        Map<Route, BankApplication> banks = new EnumMap<>(Route.class);
        routes.forEach(route ->
                banks.put(route, new BankApplication(url(route, old.address().port()), host, 50, ACCOUNTS)));
        WriteWorkload probe = WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(2, 100).withHost(host).withFirstId(runs * FailoverRun.IDS_PER_RUN));
        banks.values().forEach(bank -> bank.awaitCommits(100, TIMEOUT));
        long faultNanos = System.nanoTime();
        Closeable repair = inject(fault, old);
        WriteHistory.Outage outage = probe.awaitOutageEnd(faultNanos, old.address(), TIMEOUT);
        long resumedNanos = faultNanos + (long) (outage.firstNewMillis() * 1e6);
        probe.close();
        // Long enough for an old primary's lease to expire.
        long settledNanos = resumedNanos + Duration.ofSeconds(4).toNanos();
        Polling.becomesTrue(
                Duration.ofSeconds(limitSeconds),
                POLL_INTERVAL,
                () -> banks.values().stream()
                        .allMatch(bank -> bank.committedSince(settledNanos) >= 2 * LATENCY_WINDOW));
        long endNanos = System.nanoTime();
        System.out.printf(Locale.ROOT, "%-11s %-18s %11.0f ms%n", fault.label(), "probe", outage.durationMillis());
        banks.forEach((route, bank) -> print(fault, route, bank, old, faultNanos, resumedNanos, endNanos));
        repair.close();
        banks.values().parallelStream().forEach(BankApplication::close);
        verify(List.copyOf(banks.values()));
    }

    /** In a partition the applications still reach the old primary, so that it can give them stale reads. */
    private Closeable inject(Fault fault, SqlServer old) throws IOException {
        if (fault != Fault.PARTITION) {
            fault.inject(cluster, new ArbiterSystem(cluster), old);
            return () -> fault.heal(cluster, old);
        }
        List<VirtualNetwork.Node> side = List.of(cluster.topology().node(old.name()));
        List<VirtualNetwork.Node> others = cluster.topology().network().hosts();
        others.removeAll(side);
        others.remove(host);
        return cluster.topology().network().dropUntilClosed(side, others, true, 100);
    }

    private void print(
            Fault fault,
            Route route,
            BankApplication bank,
            SqlServer old,
            long faultNanos,
            long resumedNanos,
            long endNanos) {
        List<Attempt> committed = bank.attempts().stream()
                .filter(attempt -> attempt.outcome() == Outcome.COMMITTED)
                .toList();
        List<Attempt> before = committed.stream()
                .filter(attempt -> attempt.endNanos() < faultNanos)
                .toList();
        List<Attempt> after = committed.stream()
                .filter(attempt -> attempt.endNanos() > resumedNanos)
                .toList();
        double usualMillis = medianMillis(before.subList(before.size() / 2, before.size()));
        String normal = "not yet";
        for (int i = 0; i + LATENCY_WINDOW <= after.size(); i++) {
            if (medianMillis(after.subList(i, i + LATENCY_WINDOW)) <= 2 * usualMillis) {
                normal = (after.get(i).endNanos() - faultNanos) / 1_000_000 + " ms";
                break;
            }
        }
        long staleNanos = bank.reads().stream()
                .filter(read -> read.serverId() == old.serverId() && read.startNanos() > resumedNanos)
                .mapToLong(read -> read.startNanos() - resumedNanos)
                .max()
                .orElse(0);
        String routeName = route.name().toLowerCase(Locale.ROOT).replace('_', '-');
        long outageMillis = Math.round(bank.outageMillis(before.getLast().endNanos(), endNanos));
        values.computeIfAbsent(fault.label(), label -> new LinkedHashMap<>())
                .put(
                        routeName,
                        new TreeMap<>(Map.of(
                                "outage_ms", outageMillis, "failed", bank.failures(), "resumed", !after.isEmpty())));
        System.out.printf(
                Locale.ROOT,
                "%-11s %-18s %14s %7d %8d %14s %9d ms %7.1f ms%n",
                fault.label(),
                routeName,
                (after.isEmpty() ? "> " : "") + outageMillis + " ms",
                bank.failures(),
                bank.attempts().stream()
                        .filter(attempt -> attempt.outcome() == Outcome.UNKNOWN)
                        .count(),
                normal,
                staleNanos / 1_000_000,
                usualMillis);
    }

    private static double medianMillis(List<Attempt> attempts) {
        return attempts.stream()
                .mapToDouble(attempt -> (attempt.endNanos() - attempt.startNanos()) / 1e6)
                .sorted()
                .toArray()[attempts.size() / 2];
    }

    private void measureSwitchovers() throws IOException {
        double[] pauses = new double[switchovers];
        BankApplication bank = new BankApplication(url(Route.HA_CLIENT, 0), host, 500, ACCOUNTS);
        long firstNanos;
        try (bank) {
            awaitHealthy();
            bank.awaitCommits(2_000, TIMEOUT);
            firstNanos = System.nanoTime();
            for (int i = 0; i < switchovers; i++) {
                cluster.recover(TIMEOUT);
                String old = cluster.awaitSteady(TIMEOUT).name();
                long startNanos = System.nanoTime();
                cluster.switchOver("", "measuring a switchover");
                cluster.api()
                        .await(
                                TestCluster.GROUP,
                                "has switched",
                                TIMEOUT,
                                group -> !group.primary().equals(old));
                bank.awaitCommits(250, TIMEOUT);
                pauses[i] = bank.outageMillis(startNanos, System.nanoTime());
            }
        }
        Distribution.of(pauses).print("pause");
        System.out.printf(
                Locale.ROOT,
                "%d switchovers under %.0f transactions per second: %d failed %s%n",
                switchovers,
                bank.committedSince(firstNanos) * 1e9 / (System.nanoTime() - firstNanos),
                bank.failures(),
                bank.errors());
        verify(List.of(bank));
    }

    private void verify(List<BankApplication> banks) throws IOException {
        SqlServer primary = awaitHealthy();
        for (BankApplication bank : banks) {
            for (String difference : bank.verify(primary)) {
                System.out.println("VIOLATION: " + difference);
                violations++;
            }
        }
    }
}
