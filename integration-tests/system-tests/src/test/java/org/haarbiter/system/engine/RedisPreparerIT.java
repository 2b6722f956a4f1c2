package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.common.model.ServerChange.Purpose.ADOPTION;
import static org.haarbiter.common.model.ServerChange.Purpose.RELEASE;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.redis.RedisAdminSession;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.redis.SentinelAccess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.exceptions.JedisException;

/** Prepares and restores real Redis servers and Sentinels. {@code ProtectRunningRedisGroupIT} covers the commands. */
@Tag("engines")
class RedisPreparerIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String GROUP = "my_cache";
    private static final Credentials ROOT = new Credentials(TestAccount.ROOT.user(), TestAccount.ROOT.password());
    private static final Credentials SENTINEL_LOGIN = new Credentials("default", "sentinel-secret");

    @TempDir
    Path workDir;

    private final List<AutoCloseable> resources = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        Collections.reverse(resources);
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    private static HostPort address(int number) {
        return new HostPort("127.0.62." + number, 21_790);
    }

    private RedisServer startPrimary() throws IOException {
        RedisServer server = new RedisServer(ServerSpec.of("cache", address(1), 1, workDir));
        resources.add(server);
        server.start();
        server.awaitReady(TIMEOUT);
        server.enableWritesManually();
        server.changeSetting("replicaof 127.0.0.1 1", "");
        server.addSetting("include " + Files.createFile(included()));
        return server;
    }

    @Test
    void adminSessionSurvivesTheDisconnectOfAFailover() throws Exception {
        RedisServer server = startPrimary();
        try (RedisAdminSession session = new RedisAdminSession(
                        address(1), Files.createFile(workDir.resolve("empty.conf")), Files::readAllLines);
                Jedis root = server.connect(TestAccount.ROOT)) {
            session.login(ROOT);
            root.sendCommand(Protocol.Command.CLIENT, "KILL", "TYPE", "normal");

            session.dropAccount(TestAccount.AGENT.user());
            assertThat(root.aclUsers()).doesNotContain(TestAccount.AGENT.user());
        }
    }

    private Path included() {
        return workDir.resolve("arbiter.conf");
    }

    /** Each engine uses the same state directory, like an agent that has restarted. */
    private Engine engine(SentinelAccess access, @Nullable String configureCommand) {
        return engine(access, configureCommand, ReplicationAccount.of(new Credentials("other", "other-secret")));
    }

    private Engine engine(SentinelAccess access, @Nullable String configureCommand, ReplicationAccount account) {
        Engine engine = new RedisEngine(new RedisSettings(
                address(1),
                null,
                null,
                new Credentials(TestAccount.AGENT.user(), TestAccount.AGENT.password()),
                "agent.yaml",
                account,
                Map.of(),
                null,
                new ServerTimeouts(10_000, 10_000, 10_000, 100),
                workDir,
                false,
                new ServerCommands(null, null, configureCommand),
                access));
        resources.add(engine);
        Polling.await("the server runs", TIMEOUT)
                .until(() -> engine.observe(TIMEOUT).state() == ServerState.RUNNING);
        return engine;
    }

    private ServerPreparer preparer(SentinelAccess access) {
        return Objects.requireNonNull(engine(access, "cat >" + included()).preparer());
    }

    private static Map<String, String> settings(RedisServer server) {
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            return new TreeMap<>(root.configGet("*"));
        }
    }

    private static void apply(ServerPreparer preparer, ServerChange.Purpose purpose) throws EngineException {
        preparer.applyOnline(purpose, 2, TIMEOUT);
        preparer.configure(purpose, TIMEOUT);
        assertThat(preparer.plan(purpose, TIMEOUT)).isEmpty();
    }

    @Test
    void releaseRestoresEverySetting() throws Exception {
        RedisServer server = startPrimary();
        Map<String, String> unsafe = Map.of(
                "replica-read-only",
                "no",
                "replica-serve-stale-data",
                "no",
                "replica-ignore-maxmemory",
                "no",
                "replica-ignore-disk-write-errors",
                "yes",
                "repl-backlog-ttl",
                "60",
                "repl-backlog-size",
                "1mb",
                "repl-diskless-sync-delay",
                "7",
                "repl-ping-replica-period",
                "3",
                "min-replicas-max-lag",
                "0",
                "min-replicas-to-write",
                "5");
        unsafe.forEach(server::configSet);
        Map<String, String> original = settings(server);

        assertThatThrownBy(() -> Objects.requireNonNull(
                                engine(SentinelAccess.DEFAULT, null).preparer())
                        .plan(ADOPTION, TIMEOUT))
                .hasMessageContainingAll("configure-command", "replicaof 127.0.0.1 1");
        ServerPreparer preparer = preparer(SentinelAccess.DEFAULT);
        assertThat(preparer.plan(ADOPTION, TIMEOUT))
                .extracting(ServerChange::setting)
                .containsAll(unsafe.keySet())
                .endsWith("replicaof");
        assertThat(settings(server)).isEqualTo(original);

        apply(preparer, ADOPTION);
        assertThat(Files.readAllLines(included()))
                .contains("replicaof 127.0.0.1 1", "repl-backlog-ttl 0", "repl-diskless-sync-delay 0");
        assertThat(server.configGet("repl-diskless-sync-delay")).isEqualTo("0");
        try (Jedis client = server.connect(TestAccount.APPLICATION)) {
            assertThat(client.set("key", "value")).isEqualTo("OK");
        }

        apply(preparer(SentinelAccess.DEFAULT), RELEASE);
        assertThat(settings(server)).isEqualTo(original);
        assertThat(included()).isEmptyFile();
    }

    @Test
    void replicaOfPortZeroIsReleased() throws Exception {
        RedisServer server = startPrimary();
        Engine engine = engine(SentinelAccess.DEFAULT, null);
        engine.drain(TIMEOUT);
        engine.follow(new FollowRequest(address(2), true), TIMEOUT);
        try (Jedis operator = server.connect(TestAccount.ROOT)) {
            operator.replicaof(address(2).host(), 0);
        }

        apply(preparer(SentinelAccess.DEFAULT), RELEASE);
        assertThat(server.configGet("replicaof")).isEqualTo(address(2).host() + " 0");
    }

    @Test
    void releaseAfterAutomaticAdoptionKeepsNewRole() throws Exception {
        RedisServer server = startPrimary();
        server.configSet("min-replicas-to-write", "2");
        Map<String, String> expected = settings(server);
        Engine engine = engine(SentinelAccess.DEFAULT, null);
        engine.drain(TIMEOUT);
        engine.follow(new FollowRequest(address(2), true), TIMEOUT);
        server.configSet("repl-backlog-ttl", "77");

        ServerPreparer preparer = preparer(SentinelAccess.DEFAULT);
        assertThat(preparer.plan(RELEASE, TIMEOUT).toString())
                .contains("masterauth")
                .doesNotContain("other-secret");
        apply(preparer, RELEASE);
        String source = address(2).host() + " " + address(2).port();
        expected.putAll(Map.of("replicaof", source, "slaveof", source, "repl-backlog-ttl", "77"));
        assertThat(settings(server)).isEqualTo(expected);
        assertThat(included()).hasContent("replicaof " + source);
    }

    @Test
    void releaseWaitsUntilTheReplicaHasAWorkingAccountOfItsOwn() throws Exception {
        RedisServer server = startPrimary();
        RedisServer source = new RedisServer(ServerSpec.of("source", address(2), 2, workDir));
        resources.add(source);
        source.start();
        source.awaitReady(TIMEOUT);
        server.configSet("masteruser", "");
        server.configSet("masterauth", "");
        ReplicationAccount account = ReplicationAccount.managed("ha_repl", new TlsDirectory(workDir));
        account.store(1, "first");
        Engine engine = engine(SentinelAccess.DEFAULT, null, account);
        engine.follow(new FollowRequest(address(2), true), TIMEOUT);
        ServerPreparer preparer = Objects.requireNonNull(engine.preparer());

        assertThatThrownBy(() -> preparer.plan(RELEASE, TIMEOUT)).hasMessageContaining("CONFIG SET masteruser");

        server.configSet("masteruser", TestAccount.REPLICATION.user());
        server.configSet("masterauth", TestAccount.REPLICATION.password());
        apply(preparer, RELEASE);
        assertThat(settings(server))
                .containsEntry("masteruser", TestAccount.REPLICATION.user())
                .containsEntry("masterauth", TestAccount.REPLICATION.password());
    }

    private SentinelProcess startSentinel(int number) throws IOException {
        SentinelProcess sentinel = new SentinelProcess(
                "sentinel-" + number,
                address(10 + number),
                Host.local(),
                workDir,
                List.of(new SentinelProcess.MonitoredGroup(
                        GROUP, address(1), 2, 20_000 + number, 70_000, 3, TestAccount.ROOT)),
                List.of(
                        "requirepass " + SENTINEL_LOGIN.password(),
                        "sentinel notification-script " + GROUP + " /bin/true",
                        "sentinel deny-scripts-reconfig " + (number == 1 ? "no" : "yes")));
        resources.add(sentinel);
        sentinel.start();
        return sentinel;
    }

    private static Map<String, String> monitored(SentinelProcess sentinel) {
        try (Jedis client = sentinel.connect()) {
            client.auth(SENTINEL_LOGIN.password());
            return client.sentinelMasters().stream().findFirst().orElse(Map.of());
        }
    }

    /** Sentinels find each other only if they can log in to the server. */
    private static void awaitMonitoring(SentinelProcess... sentinels) {
        for (SentinelProcess sentinel : sentinels) {
            Polling.await(sentinel + " monitors the group", TIMEOUT)
                    .ignoreExceptionsInstanceOf(JedisException.class)
                    .untilAsserted(() -> assertThat(monitored(sentinel))
                            .containsEntry("flags", "master")
                            .containsEntry("num-other-sentinels", "1")
                            .doesNotContainEntry("runid", ""));
        }
    }

    @Test
    void handsGroupOverOnlyWithEverySentinel() throws Exception {
        startPrimary();
        SentinelProcess first = startSentinel(1);
        SentinelProcess second = startSentinel(2);
        awaitMonitoring(first, second);
        assertThatThrownBy(() -> preparer(SentinelAccess.DEFAULT).plan(ADOPTION, TIMEOUT))
                .hasMessageContaining("server.sentinel-monitor-credentials-file");
        assertThatThrownBy(() -> preparer(new SentinelAccess(null, ROOT, true)).plan(ADOPTION, TIMEOUT))
                .hasMessageContaining("server.sentinel-credentials-file");

        SentinelAccess access = new SentinelAccess(SENTINEL_LOGIN, ROOT, true);
        ServerPreparer preparer = preparer(access);
        second.kill9();
        assertThatThrownBy(() -> preparer.plan(ADOPTION, TIMEOUT)).hasMessageContaining("Sentinel");
        assertThatThrownBy(() -> preparer.applyOnline(ADOPTION, 2, TIMEOUT))
                .hasMessageContaining("Cannot reach the Sentinel at " + second.address());
        second.start();
        awaitMonitoring(first, second);
        assertThat(preparer.plan(ADOPTION, TIMEOUT).toString())
                .contains(first.address() + ", " + second.address(), "/bin/true");

        preparer.applyOnline(ADOPTION, 1, TIMEOUT);
        second.freeze();
        assertThatThrownBy(() -> preparer.applyOnline(ADOPTION, 2, TIMEOUT)).hasMessageContaining("Cannot reach");
        second.thaw();
        awaitMonitoring(first, second);
        apply(preparer(access), ADOPTION);
        assertThat(List.of(monitored(first), monitored(second))).containsOnly(Map.of());

        second.freeze();
        assertThatThrownBy(() -> preparer.plan(RELEASE, TIMEOUT)).hasMessageContaining("restore-sentinels");
        assertThat(preparer(new SentinelAccess(null, null, false)).plan(RELEASE, TIMEOUT))
                .extracting(ServerChange::setting)
                .containsExactly("replicaof");
        second.thaw();
        apply(preparer(access), RELEASE);
        awaitMonitoring(first, second);
        assertThat(monitored(first))
                .containsAllEntriesOf(Map.of(
                        "name",
                        GROUP,
                        "quorum",
                        "2",
                        "down-after-milliseconds",
                        "20001",
                        "failover-timeout",
                        "70000",
                        "parallel-syncs",
                        "3",
                        "notification-script",
                        "/bin/true"));
        assertThat(monitored(second)).containsEntry("down-after-milliseconds", "20002");
    }
}
