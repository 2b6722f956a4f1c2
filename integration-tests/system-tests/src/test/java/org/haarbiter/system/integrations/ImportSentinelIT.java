package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.ReplicatedGroup;
import org.haarbiter.testkit.SentinelProcess;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.cluster.Checkout;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Migrates from Redis Sentinel: hactl reads real Sentinels and writes the agents' settings, and the masters take over.
 */
@Tag("servers")
class ImportSentinelIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String CACHE = "cache";
    private static final int PORT = 21_790;
    private static final int MEMBERS = 3;
    /** Maps to the profile normal, and exceeds the response delays of a busy machine. */
    private static final int DOWN_AFTER_MILLIS = 2_900;

    private static final Pattern REMOVAL =
            Pattern.compile("redis-cli -h (\\S+) -p (\\d+) SENTINEL REMOVE (" + CACHE + ")");

    private static HostPort server(int number) {
        return new HostPort("127.0.62." + number, PORT);
    }

    private static HostPort sentinel(int number) {
        return new HostPort("127.0.62." + (10 + number), PORT);
    }

    private static ReplicatedGroup<RedisServer> startServers(Path workDir, int count) throws IOException {
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            specs.add(ServerSpec.of("cache-" + i, server(i), i, workDir));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(specs, RedisServer::new);
        group.enableWritesManually();
        return group;
    }

    private static SentinelProcess startSentinel(Path workDir, int number, List<String> settings) throws IOException {
        SentinelProcess sentinel = new SentinelProcess(
                "sentinel-" + number,
                sentinel(number),
                Host.local(),
                workDir,
                List.of(SentinelProcess.MonitoredGroup.of(CACHE, server(1), DOWN_AFTER_MILLIS)),
                settings);
        sentinel.start();
        return sentinel;
    }

    /** Runs hactl as a user who has no masters yet. */
    private static CommandOutput hactlWithoutMasters(String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(Checkout.launcher("hactl")));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().remove("HA_MASTERS");
        return CommandOutput.run(builder);
    }

    private static Path writeCredentials(Path file, String user, String password) throws IOException {
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        return Files.writeString(file, "user: " + user + "\npassword: " + password + "\n");
    }

    @Test
    void migratesGroupFromSentinel() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-import-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        Map<String, ChildProcess> agents = new TreeMap<>();
        List<SentinelProcess> sentinels = new ArrayList<>();
        try (TestCluster cluster = TestCluster.open(
                        TestClusterSpec.of(TestClusterSpec.Engine.REDIS, workDir.resolve("cluster"), false)
                                .withMembers(2)
                                .withProfile("normal"));
                ReplicatedGroup<RedisServer> cache = startServers(workDir, MEMBERS)) {
            try {
                for (int i = 1; i <= MEMBERS; i++) {
                    sentinels.add(startSentinel(workDir, i, List.of()));
                }
                for (SentinelProcess sentinel : sentinels) {
                    sentinel.awaitDiscovery(CACHE, MEMBERS - 1, MEMBERS - 1, TIMEOUT);
                }
                List<MatchResult> removals = dryRunImport(cluster);
                Path settings = workDir.resolve("settings");
                applyImport(cluster, settings);

                for (MatchResult removal : removals) {
                    try (Jedis client = new Jedis(removal.group(1), Integer.parseInt(removal.group(2)))) {
                        assertThat(client.sentinelRemove(removal.group(3))).isEqualTo("OK");
                    }
                }
                Path credentials = writeCredentials(
                        workDir.resolve("agent-credentials.yaml"),
                        TestAccount.AGENT.user(),
                        TestAccount.AGENT.password());
                for (RedisServer server : cache.servers()) {
                    agents.put(server.name(), newAgent(settings, server, credentials, workDir));
                }
                takeOver(cluster, cache, agents);
                failOver(cluster, cache);

                CommandOutput result = HactlRunner.capture(
                        cluster, "import", "sentinel", sentinel(1).toString());
                assertThat(result.exitCode()).isEqualTo(5);
                assertThat(result.err()).contains("monitors no group");
            } finally {
                for (ChildProcess agent : agents.values()) {
                    agent.close();
                }
                for (SentinelProcess sentinel : sentinels) {
                    sentinel.close();
                }
            }
        }
        WorkDirectories.delete(workDir);
    }

    /** Runs the read-only import, and returns the commands to send to each Sentinel later. */
    private static List<MatchResult> dryRunImport(TestCluster cluster) throws IOException, InterruptedException {
        CommandOutput result =
                hactlWithoutMasters("import", "sentinel", sentinel(2).toString());
        System.out.println(result.combined());
        assertThat(result.exitCode()).as(result.combined()).isZero();
        assertThat(result.err()).isEmpty();
        assertThat(result.out())
                .contains("Group " + CACHE + ": primary " + server(1))
                .doesNotContain("PROBLEMS")
                .contains("timing profile normal")
                .contains("quorum 2: no equivalent")
                .contains("Nothing was changed.");
        assertThat(cluster.api().group(CACHE)).isNull();
        List<MatchResult> removals = REMOVAL.matcher(result.out()).results().toList();
        assertThat(removals.stream().map(removal -> new HostPort(removal.group(1), Integer.parseInt(removal.group(2)))))
                .containsExactlyInAnyOrder(sentinel(1), sentinel(2), sentinel(3));
        return removals;
    }

    private static void applyImport(TestCluster cluster, Path settings) throws IOException, InterruptedException {
        CommandOutput result = HactlRunner.capture(
                cluster,
                "import",
                "sentinel",
                sentinel(1).toString(),
                "--apply",
                "--agents",
                settings.toString(),
                "--durability",
                "available",
                "--priority",
                "3");
        assertThat(result.exitCode()).as(result.combined()).isZero();
        assertThat(result.out())
                .contains("applied: group '" + CACHE + "' will be adopted, available, priority 3, once");
        String missing = server(1) + ", " + server(2) + ", " + server(3);
        CommandOutput show = HactlRunner.capture(cluster, "group", "show", CACHE);
        System.out.println(show.combined());
        assertThat(show.out()).contains("Missing agents:  " + missing);
        assertThat(HactlRunner.capture(cluster, "status").out())
                .contains("no agent reports for the registered servers " + server(1));
        assertThat(HactlRunner.capture(cluster, "group", "list").out())
                .contains("no heartbeat was received from the agents of " + missing);
    }

    /** An agent with the settings that hactl wrote. Only the placeholders are filled in. */
    private static ChildProcess newAgent(Path settings, RedisServer server, Path credentials, Path workDir)
            throws IOException {
        HostPort address = server.address();
        Path file = settings.resolve(CACHE).resolve(memberName(address)).resolve("ha-agent.yaml");
        Path state = Files.createDirectories(workDir.resolve("state-" + server.name()));
        Files.writeString(
                file,
                Files.readString(file)
                        .replace("/etc/ha-arbiter/agent-credentials.yaml", credentials.toString())
                        .replace("/var/lib/ha-arbiter/agent", state.toString())
                        .replace("# socket: /run/redis/redis-server.sock", "socket: " + server.socket()));
        return new ChildProcess(
                "agent-" + server.name(),
                Host.local(),
                List.of(Checkout.launcher("ha-agent"), "--config", file.toString()),
                workDir.resolve("agent-" + server.name() + ".log"));
    }

    private static void takeOver(
            TestCluster cluster, ReplicatedGroup<RedisServer> cache, Map<String, ChildProcess> agents)
            throws Exception {
        RedisServer last = cache.servers().get(MEMBERS - 1);
        for (RedisServer server : cache.servers()) {
            if (server != last) {
                agentOf(agents, server).start();
            }
        }
        GroupView waiting = cluster.api()
                .await(
                        CACHE,
                        "has exactly one pending member",
                        TIMEOUT,
                        group -> group.registration() != null
                                && group.registration()
                                        .pendingMembers()
                                        .equals(List.of(last.address().toString())));
        assertThat(waiting.phase()).isEqualTo("none");
        assertThat(waiting.problems().get(0))
                .returns(ProblemCode.GROUP_NOT_ADOPTED, Problem::code)
                .asString()
                .contains("no agent reports for the registered servers " + last.address());

        agentOf(agents, last).start();
        GroupView adopted = cluster.api()
                .await(CACHE, "is adopted", TIMEOUT, group -> group.phase().equals("steady"));
        assertThat(adopted.guarantees().durability()).isEqualTo("available, priority 3");
        assertThat(adopted.primary()).isEqualTo(memberName(server(1)));
        assertThat(adopted.registration()).isNull();
        assertThat(cluster.api().switches(CACHE))
                .singleElement()
                .satisfies(view -> assertThat(view.kind()).isEqualTo("adoption"));
    }

    private static ChildProcess agentOf(Map<String, ChildProcess> agents, RedisServer server) {
        ChildProcess agent = agents.get(server.name());
        if (agent == null) {
            throw new IllegalStateException("no agent of " + server);
        }
        return agent;
    }

    private static void failOver(TestCluster cluster, ReplicatedGroup<RedisServer> cache) throws Exception {
        cluster.api().awaitRecovered(CACHE, MEMBERS, TIMEOUT);
        GroupView before = cluster.api().await(CACHE, "exists", TIMEOUT, group -> true);
        // On a busy machine the group may have failed over already.
        RedisServer primary = cache.servers().stream()
                .filter(server -> before.primary().equals(memberName(server.address())))
                .findFirst()
                .orElseThrow();
        try (SentinelClient client = ((SentinelClient.Factory) SentinelClient::jedis)
                .openWithRetries(cluster.masters().sentinelAddresses(), CACHE)) {
            client.write("before");
            primary.kill9();
            long killedAt = System.nanoTime();
            awaitWrite(client);
            System.out.printf("writes resumed %d ms after the kill%n", (System.nanoTime() - killedAt) / 1_000_000);
        }
        GroupView after = cluster.api()
                .await(
                        CACHE,
                        "has failed over",
                        TIMEOUT,
                        g -> g.phase().equals("steady") && g.epoch() > before.epoch());
        assertThat(after.primary()).isNotEqualTo(before.primary());
    }

    /** The member name that hactl derives from the address. */
    private static String memberName(HostPort server) {
        return server.host() + "-" + server.port();
    }

    private static void awaitWrite(SentinelClient client) {
        Polling.await("the client writes again", TIMEOUT)
                .pollInterval(Duration.ofMillis(2))
                .ignoreExceptions()
                .untilAsserted(() -> client.write("after"));
    }

    @Test
    void reportsProblemsOfRealSentinel() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-import-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (ReplicatedGroup<RedisServer> cache = startServers(workDir, 2);
                SentinelProcess noAuthSentinel = startSentinel(workDir, 1, List.of());
                SentinelProcess authSentinel = startSentinel(workDir, 2, List.of("requirepass secret"))) {
            noAuthSentinel.awaitDiscovery(CACHE, 1, 1, TIMEOUT);
            cache.servers().get(1).kill9();
            awaitDown(noAuthSentinel);

            CommandOutput result = hactlWithoutMasters(
                    "import", "sentinel", noAuthSentinel.address().toString());
            System.out.println(result.combined());
            assertThat(result.exitCode()).isZero();
            assertThat(result.out())
                    .containsPattern("IMPORT_SERVER_UNHEALTHY " + server(2) + ": .*s_down")
                    .containsPattern("IMPORT_SENTINELS_DISAGREE " + authSentinel.address() + ": .*NOAUTH")
                    .containsPattern(server(2) + " +replica +s_down");

            CommandOutput noLogin = hactlWithoutMasters(
                    "import", "sentinel", authSentinel.address().toString());
            assertThat(noLogin.exitCode()).isEqualTo(2);
            assertThat(noLogin.err())
                    .contains(authSentinel.address() + " requires authentication, and no credentials were given");
            Path wrongCredentials = writeCredentials(workDir.resolve("wrong.yaml"), "default", "guess");
            CommandOutput rejected = hactlWithoutMasters(
                    "import",
                    "sentinel",
                    authSentinel.address().toString(),
                    "--credentials-file",
                    wrongCredentials.toString());
            assertThat(rejected.exitCode()).isEqualTo(2);
            assertThat(rejected.err())
                    .contains("rejected the login of default: WRONGPASS")
                    .doesNotContain("guess");
            Path rightCredentials = writeCredentials(workDir.resolve("right.yaml"), "default", "secret");
            CommandOutput accepted = hactlWithoutMasters(
                    "import",
                    "sentinel",
                    authSentinel.address().toString(),
                    "--credentials-file",
                    rightCredentials.toString());
            assertThat(accepted.exitCode()).as(accepted.combined()).isZero();

            Path rootCredentials = writeCredentials(
                    workDir.resolve("root.yaml"), TestAccount.ROOT.user(), TestAccount.ROOT.password());
            CommandOutput plainRedis = hactlWithoutMasters(
                    "import", "sentinel", server(1).toString(), "--credentials-file", rootCredentials.toString());
            assertThat(plainRedis.exitCode()).isEqualTo(2);
            assertThat(plainRedis.err()).contains(server(1) + " is not a Redis Sentinel but a plain Redis");
            CommandOutput unreachable = hactlWithoutMasters("import", "sentinel", "127.0.62.99:" + PORT);
            assertThat(unreachable.exitCode()).isEqualTo(3);
            assertThat(Stream.of(noLogin, rejected, plainRedis, unreachable)
                            .map(output -> output.err().lines().count()))
                    .containsOnly(1L);
        }
        WorkDirectories.delete(workDir);
    }

    private static void awaitDown(SentinelProcess sentinel) {
        Polling.await("the Sentinel considers the replica down", TIMEOUT)
                .ignoreExceptionsInstanceOf(JedisException.class)
                .untilAsserted(() -> {
                    try (Jedis client = sentinel.connect()) {
                        assertThat(client.sentinelReplicas(CACHE).get(0).getOrDefault("flags", ""))
                                .contains("s_down");
                    }
                });
    }
}
