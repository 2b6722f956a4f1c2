package org.haarbiter.trial;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.haarbiter.lab.DatabaseServer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures what masters and agents take of a machine while nothing happens, as the kernel counts it. */
@Command(name = "idle", mixinStandardHelpOptions = true, description = "Measures masters and agents at rest.")
public final class IdleBench implements Callable<Integer> {
    private static final Duration START_LIMIT = Duration.ofSeconds(90);

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineWord.class)
    private ArenaPlan.Engine engine = ArenaPlan.Engine.MYSQL;

    @Option(
            names = "--settle",
            defaultValue = "90",
            description = "seconds before measuring (default: ${DEFAULT-VALUE})")
    private int settleSeconds = 90;

    @Option(names = "--seconds", defaultValue = "30", description = "seconds measured (default: ${DEFAULT-VALUE})")
    private int seconds = 30;

    @Option(
            names = "--shared",
            paramLabel = "GROUPS",
            description = "so many more groups of 3 servers, all served by one agent process (0 to 20)")
    private int shared;

    @Option(
            names = "--profile",
            paramLabel = "fast|normal|wide",
            description = "timing profile (default: ${DEFAULT-VALUE})")
    private String profile = "normal";

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    /** Exits with 0 when it could measure. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new IdleBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        if (settleSeconds < 0 || seconds < 1) {
            throw new IllegalArgumentException(
                    "--settle " + settleSeconds + " --seconds " + seconds + " (must be at least 0 and at least 1)");
        }
        if (shared < 0 || shared > 20) {
            throw new IllegalArgumentException("--shared " + shared + " (must be 0 to 20)");
        }
        System.out.println("conditions: profile " + profile);
        Path work = Arena.passingWorkDirectory("ha-arbiter-idle-");
        Map<String, Object> values = new LinkedHashMap<>();
        try (Arena arena = Arena.open(ArenaPlan.of(engine, work, false).withProfile(profile))) {
            arena.awaitPrimary(START_LIMIT);
            arena.api().awaitWhole(Arena.GROUP, arena.plan().members(), START_LIMIT);
            TreeMap<String, Long> pids = pids(arena);
            if (shared > 0) {
                pids.put(
                        "one for " + shared * Arena.NEIGHBOURS_MEMBERS + " servers",
                        share(arena, work.resolve("shared")));
            }
            TimeUnit.SECONDS.sleep(settleSeconds);
            Map<String, Double> before = new TreeMap<>();
            for (Map.Entry<String, Long> one : pids.entrySet()) {
                before.put(one.getKey(), ProcessFigures.processorSeconds(one.getValue()));
            }
            long began = System.nanoTime();
            TimeUnit.SECONDS.sleep(seconds);
            for (Map.Entry<String, Long> one : pids.entrySet()) {
                double used = ProcessFigures.processorSeconds(one.getValue()) - before.getOrDefault(one.getKey(), 0.0);
                double percent = 100 * used / ((System.nanoTime() - began) / 1e9);
                long megabytes = ProcessFigures.residentMegabytes(one.getValue());
                System.out.printf(Locale.ROOT, "%-20s %6.2f %% of a core  %4d MB%n", one.getKey(), percent, megabytes);
                values.put(one.getKey(), Map.of("cpu_percent", percent, "memory_mb", megabytes));
            }
        }
        if (json) {
            values.put("profile", profile);
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }

    private static TreeMap<String, Long> pids(Arena arena) {
        TreeMap<String, Long> pids = new TreeMap<>();
        for (int i = 1; i <= arena.plan().masters(); i++) {
            pids.put("master m" + i, arena.master("m" + i).pid());
        }
        for (DatabaseServer server : arena.databases().servers()) {
            pids.put("agent " + server.name(), arena.agent(server.name()).pid());
        }
        return pids;
    }

    /** Starts the further groups and their one agent process, and gives its pid once they are whole. */
    private long share(Arena arena, Path directory) throws IOException {
        for (int i = 1; i <= shared; i++) {
            for (DatabaseServer server :
                    arena.prepareNeighbour("shard-" + i, i, engine).servers()) {
                arena.shareAgent(server.name(), directory);
            }
        }
        long pid = arena.startSharedAgent(directory).pid();
        for (int i = 1; i <= shared; i++) {
            arena.api().awaitWhole("shard-" + i, Arena.NEIGHBOURS_MEMBERS, START_LIMIT);
        }
        return pid;
    }
}
