package org.haarbiter.trial;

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
import org.haarbiter.lab.DataClient;
import org.haarbiter.lab.HistoryCheck;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ReadLoad;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.lab.WriteLoad;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures what the member service adds to the arbiter's outage, what its calls cost, and whether the number of shards matters. */
@Command(
        name = "member",
        mixinStandardHelpOptions = true,
        description = "Measures the member service beside bare clients of the same servers.")
public final class MemberBench implements Callable<Integer> {
    private static final Duration LIMIT = Duration.ofMinutes(2);
    private static final int STRIKE_SECONDS = 12;
    private static final int BEFORE_SECONDS = 6;
    private static final int COST_SECONDS = 15;
    private static final int RATE = 100;

    /** The bindings a second while reads are measured. Each binding comes with a fixed number of reads. */
    private static final int READERS_RATE = 10;

    private static final int READS = 20;
    private static final int BARE_ROWS = 1_000;
    private static final int WARM_SECONDS = 20;
    private static final int LATENCY_SECONDS = 60;

    /** The rate for each service while latencies are measured. The machine must have time left, or the figures show only its overload. */
    private static final int LATENCY_RATE = 15;

    private static final Duration REPLICAS_LIMIT = Duration.ofMinutes(15);
    private static final int FIRST_PORT = 18_081;
    private static final String[] TABLES = {"member", "binding", "attempt", "given_up", "former", "owner", "outbox"};

    @Option(
            names = "--runs",
            description = "killed primaries; all but the first find warm processes (default: ${DEFAULT-VALUE})",
            defaultValue = "1")
    private int runs = 1;

    @Option(
            names = "--shards",
            split = ",",
            description = "numbers of shards whose latency is compared (default: ${DEFAULT-VALUE})",
            defaultValue = "16,1000")
    private List<Integer> shards = List.of();

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    private final ObjectMapper reader = new ObjectMapper();
    private final Map<String, Object> figures = new LinkedHashMap<>();

    /** Prints the figures. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MemberBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        if (runs < 0 || shards.stream().anyMatch(count -> count < 1 || count > 4_096)) {
            System.err.println("--runs " + runs + ", --shards " + shards + " (must be 0 or more, and 1 to 4096 each)");
            return CommandLine.ExitCode.USAGE;
        }
        Path work = Arena.passingWorkDirectory("ha-arbiter-member-bench-");
        try (MemberFleet fleet =
                new MemberFleet(work, ArenaPlan.Layout.ONE_MACHINE, MemberFleet.Copies.NONE, part -> {})) {
            fleet.warmUp();
            if (runs > 0) {
                outages(fleet, work);
            }
            costs(fleet, work);
            latencies(fleet, work);
        }
        if (json) {
            System.out.println(reader.writeValueAsString(figures));
        }
        return 0;
    }

    private JsonNode load(MemberFleet fleet, String url, int rate, int reads, int seconds, Path ledger)
            throws IOException {
        Ended ended = fleet.load(url, rate, reads, seconds, ledger.toString(), "-o", "json");
        if (ended.code() != 0) {
            throw new IOException("member load: " + ended.said());
        }
        return reader.readTree(ended.out());
    }

    private void outages(MemberFleet fleet, Path work) throws IOException, InterruptedException {
        System.out.println("conditions: profile normal, client dns, "
                + (runs == 1 ? "first failover of new processes" : "warm processes after the first run"));
        figures.put("profile", "normal");
        figures.put("warm_runs", runs - 1);
        double[] service = new double[runs];
        double[] bare = new double[runs];
        for (int run = 0; run < runs; run++) {
            SqlServer primary = fleet.primary();
            String ledger = work.resolve("ledger-of-run-" + run).toString();
            CompletableFuture<JsonNode> clients = CompletableFuture.supplyAsync(() -> {
                try {
                    return load(fleet, fleet.url(), RATE, 0, STRIKE_SECONDS, Path.of(ledger));
                } catch (IOException e) {
                    throw new IllegalStateException("the service's clients", e);
                }
            });
            // Both kinds of clients are to see the same time.
            MemberFleet.awaitLedger(ledger, 1, clients);
            try (WriteLoad direct = WriteLoad.start(
                    fleet.arena().byName(), WriteLoad.Behaviour.of(4, RATE).startingAt(1 + 1_000_000L * run))) {
                MemberFleet.awaitLedger(ledger, BEFORE_SECONDS * RATE, clients);
                primary.kill9();
                service[run] = clients.join().path("longestGapMillis").asDouble();
                bare[run] = direct.history().longestSilenceMillis();
            }
            Ended verdict = fleet.member("verify", "--ledger", ledger);
            if (verdict.code() != 0) {
                throw new IOException("member verify: " + verdict.said());
            }
            primary.awaitEnd(LIMIT);
            primary.start();
            FailoverBench.awaitWhole(fleet.arena(), primary.name());
            System.out.printf(
                    "run %d: %.0f ms for the service's clients, %.0f ms for bare ones%n",
                    run + 1, service[run], bare[run]);
        }
        spread("without a binding, kill -9", "service_outage_ms", service);
        spread("without a bare write at the same time", "bare_outage_ms", bare);
    }

    private void spread(String label, String name, double[] millis) {
        Spread spread = Spread.of(millis);
        spread.print(String.format("%-40s", label));
        figures.put(name, spread);
    }

    private void costs(MemberFleet fleet, Path work) throws IOException, SQLException, InterruptedException {
        long server = fleet.primary().pid();
        long service = fleet.service().pid();
        double[] before = {ProcessFigures.processorSeconds(server), ProcessFigures.processorSeconds(service)};
        JsonNode unused = load(fleet, fleet.url(), RATE, 0, COST_SECONDS, work.resolve("ledger"));
        int bindings = done(work.resolve("ledger"));
        double[] bound = {ProcessFigures.processorSeconds(server), ProcessFigures.processorSeconds(service)};
        JsonNode readers = load(fleet, fleet.url(), READERS_RATE, READS, COST_SECONDS, work.resolve("ledger"));
        int reads = readers.at("/reads/answered/count").asInt();
        double read = ProcessFigures.processorSeconds(server);
        double served = ProcessFigures.processorSeconds(service);
        int writes;
        try (WriteLoad direct = WriteLoad.start(
                fleet.arena().byName(), WriteLoad.Behaviour.of(4, RATE).startingAt(1_000_000_000L))) {
            LockSupport.parkNanos(Duration.ofSeconds(COST_SECONDS).toNanos());
            writes = direct.history().ids().size();
        }
        double inserted = ProcessFigures.processorSeconds(server);
        int looks;
        try (ReadLoad direct = ReadLoad.start(
                fleet.arena().byName(),
                DataClient.jdbc(),
                List.of(new HistoryCheck.Writer(1_000_000_000L, 1_000_000_001L)),
                READERS_RATE * READS,
                Host.here())) {
            LockSupport.parkNanos(Duration.ofSeconds(COST_SECONDS).toNanos());
            looks = direct.reads().size();
        }
        double looked = ProcessFigures.processorSeconds(server);
        SqlServer primary = fleet.primary();
        int transactions = RATE * COST_SECONDS;
        double changed = transactions(primary, transactions);
        double binding = (bound[0] - before[0]) / Math.max(1, bindings);
        cost("MySQL, for a binding or its end", "mysql_ms_a_binding", bound[0] - before[0], bindings);
        cost("MySQL, for a bare insert", "mysql_ms_an_insert", inserted - read, writes);
        cost("MySQL, for a bare transaction", "mysql_ms_a_transaction", changed, transactions);
        cost(
                "MySQL, for a member that is read",
                "mysql_ms_a_read",
                read - bound[0] - binding * done(work.resolve("ledger")),
                reads);
        cost("MySQL, for a bare select", "mysql_ms_a_select", looked - inserted, looks);
        cost("the service, for a binding or its end", "service_ms_a_binding", bound[1] - before[1], bindings);
        cost(
                "the service, for a member that is read",
                "service_ms_a_read",
                served - bound[1] - (bound[1] - before[1]) / Math.max(1, bindings) * done(work.resolve("ledger")),
                reads);
    }

    /**
     * Runs transactions as {@code sysbench oltp_write_only} makes them: two updates, a delete and an insert. Returns the server's
     * processor time, in s.
     */
    private static double transactions(SqlServer primary, int count) throws IOException, SQLException {
        try (Connection connection = primary.root();
                Statement statement = connection.createStatement()) {
            statement.execute("CREATE TABLE app.bare (id INT PRIMARY KEY, k INT, c CHAR(120), pad CHAR(60), KEY (k))");
            statement.execute("INSERT INTO app.bare VALUES "
                    + IntStream.range(0, BARE_ROWS)
                            .mapToObj(id -> "(" + id + ", " + id + ", '', '')")
                            .collect(Collectors.joining(",")));
            double before = ProcessFigures.processorSeconds(primary.pid());
            long start = System.nanoTime();
            for (int i = 0; i < count; i++) {
                LockSupport.parkNanos(start + i * 1_000_000_000L / RATE - System.nanoTime());
                int id = i % BARE_ROWS;
                statement.execute("BEGIN");
                statement.execute("UPDATE app.bare SET k=k+1 WHERE id=" + (7 * id) % BARE_ROWS);
                statement.execute("UPDATE app.bare SET c='" + i + "' WHERE id=" + (11 * id) % BARE_ROWS);
                statement.execute("DELETE FROM app.bare WHERE id=" + id);
                statement.execute("INSERT INTO app.bare VALUES (" + id + ", " + i + ", '', '')");
                statement.execute("COMMIT");
            }
            return ProcessFigures.processorSeconds(primary.pid()) - before;
        }
    }

    /** The number of successful operations in a ledger. Clients unbind some accounts again, which is as much work as binding them. */
    private static int done(Path ledger) throws IOException {
        try (Stream<String> lines = Files.lines(ledger)) {
            return (int)
                    lines.filter(line -> line.contains("\"outcome\":\"ok\"")).count();
        }
    }

    private void cost(String label, String name, double seconds, int count) {
        double millis = 1_000 * seconds / Math.max(1, count);
        figures.put(name, millis);
        System.out.printf("%-40s %.2f ms of processor time (%d in all)%n", label, millis, count);
    }

    /** Measures the latencies of all services at the same time, so that other work on this machine slows all of them alike. */
    private void latencies(MemberFleet fleet, Path work) throws IOException, SQLException, InterruptedException {
        int most = shards.stream().mapToInt(Integer::intValue).max().orElse(0);
        for (SqlServer server : fleet.arena().group().servers()) {
            // The lab's are made for a handful of tables: each statement would open its own anew.
            server.asRoot(
                    "SET GLOBAL table_definition_cache=20000",
                    "SET GLOBAL table_open_cache=20000",
                    "SET GLOBAL max_connections="
                            + (200
                                    + 4
                                            * shards.stream()
                                                    .mapToInt(Integer::intValue)
                                                    .sum()),
                    "SET GLOBAL innodb_buffer_pool_size=268435456",
                    "DO innodb_set_open_files_limit(" + (1_000 + most * (TABLES.length + 2)) + ")");
        }
        List<ServerProcess> services = new ArrayList<>();
        try {
            for (int i = 0; i < shards.size(); i++) {
                services.add(fleet.serve(shards.get(i), FIRST_PORT + i));
                open(fleet.primary(), shards.get(i));
            }
            awaitReplicas(fleet);
            // The first makes the connections, and lets Java compile.
            List<JsonNode> unused = loads(fleet, work, WARM_SECONDS);
            List<JsonNode> seen = loads(fleet, work, LATENCY_SECONDS);
            for (int i = 0; i < shards.size(); i++) {
                figures.put("shards_" + shards.get(i), seen.get(i));
                System.out.printf(
                        "%-40s half of the bindings within %d ms, 99 of 100 within %d ms; %d threads, %d MB%n",
                        shards.get(i) + " shards",
                        seen.get(i).path("p50Millis").asLong(),
                        seen.get(i).path("p99Millis").asLong(),
                        ProcessFigures.threads(services.get(i).pid()),
                        ProcessFigures.residentMegabytes(services.get(i).pid()));
            }
        } finally {
            for (ServerProcess service : services) {
                service.close();
            }
        }
    }

    /**
     * Waits until the replicas have created all tables. They create them one after the other, which keeps the processors busy for
     * minutes.
     */
    private static void awaitReplicas(MemberFleet fleet) throws IOException, SQLException {
        long end = System.nanoTime() + REPLICAS_LIMIT.toNanos();
        String done = fleet.primary().askRoot("SELECT @@GLOBAL.gtid_executed").replaceAll("\\s", "");
        for (SqlServer server : fleet.arena().group().servers()) {
            while (!server.askRoot("SELECT GTID_SUBSET('" + done + "', @@GLOBAL.gtid_executed)")
                    .equals("1")) {
                if (System.nanoTime() - end > 0) {
                    throw new IOException(server.name() + " hasn't made all tables within " + REPLICAS_LIMIT.toMinutes()
                            + " minutes (try fewer --shards)");
                }
                LockSupport.parkNanos(500_000_000);
            }
        }
    }

    /** Uses every table once. A server reads a table's definition at its first use, and all tables of a working shard are in use. */
    private static void open(SqlServer primary, int count) throws SQLException {
        List<String> looks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            for (String table : TABLES) {
                looks.add("DO (SELECT COUNT(*) FROM member_" + count + "_" + i + "_0." + table + ")");
            }
        }
        primary.asRoot(looks.toArray(new String[0]));
    }

    private List<JsonNode> loads(MemberFleet fleet, Path work, int seconds) {
        List<CompletableFuture<JsonNode>> all = new ArrayList<>();
        for (int i = 0; i < shards.size(); i++) {
            String url = "http://127.0.0.1:" + (FIRST_PORT + i);
            Path ledger = work.resolve("ledger-" + i);
            all.add(CompletableFuture.supplyAsync(
                    () -> {
                        try {
                            return load(fleet, url, LATENCY_RATE, 1, seconds, ledger)
                                    .path("all");
                        } catch (IOException e) {
                            throw new IllegalStateException("clients of " + url, e);
                        }
                    },
                    // The common pool may have too few threads for all at once.
                    task -> new Thread(task, "clients").start()));
        }
        return all.stream().map(CompletableFuture::join).toList();
    }
}
