package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.FakeFleet;
import org.haarbiter.testkit.cluster.LargeFleet;
import org.haarbiter.testkit.cluster.PollingClients;
import org.haarbiter.testkit.cluster.ProcessStats;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * Measures real master processes and hactl with a large fleet of fake members, more than this machine could run as real
 * servers.
 */
@Command(name = "fleet", mixinStandardHelpOptions = true, description = "Measures masters with many groups.")
public final class FleetBench implements Callable<Integer> {

    private static final int ROUNDS = 3;
    private static final String HEARTBEATS = "ha_heartbeats_total";
    private static final String READS = "ha_admin_read_duration_seconds_count";
    private static final String READ_SECONDS = "ha_admin_read_duration_seconds_sum";
    private static final String FAST_READS = "ha_admin_read_duration_seconds_bucket{le=\"0.005\",}";

    /** Not a divisor of one second, so that kills are spread over the refresh cycle of the status snapshot. */
    private static final int KILL_GAP_MILLIS = 370;

    private static final Pattern HEAP_USED =
            Pattern.compile("(?:def new|tenured) +generation.* used ([0-9]+)K|garbage-first heap.* used ([0-9]+)K");

    @Option(
            names = "--groups",
            defaultValue = "500",
            description = "number of groups of 4 members (default: ${DEFAULT-VALUE})")
    private int groups = 500;

    @Option(
            names = "--masters",
            defaultValue = "1",
            description = "1 or 3; three with 500 groups need more than two CPUs (default: ${DEFAULT-VALUE})")
    private int masters = 1;

    @Mixin
    private LargeFleet.Options options = new LargeFleet.Options();

    @Option(
            names = "--seconds",
            defaultValue = "30",
            description = "duration of the measurement (default: ${DEFAULT-VALUE})")
    private int seconds = 30;

    @Option(names = "--runs", defaultValue = "9", description = "runs of each command (default: ${DEFAULT-VALUE})")
    private int runs = 9;

    @Option(
            names = "--watchers",
            paramLabel = "N",
            description =
                    "also measure failovers with 0, 1 and N polling clients, half of them like the console and half like hactl watch")
    private int watchers;

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Runs the benchmark, and exits with 0 if the measurement completes. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FleetBench())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (groups < 1 || groups > LargeFleet.MAX_GROUPS || (masters != 1 && masters != 3) || seconds < 1 || runs < 1) {
            System.err.println(
                    "--groups: " + groups + " (must be 1 to 2500: a master accepts 10,000 agents); --masters: "
                            + masters + " (must be 1 or 3); --seconds: " + seconds + ", --runs: " + runs
                            + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        if (watchers < 0 || watchers > 500 || (watchers > 0 && groups <= 3 * ROUNDS * runs)) {
            System.err.println("--watchers: " + watchers + " (must be 0 to 500, and needs more than "
                    + 3 * ROUNDS * runs + " groups with these --runs)");
            return CommandLine.ExitCode.USAGE;
        }
        Map<String, Object> values = new LinkedHashMap<>();
        try (LargeFleet fleet = new LargeFleet(groups, masters, options)) {
            double adoptedSeconds = fleet.start();
            System.out.printf(
                    Locale.ROOT,
                    "%d groups of %d members, %d master(s), a heartbeat every %d ms: all adopted after %.0f s%n",
                    groups,
                    FakeFleet.MEMBERS,
                    masters,
                    fleet.timing.heartbeatIntervalMillis(),
                    adoptedSeconds);
            values.put("groups", groups);
            values.put("heartbeat_ms", fleet.timing.heartbeatIntervalMillis());
            values.put("adopted_s", adoptedSeconds);
            values.put("masters", measureMasters(fleet));
            values.put("status_ms", timeHactl(fleet, "status"));
            values.put("group_list_ms", timeHactl(fleet, "group", "list"));
            if (watchers > 0) {
                measureWithWatchers(fleet);
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }

    /**
     * Measures failovers with no, one and all watchers. The rounds are interleaved because the machine's speed varies
     * over time.
     */
    private void measureWithWatchers(LargeFleet fleet) throws IOException, InterruptedException {
        int[] watcherCounts = {0, 1, watchers};
        double[][] outages = new double[watcherCounts.length][ROUNDS * runs];
        double[] cpuSeconds = new double[watcherCounts.length];
        double[] readSeconds = new double[watcherCounts.length];
        double[] wallSeconds = new double[watcherCounts.length];
        double reads = fleet.metric(1, READS);
        double slowReads = reads - fleet.metric(1, FAST_READS);
        int group = 0;
        for (int round = 0; round < ROUNDS; round++) {
            for (int level = 0; level < watcherCounts.length; level++) {
                try (PollingClients pollers = new PollingClients(fleet.api, "g0000", watcherCounts[level])) {
                    TimeUnit.SECONDS.sleep(2);
                    readSeconds[level] -= fleet.metric(1, READ_SECONDS);
                    long startNanos = System.nanoTime();
                    cpuSeconds[level] -= ProcessStats.cpuSeconds(fleet.master(1).pid());
                    for (int run = 0; run < runs; run++) {
                        outages[level][round * runs + run] = fleet.kill(++group).writableMillis();
                        TimeUnit.MILLISECONDS.sleep(KILL_GAP_MILLIS);
                    }
                    cpuSeconds[level] += ProcessStats.cpuSeconds(fleet.master(1).pid());
                    wallSeconds[level] += (System.nanoTime() - startNanos) / 1e9;
                    readSeconds[level] += fleet.metric(1, READ_SECONDS);
                    if (watcherCounts[level] > 0 && !pollers.mostlySucceeded()) {
                        throw new IOException("the watchers got too few responses");
                    }
                }
            }
        }
        for (int level = 0; level < watcherCounts.length; level++) {
            Distribution.of(outages[level])
                    .print(String.format(
                            Locale.ROOT,
                            "%3d watchers: m1 uses %3.0f %% of a core, API reads %.1f %% of its event loop; kill to writable",
                            watcherCounts[level],
                            100 * cpuSeconds[level] / wallSeconds[level],
                            100 * readSeconds[level] / wallSeconds[level]));
        }
        System.out.printf(
                Locale.ROOT,
                "API reads occupied the event loop %.0f times, %.0f times for more than 5 ms%n",
                fleet.metric(1, READS) - reads,
                fleet.metric(1, READS) - fleet.metric(1, FAST_READS) - slowReads);
    }

    private Map<String, Object> measureMasters(LargeFleet fleet) throws IOException, InterruptedException {
        // Let the fleet settle: groups are evaluated more often just after adoption.
        TimeUnit.MILLISECONDS.sleep(2L * fleet.timing.heartbeatTimeoutMillis());
        double[] cpuSeconds = new double[masters];
        double[] heartbeats = new double[masters];
        for (int i = 0; i < masters; i++) {
            heartbeats[i] = -fleet.metric(i + 1, HEARTBEATS);
            cpuSeconds[i] = -ProcessStats.cpuSeconds(fleet.master(i + 1).pid());
        }
        TimeUnit.SECONDS.sleep(seconds);
        for (int i = 0; i < masters; i++) {
            cpuSeconds[i] += ProcessStats.cpuSeconds(fleet.master(i + 1).pid());
            heartbeats[i] += fleet.metric(i + 1, HEARTBEATS);
        }
        Map<String, Object> values = new LinkedHashMap<>();
        for (int i = 0; i < masters; i++) {
            long pid = fleet.master(i + 1).pid();
            double percent = 100 * cpuSeconds[i] / seconds;
            double micros = 1e6 * cpuSeconds[i] / heartbeats[i];
            long resident = ProcessStats.residentMegabytes(pid);
            long peak = ProcessStats.peakResidentMegabytes(pid);
            long heap = heapMegabytes(pid);
            System.out.printf(
                    Locale.ROOT,
                    "m%d  %4d MB resident (peak %4d MB)  %4d MB of heap in use  %6.2f %% of a core  %5.1f us per heartbeat%n",
                    i + 1,
                    resident,
                    peak,
                    heap,
                    percent,
                    micros);
            values.put(
                    "m" + (i + 1),
                    Map.of(
                            "memory_mb",
                            resident,
                            "peak_memory_mb",
                            peak,
                            "heap_mb",
                            heap,
                            "cpu_percent",
                            percent,
                            "heartbeat_us",
                            micros));
        }
        return values;
    }

    /** The heap in use after a full garbage collection; -1 if {@code jcmd} is not available. */
    private static long heapMegabytes(long pid) throws IOException, InterruptedException {
        Path jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        if (!Files.isExecutable(jcmd)) {
            return -1;
        }
        CommandOutput.run(new ProcessBuilder(jcmd.toString(), Long.toString(pid), "GC.run"));
        CommandOutput info = CommandOutput.run(new ProcessBuilder(jcmd.toString(), Long.toString(pid), "GC.heap_info"));
        long kilobytes = 0;
        Matcher matcher = HEAP_USED.matcher(info.out());
        while (matcher.find()) {
            kilobytes += Long.parseLong(matcher.group(1) == null ? matcher.group(2) : matcher.group(1));
        }
        return kilobytes / 1024;
    }

    /** Measures the wall-clock time of a hactl command, including JVM startup. */
    private Distribution timeHactl(LargeFleet fleet, String... arguments) throws IOException, InterruptedException {
        double[] millis = new double[runs];
        for (int run = 0; run < runs; run++) {
            List<String> command = new ArrayList<>(List.of(Checkout.launcher("hactl")));
            command.addAll(List.of(arguments));
            ProcessBuilder builder = new ProcessBuilder(command);
            builder.environment().putAll(fleet.hactlEnvironment());
            // The JVM flags under test apply to the masters only.
            builder.environment().remove("HA_ARBITER_JAVA_OPTIONS");
            long startNanos = System.nanoTime();
            CommandOutput output = CommandOutput.run(builder);
            millis[run] = (System.nanoTime() - startNanos) / 1e6;
            if (output.exitCode() != 0) {
                throw new IOException("hactl " + String.join(" ", arguments) + " exited with " + output.exitCode()
                        + ": " + output.err());
            }
        }
        Distribution distribution = Distribution.of(millis);
        distribution.print(String.format(Locale.ROOT, "hactl %-10s", String.join(" ", arguments)));
        return distribution;
    }
}
