package org.haarbiter.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Callable;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CrashRejoinScenario;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Outcome;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Result;
import org.haarbiter.testkit.cluster.CrashRejoinScenario.Variant;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Crashes MySQL primaries under load, and reports how they rejoined. */
@Command(name = "scripts/bench.sh crash-rejoin")
public final class CrashRejoinBench implements Callable<Integer> {
    /** The crashes of one group, which are fewer than the masters allow before they delay a flapping member. */
    private static final List<Variant> ROUND = List.of(
                    Map.entry(Variant.WAITING_COMMITS, 11),
                    Map.entry(Variant.PLAIN_KILL, 3),
                    Map.entry(Variant.REBOOT, 2),
                    Map.entry(Variant.AGENT_KILLED_IN_CUT, 4),
                    Map.entry(Variant.KILLED_IN_RECOVERY, 2),
                    Map.entry(Variant.STARTED_WITHOUT_HOOK, 1),
                    Map.entry(Variant.COMMITTED_TAIL, 1),
                    Map.entry(Variant.IRREVERSIBLE, 1))
            .stream()
            .flatMap(share -> Collections.nCopies(share.getValue(), share.getKey()).stream())
            .toList();

    @Option(names = "--crashes")
    private int crashes = 200;

    @Option(names = "--seed")
    private long seed = 1;

    @Option(names = "--mysql")
    private String series = "default";

    /**
     * Runs the benchmark. Exits with 1 if the members differ or one does not rejoin, and with 2 for invalid arguments.
     */
    public static void main(String[] args) {
        System.exit(new CommandLine(new CrashRejoinBench()).execute(args));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Optional<ServerBinaries.Program> mysql = switch (series) {
            case "default" -> Optional.of(ServerBinaries.mysql());
            case "8.0" -> ServerBinaries.mysql80();
            case "8.4" -> ServerBinaries.mysql84();
            default -> Optional.empty();
        };
        if (crashes < 1 || mysql.isEmpty()) {
            System.err.println(
                    crashes < 1
                            ? "--crashes: " + crashes + " (must be 1 or more)"
                            : "--mysql: " + series + " (must be 8.0 or 8.4, and installed)");
            return 2;
        }

        List<Result> results = new ArrayList<>();
        for (long roundSeed = seed; results.size() < crashes; roundSeed++) {
            Path workDir = WorkDirectories.createTemporary("ha-arbiter-bench-");
            try {
                runRound(workDir, mysql.get(), roundSeed, results);
            } catch (IOException | SQLException | RuntimeException e) {
                Path logs = Checkout.root().resolve("target/crash-rejoin-" + roundSeed);
                System.err.println("crash " + (results.size() + 1) + " FAILED: " + e + "\nThe logs are in "
                        + WorkDirectories.saveLogs(workDir, logs));
                return 1;
            }
            WorkDirectories.delete(workDir);
        }
        System.out.println(crashes + " crashes of MySQL " + mysql.get().version()
                + "; after each, all members had equal GTIDs, tables and checksums");
        for (Outcome outcome : Outcome.values()) {
            List<Long> millis = results.stream()
                    .filter(result -> result.outcome() == outcome)
                    .map(Result::rejoinMillis)
                    .sorted()
                    .toList();
            System.out.printf(
                    Locale.ROOT,
                    "%-9s %4d%s%n",
                    EnumLabels.kebab(outcome),
                    millis.size(),
                    millis.isEmpty()
                            ? ""
                            : ", rejoined after: min " + millis.get(0) + ", median " + millis.get(millis.size() / 2)
                                    + ", max " + millis.getLast() + " ms");
        }
        return 0;
    }

    private void runRound(Path workDir, ServerBinaries.Program mysql, long roundSeed, List<Result> results)
            throws IOException, SQLException, InterruptedException {
        List<Variant> variants = new ArrayList<>(ROUND);
        Collections.shuffle(variants, new Random(roundSeed));
        try (CrashRejoinScenario scenario = new CrashRejoinScenario(workDir, mysql, roundSeed)) {
            for (Variant variant : variants.subList(0, Math.min(variants.size(), crashes - results.size()))) {
                Result result = scenario.crash(variant);
                results.add(result);
                System.out.printf(
                        Locale.ROOT,
                        "crash %3d: %-20s %-9s %6d ms %s%n",
                        results.size(),
                        EnumLabels.kebab(variant),
                        EnumLabels.kebab(result.outcome()),
                        result.rejoinMillis(),
                        result.note());
            }
        }
    }
}
