package org.haarbiter.trial;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToDoubleFunction;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.settings.Timing;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Repeats {@link FailoverTrial}. By default each run starts new masters, agents and servers with the default timing profile, because
 * production sees the first failover of its processes. With {@code --warm} they serve all runs, and an SQL server with errant
 * transactions is rebuilt between runs.
 */
@Command(name = "failover", mixinStandardHelpOptions = true, description = "Strikes a primary again and again.")
public final class FailoverBench implements Callable<Integer> {
    private static final Duration START_LIMIT = Duration.ofSeconds(90);

    private static final int WARM_UPS = 3;
    private static final int USUAL_MEMBERS = 4;
    /** The time by which a server that was cut off is fenced, one way or another. */
    private static final Duration FENCE_LIMIT = Duration.ofSeconds(5);

    /** The values that Sentinel is given for {@code down-after-milliseconds}, from a commonly shipped value to the most demanding. */
    private static final List<Integer> DOWN_AFTER_MILLIS = List.of(5_000, 1_000, 500);

    private static final Duration LASTING = Duration.ofSeconds(10);

    private long played;

    @Option(names = "--runs", description = "how often (default: ${DEFAULT-VALUE})", defaultValue = "5")
    private int runs = 5;

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineWord.class)
    private ArenaPlan.Engine engine = ArenaPlan.Engine.MYSQL;

    @Option(names = "--fault", defaultValue = "kill", converter = Demo.FaultWord.class)
    private Fault fault = Fault.KILL;

    @Option(
            names = "--client",
            converter = ClientWord.class,
            description = "dns, any, or with redis sentinel (default: dns; with --peer any)")
    private FailoverTrial.@Nullable Client client;

    @Option(
            names = "--members",
            description =
                    "servers of the group, 2 to 9 (default: 4; of clusters 2); on two processors each more takes time"
                            + " from the others")
    private @Nullable Integer members;

    @Option(
            names = "--nodes",
            defaultValue = "3",
            description = "elasticsearch: nodes of the first cluster, 1 to 3; the second has one fewer, at least one"
                    + " (default: ${DEFAULT-VALUE})")
    private int nodes = 3;

    @Option(
            names = "--own-dns",
            description =
                    "the masters answer for the zone themselves, and the BIND that clients ask copies it from them (default: BIND takes"
                            + " their updates)")
    private boolean ownDns;

    @Option(names = "--rate", defaultValue = "1000", description = "writes per second (default: ${DEFAULT-VALUE})")
    private int rate = 1_000;

    @Option(
            names = "--wait",
            paramLabel = "REPLICAS",
            description = "redis: clients wait after each write until so many replicas have it, and nothing may be lost"
                    + " (default: they don't wait, and lost writes are only counted)")
    private int waitFor;

    @Option(
            names = "--warm",
            description = "reuse masters, agents and servers, and do not count their first failovers (default: each run"
                    + " measures the first failover of new processes)")
    private boolean warm;

    @Option(
            names = "--profile",
            converter = LoadBench.ProfileWord.class,
            description = "timing profile: fast, normal or wide (default: normal)")
    private Timing.Profile profile = Timing.Profile.NORMAL;

    @Option(
            names = "--peer",
            paramLabel = "NAME",
            converter = PeerWord.class,
            description = "sentinel: Redis Sentinel then gets the same runs, with down-after-milliseconds 5000, 1000"
                    + " and 500. Faults last 10 s then, with the client at work until the server has been back for 20 s; in a"
                    + " partition a second client is beside the primary. script: a program without quorum, leases and"
                    + " log switches servers of mysql or mariadb by hand: what this machine takes for that alone")
    private @Nullable Peer peer;

    private enum Peer {
        SENTINEL,
        SCRIPT
    }

    /** Reads a peer's name. */
    static final class PeerWord implements CommandLine.ITypeConverter<Peer> {
        @Override
        public Peer convert(String value) {
            return Words.constant(Peer.class, value);
        }
    }

    @Option(
            names = "--watchers",
            paramLabel = "N",
            description = "afterwards the same while so many people look at the group each second, half of them by the"
                    + " console and half by hactl watch")
    private int watchers;

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    /** Reads a client's name. */
    static final class ClientWord implements CommandLine.ITypeConverter<FailoverTrial.Client> {
        @Override
        public FailoverTrial.Client convert(String value) {
            return Words.constant(FailoverTrial.Client.class, value);
        }
    }

    /**
     * Exits with 0 when no acknowledged write was lost and no two writers were seen. A plain client of Redis may lose acknowledged
     * writes, so for that client only two writers count as a failure.
     */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FailoverBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        Optional<String> mistake = mistake();
        if (mistake.isPresent()) {
            System.err.println(mistake.get());
            return CommandLine.ExitCode.USAGE;
        }
        System.out.println(conditions());
        List<Series> all = new ArrayList<>();
        all.add(measure((arena, series) -> strikeArbiter(arena, series, "")));
        if (watchers > 0) {
            all.add(measure((arena, series) -> {
                try (Watchers looking = new Watchers(
                        arena.masterNames().stream().map(arena::admin).toList(), Arena.GROUP, watchers)) {
                    strikeArbiter(arena, series, " and " + watchers + " watchers");
                    System.out.println("the watchers got " + looking.answers() + " answers");
                }
            }));
        }
        if (peer == Peer.SCRIPT) {
            all.add(measure((arena, series) -> {
                try (ScriptKeeper keeper = ScriptKeeper.start(arena, arena.awaitPrimary(START_LIMIT))) {
                    strike(arena, keeper, keeper.word(), keeper::heal, series);
                }
            }));
        }
        if (peer == Peer.SENTINEL) {
            for (int downAfter : DOWN_AFTER_MILLIS) {
                all.add(measure((arena, series) -> {
                    DatabaseServer primary = arena.awaitPrimary(START_LIMIT);
                    SentinelKeeper.relieveArbiter(arena);
                    try (SentinelKeeper keeper = SentinelKeeper.start(arena, primary, downAfter)) {
                        strike(arena, keeper, keeper.word(), struck -> {}, series);
                    }
                }));
            }
        }
        return report(all);
    }

    /** Runs failovers in a test cluster that has just started, and adds their results to the series. */
    private interface Workload {
        void run(Arena arena, Series series) throws IOException, InterruptedException;
    }

    /** Starts test clusters until the workload has produced all runs: one cluster per run, or one in all with {@code --warm}. */
    private Series measure(Workload workload) throws IOException, SQLException, InterruptedException {
        Series series = new Series();
        while (series.results.size() < runs) {
            Path work = Arena.passingWorkDirectory("ha-arbiter-bench-");
            ArenaPlan plan = ArenaPlan.of(engine, work, fault == Fault.PARTITION)
                    .withProfile(profileName())
                    .withMembers(members())
                    .withNodes(nodes);
            try (Arena arena = Arena.open(ownDns ? plan.withOwnDns() : plan)) {
                arena.awaitPrimary(START_LIMIT);
                arena.api().awaitWhole(Arena.GROUP, members(), START_LIMIT);
                arena.api().awaitCalm();
                workload.run(arena, series);
            }
            // The servers' files of many runs would fill a directory that is in memory.
            Arena.deleteWorkDirectory(work);
        }
        return series;
    }

    private void strikeArbiter(Arena arena, Series series, String suffix) throws IOException, InterruptedException {
        Keeper arbiter = new ArbiterKeeper(arena);
        strike(arena, arbiter, arbiter.word() + suffix, struck -> makeWhole(arena, struck), series);
    }

    private String profileName() {
        return profile.name().toLowerCase(Locale.ROOT);
    }

    private int warmUps() {
        return !warm ? 0 : peer == Peer.SENTINEL ? 1 : WARM_UPS;
    }

    private String conditions() {
        return "conditions: " + members() + " " + engine.word() + " members, fault " + fault.word() + ", profile "
                + profileName() + ", client " + client().word() + ", "
                + (warm ? "warm processes (warm-up failovers: " + warmUps() + ")" : "first failover of new processes");
    }

    private Optional<String> mistake() {
        if (peer == Peer.SCRIPT && (!engine.isSql() || fault != Fault.KILL || client == FailoverTrial.Client.DNS)) {
            return Optional.of(
                    "--peer script: switches a killed mysql or mariadb only, for clients that try every member"
                            + " (must go with --fault kill and --client any)");
        }
        if (peer == Peer.SENTINEL && engine != ArenaPlan.Engine.REDIS) {
            return Optional.of("--peer sentinel: keeps redis only (--engine is " + engine.word() + ")");
        }
        if (peer == Peer.SENTINEL && client == FailoverTrial.Client.DNS) {
            return Optional.of("--client dns: Sentinel publishes nothing in DNS (must be any or sentinel with --peer)");
        }
        if (client == FailoverTrial.Client.SENTINEL && engine != ArenaPlan.Engine.REDIS) {
            return Optional.of(
                    "--client sentinel: only clients of redis ask Sentinels (--engine is " + engine.word() + ")");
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
        if (engine == ArenaPlan.Engine.ELASTICSEARCH && fault == Fault.PARTITION) {
            return Optional.of(
                    "--fault partition: the nodes of clusters share this machine (--engine is elasticsearch)");
        }
        return Demo.mistake(engine, waitFor);
    }

    private int members() {
        Integer given = members;
        return given != null ? given : engine == ArenaPlan.Engine.ELASTICSEARCH ? 2 : USUAL_MEMBERS;
    }

    private FailoverTrial.Client client() {
        FailoverTrial.Client given = client;
        return given != null ? given : peer == null ? FailoverTrial.Client.DNS : FailoverTrial.Client.ANY;
    }

    /** All runs under one keeper. Lost writes and time with two writers include the warm-ups: a violation counts in any run. */
    private static final class Series {
        private final List<FailoverTrial.Result> results = new ArrayList<>();
        private String keeper = "";
        private long lost;
        private double twoWritersMillis;
    }

    /** Makes a group whole after its primary was struck. */
    private interface Healing {
        void heal(String struck) throws IOException, InterruptedException;
    }

    private void strike(Arena arena, Keeper keeper, String name, Healing healing, Series series)
            throws IOException, InterruptedException {
        if ((peer != null || watchers > 0) && series.results.isEmpty()) {
            System.out.println(name + ":");
        }
        series.keeper = name;
        int warmUps = warmUps();
        int strikes = warm ? warmUps + runs : 1;
        for (int strike = 1; strike <= strikes; strike++) {
            FailoverTrial.Result result = FailoverTrial.run(
                    arena,
                    keeper,
                    new FailoverTrial.Plan(
                            fault,
                            client(),
                            Demo.writes(arena, waitFor),
                            rate,
                            ++played * FailoverTrial.NUMBERS,
                            peer != Peer.SENTINEL || fault == Fault.SWITCHOVER ? Duration.ZERO : LASTING));
            series.lost += result.lost();
            series.twoWritersMillis += result.twoWritersMillis();
            if (strike <= warmUps) {
                print("warm-up", result);
            } else {
                series.results.add(result);
                print(String.format(Locale.ROOT, "run %3d", series.results.size()), result);
            }
            if (strike < strikes) {
                healing.heal(result.from());
            }
        }
    }

    private static void print(String what, FailoverTrial.Result result) {
        System.out.printf(
                Locale.ROOT,
                "%s: outage %7.1f ms, first write %7.1f ms, lost %d, two writers %.1f ms, %s -> %s %s%n",
                what,
                result.outageMillis(),
                result.firstWriteMillis(),
                result.lost(),
                result.twoWritersMillis(),
                result.from(),
                result.to(),
                result.phases());
    }

    private void makeWhole(Arena arena, String struck) throws IOException, InterruptedException {
        if (fault == Fault.SWITCHOVER || peer == Peer.SENTINEL) {
            // The run itself has ended the fault.
            arena.api().awaitWhole(Arena.GROUP, arena.plan().members(), START_LIMIT);
            return;
        }
        DatabaseServer server = arena.database(struck);
        long patience = System.nanoTime() + FENCE_LIMIT.toNanos();
        while (fault == Fault.PARTITION && server.isAlive() && System.nanoTime() - patience < 0) {
            LockSupport.parkNanos(20_000_000);
        }
        // Commits that nobody acknowledges hold up a mild fence: then the agent kills the server that was cut off.
        if (fault != Fault.PARTITION || !server.isAlive()) {
            server.restart();
            server.awaitReady(START_LIMIT);
        }
        if (!engine.isSql()) {
            // Redis has no history to part: what only the old primary held is saved, and it takes the new one's data by
            // itself.
            arena.api().awaitWhole(Arena.GROUP, arena.plan().members(), START_LIMIT);
            return;
        }
        awaitWhole(arena, struck);
    }

    /** Waits until a server that was killed follows again, and has it rebuilt where it mustn't by itself. */
    static void awaitWhole(Arena arena, String struck) throws IOException, InterruptedException {
        if (!arena.api().awaitWholeUnlessKeptAway(Arena.GROUP, arena.plan().members(), START_LIMIT)) {
            System.out.println("         " + struck + " holds writes that nobody acknowledged, so the arbiter keeps it"
                    + " fenced: it is rebuilt");
            if (Hactl.run(arena, "rebuild", Arena.GROUP, struck, "--yes", "--reason", "its history has parted") != 0) {
                throw new IOException("hactl rebuild of " + struck + " failed");
            }
        }
    }

    private int report(List<Series> all) throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        System.out.println(conditions());
        for (Series series : all) {
            if (all.size() > 1) {
                System.out.println(series.keeper + ":");
            }
            Map<String, Object> figures = figures(series);
            if (values.isEmpty()) {
                values.putAll(figures);
            } else {
                values.put(series.keeper, figures);
            }
        }
        if (runs < 100) {
            System.out.println("of " + runs + " runs p99 is the worst one; it takes 100 to be another");
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        Series own = all.get(0);
        return (own.lost == 0 || Demo.mayLose(engine, waitFor)) && own.twoWritersMillis == 0 ? 0 : 1;
    }

    private Map<String, Object> figures(Series series) {
        List<FailoverTrial.Result> results = series.results;
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("engine", engine.word());
        values.put("keeper", series.keeper);
        values.put("fault", fault.word());
        values.put("profile", profileName());
        values.put("warm_ups", warmUps());
        values.put("client", client().word());
        if (engine == ArenaPlan.Engine.REDIS) {
            values.put("wait", waitFor);
        }
        values.put("members", members());
        values.put("runs", results.size());
        values.put("outage_ms", spread("outage", results, FailoverTrial.Result::outageMillis));
        values.put(
                "first_write_ms",
                spread("first write after the fault", results, FailoverTrial.Result::firstWriteMillis));
        TreeMap<String, Object> phases = new TreeMap<>();
        for (FailoverTrial.Result result : results) {
            for (String phase : result.phases().keySet()) {
                phases.computeIfAbsent(
                        phase, p -> spread(p, results, r -> r.phases().getOrDefault(p, 0.0)));
            }
        }
        values.put("phases_ms", phases);
        values.put(
                "acked",
                results.stream().mapToLong(FailoverTrial.Result::acknowledged).sum());
        values.put("lost", series.lost);
        values.put("two_writers_ms", series.twoWritersMillis);
        System.out.printf(
                Locale.ROOT,
                "acknowledged %s, lost %d, two writers %.1f ms%n",
                values.get("acked"),
                series.lost,
                series.twoWritersMillis);
        return values;
    }

    private static Spread spread(
            String what, List<FailoverTrial.Result> results, ToDoubleFunction<FailoverTrial.Result> figure) {
        Spread spread = Spread.of(results.stream().mapToDouble(figure).toArray());
        spread.print(String.format(Locale.ROOT, "%-30s", what));
        return spread;
    }
}
