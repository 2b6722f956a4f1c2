package org.haarbiter.bench.results;

import java.util.List;
import java.util.stream.Stream;

/**
 * A benchmark whose figures the documentation shows.
 *
 * @param name identifies it in the results file and on the command line
 * @param command runs it once from the checkout's root, and accepts {@code --json}. Spaces separate its words
 */
public record Benchmark(String name, String command) {
    private static final String FLUSH = " --flush-millis 1";

    /** The rows of the comparison with the defaults of all systems. */
    public static final List<Benchmark> DEFAULTS = List.of(
            peer("mysql", "arbiter", "defaults"),
            peer("mysql", "orchestrator", "defaults"),
            peer("mysql", "mha", "defaults"),
            peer("mysql", "group-replication", "defaults"),
            peer("mariadb", "arbiter", "defaults"),
            peer("redis", "arbiter", "defaults"),
            peer("redis", "sentinel", "defaults"));

    /** The rows of the comparison with tuned peers. */
    public static final List<Benchmark> TUNED = List.of(
            peer("mysql", "orchestrator", "tuned"),
            peer("mysql", "mha", "tuned"),
            peer("mysql", "group-replication", "tuned"),
            peer("redis", "sentinel", "tuned"),
            peer("redis", "sentinel", "tuned-min-replicas"));

    /** The rows of the table of throughput. */
    public static final List<Benchmark> OVERHEAD = forEachEngine("overhead");

    /** The parts of the table of the harm test. */
    public static final List<Benchmark> HARM = forEachEngine("harm");

    public static final Benchmark DEMO = new Benchmark("demo", "scripts/demo.sh");
    public static final Benchmark APPLICATIONS = bench(
            "applications", "applications --fault switchover,power-loss --route dns,vip,haproxy,ha-client" + FLUSH);
    public static final Benchmark SURVIVE =
            bench("survive", "survive --delays 2 --seconds 4 --leader-site north" + FLUSH);
    public static final Benchmark SITE = bench("site", "site --groups 100" + FLUSH);
    public static final Benchmark INSTALLED = bench("installed", "installed");
    public static final Benchmark FLEET = bench("fleet", "fleet --groups 500 --seconds 15 --runs 1" + FLUSH);
    public static final Benchmark MEMBER_CAPACITY = bench("member-capacity", "member --members 1000000 --seconds 30");

    /** All, in the order in which each round runs them. */
    public static List<Benchmark> all() {
        return Stream.of(
                        DEFAULTS,
                        TUNED,
                        OVERHEAD,
                        HARM,
                        List.of(DEMO, APPLICATIONS, SURVIVE, SITE, INSTALLED, FLEET, MEMBER_CAPACITY))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Benchmark> forEachEngine(String benchmark) {
        return Stream.of("mysql", "mariadb", "redis")
                .map(engine -> bench(engine + "-" + benchmark, benchmark + " --engine " + engine + FLUSH))
                .toList();
    }

    private static Benchmark peer(String engine, String peer, String settings) {
        // Only the README's table has the hang.
        String faults = "kill,power-loss,partition,pause" + (peer.equals("arbiter") ? ",hang" : "");
        String arguments =
                "peers --engine %s --peer %s --settings %s --fault %s".formatted(engine, peer, settings, faults);
        return bench(String.join("-", engine, peer, settings), arguments + FLUSH);
    }

    private static Benchmark bench(String name, String arguments) {
        return new Benchmark(name, "scripts/bench.sh " + arguments);
    }
}
