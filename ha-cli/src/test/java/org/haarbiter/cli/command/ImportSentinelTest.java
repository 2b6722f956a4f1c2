package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.sentinel.ImportedGroup;
import org.haarbiter.cli.sentinel.SentinelMasterInfo;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.settings.SettingsReader;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.settings.Timing;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ImportSentinelTest {

    @TempDir
    private Path directory;

    private FakeSentinel sentinel;
    private FakeSentinel.Group cache;
    private SingleNodeArbiter arbiter;

    @BeforeEach
    void start() throws IOException {
        sentinel = new FakeSentinel();
        cache = sentinel.group("cache", "127.0.9.1:6379")
                .replica("127.0.9.2:6379")
                .replica("127.0.9.3:6379", "slave-priority", "0");
        arbiter = SingleNodeArbiter.withOrders();
    }

    @AfterEach
    void stop() throws IOException {
        sentinel.close();
        arbiter.close();
    }

    /** Runs {@code hactl import sentinel ADDRESS OPTION...} with no masters configured. */
    private HactlResult importOffline(String... options) {
        return hactl(Map.of(), importArgs(sentinel.address().toString(), options));
    }

    /** Runs the import with masters configured. */
    private HactlResult importOnline(String... options) {
        return hactl(
                Map.of("HA_MASTERS", arbiter.address()),
                importArgs(sentinel.address().toString(), options));
    }

    private static String[] importArgs(String address, String... options) {
        List<String> args = new ArrayList<>(List.of("import", "sentinel", address));
        args.addAll(List.of(options));
        return args.toArray(String[]::new);
    }

    private HactlResult hactl(Map<String, String> environment, String... arguments) {
        return HactlResult.run(directory, environment, "", false, arguments);
    }

    @Test
    void previewNeedsNoMasterAndChangesNothing() {
        HactlResult result = importOffline();

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.err()).isEmpty();
        assertThat(result.out())
                .contains("Group cache: primary 127.0.9.1:6379")
                .doesNotContain("PROBLEMS")
                .containsPattern("127.0.9.1:6379 +primary +up +-")
                .containsPattern("127.0.9.2:6379 +replica +up +100")
                .containsPattern("127.0.9.3:6379 +replica +up +0 \\(never promoted\\)")
                .contains("down-after-milliseconds 1000: timing profile normal (heartbeat-timeout-millis 1500)")
                .contains("quorum 2: no equivalent: a majority of the masters decides")
                .contains("parallel-syncs 1: no equivalent")
                .contains("failover-timeout 60000: no equivalent")
                .contains("members: [\"127.0.9.1:6379\", \"127.0.9.2:6379\", \"127.0.9.3:6379\"]")
                .contains("redis-cli -h 127.0.0.1 -p " + sentinel.address().port() + " SENTINEL REMOVE cache")
                .contains("Nothing was changed.");
        assertThat(result.out().indexOf("SENTINEL REMOVE"))
                .isLessThan(result.out().indexOf("Agents: start one beside"));
        assertThat(hactl(Map.of("HA_MASTERS", arbiter.address()), "group", "list")
                        .out())
                .doesNotContain("cache");
    }

    @Test
    void applyRegistersGroupUntilAgentsReport() {
        HactlResult result = importOnline("--apply", "--durability", "available", "--priority", "2");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out())
                .contains("applied: group 'cache' will be adopted, available, priority 2, once the agents of");
        Map<String, String> masters = Map.of("HA_MASTERS", arbiter.address());
        String missing = "127.0.9.1:6379, 127.0.9.2:6379, 127.0.9.3:6379";
        assertThat(hactl(masters, "status").out())
                .containsPattern("GROUP_NOT_ADOPTED cache: .*" + missing)
                .containsPattern("cache +redis +not-adopted +- +- +0 +0/3");
        assertThat(hactl(masters, "group", "list").out())
                .contains("cache is registered, but no heartbeat was received from the agents of " + missing);
        assertThat(hactl(masters, "group", "show", "cache").out())
                .contains("Registered:      redis at " + missing
                        + ", durability available, priority 2 (alice@desk: imported from" + " the Redis Sentinel "
                        + sentinel.address() + ")")
                .contains("Missing agents:  " + missing + " (start ha-agent beside these servers)");
        assertThat(hactl(masters, "log", "cache").out()).contains("group-registered");

        // A second import applies the current state; a third changes nothing.
        assertThat(importOnline("--apply").out())
                .contains("bounded to 10000 ms")
                .contains("replaces the earlier registration");
        assertThat(hactl(masters, "group", "forget", "cache", "--reason=not yet")
                        .out())
                .contains("group 'cache' is no longer registered");
        HactlResult deleted = hactl(masters, "group", "show", "cache");
        assertThat(deleted.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(hactl(masters, "group", "forget", "orders", "--yes", "--reason=not yet")
                        .err())
                .contains("group 'orders' cannot be deleted: ");
    }

    @Test
    void rejectsAdoptedOrInvalidGroupsAndAppliesOthers() {
        sentinel.group("orders", "127.0.8.1:6379").replica("127.0.8.2:6379");
        sentinel.group("my_cache", "127.0.7.1:6379").replica("127.0.7.2:6379");

        sentinel.group("twin", "127.0.6.1:6379").replica("127.0.6.2:6379");
        sentinel.group("twins", "127.0.6.1:6379").replica("127.0.6.2:6379");
        Path agents = directory.resolve("agents");

        HactlResult result = importOnline("--apply", "--agents", agents.toString());

        assertThat(result.code()).isEqualTo(ExitCode.REJECTED);
        assertThat(agents)
                .isDirectoryContaining(path -> path.endsWith("cache"))
                .isDirectoryNotContaining(path -> !path.endsWith("cache"));
        assertThat(result.out())
                .contains("rejected: twin: 127.0.6.1:6379 belongs to the group twins as well")
                .contains("applied: group 'cache'")
                .contains("rejected: orders: group 'orders' is already adopted, with primary db-1 (127.0.1.1:3306;")
                .contains("IMPORT_REJECTED my_cache: ")
                .containsPattern("rejected: my_cache: .*must not contain '_'");
        assertThat(result.err()).contains("rejected: my_cache, orders, twin, twins (1 of 5 groups are now registered)");
    }

    @Test
    void rejectsUnsupportedDurability() {
        HactlResult lossless = importOnline("--apply", "--durability", "lossless");
        assertThat(lossless.code()).isEqualTo(ExitCode.REJECTED);
        assertThat(lossless.out())
                .contains("rejected: cache: the server acknowledges writes without waiting for replicas");

        HactlResult invalid = importOnline("--apply", "--durability", "durable");
        assertThat(invalid.code()).isEqualTo(ExitCode.USAGE);
        assertThat(invalid.err()).contains("durability: 'durable' (must be one of lossless, bounded, available)");
    }

    @Test
    void reportsImportProblems() throws IOException {
        cache.primary("flags", "master,s_down,o_down");
        cache.replica("127.0.9.4:6379", "flags", "slave,s_down,disconnected");
        cache.replica("127.0.9.5:6379", "master-link-status", "err");
        cache.replica("127.0.9.6:6379", "master-host", "127.0.9.2");
        cache.replica("redis-7.example:6379", "master-host", "127.0.9.1");
        cache.primary("notification-script", "/etc/tell.sh");
        sentinel.group("alone", "127.0.8.6:6379").primary("down-after-milliseconds", "30000");
        try (FakeSentinel other = new FakeSentinel();
                FakeSentinel third = new FakeSentinel()) {
            other.group("cache", "127.0.9.2:6379");
            cache.otherSentinels.addAll(List.of(other.address(), third.address(), new HostPort("127.0.0.1", 1)));

            String out = importOffline().out();

            assertThat(out)
                    .containsPattern("IMPORT_SERVER_UNHEALTHY 127.0.9.1:6379: .*s_down,o_down")
                    .containsPattern("IMPORT_SERVER_UNHEALTHY 127.0.9.4:6379: .*s_down,disconnected")
                    .containsPattern("IMPORT_SERVER_UNHEALTHY 127.0.9.5:6379: .*not connected to 127.0.9.1:6379")
                    .containsPattern(
                            "IMPORT_SERVER_UNHEALTHY 127.0.9.6:6379: .*127.0.9.2:6379.*\n.*REPLICAOF 127.0.9.1 6379")
                    .contains("IMPORT_ADDRESS_UNSUITABLE redis-7.example:6379: ")
                    .containsPattern("IMPORT_SENTINELS_DISAGREE " + other.address() + ": .*127.0.9.2:6379.*"
                            + sentinel.address() + ".*127.0.9.1:6379")
                    .containsPattern("IMPORT_SENTINELS_DISAGREE " + third.address() + ": .*does not monitor this group")
                    .containsPattern("IMPORT_SENTINELS_DISAGREE 127.0.0.1:1: .*connection refused")
                    .contains("notification-script /etc/tell.sh: the script is not run")
                    .contains("IMPORT_NO_CANDIDATE alone: ")
                    .contains("down-after-milliseconds 30000: timing profile wan")
                    .contains("redis-cli -h 127.0.0.1 -p 1 SENTINEL REMOVE cache");
        }
    }

    @Test
    void reportsLoopbackAddressFromRemoteSentinel() {
        SentinelMasterInfo group = new SentinelMasterInfo(
                "cache", new HostPort("127.0.0.1", 6379), List.of(), 2, 1_000, 60_000, 1, "", "", List.of(), List.of());
        assertThat(ImportedGroup.of(
                                group,
                                List.of(group),
                                new HostPort("10.0.1.21", 26_379),
                                org.haarbiter.common.api.PolicyPatch.NONE)
                        .problems())
                .anyMatch(problem -> problem.code() == ProblemCode.IMPORT_ADDRESS_UNSUITABLE
                        && problem.subject().equals("127.0.0.1:6379"));
    }

    @Test
    void jsonIsOneObject() throws IOException {
        HactlResult result = importOnline("--apply", "-o", "json");

        assertThat(result.out().lines()).hasSize(1);
        JsonNode json = new ObjectMapper().readTree(result.out());
        assertThat(json.at("/profile").asText()).isEqualTo("normal");
        assertThat(json.at("/groups/0/registration/members").size()).isEqualTo(3);
        assertThat(json.at("/groups/0/members/0/role").asText()).isEqualTo("primary");
        assertThat(json.at("/applied/0").asText()).contains("once the agents of");
        assertThat(json.at("/rejected").size()).isZero();
    }

    @Test
    void importsOnlyRequestedGroups() {
        sentinel.group("sessions", "127.0.8.1:6379").replica("127.0.8.2:6379");
        sentinel.group("carts", "127.0.7.1:6379").replica("127.0.7.2:6379");

        assertThat(importOffline("--group", "sessions,carts").out())
                .contains("Group carts", "Group sessions")
                .doesNotContain("Group cache");
        HactlResult unknown = importOffline("--group", "sesions");
        assertThat(unknown.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(unknown.err())
                .contains("--group: the Sentinel " + sentinel.address()
                        + " monitors no group 'sesions' (known: cache, carts, sessions)");
        sentinel.groups.clear();
        HactlResult none = importOffline();
        assertThat(none.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(none.err()).contains("monitors no group");
    }

    @Test
    void writesAgentSettingsWithoutOverwriting() throws IOException {
        // Two servers on one host need separate ports and directories.
        sentinel.group("sessions", "127.0.9.1:6380").replica("127.0.9.2:6380");
        Path agents = directory.resolve("agents");

        HactlResult result = importOnline("--agents", agents.toString());

        assertThat(result.code()).as(result.err()).isZero();
        try (Stream<Path> files = Files.walk(agents)) {
            assertThat(files.filter(Files::isRegularFile)
                            .map(file -> agents.relativize(file).toString()))
                    .containsExactlyInAnyOrder(
                            "cache/127.0.9.1-6379/ha-agent.yaml",
                            "cache/127.0.9.2-6379/ha-agent.yaml",
                            "cache/127.0.9.3-6379/ha-agent.yaml",
                            "sessions/127.0.9.1-6380/ha-agent.yaml",
                            "sessions/127.0.9.2-6380/ha-agent.yaml");
        }
        Path file = agents.resolve("sessions/127.0.9.2-6380/ha-agent.yaml");
        SettingsReader.file(file).read(root -> {
            assertThat(root.groupName("group")).isEqualTo("sessions");
            assertThat(root.name("member")).isEqualTo("127.0.9.2-6380");
            assertThat(root.name("site")).isEqualTo("main");
            assertThat(root.hostPort("address")).isEqualTo(new HostPort("127.0.9.2", 6380));
            assertThat(root.hostPort("agent-address")).isEqualTo(new HostPort("127.0.9.2", 7402));
            assertThat(root.hostPorts("masters", 1, 9))
                    .containsExactly(
                            new HostPort("127.0.0.1", 7200),
                            new HostPort("127.0.0.2", 7200),
                            new HostPort("127.0.0.3", 7200));
            assertThat(root.path("state-directory"))
                    .isEqualTo(Path.of("/var/lib/ha-arbiter/agent/sessions-127.0.9.2-6380"));
            assertThat(Timing.read(root.section("timing"))).isEqualTo(Timing.Profile.NORMAL.timing());
            assertThat(root.string("engine")).isEqualTo("redis");
            SettingsSection server = root.section("server");
            assertThat(server.path("credentials-file")).isAbsolute();
            return file;
        });

        String before = Files.readString(file);
        HactlResult again = importOnline("--apply", "--agents", agents.toString());
        assertThat(again.code()).isEqualTo(ExitCode.USAGE);
        assertThat(again.err()).contains("already exists (choose another directory; nothing was written)");
        assertThat(Files.readString(file)).isEqualTo(before);
        // No group was registered either.
        assertThat(hactl(Map.of("HA_MASTERS", arbiter.address()), "group", "list")
                        .out())
                .doesNotContain("cache");
    }

    @Test
    void leavesMasterAddressesEmptyWhenUnknown() throws IOException {
        Path agents = directory.resolve("agents");

        HactlResult result = importOffline("--agents", agents.toString(), "--profile", "fast", "--site", "north");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.err()).contains("'masters' is left empty in the agents' settings");
        assertThat(Files.readString(agents.resolve("cache/127.0.9.1-6379/ha-agent.yaml")))
                .contains("masters: []   # fill in")
                .contains("timing: {profile: fast}")
                .contains("site: north");
    }

    @ParameterizedTest
    @ValueSource(strings = {"sentinel", "host:port", "host:70000", ":26379", "10.0.0.1:26379:1"})
    void rejectsInvalidAddress(String address) {
        HactlResult result = hactl(Map.of(), importArgs(address));
        assertThat(result.code()).isEqualTo(ExitCode.USAGE);
        assertThat(result.err().lines()).singleElement().asString().startsWith("hactl: the Sentinel's address: ");
    }

    @Test
    void reportsUnreachableSentinel() throws IOException {
        // Bound but not listening, so that no other program can take the port.
        try (Socket reserved = new Socket()) {
            reserved.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
            HostPort closed = new HostPort("127.0.0.1", reserved.getLocalPort());
            HactlResult result = hactl(Map.of(), importArgs(closed.toString()));
            assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
            assertThat(result.err().lines())
                    .singleElement()
                    .asString()
                    .isEqualTo(
                            "hactl: cannot reach " + closed
                                    + ": connection refused (must be the address of a Redis Sentinel, whose usual port is 26379)");
        }
        HactlResult unknown = hactl(Map.of(), importArgs("no-such-host.invalid:26379"));
        assertThat(unknown.code()).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(unknown.err()).contains("cannot reach no-such-host.invalid:26379: unknown host");
    }

    @Test
    void rejectsServerThatIsNotSentinel() {
        sentinel.fixedReply = "-ERR unknown command 'SENTINEL', with args beginning with: 'MASTERS' \r\n";
        HactlResult redis = importOffline();
        assertThat(redis.code()).isEqualTo(ExitCode.USAGE);
        assertThat(redis.err())
                .contains(sentinel.address() + " is not a Redis Sentinel but a plain Redis: it returned 'ERR");

        sentinel.fixedReply = "HTTP/1.1 400 Bad Request\r\n\r\n";
        HactlResult http = importOffline();
        assertThat(http.code()).isEqualTo(ExitCode.USAGE);
        assertThat(http.err().lines())
                .singleElement()
                .asString()
                .startsWith("hactl: the server is not a Redis Sentinel at " + sentinel.address());

        sentinel.fixedReply = "";
        cache.primary("port", "none");
        HactlResult malformed = importOffline();
        assertThat(malformed.code()).isEqualTo(ExitCode.USAGE);
        assertThat(malformed.err()).contains("is not a Redis Sentinel: '127.0.9.1' and 'none' are not a valid address");
    }

    @Test
    void incompleteReplyTimesOut() {
        sentinel.fixedReply = "*1\r\n";
        HactlResult result = importOffline("--timeout", "0.3");
        assertThat(result.code()).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(result.err()).contains("cannot reach " + sentinel.address() + ": timed out");
    }

    @Test
    void authenticatesWithCredentialsFile() throws IOException {
        sentinel.password = "secret";
        HactlResult none = importOffline();
        assertThat(none.code()).isEqualTo(ExitCode.USAGE);
        assertThat(none.err())
                .contains("requires authentication, and no credentials were given")
                .contains("--credentials-file");

        Path file = directory.resolve("sentinel.yaml");
        Files.writeString(file, "user: default\npassword: wrong\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        HactlResult worldReadable = importOffline("--credentials-file", file.toString());
        assertThat(worldReadable.code()).isEqualTo(ExitCode.USAGE);
        assertThat(worldReadable.err()).contains("permissions rw-r--r--").contains("chmod 600");

        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        HactlResult wrongPassword = importOffline("--credentials-file", file.toString());
        assertThat(wrongPassword.code()).isEqualTo(ExitCode.USAGE);
        assertThat(wrongPassword.err())
                .contains("rejected the login of default: WRONGPASS")
                .doesNotContain("wrong\n");

        Files.writeString(file, "user: default\npassword: secret\n");
        assertThat(importOffline("--credentials-file", file.toString()).code()).isZero();
    }

    @ParameterizedTest
    @CsvSource({
        "100, FAST",
        "500, FAST",
        "800, FAST",
        "1000, NORMAL",
        "1500, NORMAL",
        "2900, NORMAL",
        "3000, WAN",
        "5000, WAN",
        "30000, WAN"
    })
    void selectsProfileWithNearestHeartbeatTimeout(long downAfterMillis, Timing.Profile profile) {
        assertThat(ImportedGroup.nearestProfile(downAfterMillis)).isEqualTo(profile);
    }
}
