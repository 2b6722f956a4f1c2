package org.haarbiter.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.dns.DnsPrimaryResolver;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures how long a committed record change takes to reach the embedded DNS servers and a BIND secondary. A real,
 * idle group runs alongside, so that all masters also process heartbeats.
 */
@Command(
        name = "dns-propagation",
        mixinStandardHelpOptions = true,
        description = "Measures how long a committed change takes to reach every DNS server.")
public final class DnsPropagationBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(2);
    private static final int MEMBERS = 3;
    private static final int WARM_UP_RUNS = 20;
    private static final long PAUSE_NANOS = 50_000_000;

    /**
     * The polling interval, shorter than the delays being measured. Without a pause, the four pollers' own CPU load
     * would dominate the results.
     */
    private static final long POLL_NANOS = 1_000_000;

    @Option(names = "--runs", description = "changes (default: ${DEFAULT-VALUE})", defaultValue = "200")
    private int runs = 200;

    @Option(names = "--profile", description = "timing profile (default: ${DEFAULT-VALUE})", defaultValue = "normal")
    private String profile = "normal";

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Runs the benchmark and prints the results. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new DnsPropagationBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        if (runs < 1) {
            System.err.println("--runs: " + runs + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        System.out.println("conditions: profile " + profile);
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-names-");
        TestClusterSpec spec = new TestClusterSpec(
                        TestClusterSpec.Engine.MARIADB, MEMBERS, workDir, false, 3, profile, "lossless", "")
                .withEmbeddedDns();
        try (TestCluster cluster = TestCluster.open(spec)) {
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            return measure(cluster);
        }
    }

    private int measure(TestCluster cluster) throws IOException {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        List<Poller> pollers = new ArrayList<>();
        for (int i = 0; i < cluster.masters().names().size(); i++) {
            String master = cluster.masters().names().get(i);
            pollers.add(new Poller(
                    master.equals(leader) ? "the leader" : "the slower follower",
                    cluster.dns().embeddedServers().get(i)));
        }
        pollers.add(new Poller("the BIND secondary", cluster.dns().server().address()));
        double[] firstServerMillis = new double[runs];
        Map<String, double[]> delays = new LinkedHashMap<>();
        pollers.forEach(poller -> poller.start());
        try {
            for (int run = -WARM_UP_RUNS; run < runs; run++) {
                String value = "10.9." + (run + WARM_UP_RUNS) / 250 + "." + (1 + (run + WARM_UP_RUNS) % 250);
                pollers.forEach(poller -> poller.expect(value));
                long requestNanos = System.nanoTime();
                CommandResult result = cluster.api()
                        .command(new AdminCommand.SetRecords(
                                new DnsRecordSpec("probe", "A", "", 1, List.of(value)), "bench", "a change"));
                if (!result.accepted()) {
                    throw new IOException("not accepted: " + result.message());
                }
                long firstSeenNanos = Long.MAX_VALUE;
                for (Poller poller : pollers) {
                    firstSeenNanos = Math.min(firstSeenNanos, poller.awaitSeenNanos());
                }
                if (run >= 0) {
                    firstServerMillis[run] = (firstSeenNanos - requestNanos) / 1e6;
                    for (Poller poller : pollers) {
                        double[] millis = delays.computeIfAbsent(poller.label, w -> new double[runs]);
                        millis[run] = Math.max(millis[run], (poller.awaitSeenNanos() - firstSeenNanos) / 1e6);
                    }
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        } finally {
            pollers.forEach(Poller::stop);
        }
        return report(firstServerMillis, delays);
    }

    private int report(double[] firstServerMillis, Map<String, double[]> delays) throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("profile", profile);
        values.put("runs", runs);
        values.put("first_server_ms", summarize("HTTP request to the first server", firstServerMillis));
        for (Map.Entry<String, double[]> entry : delays.entrySet()) {
            values.put(
                    entry.getKey().replaceAll("[^A-Za-z]+", "_") + "_ms",
                    summarize("delay after the first server: " + entry.getKey(), entry.getValue()));
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }

    private static Distribution summarize(String label, double[] values) {
        Distribution distribution = Distribution.of(values);
        distribution.print(String.format(Locale.ROOT, "%-52s", label));
        return distribution;
    }

    /** Polls one DNS server for an expected value. */
    private static final class Poller {
        final String label;
        private final HostPort server;
        private final Thread thread;
        private volatile String expected = "";
        private volatile long seenNanos;
        private volatile @Nullable IOException failure;
        private volatile boolean stopped;

        Poller(String label, HostPort server) {
            this.label = label;
            this.server = server;
            this.thread = new Thread(this::poll, "watch-" + server);
        }

        void start() {
            thread.setDaemon(true);
            thread.start();
        }

        void stop() {
            stopped = true;
        }

        /** Sets the value to poll for. */
        void expect(String value) {
            seenNanos = 0;
            expected = value;
        }

        /**
         * Waits until the server returns the expected value, and returns the {@link System#nanoTime} at which it first
         * did.
         */
        long awaitSeenNanos() throws IOException {
            long deadline = System.nanoTime() + TIMEOUT.toNanos();
            while (seenNanos == 0) {
                IOException error = failure;
                if (error != null) {
                    throw error;
                }
                if (System.nanoTime() - deadline > 0) {
                    throw new IOException(server + " does not serve " + expected + " within " + TIMEOUT);
                }
                LockSupport.parkNanos(POLL_NANOS);
            }
            return seenNanos;
        }

        private void poll() {
            try (DnsPrimaryResolver resolver = new DnsPrimaryResolver(
                    server, Name.fromString("probe." + TestCluster.ZONE + ".", Name.root), RESPONSE_TIMEOUT)) {
                while (!stopped) {
                    String target = expected;
                    if (seenNanos == 0 && resolver.resolve().equals(Optional.of(target)) && target.equals(expected)) {
                        seenNanos = System.nanoTime();
                    }
                    LockSupport.parkNanos(POLL_NANOS);
                }
            } catch (IOException e) {
                failure = e;
            }
        }
    }
}
