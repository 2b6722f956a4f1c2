package org.haarbiter.bench;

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
import java.util.stream.Collectors;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.FakeAgent;
import org.haarbiter.testkit.cluster.LargeFleet;
import org.haarbiter.testkit.cluster.ProcessStats;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures one master with fleets of several sizes, to show which costs grow with the number of groups. */
@Command(
        name = "growth",
        mixinStandardHelpOptions = true,
        description = "Measures how one master scales with the number of groups.")
public final class GrowthBench implements Callable<Integer> {
    private static final int WIDTH = 240;
    private static final int HEIGHT = 150;
    private static final int COLUMNS = 3;
    private static final int MARGIN = 30;

    /** Slightly longer than the one second for which the status snapshot is cached. */
    private static final int STATUS_CACHE_MILLIS = 1_100;

    @Option(
            names = "--groups",
            split = ",",
            paramLabel = "N",
            description = "numbers of groups (default: 1,10,100,1000,2500)")
    private List<Integer> sizes = List.of(1, 10, 100, 1_000, 2_500);

    @Option(names = "--runs", description = "kills and API requests per fleet size (default: ${DEFAULT-VALUE})")
    private int runs = 7;

    @Option(names = "--chart", paramLabel = "FILE", description = "write charts of the results to this SVG file")
    private @Nullable Path chartFile;

    @Mixin
    private LargeFleet.Options options = new LargeFleet.Options();

    /** The results by metric, with one value per fleet size. */
    private final Map<String, List<Double>> rows = new LinkedHashMap<>();

    /** Runs the benchmark, and exits with 0 if the measurement completes. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new GrowthBench())
                .setCaseInsensitiveEnumValuesAllowed(true)
                .execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (runs < 1 || sizes.stream().anyMatch(size -> size < 1 || size > LargeFleet.MAX_GROUPS)) {
            System.err.println("--groups: " + sizes + " (each must be 1 to " + LargeFleet.MAX_GROUPS + "); --runs: "
                    + runs + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        for (int size : sizes) {
            try (LargeFleet fleet = new LargeFleet(size, 1, options)) {
                System.err.printf(Locale.ROOT, "%d groups are healthy after %.0f s%n", size, fleet.start());
                measure(fleet);
            }
        }
        System.out.println("| groups |"
                + sizes.stream().map(size -> " %,d |".formatted(size)).collect(Collectors.joining()));
        System.out.println("| --- |" + " ---: |".repeat(sizes.size()));
        rows.forEach((label, values) -> System.out.println("| " + label + " |"
                + values.stream().map(value -> " " + format(value) + " |").collect(Collectors.joining())));
        if (chartFile != null) {
            Files.writeString(chartFile, renderSvg());
        }
        return 0;
    }

    private void measure(LargeFleet fleet) throws IOException, InterruptedException {
        double[] writableMillis = new double[runs];
        double[] dnsMillis = new double[runs];
        double[] statusMillis = new double[runs];
        double[] explainMillis = new double[runs];
        double logBytes = -fleet.metric(1, "ha_raft_applied_bytes_total");
        for (int run = 0; run < runs; run++) {
            int group = run * 37 % fleet.groups;
            String name = FakeAgent.name(group);
            LargeFleet.Outage outage = fleet.kill(group);
            writableMillis[run] = outage.writableMillis();
            dnsMillis[run] = outage.dnsMillis();
            fleet.members.revive(group);
            // Acknowledge the failover, or its cooldown would delay the next run in a small fleet.
            fleet.api.awaitPublished(name, LargeFleet.TIMEOUT);
            fleet.command(new AdminCommand.Ack(name, "bench", "intended by the benchmark"));
            fleet.awaitHealthy();
            TimeUnit.MILLISECONDS.sleep(STATUS_CACHE_MILLIS);
            explainMillis[run] = timeGet(fleet, "/v1/groups/" + name + "/why");
            statusMillis[run] = timeGet(fleet, "/v1/status");
        }
        logBytes += fleet.metric(1, "ha_raft_applied_bytes_total");
        add("kill to new primary writable, ms", Distribution.of(writableMillis).median());
        add("kill to DNS updated, ms", Distribution.of(dnsMillis).median());
        add("Raft log per failover and rejoin, KB", logBytes / runs / 1_000);
        add("`hactl why` response, ms", Distribution.of(explainMillis).median());
        add("snapshot, KB", fleet.snapshotBytes() / 1_000.0);
        add("fleet status response, ms", Distribution.of(statusMillis).median());
        add("fleet status, compressed, KB", fleet.get(1, "/v1/status", "gzip").length / 1_000.0);
        long pid = fleet.master(1).pid();
        double cpuSeconds = -ProcessStats.cpuSeconds(pid);
        TimeUnit.SECONDS.sleep(5);
        add("idle master CPU, % of a core", 100 * (cpuSeconds + ProcessStats.cpuSeconds(pid)) / 5);
        add("master memory, MB", (double) ProcessStats.residentMegabytes(pid));
    }

    private static double timeGet(LargeFleet fleet, String path) throws IOException {
        long startNanos = System.nanoTime();
        fleet.get(1, path, "gzip");
        return (System.nanoTime() - startNanos) / 1e6;
    }

    private void add(String label, double value) {
        rows.computeIfAbsent(label, key -> new ArrayList<>()).add(value);
    }

    private static String format(double value) {
        return String.format(Locale.ROOT, value < 10 ? "%.1f" : "%,.0f", value);
    }

    /**
     * Renders one panel per metric. Both axes use the same logarithmic scale, so the dashed diagonal marks linear
     * growth.
     */
    private String renderSvg() {
        StringBuilder panels = new StringBuilder();
        int number = 0;
        for (var row : rows.entrySet()) {
            panels.append("<g transform=\"translate(%d %d)\">%s</g>\n"
                    .formatted(
                            number % COLUMNS * WIDTH,
                            number / COLUMNS * HEIGHT,
                            renderPanel(row.getKey(), row.getValue())));
            number++;
        }
        return """
                <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="10">
                <rect width="100%%" height="100%%" fill="#fff"/>
                %s</svg>
                """.formatted(COLUMNS * WIDTH, (number + COLUMNS - 1) / COLUMNS * HEIGHT, panels);
    }

    private String renderPanel(String label, List<Double> values) {
        double span = Math.max(1, Math.log((double) sizes.get(sizes.size() - 1) / sizes.get(0)));
        int right = WIDTH - MARGIN;
        int bottom = HEIGHT - MARGIN - 10;
        StringBuilder points = new StringBuilder();
        StringBuilder labels = new StringBuilder();
        for (int i = 0; i < sizes.size(); i++) {
            long x = Math.round(MARGIN + (right - MARGIN) * Math.log((double) sizes.get(i) / sizes.get(0)) / span);
            long y = Math.round(bottom
                    - (bottom - MARGIN) * Math.log(Math.max(0.1, values.get(i)) / Math.max(0.1, values.get(0))) / span);
            points.append(x).append(',').append(y).append(' ');
            String anchor = i == sizes.size() - 1 ? "start" : "end";
            labels.append("<text x=\"%d\" y=\"%d\" text-anchor=\"%s\" fill=\"#1f5fbf\">%s</text>"
                            .formatted(x, y - 5, anchor, format(values.get(i))))
                    .append("<text x=\"%d\" y=\"%d\" text-anchor=\"%s\" fill=\"#666\">%d</text>"
                            .formatted(x, HEIGHT - 18, anchor, sizes.get(i)));
        }
        return "<text x=\"8\" y=\"16\" font-weight=\"bold\">%s</text>".formatted(label.replace("`", ""))
                + "<path d=\"M%d %dL%d %d\" stroke=\"#999\" stroke-dasharray=\"3 3\"/>"
                        .formatted(MARGIN, bottom, right, MARGIN)
                + "<polyline points=\"%s\" fill=\"none\" stroke=\"#1f5fbf\" stroke-width=\"2\"/>"
                        .formatted(points.toString().strip())
                + labels;
    }
}
