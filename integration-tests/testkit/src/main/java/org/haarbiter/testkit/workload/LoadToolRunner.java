package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.awaitility.core.ConditionFactory;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;

/**
 * Loads a server with {@code sysbench}, a batch job or {@code redis-benchmark}, as the application's account. Each
 * method blocks, and throws an {@link IOException} with the first error that the client gets. Thread-safe.
 *
 * @param host the host on which the clients run
 */
public record LoadToolRunner(Host host) {
    /** The connections of {@code sysbench} and {@code redis-benchmark}. */
    public static final int CLIENTS = 32;

    /** The rows of each table, about 8 MB. */
    public static final int ROWS = 40_000;

    /** The keys to which {@code redis-benchmark} writes. */
    static final int REDIS_KEYS = 100_000;

    static final int REDIS_VALUE_BYTES = 100;

    /** The last table is the batch job's, so that the job holds no lock that sysbench needs. */
    private static final int TABLES = 3;

    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(15);
    private static final Duration LONG_TIMEOUT = Duration.ofMinutes(30);
    private static final Pattern SYSBENCH_RESULT =
            Pattern.compile("(?s)transactions: +\\d+ +\\(([\\d.]+) per sec.*99th percentile: +([\\d.]+)");
    private static final Pattern SYSBENCH_REPORT = Pattern.compile(" tps: ([\\d.]+) ");

    /** The columns are the rate, and the mean, minimum, p50, p95, p99 and maximum of the latency. */
    private static final Pattern REDIS_RESULT =
            Pattern.compile("\"SET\",\"([\\d.]+)\"(?:,\"[\\d.]+\"){4},\"([\\d.]+)\"");

    /** The rate of transactions or commands, and the 99th percentile of their latency. */
    public record Throughput(double perSecond, double p99Millis) {}

    /** Creates and fills the tables of {@link #sysbench} and {@link #batchJob}, which must not exist. */
    public void createTables(HostPort server) throws IOException {
        runSysbench(server, LONG_TIMEOUT, "--tables=" + TABLES, "prepare");
    }

    /**
     * Runs {@code oltp_write_only}, which repeats a transaction after a deadlock or a lock timeout.
     *
     * @param rate transactions a second; 0 for as many as the server can commit
     */
    public Throughput sysbench(HostPort server, int seconds, int rate) throws IOException {
        return parse(
                SYSBENCH_RESULT,
                runSysbench(
                        server,
                        RESPONSE_TIMEOUT.plusSeconds(seconds),
                        "--tables=" + (TABLES - 1),
                        "--threads=" + CLIENTS,
                        "--time=" + seconds,
                        "--rate=" + rate,
                        "--percentile=99",
                        "run"));
    }

    /**
     * Like {@link #sysbench}, for as long as the caller wants, up to 30 minutes.
     *
     * @param connected runs once all clients have connected and written for a second
     * @return the transactions a second from then on
     */
    public double sysbenchUntil(HostPort server, int rate, Runnable connected, BooleanSupplier done)
            throws IOException {
        List<String> arguments = sysbenchArguments(
                server,
                "--tables=" + (TABLES - 1),
                "--threads=" + CLIENTS,
                "--time=" + LONG_TIMEOUT.toSeconds(),
                "--rate=" + rate,
                "--report-interval=1",
                "run");
        Path log = Files.createTempFile("ha-testkit-", ".out");
        try (ChildProcess process = new ChildProcess("sysbench", host, command("sysbench", arguments), log)) {
            process.start();
            ConditionFactory polling =
                    Polling.await("sysbench reports", LONG_TIMEOUT).pollInterval(Duration.ofMillis(100));
            polling.until(() -> !process.isAlive() || reportedRates(log).length > 0);
            connected.run();
            polling.until(() -> !process.isAlive() || (done.getAsBoolean() && reportedRates(log).length > 1));
            Optional<String> error = firstError(Files.readString(log));
            if (error.isPresent() || !process.isAlive()) {
                throw new IOException(error.orElse("sysbench has ended: " + process.logTail()));
            }
            return Arrays.stream(reportedRates(log)).skip(1).average().orElseThrow();
        } finally {
            Files.delete(log);
        }
    }

    private static double[] reportedRates(Path log) throws IOException {
        return SYSBENCH_REPORT
                .matcher(Files.readString(log))
                .results()
                .mapToDouble(report -> Double.parseDouble(report.group(1)))
                .toArray();
    }

    private String runSysbench(HostPort server, Duration timeout, String... arguments) throws IOException {
        return run("sysbench", sysbenchArguments(server, arguments), timeout);
    }

    private static List<String> sysbenchArguments(HostPort server, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "oltp_write_only",
                "--mysql-host=" + server.host(),
                "--mysql-port=" + server.port(),
                "--mysql-user=" + TestAccount.APPLICATION.user(),
                "--mysql-password=" + TestAccount.APPLICATION.password(),
                "--mysql-db=app",
                "--table-size=" + ROWS,
                "--rand-type=uniform"));
        command.addAll(List.of(arguments));
        return command;
    }

    /** Updates {@link #ROWS} rows in one statement. */
    public void batchJob(HostPort server) throws IOException {
        execute(server, RESPONSE_TIMEOUT, "UPDATE sbtest" + TABLES + " SET pad = REVERSE(pad)");
    }

    /** Inserts 100 MB into a new table, in one statement. Once for each server. */
    public void largeTransaction(HostPort server) throws IOException {
        execute(server, RESPONSE_TIMEOUT, "CREATE TABLE large (id INT PRIMARY KEY, payload VARBINARY(2500))");
        execute(server, LONG_TIMEOUT, "INSERT INTO large SELECT id, REPEAT('x', 2500) FROM sbtest" + TABLES);
    }

    private void execute(HostPort server, Duration timeout, String sql) throws IOException {
        String url = Jdbc.url(server, TestAccount.APPLICATION, 1_000, Math.toIntExact(timeout.toMillis()));
        try (Connection connection = host.call(() -> Jdbc.connect(url));
                Statement statement = connection.createStatement()) {
            statement.executeUpdate(sql);
        } catch (Exception e) {
            throw new IOException(
                    String.valueOf(e.getMessage()).lines().findFirst().orElse(""), e);
        }
    }

    /** A checksum of each table that {@link #createTables} has created. */
    public static List<String> checksums(SqlServer server) throws IOException {
        List<String> sums = new ArrayList<>();
        try {
            for (int table = 1; table <= TABLES; table++) {
                sums.add(
                        server.queryAsRoot("SELECT SUM(CRC32(CONCAT_WS(',', id, k, c, pad))) FROM app.sbtest" + table));
            }
        } catch (SQLException e) {
            throw new IOException(
                    "The tables of sysbench on " + server.name() + " cannot be read: " + e.getMessage(), e);
        }
        return sums;
    }

    /** Sends this many {@code SET} commands with 100 bytes to 100,000 keys, as fast as possible, without pipelining. */
    public Throughput redisBenchmark(HostPort server, int requests) throws IOException {
        String arguments = "-h %s -p %s --user %s -a %s -c %s -n %s -t set -d %s -r %s --csv"
                .formatted(
                        server.host(),
                        server.port(),
                        TestAccount.APPLICATION.user(),
                        TestAccount.APPLICATION.password(),
                        CLIENTS,
                        requests,
                        REDIS_VALUE_BYTES,
                        REDIS_KEYS);
        return parse(REDIS_RESULT, run("redis-benchmark", List.of(arguments.split(" ", -1)), LONG_TIMEOUT));
    }

    private static List<String> command(String program, List<String> arguments) {
        List<String> command = new ArrayList<>(arguments);
        command.add(0, ServerBinaries.onPath(program).toString());
        return command;
    }

    private static Optional<String> firstError(String output) {
        return output.lines().filter(line -> line.matches("(FATAL|Error).*")).findFirst();
    }

    private String run(String program, List<String> arguments, Duration timeout) throws IOException {
        Path log = Files.createTempFile("ha-testkit-", ".out");
        try (ChildProcess process = new ChildProcess(program, host, command(program, arguments), log)) {
            process.start();
            boolean exited = Polling.becomesTrue(timeout, Duration.ofMillis(50), () -> !process.isAlive());
            String output = Files.readString(log);
            if (!exited || process.exitCode() != 0) {
                throw new IOException(firstError(output)
                        .orElse(program
                                + (exited
                                        ? " failed: " + output.strip()
                                        : " did not end within " + timeout.toSeconds() + " s")));
            }
            return output;
        } finally {
            Files.delete(log);
        }
    }

    private static Throughput parse(Pattern result, String output) throws IOException {
        Matcher figures = result.matcher(output);
        if (!figures.find()) {
            throw new IOException("Expected a rate and a latency, got: " + output);
        }
        return new Throughput(Double.parseDouble(figures.group(1)), Double.parseDouble(figures.group(2)));
    }
}
