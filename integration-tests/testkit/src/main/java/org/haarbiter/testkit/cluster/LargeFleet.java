package org.haarbiter.testkit.cluster;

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
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.DnsQuery;
import org.haarbiter.testkit.Host;
import picocli.CommandLine.Option;

/** Real masters with their own DNS, and a {@link FakeFleet} on real links. For one thread. */
public final class LargeFleet implements AutoCloseable {
    public static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** A master takes 10,000 agents, and this process has a socket for each of them at each master. */
    public static final int MAX_GROUPS = 2_500;

    private static final long POLL_MILLIS = 5;

    /** The options of every bench with such a fleet. */
    public static final class Options {
        @Option(
                names = "--profile",
                paramLabel = "fast|normal|wan",
                description = "timing profile (default: ${DEFAULT-VALUE})")
        public Timing.Profile profile = Timing.Profile.NORMAL;

        @Option(
                names = "--heartbeat-interval-millis",
                paramLabel = "N",
                description =
                        "overrides the profile's interval if this machine can't sustain it; the heartbeat timeout and the lease scale with it")
        int heartbeatIntervalMillis;

        private String settings() {
            Timing defaults = profile.timing();
            String overrides = ", heartbeat-interval-millis: %d, heartbeat-timeout-millis: %d, lease-millis: %d"
                    .formatted(
                            heartbeatIntervalMillis,
                            Math.max(defaults.heartbeatTimeoutMillis(), 3 * heartbeatIntervalMillis),
                            Math.max(defaults.leaseMillis(), 5 * heartbeatIntervalMillis));
            return "timing: {profile: " + profile.name().toLowerCase(Locale.ROOT)
                    + (heartbeatIntervalMillis > 0 ? overrides : "") + "}\n";
        }
    }

    /**
     * A group's outage, in ms from the fault.
     *
     * @param writableMillis until another member took writes
     * @param dnsMillis until the DNS led to that member as well
     */
    public record Outage(double writableMillis, double dnsMillis) {}

    public final int groups;
    public final Timing timing;
    public final FakeFleet members;
    public final ArbiterApi api;
    private final Path workDir;
    private final LoopbackMasters masters;
    private final Map<Integer, ChildProcess> processes = new TreeMap<>();
    private final String settings;

    /** Starts the masters, and returns once one of them leads. The members don't start yet. */
    public LargeFleet(int groups, int masterCount, Options options) throws IOException, InterruptedException {
        this.groups = groups;

        this.workDir = WorkDirectories.createTemporary("ha-arbiter-fleet-");
        this.timing = SettingsReader.file(Files.writeString(workDir.resolve("timing.yaml"), options.settings()))
                .read(root -> Timing.read(root.section("timing")));
        // Small fleets are to have a snapshot too.
        this.settings = options.settings() + "snapshot-every-entries: " + Math.min(1_000, Math.max(10, groups)) + "\n";
        this.masters = new LoopbackMasters(workDir, masterCount);
        this.api = new ArbiterApi(masters.addresses(LoopbackMasters.ADMIN_PORT), Host.local());
        this.members = new FakeFleet(groups, masters.addresses(LoopbackMasters.AGENT_PORT), timing);
        for (int number = 1; number <= masterCount; number++) {
            processes.put(number, masters.start(number, settings));
        }
        await("a master leads", () -> api.status() != null);
    }

    /** Starts all members at once, and gives the seconds until every group is adopted, well, and named in the DNS. */
    public double start() throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        members.start();
        awaitHealthy();
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        // The first question loads the client's classes, which mustn't count as an outage.
        resolvePrimary(0);
        return seconds;
    }

    public void awaitHealthy() throws IOException, InterruptedException {
        await(
                "all groups are healthy",
                () -> countGroups(group ->
                                group.state().equals("ok") && group.dns().equals("served"))
                        == groups);
    }

    /** The number of groups of which the leader says so; -1 while no leader answers. */
    public long countGroups(Predicate<GroupSummary> condition) {
        StatusView status = api.status();
        return status == null ? -1 : status.groups().stream().filter(condition).count();
    }

    public void await(String description, BooleanSupplier condition) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            for (ChildProcess process : processes.values()) {
                if (!process.isAlive() || System.nanoTime() - deadline > 0) {
                    throw new IOException("waited until " + description + ", but a master has exited, or "
                            + TIMEOUT.toSeconds() + " s have passed; last response: " + process.logTail());
                }
            }
            TimeUnit.MILLISECONDS.sleep(Math.min(2_000, 100 + groups));
        }
    }

    public ChildProcess master(int number) {
        return Objects.requireNonNull(processes.get(number), "no such master");
    }

    public List<HostPort> adminAddresses() {
        return masters.addresses(LoopbackMasters.ADMIN_PORT);
    }

    public static HostPort adminAddress(int number) {
        return new HostPort(LoopbackMasters.host(number), LoopbackMasters.ADMIN_PORT);
    }

    public static String raftAddress(int number) {
        return LoopbackMasters.host(number) + ":" + LoopbackMasters.RAFT_PORT;
    }

    /** Starts a master. One that runs is stopped in good order first. */
    public void restart(int number, String extraSettings) throws IOException {
        stop(number);
        processes.put(number, masters.start(number, settings + extraSettings));
    }

    public void stop(int number) throws IOException {
        ChildProcess running = processes.remove(number);
        if (running != null) {
            running.terminate();
            running.awaitExit(TIMEOUT);
        }
    }

    /** Gives an act, and again while no master leads. */
    public void command(AdminCommand command) throws IOException, InterruptedException {
        await("a master leads", () -> leader() != 0);
        CommandResult result = api.command(command);
        if (!result.accepted()) {
            throw new IOException("the masters reject " + command + ": " + result.message());
        }
    }

    /** The number of the master that leads; 0 while none does. */
    int leader() {
        for (int number : processes.keySet()) {
            if (respondsOk(number, "/leader")) {
                return number;
            }
        }
        return 0;
    }

    public void transferLeadership(int number) throws IOException, InterruptedException {
        if (leader() != number) {
            command(new AdminCommand.TransferLeader(raftAddress(number), "bench", "benchmark setup"));
        }
        await("m" + number + " leads", () -> leader() == number);
    }

    /** True if the master answers with 200. */
    public boolean respondsOk(int number, String path) {
        try {
            return get(number, path, "identity") != null;
        } catch (IOException e) {
            // It is starting or says no, and whoever waits asks again.
            return false;
        }
    }

    /** A metric without labels; NaN if the master lacks it. */
    public double metric(int number, String name) throws IOException {
        return new String(get(number, "/metrics", "identity"), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElse(Double.NaN);
    }

    /** An answer of a master's API as it comes over the wire. */
    public byte[] get(int number, String path, String encoding) throws IOException {
        HttpURLConnection connection = (HttpURLConnection)
                URI.create("http://" + adminAddress(number) + path).toURL().openConnection();
        connection.setRequestProperty("Accept-Encoding", encoding);
        connection.setConnectTimeout(5_000);
        connection.setReadTimeout(5_000);
        try (InputStream body = connection.getInputStream()) {
            return body.readAllBytes();
        }
    }

    /** The size of m1's newest snapshot, in bytes. */
    public long snapshotBytes() throws IOException {
        try (Stream<Path> files = Files.walk(workDir.resolve("m1"))) {
            return files.filter(
                            file -> Files.isRegularFile(file) && file.toString().contains("snapshot_"))
                    .mapToLong(file -> file.toFile().length())
                    .max()
                    .orElse(0);
        }
    }

    /** Kills a group's primary, and waits until a client would write again. */
    public Outage kill(int group) throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        return Objects.requireNonNull(awaitOutages(Map.of(group, members.kill(group)), ignored -> startNanos)
                .get(group));
    }

    /**
     * Waits until each of the groups has opened, and m1's DNS server leads to its new primary.
     *
     * @param faultNanos the time of a group's fault; asked only once the group has opened
     */
    public Map<Integer, Outage> awaitOutages(
            Map<Integer, CompletableFuture<FakeAgent.Promotion>> promotions, IntToLongFunction faultNanos)
            throws IOException, InterruptedException {

        Map<Integer, Outage> outages = new TreeMap<>();
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (outages.size() < promotions.size()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IOException((promotions.size() - outages.size()) + " of " + promotions.size()
                        + " groups accepted no write within " + TIMEOUT.toSeconds() + " s");
            }
            TimeUnit.MILLISECONDS.sleep(promotions.size() == 1 ? 1 : POLL_MILLIS);
            for (var entry : promotions.entrySet()) {
                int group = entry.getKey();
                if (!entry.getValue().isDone() || outages.containsKey(group)) {
                    continue;
                }
                FakeAgent.Promotion promotion = entry.getValue().join();
                if (resolvePrimary(group).equals(List.of(promotion.address().host()))) {
                    long start = faultNanos.applyAsLong(group);
                    outages.put(
                            group, new Outage((promotion.nanos() - start) / 1e6, (System.nanoTime() - start) / 1e6));
                }
            }
        }
        return outages;
    }

    @Override
    public void close() throws IOException {
        members.close();
        processes.values().forEach(ChildProcess::kill9);
        masters.close();
    }

    /** Where m1's DNS server sends a group's writers. */
    private static List<String> resolvePrimary(int group) throws IOException {
        return DnsQuery.query(
                new HostPort(LoopbackMasters.host(1), LoopbackMasters.DNS_PORT),
                FakeAgent.name(group) + "-rw." + LoopbackMasters.ZONE,
                "A");
    }
}
