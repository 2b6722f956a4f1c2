package org.haarbiter.trial;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.admin.StatusView;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Measures masters as processes, and hactl, with more groups than this machine could run servers for. */
@Command(name = "fleet", mixinStandardHelpOptions = true, description = "Measures masters with many groups.")
public final class FleetBench implements Callable<Integer> {
    private static final Duration LIMIT = Duration.ofMinutes(5);
    private static final int ROUNDS = 3;

    /** No part of a second, so that kills fall into every part of a picture. */
    private static final int KILL_GAP_MILLIS = 370;

    private static final Pattern HEAP_USED =
            Pattern.compile("(?:def new|tenured) +generation.* used ([0-9]+)K|garbage-first heap.* used ([0-9]+)K");

    @Option(names = "--groups", defaultValue = "1000", description = "of 4 members each (default: ${DEFAULT-VALUE})")
    private int groups = 1000;

    @Option(
            names = "--masters",
            defaultValue = "1",
            description = "1 or 3; three with 1,000 groups need four processors (default: ${DEFAULT-VALUE})")
    private int masters = 1;

    @Option(names = "--profile", defaultValue = "wide", description = "timing profile (default: ${DEFAULT-VALUE})")
    private String profile = "wide";

    @Option(names = "--seconds", defaultValue = "30", description = "seconds measured (default: ${DEFAULT-VALUE})")
    private int seconds = 30;

    @Option(names = "--runs", defaultValue = "9", description = "of each command (default: ${DEFAULT-VALUE})")
    private int runs = 9;

    @Option(
            names = "--watchers",
            paramLabel = "N",
            description =
                    "afterwards primaries are killed, a group each, while nobody, one console, and N people look: half of them by the console and half by hactl watch")
    private int watchers;

    @Option(names = "--json", description = "the last line is one JSON object")
    private boolean json;

    private final List<ServerProcess> processes = new ArrayList<>();

    /** Exits with 0 when it could measure. */
    public static void main(String[] arguments) {
        System.exit(new CommandLine(new FleetBench()).execute(arguments));
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        if (groups < 1 || groups > 2_500 || (masters != 1 && masters != 3) || seconds < 1 || runs < 1) {
            System.err.println("--groups: " + groups + " (must be 1 to 2500: a master takes 10,000 agents); --masters: "
                    + masters + " (must be 1 or 3); --seconds: " + seconds + ", --runs: " + runs
                    + " (must be 1 or more)");
            return CommandLine.ExitCode.USAGE;
        }
        if (watchers < 0 || watchers > 500 || (watchers > 0 && groups <= 3 * ROUNDS * runs)) {
            System.err.println("--watchers: " + watchers + " (must be 0 to 500, and needs more than "
                    + 3 * ROUNDS * runs + " groups with these --runs)");
            return CommandLine.ExitCode.USAGE;
        }
        Timing timing = Timing.Profile.valueOf(profile.toUpperCase(Locale.ROOT)).timing();
        Path work = Arena.passingWorkDirectory("ha-arbiter-fleet-");
        Map<String, Object> values = new LinkedHashMap<>();
        try {
            for (int i = 1; i <= masters; i++) {
                processes.add(master(work, i));
                processes.get(i - 1).start();
            }
            ArbiterApi api = new ArbiterApi(endpoints(7301), Host.here());
            await("a master leads", () -> api.status() != null);
            long began = System.nanoTime();
            try (PretendedFleet fleet = new PretendedFleet(groups, endpoints(7201), timing)) {
                fleet.start();
                await("all groups are adopted and well", () -> well(api.status()) == groups);
                double adoptedSeconds = (System.nanoTime() - began) / 1e9;
                System.out.printf(
                        Locale.ROOT,
                        "%d groups of %d members, %d master(s), profile %s: all adopted after %.0f s%n",
                        groups,
                        PretendedFleet.MEMBERS,
                        masters,
                        profile,
                        adoptedSeconds);
                values.put("groups", groups);
                values.put("profile", profile);
                values.put("adopted_s", adoptedSeconds);
                values.put("masters", measureMasters());
                values.put("status_ms", time(api, "status"));
                values.put("group_list_ms", time(api, "group", "list"));
                if (watchers > 0) {
                    watched(fleet);
                }
            }
        } finally {
            for (ServerProcess process : processes) {
                process.close();
            }
        }
        if (json) {
            System.out.println(new ObjectMapper().writeValueAsString(values));
        }
        return 0;
    }

    /** Rounds with none, one and all watchers take turns, since the machine's speed changes. */
    private void watched(PretendedFleet fleet) throws IOException, InterruptedException {
        int[] crowds = {0, 1, watchers};
        double[][] outages = new double[crowds.length][ROUNDS * runs];
        double[] processorSeconds = new double[crowds.length];
        double[] wallSeconds = new double[crowds.length];
        int group = 0;
        for (int round = 0; round < ROUNDS; round++) {
            for (int crowd = 0; crowd < crowds.length; crowd++) {
                try (Watchers looking = new Watchers(endpoints(7301), "g0000", crowds[crowd])) {
                    TimeUnit.SECONDS.sleep(2);
                    long began = System.nanoTime();
                    processorSeconds[crowd] -=
                            ProcessFigures.processorSeconds(processes.get(0).pid());
                    for (int run = 0; run < runs; run++) {
                        outages[crowd][round * runs + run] = fleet.kill(++group)
                                .orTimeout(LIMIT.toSeconds(), TimeUnit.SECONDS)
                                .join();
                        TimeUnit.MILLISECONDS.sleep(KILL_GAP_MILLIS);
                    }
                    processorSeconds[crowd] +=
                            ProcessFigures.processorSeconds(processes.get(0).pid());
                    wallSeconds[crowd] += (System.nanoTime() - began) / 1e9;
                    if (crowds[crowd] > 0 && looking.answers() == 0) {
                        throw new IOException("no watcher got an answer");
                    }
                }
            }
        }
        for (int crowd = 0; crowd < crowds.length; crowd++) {
            Spread.of(outages[crowd])
                    .print(String.format(
                            Locale.ROOT,
                            "%3d watchers: m1 takes %3.0f %% of a core; killed until open",
                            crowds[crowd],
                            100 * processorSeconds[crowd] / wallSeconds[crowd]));
        }
    }

    /** The masters' endpoints, each on an address of its own, so that no other test's ports are in the way. */
    private List<Endpoint> endpoints(int port) {
        List<Endpoint> endpoints = new ArrayList<>();
        for (int i = 1; i <= masters; i++) {
            endpoints.add(new Endpoint("127.8.0." + i, port));
        }
        return endpoints;
    }

    private ServerProcess master(Path work, int number) throws IOException {
        Path directory = Files.createDirectories(work.resolve("m" + number));
        StringBuilder settings = new StringBuilder("cluster-id: fleet\nname: m" + number + "\nmasters:\n");
        for (int i = 1; i <= masters; i++) {
            settings.append(
                    "  m%d: {raft: \"127.8.0.%d:7101\", agents: \"127.8.0.%d:7201\", admin: \"127.8.0.%d:7301\"}\n"
                            .formatted(i, i, i, i));
        }
        settings.append("data-directory: raft\naudit-file: switches.jsonl\ntiming: {profile: " + profile + "}\n");
        Path file = directory.resolve("ha-master.yaml");
        Files.writeString(file, settings);
        return new ServerProcess(
                "m" + number,
                Host.here(),
                List.of(Arena.launcher("ha-master"), "--config", file.toString()),
                directory.resolve("log"));
    }

    private void await(String what, BooleanSupplier condition) throws IOException, InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!condition.getAsBoolean()) {
            for (ServerProcess process : processes) {
                if (!process.isAlive() || System.nanoTime() - end > 0) {
                    throw new IOException("waited until " + what + ", but a master has ended, or " + LIMIT.toSeconds()
                            + " s are over; one said: " + process.lastWords());
                }
            }
            TimeUnit.SECONDS.sleep(1);
        }
    }

    private static long well(@Nullable StatusView status) {
        return status == null
                ? 0
                : status.groups().stream()
                        .filter(group -> group.state().equals("ok"))
                        .count();
    }

    private Map<String, Object> measureMasters() throws IOException, InterruptedException {
        List<Double> before = new ArrayList<>();
        for (ServerProcess process : processes) {
            before.add(ProcessFigures.processorSeconds(process.pid()));
        }
        long began = System.nanoTime();
        TimeUnit.SECONDS.sleep(seconds);
        Map<String, Object> values = new LinkedHashMap<>();
        for (int i = 0; i < processes.size(); i++) {
            long pid = processes.get(i).pid();
            double used = ProcessFigures.processorSeconds(pid) - before.get(i);
            double percent = 100 * used / ((System.nanoTime() - began) / 1e9);
            long resident = ProcessFigures.residentMegabytes(pid);
            long most = ProcessFigures.mostResidentMegabytes(pid);
            long heap = heapMegabytes(pid);
            System.out.printf(
                    Locale.ROOT,
                    "m%d  %4d MB resident (at most %4d MB)  %4d MB of heap in use  %6.2f %% of a core%n",
                    i + 1,
                    resident,
                    most,
                    heap,
                    percent);
            values.put(
                    "m" + (i + 1),
                    Map.of("memory_mb", resident, "most_memory_mb", most, "heap_mb", heap, "cpu_percent", percent));
        }
        return values;
    }

    /** The used heap after a garbage collection, so without garbage; -1 if the JDK's tool is missing. */
    private static long heapMegabytes(long pid) throws IOException, InterruptedException {
        Path tool = Path.of(System.getProperty("java.home"), "bin", "jcmd");
        if (!Files.isExecutable(tool)) {
            return -1;
        }
        Ended.of(new ProcessBuilder(tool.toString(), Long.toString(pid), "GC.run"));
        Ended info = Ended.of(new ProcessBuilder(tool.toString(), Long.toString(pid), "GC.heap_info"));
        long kilobytes = 0;
        Matcher used = HEAP_USED.matcher(info.out());
        while (used.find()) {
            kilobytes += Long.parseLong(used.group(1) == null ? used.group(2) : used.group(1));
        }
        return kilobytes / 1024;
    }

    /** Measures a whole hactl command, as long as an operator waits for it. */
    private Spread time(ArbiterApi api, String... arguments) throws IOException, InterruptedException {
        double[] millis = new double[runs];
        for (int run = 0; run < runs; run++) {
            List<String> command = new ArrayList<>(List.of(Arena.launcher("hactl")));
            command.addAll(List.of(arguments));
            ProcessBuilder builder = new ProcessBuilder(command);
            builder.environment().put("HA_MASTERS", api.addresses());
            // Flags that are tried are tried on masters.
            builder.environment().remove("HA_ARBITER_JAVA_OPTIONS");
            long began = System.nanoTime();
            Ended ended = Ended.of(builder);
            millis[run] = (System.nanoTime() - began) / 1e6;
            if (ended.code() != 0) {
                throw new IOException(
                        "hactl " + String.join(" ", arguments) + " ended with " + ended.code() + ": " + ended.err());
            }
        }
        Spread spread = Spread.of(millis);
        spread.print(String.format(Locale.ROOT, "hactl %-10s", String.join(" ", arguments)));
        return spread;
    }
}
