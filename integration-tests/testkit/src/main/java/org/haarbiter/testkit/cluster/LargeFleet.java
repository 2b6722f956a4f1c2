package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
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
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.dns.DnsQuery;
import picocli.CommandLine.Option;

/**
 * Real masters with embedded DNS servers, and a {@link FakeFleet} that connects to them with TLS. Not
 * thread-safe.
 */
public final class LargeFleet implements AutoCloseable {
    public static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** A master accepts up to 10,000 agents, and this process needs one socket per agent and master. */
    public static final int MAX_GROUPS = 2_500;

    private static final long POLL_MILLIS = 5;

    /** The command-line options shared by all benchmarks that use a large fleet. */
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
     * A group's outage, in ms since the fault.
     *
     * @param writableMillis the time until another member was writable
     * @param dnsMillis the time until DNS also resolved to that member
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
    private final TlsDirectory adminFiles;
    private final TestCertificateAuthority authority =
            new TestCertificateAuthority(LoopbackMasters.CLUSTER, TestCertificateAuthority.YEAR);

    /** Starts the masters and waits for a leader. Does not start the members. */
    public LargeFleet(int groups, int masterCount, Options options) throws IOException, InterruptedException {
        this.groups = groups;

        this.workDir = WorkDirectories.createTemporary("ha-arbiter-fleet-");
        this.timing = SettingsReader.file(Files.writeString(workDir.resolve("timing.yaml"), options.settings()))
                .read(root -> Timing.read(root.section("timing")));
        this.settings = options.settings() + TestCertificateAuthority.ACCESS_SETTING;
        this.adminFiles = authority.writeAdminFiles(workDir.resolve("admin"));
        this.masters = new LoopbackMasters(workDir, masterCount);
        this.api = new ArbiterApi(
                masters.addresses(LoopbackMasters.ADMIN_PORT),
                Host.local(),
                new ArbiterApi.Login(authority.adminSockets(), null));
        this.members = new FakeFleet(
                groups,
                masters.addresses(LoopbackMasters.AGENT_PORT),
                timing,
                member -> authority.createAgentContext(
                        workDir.resolve("agents").resolve(member.member()),
                        member.group(),
                        member.member(),
                        member.address().host()));
        for (int number = 1; number <= masterCount; number++) {
            restart(number, "");
        }
        await("a leader is elected", () -> api.status() != null);
    }

    /**
     * Starts all members, and returns the seconds until every group is adopted, healthy and published in DNS.
     */
    public double start() throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        members.start();
        awaitHealthy();
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        // Warm up the DNS client, so that class loading does not count as outage time.
        resolvePrimary(0);
        return seconds;
    }

    public void awaitHealthy() throws IOException, InterruptedException {
        await(
                "all groups are healthy",
                () -> countGroups(group ->
                                group.state().equals("ok") && group.dns().equals("current"))
                        == groups);
    }

    /** The number of groups in the leader's status that match the condition; -1 if no leader responds. */
    public long countGroups(Predicate<GroupSummary> condition) {
        StatusView status = api.status();
        return status == null ? -1 : status.groups().stream().filter(condition).count();
    }

    public void await(String description, BooleanSupplier condition) throws IOException, InterruptedException {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            for (ChildProcess process : processes.values()) {
                if (!process.isAlive() || System.nanoTime() - deadline > 0) {
                    throw new IOException("stopped waiting until " + description + ": a master exited or "
                            + TIMEOUT.toSeconds() + " s passed. The master's log ends with:\n" + process.logTail());
                }
            }
            TimeUnit.MILLISECONDS.sleep(Math.min(2_000, 100 + groups));
        }
    }

    public ChildProcess master(int number) {
        return Objects.requireNonNull(processes.get(number), "no such master");
    }

    /** The variables with which {@code hactl} reaches the masters as an admin. */
    public Map<String, String> hactlEnvironment() {
        return api.hactlEnvironment(adminFiles);
    }

    public static HostPort adminAddress(int number) {
        return new HostPort(LoopbackMasters.host(number), LoopbackMasters.ADMIN_PORT);
    }

    public static String raftAddress(int number) {
        return LoopbackMasters.host(number) + ":" + LoopbackMasters.RAFT_PORT;
    }

    /** Starts a master, after stopping it gracefully if it is running. */
    public void restart(int number, String extraSettings) throws IOException {
        stop(number);
        String name = "m" + number;
        String tls = authority.prepare(
                new DaemonSetup.Daemon(true, name, Host.local(), LoopbackMasters.host(number), workDir.resolve(name)));
        processes.put(number, masters.start(number, settings + tls + extraSettings));
    }

    public void stop(int number) throws IOException {
        ChildProcess running = processes.remove(number);
        if (running != null) {
            running.terminate();
            running.awaitExit(TIMEOUT);
        }
    }

    /** Waits for a leader and submits the command. Throws if the command is rejected. */
    public void command(AdminCommand command) throws IOException, InterruptedException {
        await("a leader is elected", () -> leader() != 0);
        CommandResult result = api.tryCommand(command);
        if (!result.accepted()) {
            throw new IOException("the masters rejected " + command + ": " + result.message());
        }
    }

    /** The number of the master that is the leader; 0 if there is no leader. */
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

    /** True if the master responds with HTTP 200. */
    public boolean respondsOk(int number, String path) {
        try {
            return get(number, path, "identity") != null;
        } catch (IOException e) {
            // The master is still starting or returned an error status; polling callers retry.
            return false;
        }
    }

    /** The value of a metric without labels; NaN if the master does not export it. */
    public double metric(int number, String name) throws IOException {
        return new String(get(number, "/metrics", "identity"), StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.startsWith(name + " "))
                .mapToDouble(line -> Double.parseDouble(line.substring(name.length() + 1)))
                .findFirst()
                .orElse(Double.NaN);
    }

    /** The raw response body of a GET request to a master's admin API, without decompression. */
    public byte[] get(int number, String path, String encoding) throws IOException {
        HttpURLConnection connection = api.open(adminAddress(number), path);
        connection.setRequestProperty("Accept-Encoding", encoding);
        connection.setConnectTimeout(5_000);
        connection.setReadTimeout(5_000);
        try (InputStream body = connection.getInputStream()) {
            return body.readAllBytes();
        }
    }

    /** Kills a group's primary, and waits until the new primary is writable and published in DNS. */
    public Outage kill(int group) throws IOException, InterruptedException {
        long startNanos = System.nanoTime();
        return Objects.requireNonNull(awaitOutages(Map.of(group, members.kill(group)), ignored -> startNanos)
                .get(group));
    }

    /**
     * Waits until each group has a new writable primary to which m1's DNS server resolves.
     *
     * @param faultNanos returns the time of a group's fault; called only after that group's promotion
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

    /** Resolves a group's write name on m1's DNS server. */
    private static List<String> resolvePrimary(int group) throws IOException {
        return DnsQuery.query(
                new HostPort(LoopbackMasters.host(1), LoopbackMasters.DNS_PORT),
                FakeAgent.name(group) + "-rw." + LoopbackMasters.ZONE,
                "A");
    }
}
