package org.haarbiter.bench;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import org.haarbiter.testkit.cluster.RedisClusterWriter;
import org.haarbiter.testkit.cluster.RedisClusterWriter.Library;
import org.haarbiter.testkit.cluster.TestRedisCluster;
import org.haarbiter.testkit.cluster.WorkDirectories;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares a shard's write outage after {@code kill -9} of its primary, with the arbiter and with only Redis Cluster's own failover. */
@Command(name = "scripts/bench.sh redis-cluster")
public final class RedisClusterBench implements Callable<Integer> {
    /** The default of {@code cluster-node-timeout}. */
    private static final int NODE_TIMEOUT_MILLIS = 15_000;

    private static final int MASTERS = 3;
    private static final int WARM_UP_WRITES = 500;

    @Option(names = "--runs")
    private int runs = 3;

    /** Runs the benchmark, and exits with 0, or with 2 for invalid arguments. */
    public static void main(String[] args) {
        System.exit(new CommandLine(new RedisClusterBench()).execute(args));
    }

    @Override
    public Integer call() throws IOException {
        if (runs < 1) {
            System.err.println("--runs: " + runs + " (must be 1 or more)");
            return 2;
        }

        List<Map<Library, Double>> own = new ArrayList<>();
        List<Map<Library, Double>> managed = new ArrayList<>();
        for (int run = 1; run <= runs; run++) {
            own.add(measure(run, false));
            managed.add(measure(run, true));
        }
        for (Library library : Library.values()) {
            double without = median(own, library);
            double with = median(managed, library);
            System.out.printf(
                    Locale.ROOT,
                    "%s: median outage %.0f ms with Redis Cluster alone, %.0f ms with the arbiter; ratio %.1f%n",
                    library,
                    without,
                    with,
                    without / with);
        }
        return 0;
    }

    /** Kills a primary of a new cluster, and returns each client's longest time without an acknowledged write, in ms. */
    private static Map<Library, Double> measure(int run, boolean withArbiter) throws IOException {
        try (TestRedisCluster cluster = new TestRedisCluster(WorkDirectories.createTemporary("ha-arbiter-bench-"))) {
            cluster.startNodes(NODE_TIMEOUT_MILLIS);
            if (withArbiter) {
                cluster.startArbiter(MASTERS);
            }

            List<String> seeds = Stream.of("a1", "a2", "a3")
                    .map(node -> cluster.node(node).address().host())
                    .toList();
            try (RedisClusterWriter jedis = new RedisClusterWriter(Library.JEDIS, seeds, 1);
                    RedisClusterWriter lettuce = new RedisClusterWriter(Library.LETTUCE, seeds, 1)) {
                Map<Library, RedisClusterWriter> writers =
                        new EnumMap<>(Map.of(Library.JEDIS, jedis, Library.LETTUCE, lettuce));
                writers.values().forEach(writer -> writer.awaitWrites(WARM_UP_WRITES));
                writers.values().forEach(RedisClusterWriter::resetLongestGap);
                cluster.node("a1").kill9();
                cluster.node("a1").awaitExit(Duration.ofSeconds(30));

                Map<Library, Double> outages = new EnumMap<>(Library.class);
                writers.forEach((library, writer) -> {
                    writer.awaitWrites(10);
                    outages.put(library, writer.longestGapMillis());
                    System.out.printf(
                            Locale.ROOT,
                            "run %d, %s, %s: outage %.1f ms, %d acknowledged writes lost%n",
                            run,
                            withArbiter ? "with the arbiter" : "Redis Cluster alone",
                            library,
                            writer.longestGapMillis(),
                            writer.lostWrites());
                });
                return outages;
            }
        }
    }

    private static double median(List<Map<Library, Double>> results, Library library) {
        return results.stream()
                .map(result -> Objects.requireNonNull(result.get(library)))
                .sorted()
                .toList()
                .get(results.size() / 2);
    }
}
