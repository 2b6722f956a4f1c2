package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToDoubleFunction;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterSystem;
import org.haarbiter.testkit.cluster.ComposeStack;
import org.haarbiter.testkit.cluster.ContainerFailover;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.HaSystem;
import org.haarbiter.testkit.cluster.PollingClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.BaseSettings;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.SteadyLoad;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Repeats {@link FailoverRun}. By default each run starts new masters, agents and servers with the default timing
 * profile, because a production failover usually runs on processes that have never failed over. With {@code --warm} all
 * runs reuse the same processes, and a SQL server with errant transactions is rebuilt between runs.
 */
@Command(
        name = "failover",
        mixinStandardHelpOptions = true,
        description = "Injects a fault into a primary repeatedly, and measures each failover.")
public final class FailoverBench implements Callable<Integer> {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(90);

    private static final int WARM_UPS = 3;
    private static final int DEFAULT_MEMBERS = 4;
    /** The time within which a partitioned server is either made read-only or killed. */
    private static final Duration FENCE_TIMEOUT = Duration.ofSeconds(5);

    private long runCount;

    @Option(names = "--runs", description = "number of runs (default: ${DEFAULT-VALUE})", defaultValue = "5")
    private int runs = 5;

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine engine = TestClusterSpec.Engine.MYSQL;

    @Option(names = "--fault", defaultValue = "kill", converter = Demo.FaultConverter.class)
    private Fault fault = Fault.KILL;

    @Option(
            names = "--client",
            converter = ClientConverter.class,
            description =
                    "dns, any, vip (repeats the runs with dns), or with redis sentinel (default: dns; with --baseline any)")
    private FailoverRun.@Nullable Client client;

    @Option(
            names = "--members",
            description =
                    "members of the group, 2 to 9 (default: 4; 2 for elasticsearch); on two CPUs each extra member slows"
                            + " the others")
    private @Nullable Integer members;

    @Option(
            names = "--nodes",
            defaultValue = "3",
            description = "elasticsearch: nodes of the first cluster, 1 to 3; the second has one fewer, at least one"
                    + " (default: ${DEFAULT-VALUE})")
    private int nodes = 3;

    @Option(
            names = "--embedded-dns",
            description =
                    "the embedded DNS server serves the zone, and clients query the first master (default: BIND receives"
                            + " dynamic updates)")
    private boolean embeddedDns;

    @Option(names = "--rate", defaultValue = "200", description = "writes per second (default: ${DEFAULT-VALUE})")
    private int rate = 200;

    @Option(
            names = "--sysbench",
            paramLabel = "RATE",
            description = "also run oltp_write_only at this rate until the fault")
    private int sysbenchRate;

    @Option(names = "--seconds", description = "how long sysbench runs before the fault (default: ${DEFAULT-VALUE})")
    private int seconds = 120;

    @Option(
            names = "--wait",
            paramLabel = "REPLICAS",
            description = "redis: clients wait for this many replicas after each write, and a lost write is a failure"
                    + " (default: they don't wait, and lost writes are only counted)")
    private int waitReplicas;

    @Option(
            names = "--warm",
            description = "reuse masters, agents and servers, and do not count their first failovers (default: each run"
                    + " measures the first failover of new processes)")
    private boolean warm;

    @Option(
            names = "--profile",
            converter = LoadBench.ProfileConverter.class,
            description = "timing profile: fast, normal or wan (default: normal)")
    private Timing.Profile profile = Timing.Profile.NORMAL;

    @Option(
            names = "--baseline",
            paramLabel = "NAME",
            converter = BaselineConverter.class,
            description = "script: fail over mysql or mariadb with a plain script"
                    + " (no quorum, leases or log), which shows the lower bound on this machine. containers: repeat the runs"
                    + " with a group of three in the containers of compose.yaml")
    private @Nullable Baseline baseline;

    enum Baseline {
        SCRIPT,
        CONTAINERS
    }

    /** Parses a baseline name. */
    static final class BaselineConverter implements CommandLine.ITypeConverter<Baseline> {
        @Override
        public Baseline convert(String value) {
            return EnumNames.parse(Baseline.class, value);
        }
    }

    @Option(
            names = "--watchers",
            paramLabel = "N",
            description = "repeat the runs while this many clients poll the group every second, half of them like the"
                    + " console and half like hactl watch")
    private int watchers;

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Parses a client type. */
    static final class ClientConverter implements CommandLine.ITypeConverter<FailoverRun.Client> {
        @Override
        public FailoverRun.Client convert(String value) {
            return EnumNames.parse(FailoverRun.Client.class, value);
        }
    }

    /**
     * Exits with 0 if the arbiter lost no acknowledged write and allowed no split brain. Lost writes are tolerated for
     * a Redis client that does not use {@code WAIT}.
     */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FailoverBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        Optional<String> error = validateOptions();
        if (error.isPresent()) {
            System.err.println(error.get());
            return CommandLine.ExitCode.USAGE;
        }
        System.out.println(conditions());
        List<Series> allSeries = new ArrayList<>();
        if (client() == FailoverRun.Client.VIP) {
            allSeries.addAll(measureVirtualIpAndDns());
        } else {
            allSeries.add(measure((cluster, series) -> runWithArbiter(cluster, series, "")));
        }
        if (watchers > 0) {
            allSeries.add(measure((cluster, series) -> {
                try (PollingClients pollers = new PollingClients(cluster.api(), TestCluster.GROUP, watchers)) {
                    runWithArbiter(cluster, series, " and " + watchers + " watchers");
                    System.out.println("the watchers got " + pollers.responses() + " responses");
                }
            }));
        }
        if (baseline == Baseline.SCRIPT) {
            allSeries.add(measure((cluster, series) -> {
                try (ScriptBaseline system = ScriptBaseline.start(cluster, cluster.awaitPrimary(START_TIMEOUT))) {
                    runFailovers(cluster, system, system.label(), system::heal, series);
                }
            }));
        }
        if (baseline == Baseline.CONTAINERS) {
            allSeries.add(measureContainers());
        }
        return report(allSeries);
    }

    /** Alternates between the two clients, in the same layout, because a machine's speed varies over minutes. */
    private List<Series> measureVirtualIpAndDns() throws IOException, SQLException, InterruptedException {
        List<Series> both = List.of(new Series(FailoverRun.Client.VIP), new Series(FailoverRun.Client.DNS));
        while (both.get(1).results.size() < runs) {
            for (Series next : both) {
                measureInNewCluster(
                        (cluster, series) -> runWithArbiter(cluster, series, " through " + series.client.label()),
                        next);
            }
        }
        return both;
    }

    private Series measureContainers() throws IOException {
        Series series = new Series(client());
        series.systemName = "containers";
        System.out.println(series.systemName + ":");
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-bench-");
        while (series.results.size() < runs) {
            try (ComposeStack stack = ComposeStack.start(workDir, engine)) {
                stack.api().awaitStable();
                FailoverRun.Result result = new ContainerFailover(
                                stack, ContainerFailover.ContainerFault.valueOf(fault.name()))
                        .run(engine.isSql() ? DataClient.jdbc() : DataClient.redis(), rate, 1, false);
                series.lostWrites += result.lost();
                series.twoWritersMillis += result.twoWritersMillis();
                series.results.add(result);
                print(String.format(Locale.ROOT, "run %3d", series.results.size()), result);
            }
        }
        return series;
    }

    /** Runs failovers in a test cluster that has just started, and adds their results to the series. */
    private interface Workload {
        void run(TestCluster cluster, Series series) throws IOException, InterruptedException;
    }

    /**
     * Runs the workload until all runs are complete, with a new test cluster for each run, or a single one with {@code
     * --warm}.
     */
    private Series measure(Workload workload) throws IOException, SQLException, InterruptedException {
        Series series = new Series(client());
        while (series.results.size() < runs) {
            measureInNewCluster(workload, series);
        }
        return series;
    }

    private void measureInNewCluster(Workload workload, Series series)
            throws IOException, SQLException, InterruptedException {
        // Docker's volumes are on a disk, so the processes that are compared with them must not use a tmpfs.
        Path workDir = baseline == Baseline.CONTAINERS
                ? WorkDirectories.deleteAtExit(Files.createTempDirectory("ha-arbiter-bench-"))
                : WorkDirectories.createTemporary("ha-arbiter-bench-");
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, fault.needsSeparateHosts())
                .withProfile(profileName())
                .withMembers(members())
                .withNodes(nodes)
                .withServerSettings(BaseSettings.ADOPTED)
                .withDisks(fault == Fault.POWER_LOSS);
        if (client() == FailoverRun.Client.VIP) {
            spec = spec.withLayout(TestClusterSpec.Layout.VIRTUAL_IP);
        }
        try (TestCluster cluster =
                TestCluster.open(embeddedDns || baseline == Baseline.CONTAINERS ? spec.withEmbeddedDns() : spec)) {
            cluster.awaitPrimary(START_TIMEOUT);
            cluster.api().awaitRecovered(TestCluster.GROUP, members(), START_TIMEOUT);
            cluster.api().awaitStable();
            workload.run(cluster, series);
        } catch (IOException | SQLException | RuntimeException e) {
            Demo.finish(1, workDir);
            throw e;
        }
        // Delete after each run, or the data files would fill a tmpfs work directory.
        WorkDirectories.delete(workDir);
    }

    /** With {@code --sysbench}, injects the fault after {@code --seconds} of that load. */
    private FailoverRun.Result runFailover(TestCluster cluster, HaSystem system, FailoverRun.Spec spec)
            throws IOException, InterruptedException {
        DatabaseServer primary = system.awaitRecovered(START_TIMEOUT);
        if (sysbenchRate == 0) {
            return FailoverRun.run(cluster, system, spec, primary);
        }
        try (SteadyLoad load = new SteadyLoad(cluster.topology().clientHost(), primary, sysbenchRate)) {
            load.sustain(Duration.ofSeconds(seconds));
            GroupView group = Objects.requireNonNull(cluster.api().group(TestCluster.GROUP));
            System.out.println("the arbiter estimates a failover at "
                    + Objects.requireNonNull(group.readiness()).failoverMillis() + " ms");
            return FailoverRun.run(cluster, system, spec, primary);
        }
    }

    private void runWithArbiter(TestCluster cluster, Series series, String suffix)
            throws IOException, InterruptedException {
        HaSystem arbiter = new ArbiterSystem(cluster);
        runFailovers(
                cluster, arbiter, arbiter.label() + suffix, failedServer -> recover(cluster, failedServer), series);
    }

    private String profileName() {
        return profile.name().toLowerCase(Locale.ROOT);
    }

    private int warmUps() {
        return warm ? WARM_UPS : 0;
    }

    private String conditions() {
        return "conditions: " + members() + " " + engine.label() + " members, fault " + fault.label() + ", profile "
                + profileName() + ", client " + client().label() + ", up to " + rate + " writes a second, "
                + (sysbenchRate > 0 ? "sysbench at " + sysbenchRate + " a second for " + seconds + " s, " : "")
                + (warm ? "warm processes (warm-up failovers: " + warmUps() + ")" : "first failover of new processes");
    }

    private Optional<String> validateOptions() {
        if (client == FailoverRun.Client.VIP) {
            if (engine == TestClusterSpec.Engine.ELASTICSEARCH || baseline != null || watchers > 0) {
                return Optional.of(
                        "--client vip: supports mysql, mariadb and redis, without --baseline and --watchers");
            }
            Optional<String> unavailable = VirtualNetwork.unavailableReason();
            if (unavailable.isPresent()) {
                return Optional.of("--client vip: " + unavailable.get());
            }
        }
        if (baseline == Baseline.CONTAINERS
                && (engine == TestClusterSpec.Engine.ELASTICSEARCH
                        || fault == Fault.SWITCHOVER
                        || fault == Fault.POWER_LOSS
                        || members() != ComposeStack.MEMBERS
                        || client() != FailoverRun.Client.DNS
                        || profile != Timing.Profile.NORMAL
                        || warm
                        || waitReplicas > 0)) {
            return Optional.of("--baseline containers: supports mysql, mariadb and redis with the faults kill, hang and"
                    + " partition, and only the defaults of --members, --client, --profile, --warm and --wait");
        }
        if (baseline == Baseline.SCRIPT
                && (!engine.isSql() || fault != Fault.KILL || client == FailoverRun.Client.DNS)) {
            return Optional.of(
                    "--baseline script: supports only a killed mysql or mariadb primary, and clients that try every member"
                            + " (requires --fault kill and --client any)");
        }
        if (client == FailoverRun.Client.SENTINEL && engine != TestClusterSpec.Engine.REDIS) {
            return Optional.of(
                    "--client sentinel: only redis clients query Sentinels (--engine is " + engine.label() + ")");
        }
        if (sysbenchRate < 0 || seconds < 1) {
            return Optional.of(
                    "--sysbench and --seconds must be positive, got " + sysbenchRate + " and " + seconds + ".");
        }
        if (sysbenchRate > 0 && (!engine.isSql() || warm || baseline != null)) {
            return Optional.of("--sysbench: supports mysql and mariadb, without --warm and --baseline");
        }
        if (nodes < 1 || nodes > 3) {
            return Optional.of("--nodes: " + nodes + " (must be 1 to 3)");
        }
        if (watchers < 0 || watchers > 500) {
            return Optional.of("--watchers: " + watchers + " (must be 0 to 500)");
        }
        if (runs < 1) {
            return Optional.of("--runs: " + runs + " (must be 1 or more)");
        }
        if (engine == TestClusterSpec.Engine.ELASTICSEARCH && fault.needsSeparateHosts()) {
            return Optional.of("--fault " + fault.label()
                    + ": not supported, because all nodes share one network namespace (--engine is elasticsearch)");
        }
        return Demo.validateWait(engine, waitReplicas);
    }

    private int members() {
        Integer option = members;
        if (option == null && baseline == Baseline.CONTAINERS) {
            return ComposeStack.MEMBERS;
        }
        return option != null ? option : engine == TestClusterSpec.Engine.ELASTICSEARCH ? 2 : DEFAULT_MEMBERS;
    }

    private FailoverRun.Client client() {
        FailoverRun.Client option = client;
        return option != null
                ? option
                : baseline == null || baseline == Baseline.CONTAINERS ? FailoverRun.Client.DNS : FailoverRun.Client.ANY;
    }

    /**
     * The results of all runs under one HA system. Lost writes and split-brain time include the warm-up runs, because a
     * safety violation counts in any run.
     */
    private static final class Series {
        private final List<FailoverRun.Result> results = new ArrayList<>();
        private final FailoverRun.Client client;
        private String systemName = "";
        private long lostWrites;
        private double twoWritersMillis;

        Series(FailoverRun.Client client) {
            this.client = client;
        }
    }

    /** Recovers a group after its primary has failed. */
    private interface Recovery {
        void recover(String failedServer) throws IOException, InterruptedException;
    }

    private void runFailovers(TestCluster cluster, HaSystem system, String name, Recovery recovery, Series series)
            throws IOException, InterruptedException {
        if (client() == FailoverRun.Client.VIP || ((baseline != null || watchers > 0) && series.results.isEmpty())) {
            System.out.println(name + ":");
        }
        series.systemName = name;
        int warmUps = warmUps();
        int totalRuns = warm ? warmUps + runs : 1;
        for (int run = 1; run <= totalRuns; run++) {
            FailoverRun.Result result = runFailover(
                    cluster,
                    system,
                    new FailoverRun.Spec(
                            fault,
                            series.client,
                            Demo.writeClient(cluster, waitReplicas),
                            rate,
                            ++runCount * FailoverRun.IDS_PER_RUN));
            series.lostWrites += result.lost();
            series.twoWritersMillis += result.twoWritersMillis();
            if (run <= warmUps) {
                print("warm-up", result);
            } else {
                series.results.add(result);
                print(String.format(Locale.ROOT, "run %3d", series.results.size()), result);
            }
            if (run < totalRuns) {
                recovery.recover(result.from());
            }
        }
    }

    private static void print(String label, FailoverRun.Result result) {
        System.out.printf(
                Locale.ROOT,
                "%s: outage %7.1f ms, first write %7.1f ms, lost %d, two writers %.1f ms, %s -> %s %s%n",
                label,
                result.outageMillis(),
                result.firstWriteMillis(),
                result.lost(),
                result.twoWritersMillis(),
                result.from(),
                result.to(),
                result.phases());
    }

    private void recover(TestCluster cluster, String failedServer) throws IOException, InterruptedException {
        if (fault == Fault.SWITCHOVER) {
            cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT);
            return;
        }
        DatabaseServer server = cluster.database(failedServer);
        long deadline = System.nanoTime() + FENCE_TIMEOUT.toNanos();
        while (fault == Fault.PARTITION && server.isAlive() && System.nanoTime() - deadline < 0) {
            LockSupport.parkNanos(20_000_000);
        }
        // Commits that wait for an ack block read-only mode, so the agent may have killed the partitioned server.
        if (fault != Fault.PARTITION || !server.isAlive()) {
            server.restart();
            server.awaitReady(START_TIMEOUT);
        }
        if (!engine.isSql()) {
            // No rebuild is needed: the old primary's unreplicated data is saved, and it resyncs from the new primary
            // automatically.
            cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT);
            return;
        }
        awaitRecovered(cluster, failedServer);
    }

    /**
     * Waits until the failed server replicates again, or rebuilds it if errant transactions prevent it from rejoining.
     */
    static void awaitRecovered(TestCluster cluster, String failedServer) throws IOException, InterruptedException {
        if (!cluster.api()
                .awaitRecoveredOrDiverged(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT)) {
            System.out.println("         " + failedServer + " has errant transactions, so the arbiter keeps it"
                    + " fenced; rebuilding it");
            cluster.rebuild(failedServer);
        }
    }

    private int report(List<Series> allSeries) throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        System.out.println(conditions());
        for (Series series : allSeries) {
            if (allSeries.size() > 1) {
                System.out.println(series.systemName + ":");
            }
            Map<String, Object> summary = summarize(series);
            if (values.isEmpty()) {
                values.putAll(summary);
            } else {
                values.put(series.systemName, summary);
            }
        }
        if (runs < 100) {
            System.out.println("with fewer than 100 runs, p99 equals the maximum");
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        List<Series> checked = client() == FailoverRun.Client.VIP ? allSeries : allSeries.subList(0, 1);
        return checked.stream()
                        .allMatch(arbiter -> (arbiter.lostWrites == 0 || Demo.mayLoseWrites(engine, waitReplicas))
                                && arbiter.twoWritersMillis == 0)
                ? 0
                : 1;
    }

    private Map<String, Object> summarize(Series series) {
        List<FailoverRun.Result> results = series.results;
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("engine", engine.label());
        values.put("system", series.systemName);
        values.put("fault", fault.label());
        values.put("profile", profileName());
        values.put("warm_ups", warmUps());
        values.put("client", series.client.label());
        if (engine == TestClusterSpec.Engine.REDIS) {
            values.put("wait", waitReplicas);
        }
        values.put("members", members());
        values.put("runs", results.size());
        values.put("outage_ms", printDistribution("outage", results, FailoverRun.Result::outageMillis));
        values.put(
                "first_write_ms",
                printDistribution("first write after the fault", results, FailoverRun.Result::firstWriteMillis));
        TreeMap<String, Object> phases = new TreeMap<>();
        for (FailoverRun.Result result : results) {
            for (String phase : result.phases().keySet()) {
                phases.computeIfAbsent(
                        phase,
                        p -> printDistribution(p, results, r -> r.phases().getOrDefault(p, 0.0)));
            }
        }
        values.put("phases_ms", phases);
        values.put(
                "acked",
                results.stream().mapToLong(FailoverRun.Result::acknowledged).sum());
        values.put("lost", series.lostWrites);
        values.put("two_writers_ms", series.twoWritersMillis);
        System.out.printf(
                Locale.ROOT,
                "acknowledged %s, lost %d, two writers %.1f ms%n",
                values.get("acked"),
                series.lostWrites,
                series.twoWritersMillis);
        return values;
    }

    private static Distribution printDistribution(
            String label, List<FailoverRun.Result> results, ToDoubleFunction<FailoverRun.Result> metric) {
        Distribution distribution =
                Distribution.of(results.stream().mapToDouble(metric).toArray());
        distribution.print(String.format(Locale.ROOT, "%-30s", label));
        return distribution;
    }
}
