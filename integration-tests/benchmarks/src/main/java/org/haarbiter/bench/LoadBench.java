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
        description = "Overloads the machine, kills primaries, and counts needless failovers and other side effects.")
public final class LoadBench implements Callable<Integer> {
    private static final int MIN_SECONDS = 30;

    /** The fraction of each run that is spent idle. The machine is overloaded for the remainder. */
    private static final double IDLE_FRACTION = 0.2;

    @Option(
            names = "--seconds",
            description = "duration per profile, divided among the group counts, excluding startup (default:"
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
            names = "--extra-engine",
            description = "engine of the other groups (default: ${DEFAULT-VALUE}, which is the lightest)",
            defaultValue = "redis",
            converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine extraEngine = TestClusterSpec.Engine.REDIS;

    @Option(names = "--rate", description = "writes per second to the first group", defaultValue = "500")
    private int rate = 500;

    @Option(
            names = "--kill-interval",
            description = "seconds between two kills (default: ${DEFAULT-VALUE})",
            defaultValue = "5")
    private int pauseSeconds = 5;

    @Option(
            names = "--work",
            description = "an empty directory for all files, which are kept (default: a temporary directory)")
    private Path workDir = Path.of("");

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Parses a timing profile name. */
    static final class ProfileConverter implements CommandLine.ITypeConverter<Timing.Profile> {
        @Override
        public Timing.Profile convert(String value) {
            return EnumNames.parse(Timing.Profile.class, value);
        }
    }

    /**
     * Exits with 0 if no group managed by the arbiter stayed down. With profile {@code normal}, there must also be no
     * unnecessary failover and no server killed by its agent.
     */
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
                    + " (each must be 1 to 50); --kill-interval and --rate must be at least 1; --engine and --extra-engine:"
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
                        + " longest outage %6.0f ms, stayed down: %s%n",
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
        row.put("system", outcome.system());
        row.put("primaries_killed", outcome.primariesKilled());
        row.put("needless_switches", outcome.needlessSwitches());
        row.put("servers_killed_by_agents", outcome.killedByAgents());
        row.put("leader_changes", outcome.leaderChanges());
        row.put("max_outage_ms", outcome.maxOutageMillis());
        row.put("stayed_down", outcome.downGroups());
        return row;
    }
}
