package org.haarbiter.trial;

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
import org.haarbiter.settings.Timing;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures whether groups survive an overloaded machine. */
@Command(
        name = "load",
        mixinStandardHelpOptions = true,
        description = "Crowds a machine with groups and other work, kills primaries, and counts what else goes wrong.")
public final class LoadBench implements Callable<Integer> {
    private static final int LEAST_SECONDS = 30;

    /** The share of each trial's time that is spent at rest. For the remaining time the machine is crowded. */
    private static final double AT_REST = 0.2;

    @Option(
            names = "--seconds",
            description = "for each profile, over all numbers of groups; what starting takes comes on top (default:"
                    + " ${DEFAULT-VALUE})",
            defaultValue = "300")
    private int seconds = 300;

    @Option(
            names = "--profile",
            split = ",",
            converter = ProfileWord.class,
            description = "fast, normal, wide (default: normal)")
    private List<Timing.Profile> profiles = List.of(Timing.Profile.NORMAL);

    @Option(names = "--groups", split = ",", description = "how many groups share the machine (default: 1,4,12)")
    private List<Integer> groups = List.of(1, 4, 12);

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineWord.class)
    private ArenaPlan.Engine engine = ArenaPlan.Engine.MYSQL;

    @Option(
            names = "--neighbours",
            description = "engine of the further groups (default: ${DEFAULT-VALUE}, which is the lightest)",
            defaultValue = "redis",
            converter = Demo.EngineWord.class)
    private ArenaPlan.Engine neighbours = ArenaPlan.Engine.REDIS;

    @Option(names = "--rate", description = "writes a second to the first group", defaultValue = "500")
    private int rate = 500;

    @Option(
            names = "--pause",
            description = "seconds between two kills (default: ${DEFAULT-VALUE})",
            defaultValue = "5")
    private int pause = 5;

    @Option(names = "--work", description = "an empty directory for all files, which stay (default: one that passes)")
    private Path work = Path.of("");

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    /** Reads a profile's name. */
    static final class ProfileWord implements CommandLine.ITypeConverter<Timing.Profile> {
        @Override
        public Timing.Profile convert(String value) {
            return Words.constant(Timing.Profile.class, value);
        }
    }

    /** Exits with 0 when no group stayed down, and with profile normal nothing else went wrong either. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new LoadBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        if (seconds < LEAST_SECONDS * groups.size()
                || pause < 1
                || rate < 1
                || groups.stream().anyMatch(number -> number < 1 || number > 50)
                || engine == ArenaPlan.Engine.ELASTICSEARCH
                || neighbours == ArenaPlan.Engine.ELASTICSEARCH) {
            System.err.println("--seconds: " + seconds + " (must be at least " + LEAST_SECONDS
                    + " for each number of groups); --groups: " + groups
                    + " (each must be 1 to 50); --pause and --rate must be at least 1; --engine and --neighbours:"
                    + " mysql, mariadb or redis");
            return CommandLine.ExitCode.USAGE;
        }
        List<Map<String, Object>> rows = new ArrayList<>();
        boolean good = true;
        for (Timing.Profile profile : profiles) {
            for (int number : groups) {
                for (CrowdedHost.Outcome outcome : play(profile, number)) {
                    print(number, outcome);
                    rows.add(row(number, outcome));
                    good &= !outcome.keeper().startsWith("arbiter")
                            || (outcome.down().isEmpty()
                                    && (profile != Timing.Profile.NORMAL
                                            || (outcome.needless() == 0 && outcome.killed() == 0)));
                }
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(rows));
        }
        return good ? 0 : 1;
    }

    private List<CrowdedHost.Outcome> play(Timing.Profile profile, int number) throws IOException, SQLException {
        String word = profile.name().toLowerCase(Locale.ROOT);
        Path files = work.toString().isEmpty()
                ? Arena.passingWorkDirectory("ha-arbiter-load-")
                : Files.createDirectories(work.resolve(word + "-" + number));
        Duration time = Duration.ofSeconds(seconds / groups.size());
        Duration rest = Duration.ofMillis((long) (time.toMillis() * AT_REST));
        try (CrowdedHost host = CrowdedHost.open(new CrowdedHost.Plan(engine, neighbours, number, word, rate), files)) {
            host.rest(rest);
            host.crowd(time.minus(rest), Duration.ofSeconds(pause));
            return host.outcomes();
        }
    }

    private static void print(int groups, CrowdedHost.Outcome outcome) {
        System.out.printf(
                Locale.ROOT,
                "%2d groups, %-26s primaries killed %2d, needless switches %d, servers killed by agents %d, leader changes %d,"
                        + " longest without a write %6.0f ms, stayed down: %s%n",
                groups,
                outcome.keeper() + ":",
                outcome.kills(),
                outcome.needless(),
                outcome.killed(),
                outcome.leaderChanges(),
                outcome.longestMillis(),
                outcome.down().isEmpty() ? "none" : String.join(", ", outcome.down()));
    }

    private static Map<String, Object> row(int groups, CrowdedHost.Outcome outcome) {
        Map<String, Object> row = new LinkedHashMap<>();
        row.put("groups", groups);
        row.put("keeper", outcome.keeper());
        row.put("primaries_killed", outcome.kills());
        row.put("needless_switches", outcome.needless());
        row.put("servers_killed_by_agents", outcome.killed());
        row.put("leader_changes", outcome.leaderChanges());
        row.put("longest_without_write_ms", outcome.longestMillis());
        row.put("stayed_down", outcome.down());
        return row;
    }
}
