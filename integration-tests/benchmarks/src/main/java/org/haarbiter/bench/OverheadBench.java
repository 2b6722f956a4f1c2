package org.haarbiter.bench;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.ToDoubleFunction;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.LoadToolRunner;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures what the arbiter costs a busy, healthy group, beside the same servers without it. Each run has new servers, and
 * each round takes the set-ups in another order, because a machine's speed varies over minutes.
 */
@Command(name = "scripts/bench.sh overhead")
public final class OverheadBench implements Callable<Integer> {
    private static final int MEMBERS = 3;
    private static final int WARM_UP_SECONDS = 2;
    private static final int REDIS_WARM_UP_REQUESTS = 100_000;
    private static final int MAX_SECONDS = 300;
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(30);

    private enum Setup {
        ASYNCHRONOUS,
        SEMI_SYNC,
        ADOPTED;

        String label() {
            return EnumNames.nameOf(this);
        }
    }

    /** {@code lagSeconds} is the time from the end of the load until all replicas have applied it. */
    private record Run(
            String engine,
            String setup,
            @JsonProperty("flush_ms") double flushMillis,
            @JsonProperty("per_second") double perSecond,
            @JsonProperty("p99_ms") double p99Millis,
            @JsonProperty("lag_s") double lagSeconds) {}

    @Option(names = "--engine", split = ",", converter = Demo.EngineConverter.class)
    private List<Engine> engines = List.of(Engine.MYSQL, Engine.MARIADB, Engine.REDIS);

    @Option(names = "--seconds")
    private int seconds = 10;

    @Option(names = "--rounds")
    private int rounds = 1;

    @Option(names = "--work")
    private @Nullable Path parent;

    @Option(names = "--json")
    private boolean json;

    private long lastMarker;

    /** Exits with 1 if a client gets an error or a set-up does not last, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new OverheadBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException {
        List<String> errors = validate();
        if (!errors.isEmpty()) {
            errors.forEach(System.err::println);
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = parent == null
                ? WorkDirectories.createTemporary("ha-arbiter-bench-")
                : WorkDirectories.deleteAtExit(Files.createTempDirectory(parent.toAbsolutePath(), "ha-arbiter-bench-"));
        System.out.printf(
                "conditions: %d servers, %d clients, %s, %s ms added to each flush, median of %d x %d s%n",
                MEMBERS,
                LoadToolRunner.CLIENTS,
                WorkDirectories.describeStorage(workDir),
                FlushDelay.CONFIGURED.millis(),
                rounds,
                seconds);
        System.out.println("engine   replication   per second   p99, ms  of control  replica lag, s");
        List<Run> runs = new ArrayList<>();
        try {
            for (Engine engine : engines) {
                runs.addAll(compare(engine, workDir));
            }
        } catch (IOException | SQLException | DataClient.Failure | RuntimeException e) {
            System.err.println("The benchmark has failed: " + e.getMessage());
            return Demo.finish(1, workDir);
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(runs));
        }
        return 0;
    }

    private List<String> validate() {
        List<String> errors = new ArrayList<>();
        if (engines.contains(Engine.ELASTICSEARCH)) {
            errors.add("--engine must be mysql, mariadb or redis, got elasticsearch.");
        }
        if (seconds < 1 || seconds > MAX_SECONDS) {
            errors.add("--seconds must be 1 to " + MAX_SECONDS + ", got " + seconds + ".");
        }
        if (rounds < 1) {
            errors.add("--rounds must be at least 1, got " + rounds + ".");
        }
        if (parent != null && !(Files.isDirectory(parent) && Files.isWritable(parent))) {
            errors.add("--work must be a writable directory, got '" + parent + "'.");
        }
        return errors;
    }

    private List<Run> compare(Engine engine, Path workDir) throws IOException, SQLException, DataClient.Failure {
        List<Setup> order =
                new ArrayList<>(engine.isSql() ? List.of(Setup.values()) : List.of(Setup.ASYNCHRONOUS, Setup.ADOPTED));
        Map<Setup, List<Run>> runs = new EnumMap<>(Setup.class);
        for (int round = 0; round < rounds; round++) {
            for (Setup setup : order) {
                runs.computeIfAbsent(setup, unused -> new ArrayList<>()).add(measure(engine, setup, workDir));
                WorkDirectories.delete(workDir);
            }
            Collections.rotate(order, 1);
        }
        double control = median(
                Objects.requireNonNull(runs.get(engine.isSql() ? Setup.SEMI_SYNC : Setup.ASYNCHRONOUS)),
                Run::perSecond);
        runs.forEach((setup, values) -> System.out.printf(
                Locale.ROOT,
                "%-8s %-12s %11.0f %9.1f %9.0f %% %15.1f%n",
                engine.label(),
                setup.label(),
                median(values, Run::perSecond),
                median(values, Run::p99Millis),
                100 * median(values, Run::perSecond) / control,
                median(values, Run::lagSeconds)));
        return runs.values().stream().flatMap(List::stream).toList();
    }

    private static double median(List<Run> runs, ToDoubleFunction<Run> figure) {
        return Distribution.of(runs.stream().mapToDouble(figure).toArray()).median();
    }

    private Run measure(Engine engine, Setup setup, Path workDir) throws IOException, SQLException, DataClient.Failure {
        TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                        engine, Collections.nCopies(MEMBERS, "north"), workDir, "")
                .withLayout(TestClusterSpec.Layout.ONE_MACHINE);
        try (TestCluster cluster = setup == Setup.ADOPTED
                ? TestCluster.open(spec)
                : TestCluster.openControl(spec, setup == Setup.SEMI_SYNC)) {
            if (setup == Setup.ADOPTED) {
                cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
                cluster.api().awaitStable();
            }
            LoadToolRunner.Throughput throughput = load(cluster);
            double lagSeconds = awaitReplicas(cluster);
            if (engine.isSql() && setup != Setup.ASYNCHRONOUS) {
                requireSemiSync(cluster.servers().sqlGroup().primary(), engine);
            }
            return new Run(
                    engine.label(),
                    setup.label(),
                    FlushDelay.CONFIGURED.millis().doubleValue(),
                    throughput.perSecond(),
                    throughput.p99Millis(),
                    lagSeconds);
        }
    }

    private LoadToolRunner.Throughput load(TestCluster cluster) throws IOException, DataClient.Failure {
        LoadToolRunner generator = new LoadToolRunner(Host.local());
        HostPort primary = cluster.servers().group().primary().address();
        if (!cluster.spec().engine().isSql()) {
            // redis-benchmark takes a count, not a time.
            double rate =
                    generator.redisBenchmark(primary, REDIS_WARM_UP_REQUESTS).perSecond();
            return generator.redisBenchmark(primary, (int) (rate * seconds));
        }
        generator.createTables(primary);
        generator.sysbench(primary, WARM_UP_SECONDS, 0);
        awaitReplicas(cluster);
        return generator.sysbench(primary, seconds, 0);
    }

    /** Writes a marker, and returns the seconds until all servers have it. */
    private double awaitReplicas(TestCluster cluster) throws DataClient.Failure {
        long startNanos = System.nanoTime();
        DataClient client = cluster.servers().dataClient();
        int timeoutMillis = Math.toIntExact(TIMEOUT.toMillis());
        DataClient.Session session =
                client.connect(cluster.servers().group().primary().address(), timeoutMillis, timeoutMillis);
        try {
            session.write(++lastMarker);
        } finally {
            session.abort();
        }
        for (DatabaseServer server : cluster.servers().group().servers()) {
            Polling.await(server + " has caught up", CATCH_UP_TIMEOUT)
                    .pollInterval(Polling.backOff())
                    .until(() -> client.storedIds(server, lastMarker).contains(lastMarker));
        }
        return (System.nanoTime() - startNanos) / 1e9;
    }

    /** A server falls back to asynchronous replication without an error, and would then look faster. */
    private static void requireSemiSync(SqlServer primary, Engine engine) throws SQLException {
        String query =
                "SELECT variable_value FROM " + (engine == Engine.MYSQL ? "performance_schema" : "information_schema")
                        + ".global_status WHERE variable_name LIKE 'Rpl_semi_sync_%";
        String waited = primary.queryAsRoot(query + "_yes_tx'");
        String fallbacks = primary.queryAsRoot(query + "_no_times'");
        if (Long.parseLong(waited) == 0 || Long.parseLong(fallbacks) != 0) {
            throw new IllegalStateException(primary + " must stay semi-synchronous, but " + waited
                    + " commits have waited, with " + fallbacks + " fallbacks.");
        }
    }
}
