package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.cluster.EnumNames;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures whether groups survive an overloaded machine. */
@Command(
        name = "load",
        mixinStandardHelpOptions = true,
        description = "Crowds a machine with groups and other work, kills primaries, and counts what else goes wrong.")
public final class LoadBench implements Callable<Integer> {
    private static final int MIN_SECONDS = 30;

    /** The share of each trial's time that is spent at rest. For the remaining time the machine is crowded. */
    private static final double IDLE_FRACTION = 0.2;

    @Option(
            names = "--seconds",
            description = "for each profile, over all numbers of groups; what starting takes comes on top (default:"
                    + " ${DEFAULT-VALUE})",
            defaultValue = "300")
    private int seconds = 300;

    @Option(
            names = "--profile",
            split = ",",
            converter = ProfileConverter.class,
            description = "fast, normal, wan (default: normal)")
    private List<Timing.Profile> profiles = List.of(Timing.Profile.NORMAL);

    @Option(names = "--groups", split = ",", description = "how many groups share the machine (default: 1,4,12)")
    private List<Integer> groups = List.of(1, 4, 12);

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine engine = TestClusterSpec.Engine.MYSQL;

    @Option(
            names = "--neighbours",
            description = "engine of the further groups (default: ${DEFAULT-VALUE}, which is the lightest)",
            defaultValue = "redis",
            converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine extraEngine = TestClusterSpec.Engine.REDIS;

    @Option(names = "--rate", description = "writes a second to the first group", defaultValue = "500")
    private int rate = 500;

    @Option(
            names = "--pause",
            description = "seconds between two kills (default: ${DEFAULT-VALUE})",
            defaultValue = "5")
    private int pauseSeconds = 5;

    @Option(names = "--work", description = "an empty directory for all files, which stay (default: one that passes)")
    private Path workDir = Path.of("");

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    /** Reads a profile's name. */
    static final class ProfileConverter implements CommandLine.ITypeConverter<Timing.Profile> {
        @Override
        public Timing.Profile convert(String value) {
            return EnumNames.parse(Timing.Profile.class, value);
        }
    }

    /** Exits with 0 when no group stayed down, and with profile normal nothing else went wrong either. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new LoadBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        if (seconds < MIN_SECONDS * groups.size()
                || pauseSeconds < 1
                || rate < 1
                || groups.stream().anyMatch(groupCount -> groupCount < 1 || groupCount > 50)
                || engine == TestClusterSpec.Engine.ELASTICSEARCH
                || extraEngine == TestClusterSpec.Engine.ELASTICSEARCH) {
            System.err.println("--seconds: " + seconds + " (must be at least " + MIN_SECONDS
                    + " for each number of groups); --groups: " + groups
                    + " (each must be 1 to 50); --pause and --rate must be at least 1; --engine and --neighbours:"
                    + " mysql, mariadb or redis");
            return CommandLine.ExitCode.USAGE;
        }
        List<Map<String, Object>> rows = new ArrayList<>();
        boolean passed = true;
        for (Timing.Profile profile : profiles) {
            for (int groupCount : groups) {
                for (OverloadScenario.Outcome outcome : runScenario(profile, groupCount)) {
                    print(groupCount, outcome);
                    rows.add(row(groupCount, outcome));
                    passed &= !outcome.system().startsWith("arbiter")
                            || (outcome.downGroups().isEmpty()
                                    && (profile != Timing.Profile.NORMAL
                                            || (outcome.needlessSwitches() == 0 && outcome.killedByAgents() == 0)));
                }
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(rows));
        }
        return passed ? 0 : 1;
    }

    private List<OverloadScenario.Outcome> runScenario(Timing.Profile profile, int groupCount)
            throws IOException, SQLException {
        String profileName = profile.name().toLowerCase(Locale.ROOT);
        Path directory = workDir.toString().isEmpty()
                ? WorkDirectories.createTemporary("ha-arbiter-load-")
                : Files.createDirectories(workDir.resolve(profileName + "-" + groupCount));
        Duration duration = Duration.ofSeconds(seconds / groups.size());
        Duration idleTime = Duration.ofMillis((long) (duration.toMillis() * IDLE_FRACTION));
        try (OverloadScenario scenario = OverloadScenario.open(
                new OverloadScenario.Spec(engine, extraEngine, groupCount, profileName, rate), directory)) {
            scenario.idle(idleTime);
            scenario.overload(duration.minus(idleTime), Duration.ofSeconds(pauseSeconds));
            return scenario.outcomes();
        }
    }

    private static void print(int groups, OverloadScenario.Outcome outcome) {
        System.out.printf(
                Locale.ROOT,
                "%2d groups, %-26s primaries killed %2d, needless switches %d, servers killed by agents %d, leader changes %d,"
                        + " longest without a write %6.0f ms, stayed down: %s%n",
                groups,
                outcome.system() + ":",
                outcome.primariesKilled(),
                outcome.needlessSwitches(),
                outcome.killedByAgents(),
                outcome.leaderChanges(),
                outcome.maxOutageMillis(),
                outcome.downGroups().isEmpty() ? "none" : String.join(", ", outcome.downGroups()));
    }

    private static Map<String, Object> row(int groups, OverloadScenario.Outcome outcome) {
        Map<String, Object> row = new LinkedHashMap<>();
        row.put("groups", groups);
        row.put("keeper", outcome.system());
        row.put("primaries_killed", outcome.primariesKilled());
        row.put("needless_switches", outcome.needlessSwitches());
        row.put("servers_killed_by_agents", outcome.killedByAgents());
        row.put("leader_changes", outcome.leaderChanges());
        row.put("longest_without_write_ms", outcome.maxOutageMillis());
        row.put("stayed_down", outcome.downGroups());
        return row;
    }
}
