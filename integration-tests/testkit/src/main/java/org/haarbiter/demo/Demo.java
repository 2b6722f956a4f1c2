package org.haarbiter.demo;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.awaitility.core.ConditionTimeoutException;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.ArbiterSystem;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.StartHook;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.BaseSettings;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.BankApplication;
import org.haarbiter.testkit.workload.DataClient;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The demo that {@code scripts/demo.sh} runs. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = "Injects a fault into a real primary and shows the failover.")
public final class Demo implements Callable<Integer> {
    /** The rate of the measured client in the README's figures. */
    private static final int WRITES_PER_SECOND = 200;

    private static final int HEAVY_WRITES_PER_SECOND = 1_000;
    private static final int TRANSFERS_PER_SECOND = 100;
    private static final int ACCOUNTS = 1_000;
    /** The write rate for Elasticsearch. It is low because all nodes share this machine's CPUs with the client. */
    private static final int DOCUMENTS_PER_SECOND = 100;

    /**
     * The timeout of Redis {@code WAIT}: far above a healthy replica's latency, and below the client's response
     * timeout.
     */
    private static final int WAIT_MILLIS = 500;

    /** How often the demo checks for the repair file when run with {@code --keep}. */
    private static final int REPAIR_POLL_MILLIS = 500;

    /** The default timing profile, so that the demo shows out-of-the-box behavior. */
    private static final String PROFILE = "normal";

    /** The exit code after which {@code demo.sh} may try another engine. */
    private static final int SERVERS_DID_NOT_START = 3;

    private static final Duration START_TIMEOUT = Duration.ofSeconds(90);

    @Option(
            names = "--engine",
            description = "mysql, mariadb, redis or elasticsearch",
            defaultValue = "mysql",
            converter = EngineConverter.class)
    private TestClusterSpec.Engine engine = TestClusterSpec.Engine.MYSQL;

    @Option(
            names = "--fault",
            description = "kill, hang, partition or power-loss",
            defaultValue = "kill",
            converter = FaultConverter.class)
    private Fault fault = Fault.KILL;

    @Option(
            names = "--wait",
            paramLabel = "REPLICAS",
            description = "redis: the client waits for this many replicas after each write")
    private int waitReplicas;

    @Option(names = "--heavy", description = "four servers in two sites, five times the writes, and an application")
    private boolean heavy;

    @Option(names = "--verbose", description = "also print the group, the observations and the phases")
    private boolean verbose;

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    @Option(names = "--keep", description = "leave everything running until Ctrl-C")
    private boolean keep;

    /** Parses an engine name. */
    public static final class EngineConverter implements CommandLine.ITypeConverter<TestClusterSpec.Engine> {
        @Override
        public TestClusterSpec.Engine convert(String value) {
            return EnumNames.parse(TestClusterSpec.Engine.class, value);
        }
    }

    /** Parses a fault name. */
    public static final class FaultConverter implements CommandLine.ITypeConverter<Fault> {
        @Override
        public Fault convert(String value) {
            return EnumNames.parse(Fault.class, value);
        }
    }

    /**
     * Exits with 0 if the failover had no split brain and lost no acknowledged write. Lost writes are tolerated for
     * Redis without {@code --wait}.
     */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new Demo()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Optional<String> error = validateWait(engine, waitReplicas);
        if (error.isPresent()) {
            System.err.println(error.get());
            return CommandLine.ExitCode.USAGE;
        }
        boolean separateHosts = fault.needsSeparateHosts();
        if (separateHosts && VirtualNetwork.unavailableReason().isPresent()) {
            System.err.println("--fault " + fault.label() + ": "
                    + VirtualNetwork.unavailableReason().get());
            return 1;
        }
        if (engine == TestClusterSpec.Engine.ELASTICSEARCH && (separateHosts || heavy)) {
            System.err.println((heavy ? "--heavy" : "--fault " + fault.label())
                    + ": not supported with elasticsearch, whose nodes share one host");
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-demo-");
        log("work directory: " + workDir);
        log("starting BIND, 3 masters, and " + describeGroup() + ", with their agents");
        int exitCode;
        try (TestCluster cluster = TestCluster.open(clusterSpec(workDir))) {
            exitCode = run(cluster);
        } catch (ReplicatedGroup.ServerStartException e) {
            System.err.println("==> the servers did not start: " + e.getMessage());
            exitCode = SERVERS_DID_NOT_START;
        } catch (IOException | SQLException | RuntimeException e) {
            exitCode = reportFailure(e);
        }
        return finish(exitCode, workDir);
    }

    private TestClusterSpec clusterSpec(Path workDir) {
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, fault.needsSeparateHosts())
                .withProfile(PROFILE)
                .withServerSettings(BaseSettings.ADOPTED)
                .withDisks(fault == Fault.POWER_LOSS);
        return heavy || engine == TestClusterSpec.Engine.ELASTICSEARCH
                ? spec
                : spec.withMembers(3).inOneSite();
    }

    private String describeGroup() {
        if (engine == TestClusterSpec.Engine.ELASTICSEARCH) {
            return "2 elasticsearch clusters of 3 and 2 nodes";
        }
        return (heavy ? "4 %s servers in two sites" : "3 %s servers in one site").formatted(engine.label());
    }

    private int writesPerSecond() {
        if (engine == TestClusterSpec.Engine.ELASTICSEARCH) {
            return DOCUMENTS_PER_SECOND;
        }
        return heavy ? HEAVY_WRITES_PER_SECOND : WRITES_PER_SECOND;
    }

    /** Prints why the demo has failed; returns the exit code. */
    public static int reportFailure(Exception e) {
        // Print only the first line. The rest is log output, which is saved separately.
        String cause = String.valueOf(e.getMessage()).lines().findFirst().orElse(e.toString());
        System.err.println("==> the demo has failed: " + cause);
        return 1;
    }

    /** Saves the logs if the demo failed, and returns the exit code. */
    public static int finish(int exitCode, Path workDir) throws IOException {
        if (exitCode != 0) {
            Path logs = WorkDirectories.saveLogs(workDir, Files.createTempDirectory("ha-arbiter-demo-logs-"));
            System.err.println("==> the logs of all servers, agents and masters are kept in " + logs);
        }
        return exitCode;
    }

    private int run(TestCluster cluster) throws IOException, SQLException, InterruptedException {
        DatabaseServer primary = cluster.awaitPrimary(START_TIMEOUT);
        log("the group was adopted: " + primary.name() + " (" + primary.address() + ") is primary, and "
                + cluster.dns().writeName() + " points to it");
        // Wait for the replicas to connect. An Elasticsearch cluster cannot be promoted until it has been compared
        // with the primary.
        cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT);
        cluster.api().awaitStable();
        if (!"root".equals(System.getProperty("user.name"))) {
            // Otherwise the group would always be degraded. An installed agent gets CAP_NET_ADMIN from its unit.
            cluster.api()
                    .submit(
                            new AdminCommand.AckWarning(
                                    TestCluster.GROUP,
                                    ProblemCode.CONNECTION_RESET_UNAVAILABLE.name(),
                                    false,
                                    "demo",
                                    "the demo's agents have no privileges"),
                            START_TIMEOUT);
        }
        if (verbose) {
            hactl(cluster, "status");
        }
        log("a client writes through that name" + (waitReplicas > 0 ? ", with WAIT " + waitReplicas : "") + "; then: "
                + fault.label() + " " + primary.name());
        FailoverRun.Result result;
        Map<String, Object> applicationResult = Map.of();
        try (BankApplication application = heavy && engine.isSql() ? startApplication(cluster) : null) {
            long startNanos = System.nanoTime();
            result = FailoverRun.run(
                    cluster,
                    new ArbiterSystem(cluster),
                    new FailoverRun.Spec(
                            fault, FailoverRun.Client.DNS, writeClient(cluster, waitReplicas), writesPerSecond(), 1));
            if (application != null) {
                application.awaitCommits(1, START_TIMEOUT);
                applicationResult = summarize(application, startNanos, cluster.server(result.to()));
            }
        } catch (IllegalStateException e) {
            // The client knows only that its wait has timed out, and not that the switch was aborted or is blocked.
            log("the latest switch, as the arbiter logged it:");
            hactl(cluster, "log", TestCluster.GROUP, "--limit", "1");
            throw e;
        }
        if (verbose) {
            printDetails(cluster, result);
        }
        printSummary(cluster.spec().workDir(), result, applicationResult);
        if (keep) {
            keepRunning(cluster, cluster.spec().workDir().resolve("repair"));
        }
        if (json) {
            Map<String, Object> values = asJson(result);
            values.put("members", cluster.spec().members());
            values.put("writes_per_second", writesPerSecond());
            values.putAll(applicationResult);
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        boolean safe = (result.lost() == 0 || mayLoseWrites(engine, waitReplicas))
                && result.twoWritersMillis() == 0
                && applicationResult
                        .getOrDefault("application_wrong_answers", 0)
                        .equals(0);
        return safe ? 0 : 1;
    }

    private BankApplication startApplication(TestCluster cluster) throws SQLException {
        BankApplication.createTables(cluster.awaitSteady(START_TIMEOUT), ACCOUNTS);
        String url = cluster.clientUrl(engine.label()) + BankApplication.COMMIT_TABLE_OPTION;
        log("an application with HikariCP makes " + TRANSFERS_PER_SECOND + " bank transfers a second through " + url);
        BankApplication application =
                new BankApplication(url, cluster.topology().clientHost(), TRANSFERS_PER_SECOND, ACCOUNTS);
        application.awaitCommits(TRANSFERS_PER_SECOND, START_TIMEOUT);
        return application;
    }

    private static Map<String, Object> summarize(BankApplication application, long startNanos, SqlServer primary)
            throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("application_outage_ms", Math.round(application.outageMillis(startNanos, System.nanoTime())));
        values.put("application_failures", application.failures());
        values.put("application_wrong_answers", application.verify(primary).size());
        return values;
    }

    /** The probe's client. */
    public static DataClient writeClient(TestCluster cluster, int waitReplicas) {
        return waitReplicas == 0 ? cluster.servers().dataClient() : DataClient.redisWithWait(waitReplicas, WAIT_MILLIS);
    }

    /** True if acknowledged writes have no durability guarantee, which is the case for Redis without {@code WAIT}. */
    public static boolean mayLoseWrites(TestClusterSpec.Engine engine, int waitReplicas) {
        return engine == TestClusterSpec.Engine.REDIS && waitReplicas == 0;
    }

    /** Returns the error message for an invalid {@code --wait}; empty if the value is valid. */
    public static Optional<String> validateWait(TestClusterSpec.Engine engine, int waitReplicas) {
        if (waitReplicas < 0) {
            return Optional.of("--wait: " + waitReplicas + " (must be 0 or more)");
        }
        return waitReplicas > 0 && engine != TestClusterSpec.Engine.REDIS
                ? Optional.of("--wait: only redis clients can wait for replicas; with " + engine.label()
                        + " the server waits for them")
                : Optional.empty();
    }

    private static void printDetails(TestCluster cluster, FailoverRun.Result result)
            throws IOException, InterruptedException {
        log("the switch and its write outage, as the arbiter logged them:");
        hactl(cluster, "log", TestCluster.GROUP, "--limit", "1");
        log("the group now:");
        hactl(cluster, "group", "show", TestCluster.GROUP);
        log("conditions: profile " + PROFILE + ", client " + result.client() + ", first failover of new processes");
        log("phases (ms): ");
        result.phases()
                .forEach((phase, millis) -> System.out.printf(Locale.ROOT, "      %-28s %8.1f%n", phase, millis));
    }

    private void printSummary(Path workDir, FailoverRun.Result result, Map<String, Object> application)
            throws IOException {
        log(result.to() + " has replaced " + result.from() + (verbose ? "" : " (--verbose shows each step)"));
        printRow(
                "load",
                writesPerSecond() + " writes a second, " + describeGroup() + ", "
                        + WorkDirectories.describeStorage(workDir));
        printRow(
                "outage",
                String.format(Locale.ROOT, "%.2f s without an acknowledged write", result.outageMillis() / 1_000));
        printRow(
                "lost writes",
                result.lost() + " of " + result.acknowledged() + " acknowledged"
                        + (mayLoseWrites(engine, waitReplicas)
                                ? "; Redis can lose some unless the client waits for a replica (--wait 1)"
                                : ""));
        printRow(
                "two writers",
                result.twoWritersMillis() == 0
                        ? "never"
                        : String.format(Locale.ROOT, "for %.1f ms", result.twoWritersMillis()));
        if (!application.isEmpty()) {
            printRow(
                    "application",
                    application.get("application_outage_ms") + " ms without a commit, "
                            + application.get("application_failures") + " failed transactions and queries, "
                            + application.get("application_wrong_answers") + " wrong answers about a commit");
        }
    }

    private static void printRow(String name, String value) {
        System.out.printf("      %-13s%s%n", name, value);
    }

    static Map<String, Object> asJson(FailoverRun.Result result) {
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("engine", result.engine());
        values.put("fault", result.fault());
        values.put("profile", PROFILE);
        values.put("warm_ups", 0);
        values.put("client", result.client());
        values.put("outage_ms", result.outageMillis());
        values.put("first_write_ms", result.firstWriteMillis());
        values.put("phases_ms", result.phases());
        values.put("acked", result.acknowledged());
        values.put("lost", result.lost());
        values.put("two_writers_ms", result.twoWritersMillis());
        return values;
    }

    private static void hactl(TestCluster cluster, String... arguments) throws IOException, InterruptedException {
        HactlRunner.run(cluster, arguments);
    }

    /**
     * Keeps the test cluster running until the JVM exits and the testkit's shutdown hooks stop it. Repairs are
     * triggered by creating a file, because the demo may run in the background.
     */
    private static void keepRunning(TestCluster cluster, Path repairFile) throws IOException, InterruptedException {
        log("everything is left running until Ctrl-C. In another terminal you can try:");
        System.out.println("      export HA_MASTERS=" + cluster.api().addresses());
        System.out.println("      scripts/bin/hactl status");
        System.out.println("      scripts/bin/hactl why " + TestCluster.GROUP);
        System.out.println(
                "      touch " + repairFile + "    # starts the servers that have exited, and rebuilds diverged ones");
        log("the console: " + consoleUrl(cluster));
        if (cluster.spec().engine() == TestClusterSpec.Engine.REDIS) {
            log("Sentinel clients can query any of "
                    + cluster.masters().sentinelAddresses().stream()
                            .map(HostPort::toString)
                            .collect(Collectors.joining(", "))
                    + " for the primary of " + TestCluster.GROUP);
        }
        while (true) {
            Thread.sleep(REPAIR_POLL_MILLIS);
            if (Files.deleteIfExists(repairFile)) {
                log("starting the servers that have exited, and rebuilding those that need it");
                try {
                    for (DatabaseServer server : cluster.servers().group().servers()) {
                        if (server instanceof MysqlServer && !server.isAlive()) {
                            StartHook.run(server);
                        }
                    }
                    cluster.recover(START_TIMEOUT);
                    log("the group has recovered");
                } catch (IOException | IllegalStateException | ConditionTimeoutException e) {
                    log("the group has not recovered (scripts/bin/hactl why " + TestCluster.GROUP
                            + " shows the reason): " + e.getMessage());
                }
            }
        }
    }

    /** The console's URL for a browser on this machine. */
    public static String consoleUrl(TestCluster cluster) {
        return "http://"
                + cluster.masters().adminAddress(cluster.masters().names().get(0)) + "/console/";
    }

    /** Prints a step of a demo. */
    public static void log(String text) {
        System.out.println("==> " + text);
    }
}
