package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.testkit.Polling;
import org.jspecify.annotations.Nullable;

/** A scenario that fails an entire site, which hosts the leader and the primaries of many groups. */
public final class SiteLossScenario {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final long POLL_NANOS = 5_000_000;
    private static final long WRITE_INTERVAL_NANOS = 20_000_000;

    /**
     * The outcome of the scenario. Times are in ms since the site loss.
     *
     * @param writeMillis the time until each group acknowledged a write again, in shard order
     * @param dnsMillis the time until all new primaries were published in DNS
     * @param messages the new leader's messages about a suspected mass failure, queued switches and leadership
     * transfers
     */
    public record Outcome(List<Double> writeMillis, double dnsMillis, List<String> messages) {}

    private SiteLossScenario() {}

    /**
     * Builds the test cluster and the shards, fails the north site, and waits until every group is writable again.
     *
     * @param groups 1 to 250
     * @param workDir the directory for all files
     * @param masterSettings additional lines for the masters' configuration; may be empty
     */
    public static Outcome run(int groups, Path workDir, String profile, String masterSettings)
            throws IOException, SQLException, InterruptedException, ExecutionException {
        TestClusterSpec spec = new TestClusterSpec(
                        TestClusterSpec.Engine.MARIADB, 2, workDir, false, 3, profile, "lossless", masterSettings)
                .withTls(true);
        // The replicas' probes are on, as shipped. On loopback the lost hosts still answer them, so they cost CPU time
        // without shortening the detection.
        Timing timing = SettingsReader.text("timing", "profile: " + profile).read(Timing::read);
        try (TestCluster cluster = TestCluster.open(spec);
                InMemoryGroups shards = new InMemoryGroups(cluster, groups, timing)) {
            awaitAll(
                    cluster,
                    "every group is healthy and its DNS records are served",
                    groups + 1,
                    SiteLossScenario::isHealthy);
            cluster.masters().transferLeadership("m1", TIMEOUT);
            for (InMemoryGroups.Shard shard : shards.all()) {
                failBack(cluster, shard.name());
            }
            awaitAll(
                    cluster,
                    "every group is healthy, with the primary of each shard in the north",
                    groups + 1,
                    group -> isHealthy(group) && (group.name().equals(TestCluster.GROUP) || hasPrimaryInNorth(group)));
            return injectFault(cluster, shards);
        }
    }

    private static boolean isHealthy(GroupSummary group) {
        return group.state().equals("ok") && group.dns().equals("current");
    }

    private static boolean hasPrimaryInNorth(GroupSummary group) {
        return group.primary().endsWith("-1");
    }

    /**
     * Switches a group back to its first member if it has failed over during startup. Agents can miss heartbeats while
     * others start.
     */
    private static void failBack(TestCluster cluster, String group) throws IOException {
        GroupView view = cluster.api().group(group);
        if (view != null && !view.primary().equals(group + "-1")) {
            cluster.switchOver(group, group + "-1", "start in the north");
        }
    }

    private static Outcome injectFault(TestCluster cluster, InMemoryGroups shards)
            throws IOException, InterruptedException, ExecutionException {
        List<String> messages = new ArrayList<>();
        long lossNanos = System.nanoTime();
        cluster.master("m1").kill9();
        shards.loseNorthSite();
        Future<List<Double>> writeMillis = startWriters(shards, lossNanos);
        double dnsMillis = Double.NaN;
        while (!writeMillis.isDone() || Double.isNaN(dnsMillis)) {
            awaitWrites(writeMillis);
            StatusView status = cluster.api().status();
            if (status != null) {
                status.problems().stream()
                        .filter(p -> p.code() == ProblemCode.MASS_FAILURE_SUSPECTED
                                || p.code() == ProblemCode.SWITCHES_QUEUED)
                        .map(Problem::message)
                        .filter(p -> messages.isEmpty() || !messages.getLast().equals(p))
                        .forEach(messages::add);
                boolean allServed = status.groups().stream()
                        .filter(group -> !group.name().equals(TestCluster.GROUP))
                        .allMatch(group ->
                                !hasPrimaryInNorth(group) && group.dns().equals("current"));
                dnsMillis = Double.isNaN(dnsMillis) && allServed ? millisSince(lossNanos) : dnsMillis;
            }
            if (millisSince(lossNanos) > TIMEOUT.toMillis()) {
                throw new IllegalStateException(
                        "not every group had its DNS records served within " + TIMEOUT.toSeconds() + " s");
            }
            LockSupport.parkNanos(pollNanos(shards));
        }
        for (EventView event : cluster.api().events()) {
            if (event.kind().startsWith("leader-transfer")) {
                messages.add(event.message());
            }
        }
        return new Outcome(writeMillis.get(), dnsMillis, messages);
    }

    /** Waits at most for a console's refresh interval. More frequent status queries would slow down the failovers. */
    private static void awaitWrites(Future<List<Double>> writeMillis) {
        Polling.becomesTrue(Duration.ofSeconds(1), Duration.ofMillis(20), writeMillis::isDone);
    }

    /** Starts a client that tries the replicas of each shard until one acknowledges a write. */
    private static Future<List<Double>> startWriters(InMemoryGroups shards, long lossNanos) {
        List<InMemoryGroups.Shard> all = shards.all();
        FutureTask<List<Double>> task = new FutureTask<>(() -> {
            TreeMap<Integer, Double> millis = new TreeMap<>();
            while (millis.size() < all.size()) {
                if (millisSince(lossNanos) > TIMEOUT.toMillis()) {
                    throw new IllegalStateException((all.size() - millis.size()) + " groups accepted no write within "
                            + TIMEOUT.toSeconds() + " s of the loss");
                }
                LockSupport.parkNanos(WRITE_INTERVAL_NANOS);
                for (int i = 0; i < all.size(); i++) {
                    for (MemoryServer server : all.get(i).replicas()) {
                        // An attached in-memory replica acknowledges within the call.
                        if (!millis.containsKey(i) && server.write("after the loss", 0)) {
                            millis.put(i, millisSince(lossNanos));
                        }
                    }
                }
            }
            return List.copyOf(millis.values());
        });
        Thread thread = new Thread(task, "clients");
        thread.setDaemon(true);
        thread.start();
        return task;
    }

    private static void awaitAll(
            TestCluster cluster, String description, int groups, Predicate<GroupSummary> condition) {
        boolean met = Polling.becomesTrue(TIMEOUT, Duration.ofMillis(100), () -> {
            StatusView status = cluster.api().status();
            return status != null
                    && status.groups().size() == groups
                    && status.groups().stream().allMatch(condition);
        });
        if (!met) {
            throw new IllegalStateException("waited " + TIMEOUT.toSeconds() + " s until " + description + ": "
                    + describePending(cluster.api().status(), condition));
        }
    }

    private static String describePending(@Nullable StatusView status, Predicate<GroupSummary> condition) {
        return status == null
                ? "no leader responds"
                : status.groups().size() + " groups; still waiting for: "
                        + status.groups().stream().filter(condition.negate()).toList();
    }

    private static double millisSince(long nanos) {
        return (System.nanoTime() - nanos) / 1e6;
    }

    /** Scales the interval between status queries with their cost. */
    private static long pollNanos(InMemoryGroups shards) {
        return Math.max(POLL_NANOS, shards.all().size() * 400_000L);
    }
}
