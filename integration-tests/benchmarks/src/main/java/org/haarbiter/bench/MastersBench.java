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
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Measures leader election time, and leader stability under CPU load. Runs a complete test cluster with servers and
 * agents, and polls the masters' admin API every few milliseconds.
 */
@Command(
        name = "masters",
        mixinStandardHelpOptions = true,
        description = "Times leader elections, and counts needless leader changes under CPU load.")
public final class MastersBench implements Callable<Integer> {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final long POLL_NANOS = 2_000_000;
    private static final long LOAD_POLL_NANOS = 100_000_000;
    private static final int LOOPS_PER_CPU = 2;

    @Option(names = "--runs", description = "elections of each kind (default: ${DEFAULT-VALUE})", defaultValue = "10")
    private int runs = 10;

    @Option(
            names = "--load-seconds",
            description = "duration of the CPU load; 0 skips it (default: ${DEFAULT-VALUE})",
            defaultValue = "180")
    private int loadSeconds = 180;

    @Option(names = "--profile", description = "timing profile (default: ${DEFAULT-VALUE})", defaultValue = "normal")
    private String profile = "normal";

    @Option(names = "--json", description = "print the results as one JSON object on the last line")
    private boolean json;

    /** Exits with 0 if no election took place under load. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new MastersBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, SQLException {
        if (runs < 1 || loadSeconds < 0) {
            System.err.println("--runs: " + runs + " (must be 1 or more); --load-seconds: " + loadSeconds
                    + " (must be 0 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        System.out.println("conditions: profile " + profile);
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-bench-");
        double[] coldStartMillis = new double[runs];
        double[] reelectionMillis = new double[runs];
        long changes;
        try (TestCluster cluster = TestCluster.open(
                new TestClusterSpec(TestClusterSpec.Engine.MARIADB, 3, workDir, false, 3, profile, "lossless", ""))) {
            cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
            for (int run = 0; run < runs; run++) {
                reelectionMillis[run] = nextLeaderMillis(cluster);
                coldStartMillis[run] = firstLeaderMillis(cluster);
                System.out.printf(
                        Locale.ROOT,
                        "run %3d: next leader after %7.1f ms, first leader after %7.1f ms%n",
                        run + 1,
                        reelectionMillis[run],
                        coldStartMillis[run]);
            }
            cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
            changes = changesUnderLoad(cluster);
        }
        return report(coldStartMillis, reelectionMillis, changes);
    }

    /**
     * Measures the time from SIGKILL of the leader until another master reports itself as leader. Restarts the killed
     * master before returning.
     */
    private static double nextLeaderMillis(TestCluster cluster) throws IOException {
        String leader = cluster.masters().awaitLeader(TIMEOUT);
        List<String> others = cluster.masters().names().stream()
                .filter(m -> !m.equals(leader))
                .toList();
        long killNanos = System.nanoTime();
        cluster.master(leader).kill9();
        double millis = millisUntilLeader(cluster, others, killNanos);
        cluster.master(leader).awaitExit(TIMEOUT);
        cluster.master(leader).start();
        awaitAgreedLeader(cluster);
        return millis;
    }

    /**
     * Measures a cold start: the time from launching the second master until one of the two reports itself as leader.
     * The first master is already running.
     */
    private static double firstLeaderMillis(TestCluster cluster) throws IOException {
        List<String> masters = cluster.masters().names();
        for (String master : masters) {
            cluster.master(master).kill9();
        }
        for (String master : masters) {
            cluster.master(master).awaitExit(TIMEOUT);
        }
        cluster.master(masters.get(0)).start();
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (cluster.api().localMasters(cluster.masters().adminAddress(masters.get(0))) == null) {
            pauseOrTimeOut(POLL_NANOS, deadline, masters.get(0) + " responses");
        }
        long startNanos = System.nanoTime();
        cluster.master(masters.get(1)).start();
        double millis = millisUntilLeader(cluster, masters.subList(0, 2), startNanos);
        for (String master : masters) {
            cluster.master(master).start();
        }
        awaitAgreedLeader(cluster);
        return millis;
    }

    private static double millisUntilLeader(TestCluster cluster, List<String> masters, long sinceNanos) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (true) {
            for (String master : masters) {
                MastersView view = cluster.api().localMasters(cluster.masters().adminAddress(master));
                if (view != null && view.leader().equals(master)) {
                    return (System.nanoTime() - sinceNanos) / 1e6;
                }
            }
            pauseOrTimeOut(POLL_NANOS, deadline, "one of " + masters + " leads");
        }
    }

    /** Waits until every master reports a leader, and one reports itself. */
    private static void awaitAgreedLeader(TestCluster cluster) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (leadership(cluster) == null) {
            pauseOrTimeOut(POLL_NANOS, deadline, "all masters follow one leader");
        }
    }

    private record Leadership(String leader, long term) {}

    /**
     * The leader and its term; null if a master does not respond or knows no leader, or if no master reports itself as
     * leader.
     */
    private static @Nullable Leadership leadership(TestCluster cluster) {
        Leadership agreed = null;
        for (String master : cluster.masters().names()) {
            MastersView view = cluster.api().localMasters(cluster.masters().adminAddress(master));
            if (view == null || view.leader().isEmpty()) {
                return null;
            }
            if (view.leader().equals(master)) {
                agreed = new Leadership(master, view.term());
            }
        }
        return agreed;
    }

    /** Overloads all CPUs, and returns by how much the Raft term increased meanwhile. */
    private long changesUnderLoad(TestCluster cluster) throws IOException {
        if (loadSeconds == 0) {
            return 0;
        }
        Leadership before = awaitLeadership(cluster);
        int loops = LOOPS_PER_CPU * Runtime.getRuntime().availableProcessors();
        List<ChildProcess> busyLoops = new ArrayList<>();
        long disagreements = 0;
        try {
            for (int i = 0; i < loops; i++) {
                ChildProcess loop = new ChildProcess(
                        "busy-" + i,
                        Host.local(),
                        List.of("bash", "-c", "while [ $SECONDS -lt " + loadSeconds + " ]; do :; done"),
                        cluster.spec().workDir().resolve("busy-" + i + ".log"));
                busyLoops.add(loop);
                loop.start();
            }
            long deadline = System.nanoTime() + loadSeconds * 1_000_000_000L;
            while (System.nanoTime() - deadline < 0) {
                disagreements += leadership(cluster) == null ? 1 : 0;
                LockSupport.parkNanos(LOAD_POLL_NANOS);
            }
        } finally {
            for (ChildProcess loop : busyLoops) {
                loop.close();
            }
        }
        Leadership after = awaitLeadership(cluster);
        System.out.printf(
                "%d busy loops for %d s: leader %s in term %d before, %s in term %d after; %d polls found no agreed leader%n",
                loops, loadSeconds, before.leader(), before.term(), after.leader(), after.term(), disagreements);
        return after.term() - before.term();
    }

    private static Leadership awaitLeadership(TestCluster cluster) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        Leadership current = leadership(cluster);
        while (current == null) {
            pauseOrTimeOut(POLL_NANOS, deadline, "all masters follow one leader");
            current = leadership(cluster);
        }
        return current;
    }

    private static void pauseOrTimeOut(long nanos, long deadline, String description) {
        if (System.nanoTime() - deadline > 0) {
            throw new IllegalStateException("waited " + TIMEOUT.toSeconds() + " s until " + description);
        }
        LockSupport.parkNanos(nanos);
    }

    private int report(double[] coldStartMillis, double[] reelectionMillis, long changes) throws IOException {
        Map<String, Object> values = new LinkedHashMap<>();
        values.put("profile", profile);
        values.put("runs", runs);
        values.put("first_leader_ms", summarize("first leader after the second master's start", coldStartMillis));
        values.put("next_leader_ms", summarize("next leader after the leader is killed", reelectionMillis));
        values.put("load_seconds", loadSeconds);
        values.put("leader_changes_under_load", changes);
        System.out.printf("leader changes under full load in %d s: %d%n", loadSeconds, changes);
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return changes == 0 ? 0 : 1;
    }

    private static Distribution summarize(String label, double[] values) {
        Distribution distribution = Distribution.of(values);
        distribution.print(String.format(Locale.ROOT, "%-46s", label));
        return distribution;
    }
}
