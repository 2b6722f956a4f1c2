package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Compares the embedded DNS server with BIND, Knot and PowerDNS, using the same zone and queries in interleaved rounds.
 * With two or more CPUs, the server is pinned to the first and dnsperf to the second.
 */
@Command(name = "dns", mixinStandardHelpOptions = true, description = "Compares DNS servers.")
public final class DnsBench implements Callable<Integer> {
    /** The kernel reports CPU time in clock ticks of 10 ms (USER_HZ is 100), regardless of its internal tick rate. */
    private static final double TICK_MICROS = 10_000;

    private static final Pattern COMPLETED = Pattern.compile("Queries completed: +(\\d+)");
    private static final Pattern LOST = Pattern.compile("Queries lost: +(\\d+)");
    private static final Pattern QUERIES_PER_SECOND = Pattern.compile("Queries per second: +([0-9.]+)");
    /** Matches a per-query line of {@code dnsperf -v}, which ends with the latency in seconds. */
    private static final Pattern LATENCY = Pattern.compile("(?m)^> \\S+ .* ([0-9]+\\.[0-9]+)$");

    @Option(names = "--names", defaultValue = "4000", description = "names of the zone (default: ${DEFAULT-VALUE})")
    private int nameCount = 4_000;

    @Option(
            names = "--seconds",
            defaultValue = "5",
            description = "duration of each throughput run (default: ${DEFAULT-VALUE})")
    private int seconds = 5;

    @Option(
            names = "--rounds",
            defaultValue = "3",
            description = "runs per server; medians are reported (default: ${DEFAULT-VALUE})")
    private int rounds = 3;

    @Option(
            names = "--rate",
            defaultValue = "10000",
            description = "queries per second at which latency is measured (default: ${DEFAULT-VALUE})")
    private int rate = 10_000;

    @Option(
            names = "--only",
            split = ",",
            description = "servers to run: embedded, BIND, Knot, PowerDNS (default: all)")
    private List<String> serverNames = List.of("embedded", "BIND", "Knot", "PowerDNS");

    @Option(
            names = "--java-flags",
            split = " ",
            defaultValue = "-Xmx128m -XX:+UseSerialGC",
            description = "JVM flags of the embedded server (default: ${DEFAULT-VALUE})")
    private List<String> javaFlags = List.of();

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    private record Sample(
            double queriesPerSecond,
            double userMicros,
            double systemMicros,
            double lostPercent,
            double p50,
            double p99) {}

    private record CpuTicks(long user, long system) {}

    /** Runs the benchmark, and exits with 0 if the measurement completes. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DnsBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (nameCount < 40 || nameCount > 1_000_000 || seconds < 1 || rounds < 1 || rate < 1) {
            System.err.println("--names " + nameCount + " --seconds " + seconds + " --rounds " + rounds + " --rate "
                    + rate + " (must be 40 to 1000000, and 1 or more each)");
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-dns-");
        DnsTestZone zone = new DnsTestZone(nameCount);
        Path queries = Files.write(workDir.resolve("queries"), zone.queries());
        List<DnsServerUnderTest> servers = new ArrayList<>();
        Map<String, List<Sample>> samples = new LinkedHashMap<>();
        try {
            for (String name : serverNames) {
                DnsServerUnderTest server = createServer(name, workDir, zone);
                servers.add(server);
                server.start();
                // Warm up the JIT compiler and the caches.
                dnsperf(workDir, server.address(), queries, List.of("-l", "6"));
                samples.put(server.name(), new ArrayList<>());
            }
            for (int round = 0; round < rounds; round++) {
                for (DnsServerUnderTest server : servers) {
                    samples.getOrDefault(server.name(), new ArrayList<>()).add(measure(workDir, server, queries));
                }
            }
        } finally {
            for (DnsServerUnderTest server : servers) {
                server.close();
            }
        }
        report(samples);
        return 0;
    }

    private DnsServerUnderTest createServer(String name, Path workDir, DnsTestZone zone) throws IOException {
        Path serverDir = workDir.resolve(name);
        return switch (name) {
            case "embedded" -> DnsServerUnderTest.embedded(serverDir, nameCount, javaFlags);
            case "BIND" -> DnsServerUnderTest.bind(serverDir, zone);
            case "Knot" -> DnsServerUnderTest.knot(serverDir, zone);
            case "PowerDNS" -> DnsServerUnderTest.powerDns(serverDir, zone);
            default ->
                throw new CommandLine.TypeConversionException(
                        "--only: '" + name + "' (must be one of embedded, BIND, Knot, PowerDNS)");
        };
    }

    private Sample measure(Path workDir, DnsServerUnderTest server, Path queries)
            throws IOException, InterruptedException {
        CpuTicks before = cpuTicks(server.pid());
        String fullSpeedOutput = dnsperf(workDir, server.address(), queries, List.of("-l", Integer.toString(seconds)));
        CpuTicks after = cpuTicks(server.pid());
        double completed = parseNumber(COMPLETED, fullSpeedOutput);
        String fixedRateOutput = dnsperf(
                workDir,
                server.address(),
                queries,
                List.of("-l", "3", "-Q", Integer.toString(rate), "-v", "-q", "1000"));
        double[] latencies = LATENCY.matcher(fixedRateOutput)
                .results()
                .mapToDouble(match -> Double.parseDouble(match.group(1)) * 1e6)
                .sorted()
                .toArray();
        if (latencies.length == 0) {
            throw new IOException("dnsperf reported no latencies for " + server.name() + ":\n" + tail(fixedRateOutput));
        }
        return new Sample(
                parseNumber(QUERIES_PER_SECOND, fullSpeedOutput),
                (after.user() - before.user()) * TICK_MICROS / completed,
                (after.system() - before.system()) * TICK_MICROS / completed,
                100 * parseNumber(LOST, fullSpeedOutput) / Math.max(1, completed),
                latencies[latencies.length / 2],
                latencies[(int) (latencies.length * 0.99)]);
    }

    private static String dnsperf(Path workDir, HostPort server, Path queries, List<String> options)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(DnsServerUnderTest.pinToCpu(1));
        command.addAll(List.of(
                ServerBinaries.onPath("dnsperf").toString(),
                "-s",
                server.host(),
                "-p",
                Integer.toString(server.port()),
                "-d",
                queries.toString(),
                "-e",
                "-c",
                "8",
                "-q",
                "200",
                "-t",
                "1"));
        command.addAll(options);
        Path output = workDir.resolve("dnsperf.out");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        if (!process.waitFor(10, TimeUnit.MINUTES) || process.exitValue() != 0) {
            process.destroyForcibly();
            throw new IOException(String.join(" ", command) + " failed:\n" + tail(Files.readString(output)));
        }
        return Files.readString(output);
    }

    private static String tail(String text) {
        return text.substring(Math.max(0, text.length() - 2_000));
    }

    private static double parseNumber(Pattern pattern, String output) throws IOException {
        Matcher matcher = pattern.matcher(output);
        if (!matcher.find()) {
            throw new IOException("the dnsperf output does not match '" + pattern + "':\n" + tail(output));
        }
        return Double.parseDouble(matcher.group(1));
    }

    private static CpuTicks cpuTicks(long pid) throws IOException {
        String stat = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        // The command name in parentheses may contain spaces. Counted from after it, utime is field 12 and stime field
        // 13.
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
        return new CpuTicks(Long.parseLong(fields[11]), Long.parseLong(fields[12]));
    }

    private void report(Map<String, List<Sample>> samples) throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("names", nameCount);
        values.put("rounds", rounds);
        System.out.printf(
                Locale.ROOT,
                "%-9s %12s %12s %12s %7s   at %,d q/s: %8s %9s%n",
                "",
                "queries/s",
                "user us/q",
                "system us/q",
                "lost %",
                rate,
                "p50 us",
                "p99 us");
        samples.forEach((name, runs) -> {
            Sample median = new Sample(
                    median(runs.stream().mapToDouble(Sample::queriesPerSecond).toArray()),
                    median(runs.stream().mapToDouble(Sample::userMicros).toArray()),
                    median(runs.stream().mapToDouble(Sample::systemMicros).toArray()),
                    median(runs.stream().mapToDouble(Sample::lostPercent).toArray()),
                    median(runs.stream().mapToDouble(Sample::p50).toArray()),
                    median(runs.stream().mapToDouble(Sample::p99).toArray()));
            System.out.printf(
                    Locale.ROOT,
                    "%-9s %,12.0f %12.2f %12.2f %7.2f   %19.0f %9.0f%n",
                    name,
                    median.queriesPerSecond(),
                    median.userMicros(),
                    median.systemMicros(),
                    median.lostPercent(),
                    median.p50(),
                    median.p99());
            Map<String, Object> metrics = new LinkedHashMap<>();
            metrics.put("queries_per_second", median.queriesPerSecond());
            metrics.put("user_us_per_query", median.userMicros());
            metrics.put("system_us_per_query", median.systemMicros());
            metrics.put("lost_percent", median.lostPercent());
            metrics.put("p50_us", median.p50());
            metrics.put("p99_us", median.p99());
            values.put(name, metrics);
        });
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
    }

    private static double median(double[] values) {
        Arrays.sort(values);
        return (values[values.length / 2] + values[(values.length - 1) / 2]) / 2;
    }
}
