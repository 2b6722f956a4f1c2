package org.haarbiter.trial;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntToLongFunction;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.StatusView;
import org.haarbiter.lab.DnsQuestion;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;
import picocli.CommandLine.Option;

/** Real masters with their own DNS, and a {@link PretendedFleet} on real links. For one thread. */
final class LargeFleet implements AutoCloseable {
    static final Duration LIMIT = Duration.ofMinutes(3);

    /** A master takes 10,000 agents, and this process has a socket for each of them at each master. */
    static final int MOST_GROUPS = 2_500;

    private static final long POLL_MILLIS = 5;

    /** The options of every bench with such a fleet. */
    static final class Options {
        @Option(
                names = "--profile",
                paramLabel = "fast|normal|wide",
                description = "timing profile (default: ${DEFAULT-VALUE})")
        Timing.Profile profile = Timing.Profile.NORMAL;

        @Option(
                names = "--heartbeat-millis",
                paramLabel = "N",
                description =
                        "instead of the profile's, where this machine can't send so many heartbeats; silence and lease grow to fit")
        int heartbeatMillis;

        private String settings() {
            Timing usual = profile.timing();
            String slower = ", heartbeat-millis: %d, silence-millis: %d, lease-millis: %d"
                    .formatted(
                            heartbeatMillis,
                            Math.max(usual.silenceMillis(), 3 * heartbeatMillis),
                            Math.max(usual.leaseMillis(), 5 * heartbeatMillis));
            return "timing: {profile: " + profile.name().toLowerCase(Locale.ROOT) + (heartbeatMillis > 0 ? slower : "")
                    + "}\n";
        }
    }

    /**
     * A group's outage, in ms from the fault.
     *
     * @param open until another member took writes
     * @param named until the DNS led to that member as well
     */
    record Outage(double open, double named) {}

    final int groups;
    final Timing timing;
    final PretendedFleet members;
    final ArbiterApi api;
    private final Path work;
    private final LoopbackMasters masters;
    private final Map<Integer, ServerProcess> processes = new TreeMap<>();
    private final String settings;

    /** Starts the masters, and returns once one of them leads. The members don't start yet. */
    LargeFleet(int groups, int masterCount, Options options) throws IOException, InterruptedException {
        this.groups = groups;

        this.work = Arena.passingWorkDirectory("ha-arbiter-fleet-");
        this.timing = SettingsReader.file(Files.writeString(work.resolve("timing.yaml"), options.settings()))
                .read(root -> Timing.read(root.section("timing")));
        // Small fleets are to have a snapshot too.
        this.settings = options.settings() + "snapshot-every-entries: " + Math.min(1_000, Math.max(10, groups)) + "\n";
        this.masters = new LoopbackMasters(work, masterCount);
        this.api = new ArbiterApi(masters.at(LoopbackMasters.ADMIN), Host.here());
        this.members = new PretendedFleet(groups, masters.at(LoopbackMasters.AGENTS), timing);
        for (int number = 1; number <= masterCount; number++) {
            processes.put(number, masters.start(number, settings));
        }
        await("a master leads", () -> api.status() != null);
    }

    /** Starts all members at once, and gives the seconds until every group is adopted, well, and named in the DNS. */
    double start() throws IOException, InterruptedException {
        long began = System.nanoTime();
        members.start();
        awaitWell();
        double seconds = (System.nanoTime() - began) / 1e9;
        // The first question loads the client's classes, which mustn't count as an outage.
        addresses(0);
        return seconds;
    }

    void awaitWell() throws IOException, InterruptedException {
        await(
                "all groups are well",
                () -> count(group -> group.state().equals("ok") && group.names().equals("served")) == groups);
    }

    /** The number of groups of which the leader says so; -1 while no leader answers. */
    long count(Predicate<GroupSummary> condition) {
        StatusView status = api.status();
        return status == null ? -1 : status.groups().stream().filter(condition).count();
    }

    void await(String what, BooleanSupplier condition) throws IOException, InterruptedException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!condition.getAsBoolean()) {
            for (ServerProcess process : processes.values()) {
                if (!process.isAlive() || System.nanoTime() - end > 0) {
                    throw new IOException("waited until " + what + ", but a master has ended, or " + LIMIT.toSeconds()
                            + " s are over; one said: " + process.lastWords());
                }
            }
            TimeUnit.MILLISECONDS.sleep(Math.min(2_000, 100 + groups));
        }
    }

    ServerProcess master(int number) {
        return Objects.requireNonNull(processes.get(number), "no such master");
    }

    List<Endpoint> admins() {
        return masters.at(LoopbackMasters.ADMIN);
    }

    static Endpoint admin(int number) {
        return new Endpoint(LoopbackMasters.host(number), LoopbackMasters.ADMIN);
    }

    static String raft(int number) {
        return LoopbackMasters.host(number) + ":" + LoopbackMasters.RAFT;
    }

    /** Starts a master. One that runs is stopped in good order first. */
    void startAnew(int number, String more) throws IOException {
        stop(number);
        processes.put(number, masters.start(number, settings + more));
    }

    void stop(int number) throws IOException {
        ServerProcess running = processes.remove(number);
        if (running != null) {
            running.terminate();
            running.awaitEnd(LIMIT);
        }
    }

    /** Gives an act, and again while no master leads. */
    void command(Act act) throws IOException, InterruptedException {
        await("a master leads", () -> leader() != 0);
        CommandResult result = api.command(act);
        if (!result.accepted()) {
            throw new IOException("the masters refuse " + act + ": " + result.sentence());
        }
    }

    /** The number of the master that leads; 0 while none does. */
    int leader() {
        for (int number : processes.keySet()) {
            if (answers(number, "/leader")) {
                return number;
            }
        }
        return 0;
    }

    void leadFrom(int number) throws IOException, InterruptedException {
        if (leader() != number) {
            command(new Act.TransferLeader(raft(number), "bench", "the bench wants it so"));
        }
        await("m" + number + " leads", () -> leader() == number);
    }

    /** True if the master answers with 200. */
    boolean answers(int number, String path) {
        try {
            return get(number, path, "identity") != null;
        } catch (IOException e) {
            // It is starting or says no, and whoever waits asks again.
            return false;
        }
    }

    /** A metric without labels; NaN if the master lacks it. */
    double metric(int number, String name) throws IOException {
        return new String(get(number, "/metrics", "identity"), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElse(Double.NaN);
    }

    /** An answer of a master's API as it comes over the wire. */
    byte[] get(int number, String path, String encoding) throws IOException {
        HttpURLConnection connection = (HttpURLConnection)
                URI.create("http://" + admin(number) + path).toURL().openConnection();
        connection.setRequestProperty("Accept-Encoding", encoding);
        connection.setConnectTimeout(5_000);
        connection.setReadTimeout(5_000);
        try (InputStream body = connection.getInputStream()) {
            return body.readAllBytes();
        }
    }

    /** The size of m1's newest snapshot, in bytes. */
    long snapshotBytes() throws IOException {
        try (Stream<Path> files = Files.walk(work.resolve("m1"))) {
            return files.filter(
                            file -> Files.isRegularFile(file) && file.toString().contains("snapshot_"))
                    .mapToLong(file -> file.toFile().length())
                    .max()
                    .orElse(0);
        }
    }

    /** Kills a group's primary, and waits until a client would write again. */
    Outage kill(int group) throws IOException, InterruptedException {
        long began = System.nanoTime();
        return Objects.requireNonNull(
                outages(Map.of(group, members.kill(group)), any -> began).get(group));
    }

    /**
     * Waits until each of the groups has opened, and m1's DNS server leads to its new primary.
     *
     * @param struckNanos the time of a group's fault; asked only once the group has opened
     */
    Map<Integer, Outage> outages(
            Map<Integer, CompletableFuture<PretendedMember.Opened>> struck, IntToLongFunction struckNanos)
            throws IOException, InterruptedException {

        Map<Integer, Outage> outages = new TreeMap<>();
        long end = System.nanoTime() + LIMIT.toNanos();
        while (outages.size() < struck.size()) {
            if (System.nanoTime() - end > 0) {
                throw new IOException((struck.size() - outages.size()) + " of " + struck.size()
                        + " groups took no write within " + LIMIT.toSeconds() + " s");
            }
            TimeUnit.MILLISECONDS.sleep(struck.size() == 1 ? 1 : POLL_MILLIS);
            for (var each : struck.entrySet()) {
                int group = each.getKey();
                if (!each.getValue().isDone() || outages.containsKey(group)) {
                    continue;
                }
                PretendedMember.Opened opened = each.getValue().join();
                if (addresses(group).equals(List.of(opened.address().host()))) {
                    long fault = struckNanos.applyAsLong(group);
                    outages.put(group, new Outage((opened.nanos() - fault) / 1e6, (System.nanoTime() - fault) / 1e6));
                }
            }
        }
        return outages;
    }

    @Override
    public void close() throws IOException {
        members.close();
        processes.values().forEach(ServerProcess::kill9);
        masters.close();
    }

    /** Where m1's DNS server sends a group's writers. */
    private static List<String> addresses(int group) throws IOException {
        return DnsQuestion.ask(
                new Endpoint(LoopbackMasters.host(1), LoopbackMasters.DNS),
                PretendedMember.name(group) + "-rw." + LoopbackMasters.ZONE,
                "A");
    }
}
