package org.haarbiter.bench.harm;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.haarbiter.demo.Demo;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.workload.DataClient;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Compares what a healthy group's clients see during each {@link ProductionEvent}, without and with the arbiter. */
@Command(name = "scripts/bench.sh harm")
public final class HarmBench implements Callable<Integer> {
    /** The load of both runs, as a share of the control's capacity. */
    private static final int LOAD_PERCENT = 60;

    private static final int MAX_SECONDS = 120;
    private static final int MAX_TABLES = 50_000;

    @Option(names = "--engine", split = ",", converter = Demo.EngineConverter.class)
    private List<Engine> engines = List.of(Engine.MYSQL, Engine.MARIADB, Engine.REDIS);

    @Option(names = "--event", split = ",")
    private List<ProductionEvent> events = List.of(ProductionEvent.values());

    @Option(names = "--seconds")
    private int seconds = 10;

    @Option(names = "--tables")
    private int tables = 20_000;

    @Option(names = "--json")
    private boolean json;

    /** The results of both runs, by engine and event. */
    private final Map<String, Map<String, Map<String, EventResult>>> results = new LinkedHashMap<>();

    /** Exits with 1 if a run has an error, a switch or an exit, and with 2 for invalid arguments. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new HarmBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        List<String> errors = validate();
        if (!errors.isEmpty()) {
            errors.forEach(System.err::println);
            return CommandLine.ExitCode.USAGE;
        }
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-bench-");
        System.out.printf(
                "conditions: 3 servers, %s, %s ms added to each flush, at least %d s for each event%n",
                WorkDirectories.describeStorage(workDir), FlushDelay.CONFIGURED.millis(), seconds);
        try {
            for (Engine engine : engines) {
                if (!compare(engine, workDir)) {
                    return Demo.finish(1, workDir);
                }
                WorkDirectories.delete(workDir);
            }
        } catch (IOException | SQLException | DataClient.Failure | RuntimeException e) {
            System.err.println("The benchmark has failed: " + e);
            return Demo.finish(1, workDir);
        }
        System.out.println("The arbiter has caused no error, switch or exit.");
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(results));
        }
        return 0;
    }

    private List<String> validate() {
        List<String> errors = new ArrayList<>();
        if (engines.contains(Engine.ELASTICSEARCH)) {
            errors.add("--engine must be mysql, mariadb or redis, got elasticsearch.");
        }
        if (seconds < 1 || seconds > MAX_SECONDS) {
            errors.add("--seconds must be 1 to " + MAX_SECONDS + ", got " + seconds + ".");
        }
        if (tables < 1 || tables > MAX_TABLES) {
            errors.add("--tables must be 1 to " + MAX_TABLES + ", got " + tables + ".");
        }
        return errors;
    }

    /** Prints a row for each event, and returns true if the arbiter has done no harm. */
    private boolean compare(Engine engine, Path workDir)
            throws IOException, SQLException, DataClient.Failure, InterruptedException {
        Map<ProductionEvent, EventResult> controls = new EnumMap<>(ProductionEvent.class);
        int rate;
        try (HarmRun run = HarmRun.open(engine, false, workDir, seconds, tables)) {
            run.warmUp();
            rate = (int) Math.ceil(run.measureCapacity(seconds) * LOAD_PERCENT / 100);
            System.out.printf(
                    Locale.ROOT,
                    "%n%s at %,d a second, %d %% of the control's capacity%n",
                    engine.label(),
                    rate,
                    LOAD_PERCENT);
            for (ProductionEvent event : ProductionEvent.values()) {
                if (events.contains(event) && event.appliesTo(engine)) {
                    EventResult control = run.observe(event, rate);
                    if (!control.errors().isEmpty()) {
                        // The event or the load may have ended early, and would then prove nothing.
                        throw new IOException(event + " has caused errors without the arbiter: " + control.errors());
                    }
                    controls.put(event, control);
                }
            }
        }
        WorkDirectories.delete(workDir);

        System.out.println("                       per second      longest stall, s   errors, switches");
        System.out.println("event              control  adopted    control  adopted          and exits");
        boolean harmless = true;
        try (HarmRun run = HarmRun.open(engine, true, workDir, seconds, tables)) {
            run.warmUp();
            for (Map.Entry<ProductionEvent, EventResult> control : controls.entrySet()) {
                EventResult adopted = run.observe(control.getKey(), rate);
                print(control.getKey(), control.getValue(), adopted);
                harmless &= adopted.errors().isEmpty();
                results.computeIfAbsent(engine.label(), _ -> new LinkedHashMap<>())
                        .put(
                                control.getKey().toString(),
                                new TreeMap<>(Map.of("control", control.getValue(), "adopted", adopted)));
            }
        }
        return harmless;
    }

    private static void print(ProductionEvent event, EventResult control, EventResult adopted) {
        System.out.printf(
                Locale.ROOT,
                "%-17s %8.0f %8.0f %10.2f %8.2f %18d%n",
                event,
                control.perSecond(),
                adopted.perSecond(),
                control.stallMillis() / 1e3,
                adopted.stallMillis() / 1e3,
                adopted.errors().size());
        adopted.errors().forEach(error -> System.out.println("  HARM: " + error));
    }
}
