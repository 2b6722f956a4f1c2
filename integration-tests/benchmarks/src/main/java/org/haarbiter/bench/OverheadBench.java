package org.haarbiter.bench;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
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
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.LoadToolRunner;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures what the arbiter costs a busy, healthy group, beside the same servers without it. Each run has new servers,
 * and each round takes the set-ups in another order, because a machine's speed varies over minutes.
 */
@Command(name = "scripts/bench.sh overhead")
public final class OverheadBench implements Callable<Integer> {
    private static final int MEMBERS = 3;
    private static final int WARM_UP_SECONDS = 2;
    private static final int REDIS_WARM_UP_REQUESTS = 100_000;
    private static final int MAX_SECONDS = 300;
    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    /** The value of {@code --set} for encrypted replication. */
    private static final String TLS = "tls";

    /** A row of the result: one of the constants, or plain semi-sync with the configuration line in its label. */
    private record Setup(String label) {
        static final Setup ASYNCHRONOUS = new Setup("asynchronous");
        static final Setup SEMI_SYNC = new Setup("semi-sync");
        static final Setup ADOPTED = new Setup("adopted");

        boolean hasTls() {
            return equals(ADOPTED) || label.equals(TLS);
        }

        List<String> configuration() {
            return label.contains("=") ? List.of(label) : List.of();
        }
    }

    /**
     * One measurement.
     *
     * @param lagSeconds the time from the end of the load until all replicas have applied it
     * @param stallSeconds the slowest commit of another client during a large transaction; 0 if there was none
     */
    private record Run(
            String engine,
            String setup,
            @JsonProperty("flush_ms") double flushMillis,
            @JsonProperty("per_second") double perSecond,
            @JsonProperty("p99_ms") double p99Millis,
            @JsonProperty("lag_s") double lagSeconds,
            @JsonProperty("stall_s") double stallSeconds) {}

    @Option(names = "--engine", split = ",", converter = Demo.EngineConverter.class)
    private List<Engine> engines = List.of(Engine.MYSQL, Engine.MARIADB, Engine.REDIS);

    @Option(names = "--seconds")
    private int seconds = 10;

    @Option(names = "--rounds")
    private int rounds = 1;

    @Option(names = "--work")
    private @Nullable Path parent;

    @Option(names = "--set")
    private List<String> settings = List.of();

    @Option(names = "--large-transaction")
    private boolean largeTransaction;

    @Option(names = "--json")
    private boolean json;

    private long lastMarker;

    /** Exits with 1 if a client gets an error or a set-up does not last, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new OverheadBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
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
        System.out.println("engine   " + pad("replication") + "  per second   p99, ms  of control  replica lag, s"
                + (largeTransaction ? "  stall, s" : ""));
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
        if (engines.contains(Engine.REDIS) && (largeTransaction || !settings.isEmpty())) {
            errors.add("--set and --large-transaction need --engine mysql, mariadb or both.");
        }
        settings.stream()
                .filter(line -> !line.equals(TLS) && !line.matches("\\w+=.*"))
                .forEach(line -> errors.add("--set must be NAME=VALUE or tls, got '" + line + "'."));
        if (rounds < 1) {
            errors.add("--rounds must be at least 1, got " + rounds + ".");
        }
        if (parent != null && !(Files.isDirectory(parent) && Files.isWritable(parent))) {
            errors.add("--work must be a writable directory, got '" + parent + "'.");
        }
        return errors;
    }

    private List<Setup> setups(Engine engine) {
        if (!settings.isEmpty()) {
            return Stream.concat(Stream.of(Setup.SEMI_SYNC), settings.stream().map(Setup::new))
                    .toList();
        }
        return engine.isSql()
                ? List.of(Setup.ASYNCHRONOUS, Setup.SEMI_SYNC, Setup.ADOPTED)
                : List.of(Setup.ASYNCHRONOUS, Setup.ADOPTED);
    }

    private List<Run> compare(Engine engine, Path workDir)
            throws IOException, SQLException, DataClient.Failure, InterruptedException {
        List<Setup> order = new ArrayList<>(setups(engine));
        Map<Setup, List<Run>> runs = new LinkedHashMap<>();
        for (int round = 0; round < rounds; round++) {
            for (Setup setup : order) {
                runs.computeIfAbsent(setup, _ -> new ArrayList<>()).add(measure(engine, setup, workDir));
                WorkDirectories.delete(workDir);
            }
            Collections.rotate(order, 1);
        }
        double control = median(
                Objects.requireNonNull(runs.get(engine.isSql() ? Setup.SEMI_SYNC : Setup.ASYNCHRONOUS)),
                Run::perSecond);
        runs.forEach((setup, values) -> System.out.printf(
                Locale.ROOT,
                "%-8s %s %11.0f %9.1f %9.0f %% %15.1f%s%n",
                engine.label(),
                pad(setup.label()),
                median(values, Run::perSecond),
                median(values, Run::p99Millis),
                100 * median(values, Run::perSecond) / control,
                median(values, Run::lagSeconds),
                largeTransaction ? String.format(Locale.ROOT, " %9.2f", median(values, Run::stallSeconds)) : ""));
        return runs.values().stream().flatMap(List::stream).toList();
    }

    private String pad(String label) {
        int width = settings.stream()
                .mapToInt(String::length)
                .reduce(Setup.ASYNCHRONOUS.label().length(), Math::max);
        return label + " ".repeat(width - label.length());
    }

    private static double median(List<Run> runs, ToDoubleFunction<Run> figure) {
        return Distribution.of(runs.stream().mapToDouble(figure).toArray()).median();
    }

    private Run measure(Engine engine, Setup setup, Path workDir)
            throws IOException, SQLException, DataClient.Failure, InterruptedException {
        TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                        engine, Collections.nCopies(MEMBERS, "north"), workDir, "")
                .withLayout(TestClusterSpec.Layout.ONE_MACHINE)
                .withTls(setup.hasTls());
        try (TestCluster cluster = setup.equals(Setup.ADOPTED)
                ? TestCluster.open(spec)
                : TestCluster.openControl(spec, !setup.equals(Setup.ASYNCHRONOUS), setup.configuration())) {
            if (setup.equals(Setup.ADOPTED)) {
                cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
                cluster.api().awaitStable();
            }
            LoadToolRunner.Throughput throughput = load(cluster);
            double lagSeconds = awaitReplicas(cluster);
            double stallSeconds = largeTransaction ? measureStall(cluster) : 0;
            if (engine.isSql() && !setup.equals(Setup.ASYNCHRONOUS)) {
                requireSemiSync(cluster.servers().sqlGroup().primary(), engine);
            }
            if (engine.isSql() && setup.hasTls()) {
                requireEncryptedReplication(cluster.servers().sqlGroup(), engine);
            }
            return new Run(
                    engine.label(),
                    setup.label(),
                    FlushDelay.CONFIGURED.millis().doubleValue(),
                    throughput.perSecond(),
                    throughput.p99Millis(),
                    lagSeconds,
                    stallSeconds);
        }
    }

    /** The slowest commit of one client, in seconds, from the start of a large transaction until it is applied. */
    private double measureStall(TestCluster cluster) throws IOException, DataClient.Failure, InterruptedException {
        HostPort primary = cluster.servers().group().primary().address();
        FutureTask<Double> transaction = new FutureTask<>(() -> {
            new LoadToolRunner(Host.local()).largeTransaction(primary);
            return awaitReplicas(cluster);
        });
        int timeoutMillis = Math.toIntExact(TIMEOUT.toMillis());
        DataClient.Session session = cluster.servers().dataClient().connect(primary, timeoutMillis, timeoutMillis);
        try {
            new Thread(transaction, "large-transaction").start();
            long slowestNanos = 0;
            // The markers have the positive IDs.
            for (long id = -1; !transaction.isDone(); id--) {
                long startNanos = System.nanoTime();
                session.write(id);
                slowestNanos = Math.max(slowestNanos, System.nanoTime() - startNanos);
                TimeUnit.MILLISECONDS.sleep(10);
            }
            transaction.get();
            return slowestNanos / 1e9;
        } catch (ExecutionException e) {
            throw new IOException("The large transaction has failed: " + e.getCause(), e);
        } finally {
            session.abort();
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
        cluster.servers().awaitReplicas(cluster.servers().group().primary(), ++lastMarker);
        return (System.nanoTime() - startNanos) / 1e9;
    }

    /** The test bed provisions its replicas without TLS, which would look faster. */
    private static void requireEncryptedReplication(ReplicatedGroup<SqlServer> group, Engine engine)
            throws SQLException {
        String column = (engine == Engine.MYSQL ? "Source" : "Master") + "_SSL_Verify_Server_Cert";
        for (SqlServer replica : group.servers().subList(1, MEMBERS)) {
            try (Connection connection = replica.connectAsRoot();
                    Statement statement = connection.createStatement();
                    ResultSet status = statement.executeQuery("SHOW REPLICA STATUS")) {
                if (!status.next() || !"Yes".equals(status.getString(column))) {
                    throw new IllegalStateException(
                            replica + " must verify its source, but " + column + " is not Yes.");
                }
            }
        }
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
