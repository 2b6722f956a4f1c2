package org.haarbiter.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.bench.member.MemberFleet;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.ProcessStats;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.HistoryChecker;
import org.haarbiter.testkit.workload.ReadWorkload;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures how much the member service adds to a failover's write outage, the CPU cost of its calls, and how the shard
 * count affects latency.
 */
@Command(
        name = "member",
        mixinStandardHelpOptions = true,
        description = "Measures the member service against direct clients of the same servers.")
public final class MemberBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int FAULT_RUN_SECONDS = 12;
    private static final int PRE_FAULT_SECONDS = 6;

    private static final int RATE = 100;

    /** More would not fit into the benchmark's heap, or into MySQL's buffer pool. */
    private static final int MAX_MEMBERS = 2_000_000;

    /** Bindings per second while reads are measured. Each binding is accompanied by a fixed number of reads. */
    private static final int READ_TEST_RATE = 10;

    private static final int READS_PER_BINDING = 20;
    private static final int BASELINE_ROWS = 1_000;

    /**
     * The request rate per service while latencies are measured. It must leave spare CPU, or the results would reflect
     * only overload.
     */
    private static final int LATENCY_RATE = 15;

    private static final Duration CATCH_UP_TIMEOUT = Duration.ofMinutes(15);
    private static final int FIRST_PORT = 18_081;
    private static final String[] TABLES = {
        "member", "binding", "attempt", "pending_release", "former_member", "owner", "outbox"
    };

    @Option(
            names = "--runs",
            description = "killed primaries; processes are warm after the first (default: ${DEFAULT-VALUE})",
            defaultValue = "1")
    private int runs = 1;

    @Option(
            names = "--shards",
            split = ",",
            description = "numbers of shards whose latency is compared (default: ${DEFAULT-VALUE})",
            defaultValue = "16,1000")
    private List<Integer> shards = List.of();

    @Option(
            names = "--beside",
            paramLabel = "CHECKOUT",
            description = "a built checkout whose throughput is also measured")
    private @Nullable Path beside;

    @Option(
            names = "--rounds",
            description = "repetitions of each throughput or idle measurement (default: ${DEFAULT-VALUE})",
            defaultValue = "12")
    private int rounds;

    @Option(
            names = "--seconds",
            description =
                    "duration of the latency measurement; its warm-up takes a third of that, and each cost measurement a quarter (default: ${DEFAULT-VALUE})")
    private int latencySeconds = 60;

    @Option(names = "--throughput-only", description = "measure only the requests per second of service CPU time")
    private boolean throughputOnly;

    @Option(names = "--lookups-only", description = "as --throughput-only, for lookups by account alone")
    private boolean lookupsOnly;

    @Option(
            names = "--members",
            description =
                    "measure only the rate, latency and cache hits for this many members, with a warm and a cold cache, each for --seconds")
    private @Nullable Integer members;

    @Option(names = "--idle-only", description = "measure only the CPU time of an idle service, for each of --shards")
    private boolean idleOnly;

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    private final ObjectMapper mapper = new ObjectMapper();
    private final Map<String, Object> results = new LinkedHashMap<>();

    /** Runs the benchmark and prints the results. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MemberBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        if (runs < 0 || shards.stream().anyMatch(count -> count < 1 || count > 4_096)) {
            System.err.println("--runs " + runs + ", --shards " + shards + " (must be 0 or more, and 1 to 4096 each)");
            return CommandLine.ExitCode.USAGE;
        }
        if (latencySeconds < 4) {
            System.err.println("--seconds " + latencySeconds + " (must be 4 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        if (rounds < 1) {
            System.err.println("--rounds " + rounds + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        throughputOnly |= lookupsOnly;
        if (idleOnly && (throughputOnly || beside != null)) {
            System.err.println("--idle-only cannot be combined with --throughput-only, --lookups-only or --beside");
            return CommandLine.ExitCode.USAGE;
        }
        if (members != null && (members < 1 || members > MAX_MEMBERS || throughputOnly || idleOnly)) {
            System.err.println("--members " + members + " (must be 1 to " + MAX_MEMBERS
                    + ", and cannot be combined with an option that ends in -only)");
            return CommandLine.ExitCode.USAGE;
        }
        if (beside != null) {
            Path launcher = beside.toAbsolutePath().resolve("scripts/bin/member");
            if (!Files.isExecutable(launcher)) {
                System.err.println("--beside " + beside + " has no scripts/bin/member (must be a built checkout)");
                return CommandLine.ExitCode.USAGE;
            }
            measureBuild("other_", launcher.toString());
        }
        String member = Checkout.launcher("member");
        if (idleOnly) {
            for (int count : shards) {
                results.put("idle_cpu_ms_per_second_" + count, MemberThroughput.measureIdle(member, count, rounds));
            }
        } else {
            measureBuild("", member);
        }
        if (!throughputOnly && !idleOnly && members == null) {
            measureManagedGroup();
        }
        if (json) {
            System.out.println(mapper.writeValueAsString(results));
        }
        return 0;
    }

    private void measureBuild(String prefix, String launcher) throws IOException, SQLException {
        if (members == null) {
            results.put(prefix + "requests_per_cpu_second", MemberThroughput.measure(launcher, rounds, lookupsOnly));
        } else {
            results.put(prefix + "capacity", MemberCapacity.measure(launcher, members, latencySeconds));
        }
    }

    private int costSeconds() {
        return latencySeconds / 4;
    }

    private void measureManagedGroup() throws IOException, SQLException, InterruptedException {
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-member-bench-");
        try (MemberFleet fleet =
                new MemberFleet(workDir, TestClusterSpec.Layout.ONE_MACHINE, MemberFleet.Stores.NONE, part -> {})) {
            fleet.warmUp();
            if (runs > 0) {
                measureOutages(fleet, workDir);
            }
            measureCpuCosts(fleet, workDir);
            measureLatencies(fleet, workDir);
        }
    }

    private JsonNode runLoad(MemberFleet fleet, String url, int rate, int reads, int seconds, Path ledger)
            throws IOException {
        CommandOutput output =
                fleet.runLoad(url, rate, reads, seconds, ledger.toString(), "--lookups", "0", "-o", "json");
        if (output.exitCode() != 0) {
            throw new IOException("member load: " + output.combined());
        }
        return mapper.readTree(output.out());
    }

    private void measureOutages(MemberFleet fleet, Path workDir) throws IOException, InterruptedException {
        System.out.println("conditions: profile normal, client dns, "
                + (runs == 1 ? "first failover of new processes" : "warm processes after the first run"));
        results.put("profile", "normal");
        results.put("warm_runs", runs - 1);
        double[] serviceMillis = new double[runs];
        double[] directMillis = new double[runs];
        for (int run = 0; run < runs; run++) {
            SqlServer primary = fleet.primary();
            String ledger = workDir.resolve("ledger-of-run-" + run).toString();
            CompletableFuture<JsonNode> clients = CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            return runLoad(fleet, fleet.url(), RATE, 0, FAULT_RUN_SECONDS, Path.of(ledger));
                        } catch (IOException e) {
                            throw new IllegalStateException("the service's clients", e);
                        }
                    },
                    Thread.ofPlatform()::start);
            // Wait for the service's clients to start, so that the direct clients cover the same period.
            MemberFleet.awaitLedger(ledger, 1, clients);
            try (WriteWorkload direct = WriteWorkload.start(
                    fleet.cluster().dns().writeTarget(),
                    WriteWorkload.Config.of(4, RATE).withFirstId(1 + 1_000_000L * run))) {
                MemberFleet.awaitLedger(ledger, PRE_FAULT_SECONDS * RATE, clients);
                primary.kill9();
                serviceMillis[run] = clients.join().path("longestGapMillis").asDouble();
                directMillis[run] = direct.history().maxGapMillis();
            }
            CommandOutput verification = fleet.runCommand("verify", "--ledger", ledger);
            if (verification.exitCode() != 0) {
                throw new IOException("member verify: " + verification.combined());
            }
            primary.awaitExit(TIMEOUT);
            primary.start();
            FailoverBench.awaitRecovered(fleet.cluster(), primary.name());
            System.out.printf(
                    "run %d: %.0f ms for the service's clients, %.0f ms for direct clients%n",
                    run + 1, serviceMillis[run], directMillis[run]);
        }
        reportDistribution("service outage after kill -9", "service_outage_ms", serviceMillis);
        reportDistribution("direct client outage in the same runs", "direct_outage_ms", directMillis);
    }

    private void reportDistribution(String label, String name, double[] millis) {
        Distribution distribution = Distribution.of(millis);
        distribution.print(String.format("%-40s", label));
        results.put(name, distribution);
    }

    private void measureCpuCosts(MemberFleet fleet, Path workDir)
            throws IOException, SQLException, InterruptedException {
        long serverPid = fleet.primary().pid();
        long servicePid = fleet.service().pid();
        double[] cpuAtStart = {ProcessStats.cpuSeconds(serverPid), ProcessStats.cpuSeconds(servicePid)};
        JsonNode _ = runLoad(fleet, fleet.url(), RATE, 0, costSeconds(), workDir.resolve("ledger"));
        int bindings = countSuccesses(workDir.resolve("ledger"));
        double[] cpuAfterBindings = {ProcessStats.cpuSeconds(serverPid), ProcessStats.cpuSeconds(servicePid)};
        JsonNode readReport = runLoad(
                fleet, fleet.url(), READ_TEST_RATE, READS_PER_BINDING, costSeconds(), workDir.resolve("ledger"));
        int reads = readReport.at("/reads/latency/count").asInt();
        double cpuAfterReads = ProcessStats.cpuSeconds(serverPid);
        double serviceCpuAfterReads = ProcessStats.cpuSeconds(servicePid);
        int writes;
        try (WriteWorkload direct = WriteWorkload.start(
                fleet.cluster().dns().writeTarget(),
                WriteWorkload.Config.of(4, RATE).withFirstId(1_000_000_000L))) {
            LockSupport.parkNanos(Duration.ofSeconds(costSeconds()).toNanos());
            writes = direct.history().ids().size();
        }
        double cpuAfterInserts = ProcessStats.cpuSeconds(serverPid);
        int selects;
        try (ReadWorkload direct = ReadWorkload.start(
                fleet.cluster().dns().writeTarget(),
                DataClient.jdbc(),
                List.of(new HistoryChecker.Writer(1_000_000_000L, 1_000_000_001L)),
                READ_TEST_RATE * READS_PER_BINDING,
                Host.local())) {
            LockSupport.parkNanos(Duration.ofSeconds(costSeconds()).toNanos());
            selects = direct.reads().size();
        }
        double cpuAfterSelects = ProcessStats.cpuSeconds(serverPid);
        SqlServer primary = fleet.primary();
        int transactions = RATE * costSeconds();
        double transactionCpu = measureTransactions(primary, transactions);
        double cpuPerBinding = (cpuAfterBindings[0] - cpuAtStart[0]) / Math.max(1, bindings);
        reportCost("MySQL, per bind or unbind", "mysql_ms_per_binding", cpuAfterBindings[0] - cpuAtStart[0], bindings);
        reportCost("MySQL, per direct insert", "mysql_ms_per_insert", cpuAfterInserts - cpuAfterReads, writes);
        reportCost("MySQL, per direct transaction", "mysql_ms_per_transaction", transactionCpu, transactions);
        reportCost(
                "MySQL, per member read",
                "mysql_ms_per_read",
                cpuAfterReads - cpuAfterBindings[0] - cpuPerBinding * countSuccesses(workDir.resolve("ledger")),
                reads);
        reportCost("MySQL, per direct select", "mysql_ms_per_select", cpuAfterSelects - cpuAfterInserts, selects);
        reportCost(
                "the service, per bind or unbind",
                "service_ms_per_binding",
                cpuAfterBindings[1] - cpuAtStart[1],
                bindings);
        reportCost(
                "the service, per member read",
                "service_ms_per_read",
                serviceCpuAfterReads
                        - cpuAfterBindings[1]
                        - (cpuAfterBindings[1] - cpuAtStart[1])
                                / Math.max(1, bindings)
                                * countSuccesses(workDir.resolve("ledger")),
                reads);
    }

    /**
     * Runs transactions like those of {@code sysbench oltp_write_only}: two updates, a delete and an insert. Returns
     * the server's CPU time in seconds.
     */
    private static double measureTransactions(SqlServer primary, int count) throws IOException, SQLException {
        try (Connection connection = primary.connectAsRoot();
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE TABLE app.bare (id INT PRIMARY KEY, k INT, c CHAR(120), pad CHAR(60), KEY (k))");
            statement.execute("INSERT INTO app.bare VALUES "
                    + IntStream.range(0, BASELINE_ROWS)
                            .mapToObj(id -> "(" + id + ", " + id + ", '', '')")
                            .collect(Collectors.joining(",")));
            double before = ProcessStats.cpuSeconds(primary.pid());
            long start = System.nanoTime();
            for (int i = 0; i < count; i++) {
                LockSupport.parkNanos(start + i * 1_000_000_000L / RATE - System.nanoTime());
                int id = i % BASELINE_ROWS;
                statement.execute("BEGIN");
                statement.execute("UPDATE app.bare SET k=k+1 WHERE id=" + (7 * id) % BASELINE_ROWS);
                statement.execute("UPDATE app.bare SET c='" + i + "' WHERE id=" + (11 * id) % BASELINE_ROWS);
                statement.execute("DELETE FROM app.bare WHERE id=" + id);
                statement.execute("INSERT INTO app.bare VALUES (" + id + ", " + i + ", '', '')");
                statement.execute("COMMIT");
            }
            return ProcessStats.cpuSeconds(primary.pid()) - before;
        }
    }

    /** The number of successful operations in a ledger. Includes unbinds, which cost as much as binds. */
    private static int countSuccesses(Path ledger) throws IOException {
        try (Stream<String> lines = Files.lines(ledger)) {
            return (int)
                    lines.filter(line -> line.contains("\"outcome\":\"ok\"")).count();
        }
    }

    private void reportCost(String label, String name, double seconds, int count) {
        double millis = 1_000 * seconds / Math.max(1, count);
        results.put(name, millis);
        System.out.printf("%-40s %.2f ms of CPU time (%d operations)%n", label, millis, count);
    }

    /**
     * Measures the latencies of all services at the same time, so that other work on this machine slows all of them
     * alike.
     */
    private void measureLatencies(MemberFleet fleet, Path workDir)
            throws IOException, SQLException, InterruptedException {
        int maxShards = shards.stream().mapToInt(Integer::intValue).max().orElse(0);
        for (SqlServer server : fleet.cluster().servers().sqlGroup().servers()) {
            // The testkit's cache sizes are too small for this many tables: each statement would have to reopen its
            // table.
            server.executeAsRoot(
                    "SET GLOBAL table_definition_cache=20000",
                    "SET GLOBAL table_open_cache=20000",
                    "SET GLOBAL max_connections="
                            + (200
                                    + 4
                                            * shards.stream()
                                                    .mapToInt(Integer::intValue)
                                                    .sum()),
                    "SET GLOBAL innodb_buffer_pool_size=268435456",
                    "DO innodb_set_open_files_limit(" + (1_000 + maxShards * (TABLES.length + 2)) + ")");
        }
        List<ChildProcess> services = new ArrayList<>();
        try {
            for (int i = 0; i < shards.size(); i++) {
                services.add(fleet.startService(shards.get(i), FIRST_PORT + i));
                openTables(fleet.primary(), shards.get(i));
            }
            awaitReplicas(fleet);
            // The warm-up run opens the connections and triggers JIT compilation.
            List<JsonNode> _ = runLoads(fleet, workDir, latencySeconds / 3);
            List<JsonNode> reports = runLoads(fleet, workDir, latencySeconds);
            for (int i = 0; i < shards.size(); i++) {
                results.put("shards_" + shards.get(i), reports.get(i));
                System.out.printf(
                        "%-40s bind latency p50 %d ms, p99 %d ms; %d threads, %d MB%n",
                        shards.get(i) + " shards",
                        reports.get(i).path("p50Millis").asLong(),
                        reports.get(i).path("p99Millis").asLong(),
                        ProcessStats.threads(services.get(i).pid()),
                        ProcessStats.residentMegabytes(services.get(i).pid()));
            }
        } finally {
            for (ChildProcess service : services) {
                service.close();
            }
        }
    }

    /**
     * Waits until the replicas have created all tables. They apply the DDL serially, which keeps the CPUs busy for
     * minutes.
     */
    private static void awaitReplicas(MemberFleet fleet) throws IOException, SQLException {
        long deadline = System.nanoTime() + CATCH_UP_TIMEOUT.toNanos();
        String executed =
                fleet.primary().queryAsRoot("SELECT @@GLOBAL.gtid_executed").replaceAll("\\s", "");
        for (SqlServer server : fleet.cluster().servers().sqlGroup().servers()) {
            while (!server.queryAsRoot("SELECT GTID_SUBSET('" + executed + "', @@GLOBAL.gtid_executed)")
                    .equals("1")) {
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException(server.name() + " has not created all tables within "
                            + CATCH_UP_TIMEOUT.toMinutes() + " minutes (try fewer --shards)");
                }
                LockSupport.parkNanos(500_000_000);
            }
        }
    }

    /**
     * Queries every table once. The server loads a table's definition on first use, which should not count as latency.
     */
    private static void openTables(SqlServer primary, int count) throws SQLException {
        List<String> statements = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            for (String table : TABLES) {
                statements.add("DO (SELECT COUNT(*) FROM member_" + count + "_" + i + "_0." + table + ")");
            }
        }
        primary.executeAsRoot(statements.toArray(new String[0]));
    }

    private List<JsonNode> runLoads(MemberFleet fleet, Path workDir, int seconds) {
        List<CompletableFuture<JsonNode>> futures = new ArrayList<>();
        for (int i = 0; i < shards.size(); i++) {
            String url = "http://127.0.0.1:" + (FIRST_PORT + i);
            Path ledger = workDir.resolve("ledger-" + i);
            futures.add(CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            return runLoad(fleet, url, LATENCY_RATE, 1, seconds, ledger)
                                    .path("all");
                        } catch (IOException e) {
                            throw new IllegalStateException("clients of " + url, e);
                        }
                    },
                    // Use one thread per load, because the common pool may be too small to run them all concurrently.
                    task -> new Thread(task, "clients").start()));
        }
        return futures.stream().map(CompletableFuture::join).toList();
    }
}
