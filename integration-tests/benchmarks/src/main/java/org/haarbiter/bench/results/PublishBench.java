package org.haarbiter.bench.results;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.NullNode;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.haarbiter.bench.peers.PeersBench;
import org.haarbiter.bench.results.ResultsFile.Run;
import org.haarbiter.bench.results.ResultsFile.Status;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Measures the published figures. Each round runs every benchmark once, so that a change of the machine's speed affects
 * all alike. It skips those that already have their runs of this commit, so the same command continues after an
 * interruption.
 */
@Command(name = "scripts/bench.sh publish", mixinStandardHelpOptions = true)
public final class PublishBench implements Callable<Integer> {
    /** One more round repeats the runs that failed or were disturbed. */
    private static final int ROUNDS = ResultsFile.RUNS + 1;

    private static final Duration RUN_TIMEOUT = Duration.ofMinutes(30);
    private static final Duration WAIT_BEFORE = Duration.ofSeconds(60);

    /** The kernel needs a moment to free a benchmark's memory and namespaces. */
    private static final Duration WAIT_AFTER = Duration.ofSeconds(5);

    @Option(names = "--only", split = ",", paramLabel = "NAME", description = "default: all")
    private List<String> names = List.of();

    @Option(names = "--trial", description = "one round, on any machine and files, into target/publish/trial.json")
    private boolean trial;

    @Spec
    private CommandSpec command = CommandSpec.create();

    private final Path logs = Checkout.root().resolve("target/publish");

    /** Exits with 1 if a run failed or a benchmark lacks runs, and with 2 if nothing could be measured. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new PublishBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<Benchmark> selected = select();
        if (!trial) {
            requirePublishable();
        }
        Files.createDirectories(logs);
        ResultsFile results = new ResultsFile(
                trial ? logs.resolve("trial.json") : Checkout.root().resolve(ResultsFile.PUBLISHED));
        String commit = git("rev-parse", "--short=9", "HEAD");
        boolean failed = false;
        for (int round = 1; round <= (trial ? 1 : ROUNDS); round++) {
            for (Benchmark benchmark : selected) {
                if (trial || isIncomplete(results, benchmark, commit)) {
                    Run run = run(benchmark, commit, round);
                    results.add(run);
                    failed |= run.status() == Status.FAILED;
                }
            }
        }

        for (Benchmark benchmark : selected) {
            if (!trial && isIncomplete(results, benchmark, commit)) {
                System.out.println(benchmark.name() + " lacks runs. Run this command again to add them.");
                failed = true;
            }
        }
        return failed ? 1 : 0;
    }

    private List<Benchmark> select() {
        List<String> known = Benchmark.all().stream().map(Benchmark::name).toList();
        names.forEach(name -> require(
                known.contains(name), "--only: '" + name + "' (must be one of " + String.join(", ", known) + ")"));
        List<Benchmark> selected = Benchmark.all().stream()
                .filter(benchmark -> names.isEmpty() || names.contains(benchmark.name()))
                .toList();
        require(
                PeersBench.orchestrator().isPresent()
                        || selected.stream()
                                .noneMatch(benchmark -> benchmark.name().contains("orchestrator")),
                "HA_ORCHESTRATOR must be the absolute path of the orchestrator program, unless --only leaves it out.");
        return selected;
    }

    private void requirePublishable() throws IOException, InterruptedException {
        String changes = git("status", "--porcelain", "--", ".", ":!" + ResultsFile.PUBLISHED, ":!docs", ":!README.md");
        require(changes.isEmpty(), "The results would not belong to a commit. Commit these files first:\n" + changes);
        double cores = Machine.awaitQuiet(WAIT_BEFORE);
        require(
                cores <= Machine.QUIET_CORES,
                "Other processes use " + cores + " cores (must be at most " + Machine.QUIET_CORES
                        + "). Stop them, or use --trial.");
    }

    private void require(boolean condition, String message) {
        if (!condition) {
            throw new ParameterException(command.commandLine(), message);
        }
    }

    private static boolean isIncomplete(ResultsFile results, Benchmark benchmark, String commit) throws IOException {
        String machine = Machine.describe();
        return results.runs(benchmark, Status.OK).stream()
                        .filter(run ->
                                run.commit().equals(commit) && run.machine().equals(machine))
                        .count()
                < ResultsFile.RUNS;
    }

    private Run run(Benchmark benchmark, String commit, int round) throws IOException, InterruptedException {
        double coresBefore = Machine.awaitQuiet(trial ? Duration.ZERO : WAIT_BEFORE);
        double loadAverage = ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage();
        Instant start = Instant.now().truncatedTo(ChronoUnit.SECONDS);
        ProcessBuilder script = new ProcessBuilder(
                ("timeout --kill-after=30 " + RUN_TIMEOUT.toSeconds() + " " + benchmark.command() + " --json")
                        .split(" ", -1));
        script.environment().put("HA_PREBUILT", "1");
        CommandOutput output =
                CommandOutput.run(script.directory(Checkout.root().toFile()));
        long seconds = Duration.between(start, Instant.now()).toSeconds();
        double otherCores = Math.max(coresBefore, Machine.awaitQuiet(trial ? Duration.ZERO : WAIT_AFTER));
        Path log = Files.writeString(logs.resolve(benchmark.name() + "-" + start + ".log"), output.combined());

        String json = output.out()
                .lines()
                .filter(line -> line.startsWith("{") || line.startsWith("[{"))
                .reduce("", (earlier, later) -> later);
        JsonNode values = json.isEmpty() ? NullNode.getInstance() : new ObjectMapper().readTree(json);
        Status status = output.exitCode() != 0 || json.isEmpty()
                ? Status.FAILED
                : otherCores > Machine.QUIET_CORES ? Status.BUSY : Status.OK;
        System.out.printf(
                Locale.ROOT,
                "round %d  %-34s %-6s %4d s%s%n",
                round,
                benchmark.name(),
                status,
                seconds,
                status == Status.FAILED ? "  see " + log : "");
        return new Run(
                benchmark.name(),
                benchmark.command(),
                commit,
                start.toString(),
                Machine.describe(),
                Math.round(loadAverage * 100) / 100.0,
                otherCores,
                status,
                values);
    }

    private static String git(String... arguments) throws IOException, InterruptedException {
        List<String> words =
                new ArrayList<>(List.of("git", "-C", Checkout.root().toString()));
        words.addAll(List.of(arguments));
        CommandOutput output = CommandOutput.run(new ProcessBuilder(words));
        if (output.exitCode() != 0) {
            throw new IOException(String.join(" ", words) + " failed: " + output.err());
        }
        return output.out().strip();
    }
}
