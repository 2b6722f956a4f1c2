package org.haarbiter.trial;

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
import org.haarbiter.lab.DataClient;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.NetworkLab;
import org.haarbiter.words.Endpoint;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The demo that {@code scripts/demo.sh} runs. */
@Command(
        name = "demo",
        mixinStandardHelpOptions = true,
        description = "Kills a real primary and shows what becomes of it.")
public final class Demo implements Callable<Integer> {
    private static final int WRITES_PER_SECOND = 1_000;
    /** The write rate for clusters. All nodes share this machine's processors with the client. */
    private static final int DOCUMENTS_PER_SECOND = 100;

    /** How long a write waits for replicas: far more than a working replica takes, and less than the client's limit for an answer. */
    private static final int WAIT_MILLIS = 500;

    /** How often a demo that is kept looks for the file that asks for repairs. */
    private static final int MEND_MILLIS = 500;

    /** The product's default timing profile: the demo shows what a user gets. */
    private static final String PROFILE = "normal";

    private static final Duration START_LIMIT = Duration.ofSeconds(90);

    @Option(
            names = "--engine",
            description = "mysql, mariadb, redis or elasticsearch",
            defaultValue = "mysql",
            converter = EngineWord.class)
    private ArenaPlan.Engine engine = ArenaPlan.Engine.MYSQL;

    @Option(
            names = "--fault",
            description = "kill, hang or partition",
            defaultValue = "kill",
            converter = FaultWord.class)
    private Fault fault = Fault.KILL;

    @Option(
            names = "--wait",
            paramLabel = "REPLICAS",
            description = "redis: the client waits after each write until so many replicas have it")
    private int waitFor;

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    @Option(names = "--keep", description = "leave everything running until Ctrl-C")
    private boolean keep;

    /** Reads an engine's name. */
    static final class EngineWord implements CommandLine.ITypeConverter<ArenaPlan.Engine> {
        @Override
        public ArenaPlan.Engine convert(String value) {
            return Words.constant(ArenaPlan.Engine.class, value);
        }
    }

    /** Reads a fault's name. */
    static final class FaultWord implements CommandLine.ITypeConverter<Fault> {
        @Override
        public Fault convert(String value) {
            return Words.constant(Fault.class, value);
        }
    }

    /** Exits with 0 when a switch was seen that lost nothing. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new Demo()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Optional<String> mistake = mistake(engine, waitFor);
        if (mistake.isPresent()) {
            System.err.println(mistake.get());
            return CommandLine.ExitCode.USAGE;
        }
        boolean separateHosts = fault == Fault.PARTITION;
        if (separateHosts && NetworkLab.missing().isPresent()) {
            System.err.println("--fault partition: " + NetworkLab.missing().get());
            return 1;
        }
        Path work = Arena.passingWorkDirectory("ha-arbiter-demo-");
        say("everything's files are in " + work);
        boolean clusters = engine == ArenaPlan.Engine.ELASTICSEARCH;
        if (clusters && separateHosts) {
            System.err.println(
                    "--fault partition: can't be shown with elasticsearch yet, whose nodes share this machine");
            return CommandLine.ExitCode.USAGE;
        }
        int rate = clusters ? DOCUMENTS_PER_SECOND : WRITES_PER_SECOND;
        say("starting BIND, 3 masters, and a group of "
                + (clusters
                        ? "2 elasticsearch clusters, of 3 and 2 nodes, with an agent beside each node (takes a minute)"
                        : "4 " + engine.word() + " servers with an agent beside each"));
        int code;
        try {
            code = play(work, separateHosts, clusters, rate);
        } catch (IOException | SQLException | RuntimeException e) {
            code = failed(e);
        }
        return ended(code, work);
    }

    /** Prints why the demo has failed; returns the exit code. */
    static int failed(Exception e) {
        // What follows in the message are logs, which are kept.
        String cause = String.valueOf(e.getMessage()).lines().findFirst().orElse(e.toString());
        System.err.println("==> the demo has failed: " + cause);
        return 1;
    }

    /** Keeps the logs if the demo didn't end well; returns the exit code. */
    static int ended(int code, Path work) throws IOException {
        if (code != 0) {
            Path logs = Arena.keepLogs(work, Files.createTempDirectory("ha-arbiter-demo-logs-"));
            System.err.println("==> the logs of all servers, agents and masters are kept in " + logs);
        }
        return code;
    }

    private int play(Path work, boolean separateHosts, boolean clusters, int rate)
            throws IOException, SQLException, InterruptedException {
        try (Arena arena = Arena.open(ArenaPlan.of(engine, work, separateHosts).withProfile(PROFILE))) {
            DatabaseServer primary = arena.awaitPrimary(START_LIMIT);
            say("the group was adopted: " + primary.name() + " (" + primary.address() + ") is primary, and "
                    + arena.writeName() + " points to it");
            // Its replicas are on their way to it, and a cluster isn't promoted before it was compared with the
            // primary.
            arena.api().awaitWhole(Arena.GROUP, arena.plan().members(), START_LIMIT);
            arena.api().awaitCalm();
            show(arena, "status");
            say("a client writes " + rate + (engine.isSql() ? " rows" : clusters ? " documents" : " keys") + " a second"
                    + (waitFor > 0 ? ", each with WAIT " + waitFor + "," : "") + " through " + arena.writeName()
                    + "; then: "
                    + fault.word() + " " + primary.name());
            FailoverTrial.Result result = FailoverTrial.run(
                    arena,
                    new ArbiterKeeper(arena),
                    new FailoverTrial.Plan(
                            fault, FailoverTrial.Client.DNS, writes(arena, waitFor), rate, 1, Duration.ZERO));
            say("the switch and its time without writes, as the arbiter logged them:");
            show(arena, "log", Arena.GROUP, "--limit", "1");
            say("the group now:");
            show(arena, "group", "show", Arena.GROUP);
            report(result);
            if (mayLose(engine, waitFor)) {
                say("a Redis primary acknowledges before any replica has the write, so such a client can lose some;"
                        + " one that writes with WAIT 1 doesn't (--wait 1)");
            }
            if (engine == ArenaPlan.Engine.REDIS) {
                say("clients of Redis Sentinel ask any of "
                        + arena.sentinels().stream().map(Endpoint::toString).collect(Collectors.joining(", "))
                        + " for the primary of " + Arena.GROUP);
            }
            if (keep) {
                keepRunning(arena, work.resolve("mend"));
            }
            if (json) {
                System.out.println(new ObjectMapper().writeValueAsString(asJson(result)));
            }
            return (result.lost() == 0 || mayLose(engine, waitFor)) && result.twoWritersMillis() == 0 ? 0 : 1;
        }
    }

    /** The client that the demo writes with. */
    static DataClient writes(Arena arena, int waitFor) {
        return waitFor == 0 ? arena.writes() : DataClient.redisWaitingFor(waitFor, WAIT_MILLIS);
    }

    /** True if a client with this engine and wait was never promised that acknowledged writes stay. */
    static boolean mayLose(ArenaPlan.Engine engine, int waitFor) {
        return engine == ArenaPlan.Engine.REDIS && waitFor == 0;
    }

    /** The mistake in {@code --wait}; empty if there is none. */
    static Optional<String> mistake(ArenaPlan.Engine engine, int waitFor) {
        if (waitFor < 0) {
            return Optional.of("--wait: " + waitFor + " (must be 0 or more)");
        }
        return waitFor > 0 && engine != ArenaPlan.Engine.REDIS
                ? Optional.of("--wait: only clients of redis can wait for replicas; with " + engine.word()
                        + " the server itself does")
                : Optional.empty();
    }

    private static void report(FailoverTrial.Result result) {
        say("conditions: profile " + PROFILE + ", client " + result.client() + ", first failover of new processes");
        say("phases (ms): ");
        result.phases()
                .forEach((phase, millis) -> System.out.printf(Locale.ROOT, "      %-28s %8.1f%n", phase, millis));
        System.out.printf(
                Locale.ROOT,
                "==> %s -> %s: the client was without an acknowledged write for %.1f ms; %d writes acknowledged, %d lost; "
                        + "two writers for %.1f ms%n",
                result.from(),
                result.to(),
                result.outageMillis(),
                result.acknowledged(),
                result.lost(),
                result.twoWritersMillis());
    }

    static Map<String, Object> asJson(FailoverTrial.Result result) {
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

    private static void show(Arena arena, String... arguments) throws IOException, InterruptedException {
        Hactl.run(arena, arguments);
    }

    /** Never returns: the lab's own shutdown hooks end the processes. A file asks for repairs, since the demo may run in the background. */
    private static void keepRunning(Arena arena, Path mend) throws IOException, InterruptedException {
        say("everything is left running until Ctrl-C. In another terminal you can try:");
        System.out.println("      export HA_MASTERS=" + arena.api().addresses());
        System.out.println("      scripts/hactl status");
        System.out.println("      scripts/hactl why " + Arena.GROUP);
        System.out.println("      touch " + mend + "    # starts the servers that have ended");
        say("the console: " + console(arena));
        while (true) {
            Thread.sleep(MEND_MILLIS);
            if (Files.deleteIfExists(mend)) {
                say("starting the servers that have ended, and rebuilding those that need it");
                try {
                    arena.makeWhole(START_LIMIT);
                    say("the group is whole");
                } catch (IOException | IllegalStateException e) {
                    say("the group isn't whole (scripts/hactl why " + Arena.GROUP + " says more): " + e.getMessage());
                }
            }
        }
    }

    /** The console's URL for a browser on this machine. */
    static String console(Arena arena) {
        return "http://" + arena.admin(arena.masterNames().get(0)) + "/console/";
    }

    static void say(String text) {
        System.out.println("==> " + text);
    }
}
