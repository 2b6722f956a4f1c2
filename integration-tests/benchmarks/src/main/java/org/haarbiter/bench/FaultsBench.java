package org.haarbiter.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.FaultScenario;
import org.haarbiter.testkit.cluster.FaultScenarioRunner;
import org.haarbiter.testkit.cluster.FaultScenarios;
import org.haarbiter.testkit.cluster.SiteClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs fault scenarios on real groups in a seeded random order, and checks the client history of each run. */
@Command(name = "faults", mixinStandardHelpOptions = true, description = "Runs fault scenarios on real groups.")
public final class FaultsBench implements Callable<Integer> {
    private static final Duration START_TIMEOUT = Duration.ofMinutes(2);

    /** The benchmark stops after this many failed runs, since further failures add little information. */
    private static final int MAX_FAILURES = 20;

    @Option(
            names = "--rounds",
            description = "number of runs over all engines (default: each default scenario once per engine)")
    private int rounds;

    @Option(names = "--seed", description = "determines the order and the scenarios' random choices (default: random)")
    private @Nullable Long seed;

    @Option(names = "--scenario", description = "run only this scenario; repeatable", arity = "1")
    private List<String> scenarioNames = new ArrayList<>();

    @Option(
            names = "--engine",
            description = "mysql, mariadb or redis (default: all)",
            converter = Demo.EngineConverter.class)
    private TestClusterSpec.@Nullable Engine engine;

    @Option(names = "--profile", description = "timing profile (default: ${DEFAULT-VALUE})", defaultValue = "normal")
    private String profile = "normal";

    @Option(names = "--list", description = "list the scenarios and exit")
    private boolean list;

    private int completed;
    private int failed;

    /** Exits with 0 if no run has a violation. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FaultsBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        if (list) {
            FaultScenarios.ALL.forEach(s -> System.out.printf(
                    "%-28s%s%s%s%n",
                    s.name(),
                    s.description(),
                    s.engines().equals(FaultScenario.SINGLE_SERVER_ENGINES)
                            ? ""
                            : s.engines().stream()
                                    .map(TestClusterSpec.Engine::label)
                                    .sorted()
                                    .collect(Collectors.joining(", ", " (", " only)")),
                    s.runByDefault() ? "" : " (runs only with --scenario)"));
            return 0;
        }
        List<FaultScenario> scenarios;
        try {
            scenarios = scenarioNames.isEmpty()
                    ? FaultScenarios.ALL.stream()
                            .filter(FaultScenario::runByDefault)
                            .toList()
                    : scenarioNames.stream().map(FaultScenarios::named).toList();
        } catch (IllegalArgumentException e) {
            System.err.println("--scenario: " + e.getMessage());
            return CommandLine.ExitCode.USAGE;
        }
        List<TestClusterSpec.Engine> engines =
                new ArrayList<>(engine == null ? List.of(TestClusterSpec.Engine.values()) : List.of(engine));
        engines.removeIf(e -> scenarios.stream().noneMatch(s -> s.engines().contains(e)));
        if (engines.isEmpty()) {
            System.err.println(
                    scenarioNames.isEmpty()
                            ? "--engine: no scenario supports this engine (see --list)"
                            : "--engine: none of the scenarios " + scenarioNames + " supports this engine");
            return CommandLine.ExitCode.USAGE;
        }
        if (rounds < 0) {
            System.err.println("--rounds: " + rounds + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        if (VirtualNetwork.unavailableReason().isPresent()) {
            System.err.println("cannot create the virtual hosts: "
                    + VirtualNetwork.unavailableReason().get());
            return 1;
        }
        long runSeed = seed == null ? System.nanoTime() & 0xffffff : seed;
        Random random = new Random(runSeed);
        Collections.shuffle(engines, random);
        System.out.println("seed " + runSeed + ", profile " + profile);
        for (int i = 0; i < engines.size(); i++) {
            TestClusterSpec.Engine targetEngine = engines.get(i);
            List<FaultScenario> applicable = scenarios.stream()
                    .filter(s -> s.engines().contains(targetEngine))
                    .toList();
            int runs = rounds == 0 ? applicable.size() : (rounds + engines.size() - 1 - i) / engines.size();
            runScenarios(targetEngine, drawScenarios(applicable, runs, random), random, runSeed);
        }
        System.out.println(
                completed + " runs, " + failed + " failed; reproduce with --seed " + runSeed + " --profile " + profile);
        return failed == 0 ? 0 : 1;
    }

    /** Selects the given number of scenarios in random order, using each about equally often. */
    private static List<FaultScenario> drawScenarios(List<FaultScenario> scenarios, int count, Random random) {
        List<FaultScenario> selected = new ArrayList<>();
        while (selected.size() < count) {
            List<FaultScenario> shuffled = new ArrayList<>(scenarios);
            Collections.shuffle(shuffled, random);
            selected.addAll(shuffled.subList(0, Math.min(shuffled.size(), count - selected.size())));
        }
        return selected;
    }

    /** Runs the scenarios on one test cluster, and replaces the cluster after a failed run. */
    private void runScenarios(
            TestClusterSpec.Engine targetEngine, List<FaultScenario> scenarios, Random random, long runSeed)
            throws IOException, SQLException {
        int next = 0;
        while (next < scenarios.size() && failed < MAX_FAILURES) {
            Path workDir = WorkDirectories.createTemporary("ha-arbiter-faults-");
            try (TestCluster cluster = TestCluster.open(clusterSpec(targetEngine, workDir))) {
                cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT);
                boolean passed = true;
                while (next < scenarios.size() && passed) {
                    FaultScenarioRunner.Result result = FaultScenarioRunner.run(
                            cluster,
                            scenarios.get(next),
                            new Random(random.nextLong()),
                            ++next * SiteClients.IDS_PER_RUN);
                    passed = report(cluster, result, runSeed);
                }
            }
            try {
                WorkDirectories.delete(workDir);
            } catch (IOException | UncheckedIOException e) {
                System.out.println("      " + workDir + " is kept until the benchmark exits: " + e.getMessage());
            }
        }
    }

    private TestClusterSpec clusterSpec(TestClusterSpec.Engine targetEngine, Path workDir) {
        return clusterSpec(targetEngine, workDir, profile);
    }

    /**
     * The test cluster specification for an engine. Redis gets only two replicas, because a write with {@code WAIT 1}
     * is safe only if all are reachable.
     */
    public static TestClusterSpec clusterSpec(TestClusterSpec.Engine targetEngine, Path workDir, String profile) {
        int members = targetEngine.isSql() ? 4 : 3;
        return new TestClusterSpec(
                targetEngine,
                members,
                workDir,
                TestClusterSpec.Layout.SITES,
                3,
                profile,
                targetEngine.isSql() ? "lossless" : "bounded",
                "");
    }

    private boolean report(TestCluster cluster, FaultScenarioRunner.Result result, long runSeed) throws IOException {
        completed++;
        System.out.printf("%3d %s%n", completed, result.summary());
        if (result.violations().isEmpty()) {
            return true;
        }
        failed++;
        result.violations().forEach(b -> System.out.println("      " + b));
        Path logDir = Checkout.root()
                .resolve("target")
                .resolve("faults")
                .resolve(runSeed + "-" + completed + "-" + result.engine().label() + "-"
                        + result.scenario().name());
        System.out.println("      logs are kept in " + FaultScenarioRunner.saveLogs(cluster, result, logDir));
        return false;
    }
}
