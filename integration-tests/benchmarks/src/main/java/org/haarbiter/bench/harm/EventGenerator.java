package org.haarbiter.bench.harm;

import java.io.IOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.ConnectionHog;
import org.haarbiter.testkit.workload.DataClient;
import org.haarbiter.testkit.workload.LoadToolRunner;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** Causes the events on one cluster. Not thread-safe. */
final class EventGenerator {
    private static final int TIMEOUT_MILLIS = 120_000;
    private static final long JOB_PAUSE_MILLIS = 1_000;
    private static final int THREADS = 8;
    private static final int BUSY_PROCESSES_PER_CORE = 4;

    /** Far above a SQL server's default limit of 151, and within the usual limit of a client's open files. */
    private static final int HELD_CONNECTIONS = 800;

    /** With the default of 10 s, that event includes the checks that an agent makes once a minute. */
    private static final int MANY_TABLES_DURATION_FACTOR = 7;

    private interface Job {
        void run() throws IOException, SQLException, InterruptedException;
    }

    private final TestCluster cluster;
    private final int seconds;
    private final int tables;

    /**
     * Creates a generator.
     *
     * @param seconds the shortest duration of an event
     * @param tables the number of tables of {@link ProductionEvent#MANY_TABLES}
     */
    EventGenerator(TestCluster cluster, int seconds, int tables) {
        this.cluster = cluster;
        this.seconds = seconds;
        this.tables = tables;
    }

    /** Does what must precede the event's load. */
    void prepare(ProductionEvent event, DatabaseServer primary) throws IOException, InterruptedException {
        if (event == ProductionEvent.MANY_TABLES) {
            inThreads(thread -> execute(
                    primary,
                    IntStream.iterate(thread, table -> table < tables, table -> table + THREADS)
                            .mapToObj(table -> "CREATE TABLE tenant_" + table + " (id INT PRIMARY KEY, name TEXT)")
                            .toArray(String[]::new)));
        }
    }

    /**
     * Causes the event, and returns when it is over.
     *
     * @throws IOException with the first error of the event's own job
     */
    void cause(ProductionEvent event, DatabaseServer primary) throws IOException, InterruptedException {
        Duration duration = Duration.ofSeconds(
                event == ProductionEvent.MANY_TABLES ? (long) MANY_TABLES_DURATION_FACTOR * seconds : seconds);
        long endNanos = System.nanoTime() + duration.toNanos();
        Job job = switch (event) {
            case NONE, MANY_TABLES -> () -> {};
            case BATCH_JOB -> () -> repeat(endNanos, () -> runBatchJob(primary));
            case SCHEMA_CHANGE -> () -> repeat(endNanos, () -> changeSchema(primary));
            case BACKUP -> () -> repeat(endNanos, this::backUpEachServer);
            case CONNECTION_STORM -> () -> stormConnections(primary, endNanos);
            case SLOW_DISK -> () -> cluster.disks().slow(primary.name(), seconds);
            case BUSY_CPU -> this::occupyCpus;
            case AGENT_RESTARTS -> this::restartAgents;
            case MASTER_RESTARTS -> this::restartMasters;
        };
        try {
            job.run();
        } catch (SQLException | JedisException e) {
            throw new IOException(firstLine(e.getMessage()), e);
        }
        Thread.sleep(Math.max(0, Duration.ofNanos(endNanos - System.nanoTime()).toMillis()));
    }

    private static void repeat(long endNanos, Job job) throws IOException, SQLException, InterruptedException {
        do {
            job.run();
            Thread.sleep(JOB_PAUSE_MILLIS);
        } while (System.nanoTime() - endNanos < 0);
    }

    private static void runBatchJob(DatabaseServer primary) throws IOException {
        if (primary instanceof RedisServer redis) {
            try (Jedis client = redis.connect(TestAccount.APPLICATION, TIMEOUT_MILLIS)) {
                client.eval("for i = 1, 200000 do redis.call('HSET', KEYS[1], i, i) end", 1, "batch");
                client.del("batch");
            }
        } else {
            new LoadToolRunner(Host.local()).batchJob(primary.address());
        }
    }

    /** An online change of a table that the load writes, and a copy of the batch job's table. */
    private static void changeSchema(DatabaseServer primary) throws SQLException {
        execute(
                primary,
                "CREATE INDEX by_pad ON sbtest1 (pad)",
                "DROP INDEX by_pad ON sbtest1",
                "ALTER TABLE sbtest3 FORCE, ALGORITHM=COPY");
    }

    private void backUpEachServer() throws IOException, InterruptedException {
        for (DatabaseServer server : cluster.servers().group().servers()) {
            ProcessBuilder command = new ProcessBuilder(backupCommand(server));
            command.environment().put("REDISCLI_AUTH", TestAccount.ROOT.password());
            CommandOutput output = CommandOutput.run(command);
            if (output.exitCode() != 0) {
                throw new IOException("the backup of " + server.name() + " failed: "
                        + output.err().strip());
            }
        }
    }

    /** A dump that records its position takes the global read lock. Redis takes its client for a replica. */
    private List<String> backupCommand(DatabaseServer server) {
        String file = cluster.spec().workDir().resolve("backup").toString();
        if (!(server instanceof SqlServer sql)) {
            return List.of(
                    ServerBinaries.onPath("redis-cli").toString(),
                    "-u",
                    "redis://" + server.address(),
                    "--user",
                    TestAccount.ROOT.user(),
                    "--rdb",
                    file);
        }
        boolean mysql = cluster.spec().engine() == Engine.MYSQL;
        return List.of(
                (mysql ? sql.toolsDir().resolve("mysqldump") : ServerBinaries.onPath("mariadb-dump")).toString(),
                "--no-defaults",
                "--user=root",
                "--socket=" + server.socket(),
                "--single-transaction",
                mysql ? "--source-data=2" : "--master-data=2",
                "--result-file=" + file,
                "app");
    }

    /** One client holds every connection that it gets, while others connect and disconnect as fast as they can. */
    @SuppressWarnings("try")
    private void stormConnections(DatabaseServer primary, long endNanos) throws IOException, InterruptedException {
        DataClient client = cluster.servers().dataClient();
        try (ConnectionHog _ = ConnectionHog.open(client, primary.address(), HELD_CONNECTIONS, Host.local())) {
            inThreads(thread -> {
                while (System.nanoTime() - endNanos < 0) {
                    try {
                        client.connect(primary.address(), TIMEOUT_MILLIS, TIMEOUT_MILLIS)
                                .abort();
                    } catch (DataClient.Failure rejected) {
                        // A full server rejects the storm's own clients, with or without the arbiter.
                        Thread.sleep(1);
                    }
                }
            });
        } catch (DataClient.Failure e) {
            throw new IOException("the first connection failed: " + e.getMessage(), e);
        }
    }

    private void occupyCpus() throws IOException, InterruptedException {
        int processes = BUSY_PROCESSES_PER_CORE * Runtime.getRuntime().availableProcessors();
        String script = "for i in $(seq %d); do timeout %d sh -c 'while :; do :; done' & done; wait"
                .formatted(processes, seconds);
        CommandOutput output = CommandOutput.run(new ProcessBuilder("sh", "-c", script));
        if (!output.err().isEmpty()) {
            throw new IllegalStateException("The busy processes have failed: " + output.err());
        }
    }

    private void restartAgents() throws IOException {
        if (!cluster.hasArbiter()) {
            return;
        }
        for (DatabaseServer server : cluster.servers().group().servers()) {
            cluster.agents().restart(server.name(), List.of());
            cluster.api().awaitStable();
        }
    }

    private void restartMasters() throws IOException {
        for (String master : cluster.masters().names()) {
            cluster.masters().restart(master, List.of());
            cluster.api().awaitStable();
        }
    }

    private static void execute(DatabaseServer server, String... statements) throws SQLException {
        String url = Jdbc.url(server.address(), TestAccount.APPLICATION, TIMEOUT_MILLIS, TIMEOUT_MILLIS);
        try (Connection connection = Jdbc.connect(url);
                Statement statement = connection.createStatement()) {
            for (String sql : statements) {
                statement.execute(sql);
            }
        }
    }

    private interface ThreadJob {
        void run(int thread) throws SQLException, InterruptedException;
    }

    private static void inThreads(ThreadJob job) throws IOException, InterruptedException {
        List<Callable<Integer>> tasks = new ArrayList<>();
        IntStream.range(0, THREADS)
                .forEach(thread -> tasks.add(() -> {
                    job.run(thread);
                    return thread;
                }));
        ExecutorService threads = Executors.newFixedThreadPool(THREADS, DaemonThreads.factory("event"));
        try {
            for (Future<Integer> result : threads.invokeAll(tasks)) {
                result.get();
            }
        } catch (ExecutionException e) {
            throw new IOException(firstLine(e.getCause()), e);
        } finally {
            threads.shutdownNow();
        }
    }

    private static String firstLine(@Nullable Object message) {
        return String.valueOf(message).lines().findFirst().orElse("");
    }
}
