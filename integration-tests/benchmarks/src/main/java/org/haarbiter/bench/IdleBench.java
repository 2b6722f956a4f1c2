package org.haarbiter.bench;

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
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.cluster.ProcessStats;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.BaseSettings;
import org.haarbiter.testkit.server.DatabaseServer;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures the CPU and memory use of idle masters and agents, as reported by the kernel. */
@Command(
        name = "idle",
        mixinStandardHelpOptions = true,
        description = "Measures the CPU and memory use of idle masters and agents.")
public final class IdleBench implements Callable<Integer> {
    private static final Duration START_TIMEOUT = Duration.ofSeconds(90);

    @Option(names = "--engine", defaultValue = "mysql", converter = Demo.EngineConverter.class)
    private TestClusterSpec.Engine engine = TestClusterSpec.Engine.MYSQL;

    @Option(
            names = "--settle",
            defaultValue = "90",
            description = "seconds before measuring (default: ${DEFAULT-VALUE})")
    private int settleSeconds = 90;

    @Option(
            names = "--seconds",
            defaultValue = "30",
            description = "duration of the measurement (default: ${DEFAULT-VALUE})")
    private int seconds = 30;

    @Option(
            names = "--shared",
            paramLabel = "GROUPS",
            description = "additional groups of 3 servers, all served by one agent process (0 to 20)")
    private int sharedGroups;

    @Option(
            names = "--profile",
            paramLabel = "fast|normal|wan",
            description = "timing profile (default: ${DEFAULT-VALUE})")
    private String profile = "normal";

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Runs the benchmark, and exits with 0 if the measurement completes. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new IdleBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException, InterruptedException {
        if (settleSeconds < 0 || seconds < 1) {
            throw new IllegalArgumentException("--settle " + settleSeconds + " (must be 0 or more), --seconds "
                    + seconds + " (must be 1 or more)");
        }
        if (sharedGroups < 0 || sharedGroups > 20) {
            throw new IllegalArgumentException("--shared " + sharedGroups + " (must be 0 to 20)");
        }
        System.out.println("conditions: profile " + profile);
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-idle-");
        Map<String, Object> values = new LinkedHashMap<>();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(engine, workDir, false)
                .withProfile(profile)
                .withServerSettings(BaseSettings.ADOPTED))) {
            cluster.awaitPrimary(START_TIMEOUT);
            cluster.api().awaitRecovered(TestCluster.GROUP, cluster.spec().members(), START_TIMEOUT);
            TreeMap<String, Long> pids = pids(cluster);
            if (sharedGroups > 0) {
                pids.put(
                        "shared by " + sharedGroups * TestCluster.EXTRA_GROUP_MEMBERS + " servers",
                        startSharedGroups(cluster, workDir.resolve("shared")));
            }
            TimeUnit.SECONDS.sleep(settleSeconds);
            Map<String, Double> before = new TreeMap<>();
            for (Map.Entry<String, Long> entry : pids.entrySet()) {
                before.put(entry.getKey(), ProcessStats.cpuSeconds(entry.getValue()));
            }
            long startNanos = System.nanoTime();
            TimeUnit.SECONDS.sleep(seconds);
            for (Map.Entry<String, Long> entry : pids.entrySet()) {
                double cpuSeconds =
                        ProcessStats.cpuSeconds(entry.getValue()) - before.getOrDefault(entry.getKey(), 0.0);
                double percent = 100 * cpuSeconds / ((System.nanoTime() - startNanos) / 1e9);
                long megabytes = ProcessStats.residentMegabytes(entry.getValue());
                System.out.printf(
                        Locale.ROOT, "%-20s %6.2f %% of a core  %4d MB%n", entry.getKey(), percent, megabytes);
                values.put(entry.getKey(), Map.of("cpu_percent", percent, "memory_mb", megabytes));
            }
        }
        if (json) {
            values.put("profile", profile);
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }

    private static TreeMap<String, Long> pids(TestCluster cluster) {
        TreeMap<String, Long> pids = new TreeMap<>();
        for (int i = 1; i <= cluster.spec().masters(); i++) {
            pids.put("master m" + i, cluster.master("m" + i).pid());
        }
        for (DatabaseServer server : cluster.servers().group().servers()) {
            pids.put("agent " + server.name(), cluster.agent(server.name()).pid());
        }
        return pids;
    }

    /** Starts the additional groups and their shared agent process, and returns its pid once the groups are healthy. */
    private long startSharedGroups(TestCluster cluster, Path directory) throws IOException {
        for (int i = 1; i <= sharedGroups; i++) {
            for (DatabaseServer server :
                    cluster.prepareGroup("shard-" + i, i, engine).servers()) {
                cluster.agents().copyConfig(server.name(), directory);
            }
        }
        long pid = cluster.agents().startShared(directory).pid();
        for (int i = 1; i <= sharedGroups; i++) {
            cluster.api().awaitRecovered("shard-" + i, TestCluster.EXTRA_GROUP_MEMBERS, START_TIMEOUT);
        }
        return pid;
    }
}
