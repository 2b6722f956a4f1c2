package org.haarbiter.testkit.chaos;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.chaos.EpisodeGenerator.Episode;
import org.haarbiter.testkit.cluster.DaemonSetup;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.SiteClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.TestTopology;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The program behind {@code scripts/chaos.sh}, whose usage describes the options. */
@Command(name = "chaos.sh")
public final class ChaosMain implements Callable<Integer> {
    private static final List<String> ENGINES = List.of("mysql", "mariadb", "redis");
    private static final int MAX_MINUTES = 24 * 60;
    private static final int MAX_PAUSES = 10_000;
    private static final int MAX_SYSBENCH_RATE = 20_000;

    /** Each request has a thread until it times out. */
    private static final int MAX_REQUEST_RATE = 200;

    /** After this many in a row, the machine or the build is broken. */
    private static final int MAX_ERRORS = 3;

    @Option(names = "--engine")
    private String engine = "mysql";

    @Option(names = "--seed")
    private long seed = new Random().nextInt(1_000_000);

    @Option(names = "--minutes")
    private int minutes = 10;

    @Option(names = "--sites", split = ",")
    private List<String> sites = new ArrayList<>();

    @Option(names = "--leader", split = ",")
    private List<String> leaders = new ArrayList<>();

    @Option(names = "--episode")
    private List<String> givenEpisodes = new ArrayList<>();

    @Option(names = "--soak")
    private @Nullable Integer soakPauses;

    @Option(names = "--endurance")
    private @Nullable Integer enduranceMinutes;

    @Option(names = "--query-timeout")
    private @Nullable Integer givenQueryTimeoutSeconds;

    @Option(names = "--automatic-rebuilds")
    private boolean automaticRebuilds;

    @Option(names = "--ha-client")
    private boolean haClient;

    @Option(names = "--requests")
    private int requestRate;

    @Option(names = "--sysbench")
    private int sysbenchRate;

    @Option(names = "--batch-job")
    private boolean batchJob;

    @Option(names = "--control")
    private boolean control;

    private final Map<String, Integer> verdicts = new TreeMap<>();
    private @Nullable SoakPlan soak;
    private @Nullable EnduranceRun endurance;
    private @Nullable ChaosCluster chaos;
    private Path workDir = Path.of("");
    private Path output = Path.of("");
    private int episodes;
    private int failed;
    private int consecutiveErrors;

    /** Exits with 0 if every episode passed, with 1 if one failed, and with 2 for invalid options. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ChaosMain())
                .setParameterExceptionHandler((e, _) -> usageError(e))
                .execute(arguments));
    }

    private static int usageError(Exception e) {
        System.err.println("chaos.sh: " + e.getMessage());
        return CommandLine.ExitCode.USAGE;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Iterator<Episode> plan;
        try {
            plan = plan();
        } catch (IllegalArgumentException | CommandLine.TypeConversionException e) {
            return usageError(e);
        }
        Path parent = Files.createDirectories(Checkout.root().resolve("target/chaos"));
        output = parent.resolve(engine + "-" + seed);
        for (int attempt = 2; Files.exists(output); attempt++) {
            output = parent.resolve(engine + "-" + seed + "." + attempt);
        }
        System.out.println(engine
                + (givenEpisodes.isEmpty()
                        ? ", seed " + seed + ", " + (soak == null ? minutes + " min" : soakPauses + " pauses")
                        : "")
                + "; timelines and logs go to " + Files.createDirectory(output));
        endurance = enduranceMinutes == null ? null : new EnduranceRun(minutes, output.resolve("samples"));
        try {
            while (plan.hasNext() && consecutiveErrors < MAX_ERRORS) {
                run(plan.next(), output.resolve(String.format(Locale.ROOT, "%03d", ++episodes)));
            }
            if (endurance != null) {
                reportEndurance(endurance);
            }
        } finally {
            closeCluster();
        }
        if (soak != null) {
            System.out.println(soak.table());
        }
        System.out.println("episodes by verdict: " + verdicts);
        System.out.println(verdicts.getOrDefault("ok", 0) + " passed, " + failed + " failed");
        return failed == 0 ? 0 : 1;
    }

    private void reportEndurance(EnduranceRun run) throws IOException {
        run.close();
        List<String> failures = run.failures(consecutiveErrors < MAX_ERRORS);
        if (failed > 0) {
            failures.add(failed + " of " + episodes + " episodes have failed");
        } else if (!failures.isEmpty()) {
            failed++;
        }
        String text = run.report(failures);
        System.out.println(text);
        Files.writeString(output.resolve("endurance.txt"), text + "\n");
        WorkDirectories.saveLogs(workDir, output.resolve("logs"));
    }

    private Iterator<Episode> plan() {
        if (enduranceMinutes != null) {
            require(
                    givenEpisodes.isEmpty() && soakPauses == null,
                    "--endurance chooses its own episodes, so it excludes --episode and --soak.");
            minutes = enduranceMinutes;
        }
        require(ENGINES.contains(engine), "--engine must be one of " + ENGINES + ", got '" + engine + "'.");
        require(
                minutes >= 1 && minutes <= MAX_MINUTES,
                (enduranceMinutes == null ? "--minutes" : "--endurance") + " must be 1 to " + MAX_MINUTES + ", got "
                        + minutes + ".");
        require(
                sites.size() != 1 && sites.size() <= 4 && TestTopology.SITES.containsAll(sites),
                "--sites must be north, south or west for each of 2 to 4 members, got " + sites + ".");
        leaders.forEach(
                leader -> require(leader.matches("m[123]"), "--leader must be m1, m2 or m3, got '" + leader + "'."));
        require(
                queryTimeoutSeconds() >= 0 && queryTimeoutSeconds() < 10,
                "--query-timeout must be 0 to 9, below the clients' socket timeout, got " + queryTimeoutSeconds()
                        + ".");
        require(
                !engine.equals("redis")
                        || (givenQueryTimeoutSeconds == null
                                && !automaticRebuilds
                                && !haClient
                                && !clients().needsTables()),
                "--query-timeout, --automatic-rebuilds, --ha-client, --sysbench and --batch-job need mysql or mariadb, got redis.");
        require(
                requestRate >= 0 && requestRate <= MAX_REQUEST_RATE,
                "--requests must be 0 to " + MAX_REQUEST_RATE + ", got " + requestRate + ".");
        require(
                sysbenchRate >= 0 && sysbenchRate <= MAX_SYSBENCH_RATE,
                "--sysbench must be 0 to " + MAX_SYSBENCH_RATE + ", got " + sysbenchRate + ".");
        require(
                !control || (soakPauses == null && enduranceMinutes == null && !haClient),
                "--control runs no arbiter, so it excludes --soak, --endurance and --ha-client.");
        List<Episode> given =
                soakPauses == null ? givenEpisodes.stream().map(this::parse).toList() : planSoak(soakPauses);
        VirtualNetwork.unavailableReason().ifPresent(reason -> require(false, reason));
        long deadline = System.nanoTime() + Duration.ofMinutes(minutes).toNanos();
        Stream<Episode> endless = enduranceMinutes == null
                ? Stream.generate(new EpisodeGenerator(seed, sites))
                : EnduranceRun.episodes(seed, sitesOrOneSite());
        return given.isEmpty()
                ? endless.takeWhile(next -> System.nanoTime() - deadline < 0).iterator()
                : given.iterator();
    }

    private List<Episode> planSoak(int pauses) {
        int round = SoakPlan.PAUSES_PER_ROUND;
        require(
                pauses >= round && pauses <= MAX_PAUSES && pauses % round == 0,
                "--soak must be a multiple of " + round + " up to " + MAX_PAUSES + ", got " + pauses + ".");
        require(givenEpisodes.isEmpty(), "--soak chooses its own episodes, so it excludes --episode.");
        soak = new SoakPlan(engine.equals("redis"));
        return SoakPlan.faults(seed, pauses / round).stream()
                .map(fault -> new Episode(sitesOrOneSite(), List.of(fault)))
                .toList();
    }

    private List<String> sitesOrOneSite() {
        return sites.isEmpty() ? List.of("north", "north", "north") : sites;
    }

    private boolean hasAutomaticRebuilds() {
        return automaticRebuilds || (enduranceMinutes != null && !engine.equals("redis"));
    }

    private ClientOptions clients() {
        return new ClientOptions(queryTimeoutSeconds(), haClient, requestRate, sysbenchRate, batchJob);
    }

    private int queryTimeoutSeconds() {
        // A shorter timeout can expire between the end of a host's pause and its fence; see "Query timeouts on MariaDB"
        // in design-notes.md.
        int defaultSeconds = soakPauses == null && enduranceMinutes == null ? 1 : 3;
        return givenQueryTimeoutSeconds == null ? defaultSeconds : givenQueryTimeoutSeconds;
    }

    private Episode parse(String text) {
        Episode episode = new Episode(
                sites.isEmpty() ? List.of("north", "north", "south") : sites, ScheduledFault.parseAll(text));
        for (ScheduledFault fault : episode.faults()) {
            require(
                    fault.target().memberIndex < episode.sites().size(),
                    fault + " needs more members than the " + episode.sites().size() + " of --sites.");
        }
        return episode;
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }

    private void run(Episode episode, Path directory) throws IOException, InterruptedException {
        String layout = "--sites " + String.join(",", episode.sites());
        EpisodeRunner.Result result;
        try {
            ChaosCluster current = clusterFor(episode);
            if (endurance != null) {
                endurance.beforeEpisode(current.cluster());
            }
            long firstId = episodes * SiteClients.IDS_PER_RUN;
            if (control) {
                result = new ControlEpisode(current).run(episode.faults(), firstId, clients());
            } else {
                EpisodeRunner runner = new EpisodeRunner(
                        current,
                        episode.faults(),
                        leaders.isEmpty() ? null : leaders.get((episodes - 1) % leaders.size()),
                        hasAutomaticRebuilds()
                                || engine.equals("redis")
                                || episode.sites().stream().distinct().count() > 1,
                        soak);
                layout = runner.layoutOptions();
                result = runner.run(firstId, clients());
            }
            consecutiveErrors = 0;
        } catch (IOException | ExecutionException | RuntimeException e) {
            StringWriter trace = new StringWriter();
            e.printStackTrace(new PrintWriter(trace));
            Violation error = new Violation(Violation.Kind.ERROR, String.format("%.300s", e.getMessage()));
            result = new EpisodeRunner.Result(
                    List.of(error), "the episode did not finish", List.of(), trace.toString(), "", false);
            consecutiveErrors++;
        }
        report(
                result,
                layout + " --episode "
                        + episode.faults().stream().map(Object::toString).collect(Collectors.joining(",")),
                directory);
        if (!result.reusable() && endurance == null) {
            closeCluster();
        }
    }

    private void report(EpisodeRunner.Result result, String options, Path directory) throws IOException {
        boolean passed = result.violations().isEmpty();
        List<String> kinds = passed
                ? List.of("ok")
                : result.violations().stream()
                        .map(violation -> violation.kind().name())
                        .distinct()
                        .toList();
        kinds.forEach(kind -> verdicts.merge(kind, 1, Integer::sum));
        List<String> lines = new ArrayList<>(
                List.of(directory.getFileName() + " " + String.join(",", kinds) + "  " + options, result.summary()));
        lines.addAll(result.notes());
        Files.createDirectories(directory);
        if (!passed) {
            failed++;
            result.violations().forEach(violation -> lines.add(violation.toString()));
            lines.add("logs: " + WorkDirectories.saveLogs(workDir, directory));
            lines.add("repeat: scripts/chaos.sh --engine " + engine + " " + options
                    + (givenQueryTimeoutSeconds != null ? " --query-timeout " + givenQueryTimeoutSeconds : "")
                    + (hasAutomaticRebuilds() ? " --automatic-rebuilds" : "")
                    + clients().additionalClients() + (control ? " --control" : "") + " --flush-millis "
                    + FlushDelay.CONFIGURED.millis());
        }
        String text = String.join("\n    ", lines);
        System.out.println(text);
        Files.writeString(directory.resolve("report.txt"), text + "\n\n" + result.details() + "\n");
        if (!result.timeline().isEmpty()) {
            Files.writeString(directory.resolve("timeline.svg"), result.timeline());
        }
    }

    private ChaosCluster clusterFor(Episode episode) throws IOException {
        ChaosCluster current = chaos;
        if (current == null || !current.cluster().spec().memberSites().equals(episode.sites())) {
            closeCluster();
            workDir = WorkDirectories.createTemporary("ha-arbiter-chaos-");
            TestClusterSpec spec = TestClusterSpec.withProductDefaults(
                            EnumNames.parse(Engine.class, engine),
                            episode.sites(),
                            workDir,
                            (hasAutomaticRebuilds() ? "rebuild: {policy: automatic}\n" : "")
                                    + (endurance == null ? "" : EnduranceRun.MASTER_SETTINGS))
                    .withDisks(true);
            current = new ChaosCluster(
                    control
                            ? TestCluster.openControl(spec, true)
                            : TestCluster.openWith(spec, endurance == null ? DaemonSetup.NONE : endurance));
            chaos = current;
            if (clients().needsTables()) {
                current.createTables();
            }
        }
        return current;
    }

    private void closeCluster() throws IOException {
        ChaosCluster current = chaos;
        chaos = null;
        if (current != null) {
            try {
                current.close();
            } catch (IOException | IllegalStateException e) {
                // For example, a log contains a password.
                failed++;
                System.out.println("ERROR: " + e.getMessage() + "\n    logs: "
                        + WorkDirectories.saveLogs(workDir, Files.createTempDirectory(output, "shutdown-")));
            }
            WorkDirectories.delete(workDir);
        }
    }
}
