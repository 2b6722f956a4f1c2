package org.haarbiter.bench.results;

import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.DoubleFunction;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.bench.harm.ProductionEvent;
import org.haarbiter.bench.results.ResultsFile.Run;
import org.haarbiter.bench.results.ResultsFile.Status;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;

/**
 * Turns the results file into the generated sections of the documentation. Each method returns a page's sections, in
 * Markdown, by name.
 */
public final class Figures {
    /** The faults of the comparison that need a failover. */
    static final List<String> FAILURES = List.of("kill", "power-loss", "partition");

    private static final Map<String, String> ENGINE_NAMES =
            Map.of("mysql", "MySQL", "mariadb", "MariaDB", "redis", "Redis");

    private final ResultsFile results;

    public Figures(ResultsFile results) {
        this.results = results;
    }

    /** For the README. */
    public Map<String, String> readme() {
        List<Benchmark> own = Benchmark.DEFAULTS.stream()
                .filter(row -> series(row).option("--peer").equals("arbiter"))
                .toList();
        String demo = "`%s` kills MySQL without that load, TLS or flush time. Its outage is %s."
                .formatted(Benchmark.DEMO.command(), series(Benchmark.DEMO).times("/outage_ms"));
        return Map.of(
                "figures",
                summary(own)
                        + source("scripts/bench.sh overhead", Benchmark.OVERHEAD)
                        + source("scripts/bench.sh peers", own).stripLeading()
                        + "\n" + demo + "\n");
    }

    /** For the page of benchmarks. */
    public Map<String, String> benchmarks() {
        return Map.of(
                "throughput", throughput(),
                "harm", harm(),
                "defaults", comparison(Benchmark.DEFAULTS),
                "tuned", comparison(Benchmark.TUNED),
                "applications", applications(),
                "survive", survive(),
                "site", site(),
                "member-capacity", memberCapacity(),
                "machine", machine());
    }

    /** For the page on sizing. */
    public Map<String, String> sizing() {
        Series idle = series(Benchmark.INSTALLED);
        Series fleet = series(Benchmark.FLEET);
        return Map.of(
                "resources",
                table(
                                List.of("idle process", "resident memory", "CPU, of one core"),
                                List.of(
                                        usage("the agent of a MySQL primary", idle, "/agent of the primary"),
                                        usage("the agent of a replica", idle, "/agent of the replica"),
                                        usage("the leader of three masters, with one group", idle, "/leader"),
                                        usage(
                                                "a single master, with " + fleet.option("--groups")
                                                        + " groups of 4 fake members",
                                                fleet,
                                                "/masters/m1")))
                        + source(Benchmark.INSTALLED)
                        + source(Benchmark.FLEET),
                "server",
                table(
                                List.of("idle MySQL server", "without the arbiter", "primary", "replica"),
                                List.of(
                                        load("CPU, % of one core", idle, "cpu_percent", Figures::decimal),
                                        load("the agent's open sessions", idle, "sessions", Series::number),
                                        load("statements a minute", idle, "questions_per_minute", Series::number),
                                        load(
                                                "new connections a minute",
                                                idle,
                                                "connections_per_minute",
                                                Series::number),
                                        load(
                                                "`Aborted_clients` a minute",
                                                idle,
                                                "aborted_clients_per_minute",
                                                Series::number),
                                        load(
                                                "`Aborted_connects` a minute",
                                                idle,
                                                "aborted_connects_per_minute",
                                                Series::number)))
                        + source(Benchmark.INSTALLED));
    }

    /** The comparison as an SVG file. */
    public String chart() {
        return PeersChart.render(
                Benchmark.DEFAULTS.stream().map(this::series).toList(),
                Benchmark.TUNED.stream().map(this::series).toList(),
                source(
                                "scripts/bench.sh peers",
                                Stream.concat(Benchmark.DEFAULTS.stream(), Benchmark.TUNED.stream())
                                        .toList())
                        .replace("`", "")
                        .strip());
    }

    private Series series(Benchmark benchmark) {
        return Series.of(results, benchmark);
    }

    /** The throughput and the outages of each engine, given the arbiter's rows of the comparison. */
    private String summary(List<Benchmark> benchmarks) {
        List<List<String>> rows = new ArrayList<>();
        for (Benchmark benchmark : benchmarks) {
            Series row = series(benchmark);
            List<String> cells =
                    new ArrayList<>(List.of(row.servers(), shareOfControl(overhead(row.option("--engine")))));
            for (String fault : List.of("kill", "power-loss", "partition", "hang", "pause")) {
                cells.add(row.median("/0/" + fault + "/outageMillis", Series::seconds) + sideEffects(row, fault));
            }
            rows.add(cells);
        }
        return table(
                List.of(
                        "servers",
                        "throughput",
                        "outage: `kill -9`",
                        "power loss",
                        "partition",
                        "hung server",
                        "1 s pause"),
                rows);
    }

    private Series overhead(String engine) {
        return Benchmark.OVERHEAD.stream()
                .map(this::series)
                .filter(runs -> runs.option("--engine").equals(engine))
                .findFirst()
                .orElseThrow();
    }

    private String throughput() {
        List<List<String>> rows = new ArrayList<>();
        for (Benchmark benchmark : Benchmark.OVERHEAD) {
            Series runs = series(benchmark);
            String engine = runs.option("--engine");
            int control = controlIndex(runs);
            IntFunction<String> cell = setup -> runs.median("/" + setup + "/per_second", Series::number)
                    + runs.median("/" + setup + "/p99_ms", millis -> "; " + decimal(millis) + " ms");
            rows.add(List.of(
                    ENGINE_NAMES.getOrDefault(engine, engine),
                    cell.apply(0),
                    control == 0 ? "" : cell.apply(control),
                    cell.apply(control + 1),
                    shareOfControl(runs)));
        }
        return table(List.of("servers", "asynchronous", "plain semi-sync", "adopted", "of the control"), rows)
                + source("scripts/bench.sh overhead", Benchmark.OVERHEAD);
    }

    /** Redis has no semi-sync, so its control is the first of two set-ups. The adopted group follows the control. */
    private static int controlIndex(Series overhead) {
        return overhead.option("--engine").equals("redis") ? 0 : 1;
    }

    private static String shareOfControl(Series overhead) {
        int control = controlIndex(overhead);
        return overhead.percentages("/" + (control + 1) + "/per_second", "/" + control + "/per_second");
    }

    private String harm() {
        List<List<String>> rows = new ArrayList<>();
        for (Benchmark benchmark : Benchmark.HARM) {
            Series runs = series(benchmark);
            String engine = runs.option("--engine");
            for (ProductionEvent event : ProductionEvent.values()) {
                if (event.appliesTo(Engine.valueOf(engine.toUpperCase(Locale.ROOT)))) {
                    String control = "/" + engine + "/" + event + "/control/";
                    String adopted = "/" + engine + "/" + event + "/adopted/";
                    rows.add(List.of(
                            ENGINE_NAMES.getOrDefault(engine, engine),
                            "`" + event + "`",
                            runs.median(control + "per_second", Series::number),
                            runs.percentages(adopted + "per_second", control + "per_second"),
                            runs.times(control + "stall_ms"),
                            runs.times(adopted + "stall_ms")));
                }
            }
        }
        int failed = count(Benchmark.HARM, Status.FAILED);
        return table(
                        List.of(
                                "servers",
                                "event",
                                "control, a second",
                                "adopted, of the control",
                                "longest stall: control",
                                "adopted"),
                        rows)
                + "\nRuns with an error, a switch or a server that exited: " + failed + " of "
                + (failed + published(Benchmark.HARM).size()) + ".\n"
                + source("scripts/bench.sh harm", Benchmark.HARM);
    }

    private String comparison(List<Benchmark> benchmarks) {
        List<List<String>> rows = new ArrayList<>();
        for (Benchmark benchmark : benchmarks) {
            Series row = series(benchmark);
            List<String> cells = new ArrayList<>(List.of(row.servers(), row.system(), row.option("--settings")));
            Stream.concat(FAILURES.stream(), Stream.of("pause"))
                    .forEach(fault -> cells.add(row.times("/0/" + fault + "/outageMillis") + sideEffects(row, fault)));
            rows.add(cells);
        }
        return table(List.of("servers", "system", "settings", "kill", "power loss", "partition", "1 s pause"), rows)
                + source("scripts/bench.sh peers --engine ENGINE --peer SYSTEM --settings SETTINGS", benchmarks);
    }

    /** What a fault cost apart from the outage, each part after a semicolon; empty if nothing. */
    static String sideEffects(Series row, String fault) {
        String prefix = "/0/" + fault + "/";
        StringBuilder text = new StringBuilder();
        if (fault.equals("pause") && row.count(prefix + "failovers") > 0) {
            text.append("; failover in %d of %d runs"
                    .formatted(row.count(prefix + "failovers"), row.runs().size()));
        }
        if (fault.equals("pause") && row.count(prefix + "oldPrimaryExited") > 0) {
            text.append("; server killed in ").append(row.count(prefix + "oldPrimaryExited"));
        }
        if (row.max(prefix + "failovers") > 1) {
            text.append("; ")
                    .append(Series.number(row.max(prefix + "failovers")))
                    .append(" failovers");
        }
        if (row.max(prefix + "lost") > 0) {
            text.append("; ").append(Series.number(row.max(prefix + "lost"))).append(" lost");
        }
        if (row.max(prefix + "twoWritersMillis") > 0) {
            text.append("; two writers for ").append(Series.seconds(row.max(prefix + "twoWritersMillis")));
        }
        return text.toString();
    }

    private String applications() {
        Series runs = series(Benchmark.APPLICATIONS);
        Function<String, String> cell = pointer -> !runs.isMeasured()
                ? Series.NOT_MEASURED
                : (runs.count(pointer + "/resumed") < runs.runs().size() ? "at least " : "")
                        + runs.times(pointer + "/outage_ms") + "; "
                        + runs.median(pointer + "/failed", Series::number) + " failed";
        List<List<String>> rows = Stream.of(
                        Map.entry("`ha-client`", "ha-client"),
                        Map.entry("virtual IP", "vip"),
                        Map.entry("HAProxy", "haproxy"),
                        Map.entry("DNS", "dns"))
                .map(route -> List.of(
                        route.getKey(),
                        cell.apply("/switchover/" + route.getValue()),
                        cell.apply("/power-loss/" + route.getValue())))
                .toList();
        return table(List.of("route", "switchover", "power loss"), rows) + source(Benchmark.APPLICATIONS);
    }

    private String survive() {
        Series runs = series(Benchmark.SURVIVE);
        List<List<String>> rows = Stream.of("asynchronous", "host", "site")
                .map(policy -> List.of(
                        policy.equals("asynchronous") ? policy : "`survive: " + policy + "`",
                        runs.median("/0/" + policy + "/commit_ms/median", millis -> decimal(millis) + " ms"),
                        runs.median("/0/" + policy + "/commits_per_second", Series::number),
                        policy.equals("site") ? runs.times("/0/outage_ms") : ""))
                .toList();
        return table(
                        List.of(
                                "policy",
                                "a commit of one client",
                                "commits/s of 32 clients",
                                "outage if the site is lost"),
                        rows)
                + source(Benchmark.SURVIVE);
    }

    private String site() {
        Series runs = series(Benchmark.SITE);
        return table(
                        List.of("writable again", "after"),
                        List.of(
                                List.of("half of the groups", runs.times("/written_ms/median")),
                                List.of("all groups", runs.times("/written_ms/max"))))
                + source(Benchmark.SITE);
    }

    private String memberCapacity() {
        Series runs = series(Benchmark.MEMBER_CAPACITY);
        List<List<String>> rows = new ArrayList<>();
        for (String cache : List.of("warm", "cold")) {
            String prefix = "/capacity/" + cache + "/";
            rows.add(List.of(
                    cache,
                    runs.median(prefix + "per_second", Series::number),
                    runs.median(prefix + "mean_ms", millis -> decimal(millis) + " ms"),
                    runs.median(prefix + "p99_ms", millis -> decimal(millis) + " ms"),
                    runs.median(prefix + "hit_percent", percent -> decimal(percent) + " %"),
                    Stream.of("service", "mysql", "redis")
                            .map(process -> runs.median(prefix + "cores/" + process, Figures::decimal))
                            .collect(Collectors.joining(" + "))));
        }
        return table(
                        List.of(
                                "cache",
                                "requests a second",
                                "mean",
                                "p99",
                                "cache hits",
                                "cores for 20,000: service + MySQL + Redis"),
                        rows)
                + source(Benchmark.MEMBER_CAPACITY);
    }

    private static List<String> usage(String label, Series runs, String pointer) {
        return List.of(
                label,
                runs.median(pointer + "/memory_mb", megabytes -> Series.number(megabytes) + " MB"),
                runs.median(pointer + "/cpu_percent", percent -> decimal(percent) + " %"));
    }

    private static List<String> load(String label, Series runs, String value, DoubleFunction<String> format) {
        return Stream.concat(
                        Stream.of(label),
                        Stream.of("control", "primary", "replica")
                                .map(server -> runs.median("/" + server + "/" + value, format)))
                .toList();
    }

    private String machine() {
        List<Run> runs = published(Benchmark.all());
        if (runs.isEmpty()) {
            return "Nothing has been measured yet.\n";
        }
        DoubleSummaryStatistics load =
                runs.stream().mapToDouble(Run::loadAverage).summaryStatistics();
        return """
                Measured on %s, with %s. The machine was idle before and after each run; its load average, which includes the previous
                run, was %s to %s. Runs left out: %d on a busy machine, and %d that failed.
                """.formatted(
                        distinct(runs, run -> run.date().substring(0, run.date().indexOf('T'))),
                        distinct(runs, Run::machine),
                        decimal(load.getMin()),
                        decimal(load.getMax()),
                        count(Benchmark.all(), Status.BUSY),
                        count(Benchmark.all(), Status.FAILED));
    }

    private int count(List<Benchmark> benchmarks, Status status) {
        return benchmarks.stream()
                .mapToInt(benchmark -> results.runs(benchmark, status).size())
                .sum();
    }

    private List<Run> published(List<Benchmark> benchmarks) {
        return benchmarks.stream()
                .flatMap(benchmark -> series(benchmark).runs().stream())
                .toList();
    }

    private String source(Benchmark benchmark) {
        return source(benchmark.command(), List.of(benchmark));
    }

    private String source(String command, List<Benchmark> benchmarks) {
        String commits = distinct(published(benchmarks), Run::commit);
        return "\nFrom `" + command + (commits.isEmpty() ? "`.\n" : "` at commit " + commits + ".\n");
    }

    private static String distinct(List<Run> runs, Function<Run, String> property) {
        return runs.stream().map(property).distinct().collect(Collectors.joining(" and "));
    }

    private static String decimal(double value) {
        return String.format(Locale.ROOT, "%.1f", value);
    }

    private static String table(List<String> header, List<List<String>> rows) {
        return row(header)
                + "|" + " --- |".repeat(header.size()) + "\n"
                + rows.stream().map(Figures::row).collect(Collectors.joining());
    }

    private static String row(List<String> cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }
}
