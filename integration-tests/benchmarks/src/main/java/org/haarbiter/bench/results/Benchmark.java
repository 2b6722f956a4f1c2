package org.haarbiter.bench.results;

import java.util.List;
import java.util.stream.Stream;

/**
 * A benchmark whose figures the documentation shows.
 *
 * @param name identifies it in the results file and on the command line
 * @param arguments those of {@code scripts/bench.sh}, separated by spaces
 */
public record Benchmark(String name, String arguments) {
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
    public static final List<Benchmark> OVERHEAD = forEngines("overhead", "mysql", "mariadb", "redis");

    /** The parts of the table of the harm test. */
    public static final List<Benchmark> HARM = forEngines("harm", "mysql", "redis");

    public static final Benchmark APPLICATIONS = new Benchmark(
            "applications", "applications --fault switchover,power-loss --route dns,vip,haproxy,ha-client");
    public static final Benchmark SURVIVE =
            new Benchmark("survive", "survive --delays 2 --seconds 4 --leader-site north");
    public static final Benchmark SITE = new Benchmark("site", "site --groups 250");
    public static final Benchmark INSTALLED = new Benchmark("installed", "installed");
    public static final Benchmark FLEET = new Benchmark("fleet", "fleet --groups 1000 --seconds 15 --runs 1");
    public static final Benchmark MEMBER_CAPACITY =
            new Benchmark("member-capacity", "member --members 1000000 --seconds 30");

    /** All, in the order in which each round runs them. */
    public static List<Benchmark> all() {
        return Stream.of(
                        DEFAULTS,
                        TUNED,
                        OVERHEAD,
                        HARM,
                        List.of(APPLICATIONS, SURVIVE, SITE, INSTALLED, FLEET, MEMBER_CAPACITY))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Benchmark> forEngines(String benchmark, String... engines) {
        return Stream.of(engines)
                .map(engine -> new Benchmark(
                        engine + "-" + benchmark, benchmark + " --engine " + engine + " --flush-millis 1"))
                .toList();
    }

    private static Benchmark peer(String engine, String peer, String settings) {
        return new Benchmark(
                String.join("-", engine, peer, settings),
                "peers --engine %s --peer %s --settings %s --fault kill,power-loss,partition,pause"
                        .formatted(engine, peer, settings));
    }

    /** The command that runs it once. */
    public String command() {
        return "scripts/bench.sh " + arguments;
    }
}
