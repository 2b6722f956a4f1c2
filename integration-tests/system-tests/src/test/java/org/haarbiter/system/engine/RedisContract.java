package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.SocketAddressResolver;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.redis.SentinelAccess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.ConnectionFactory;
import redis.clients.jedis.ConnectionPool;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.DefaultJedisSocketFactory;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.JedisSocketFactory;
import redis.clients.jedis.Transaction;
import redis.clients.jedis.args.ClientType;
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.ClientKillParams;
import redis.clients.jedis.params.SetParams;

/**
 * The engine contract for Redis and Valkey, and the behaviour that differs between their versions: scripts, partial and
 * full resync, the format of ACL rules, built-in modules and the append-only file.
 */
abstract class RedisContract extends EngineContract<RedisServer> {
    /** For steps that can fail once on a loaded machine. */
    private static final int MAX_ATTEMPTS = 5;

    private static final String ROWS = "writes";
    private static final String UNKNOWN_HISTORY = "00000000000000000000000000000000000000ab";

    @Override
    ReplicatedGroup<RedisServer> startGroup(Path directory, List<HostPort> addresses) throws IOException {
        return ReplicatedGroup.redis(directory, addresses, program());
    }

    /** The server binary under test. */
    abstract ServerBinaries.Program program();

    @Override
    Engine newEngine(RedisServer server, String password) {
        return engine(server, password, server.socket());
    }

    final Engine engine(RedisServer server, String password, @Nullable Path socket) {
        return new RedisEngine(settings(server, server.address(), password, socket, null));
    }

    final RedisSettings settings(
            RedisServer server, HostPort address, String password, @Nullable Path socket, @Nullable TlsSettings tls) {
        return new RedisSettings(
                address,
                socket,
                server.dataDir(),
                new Credentials(TestAccount.AGENT.user(), password),
                "/etc/ha-arbiter/agent.yaml",
                null,
                Map.of(),
                tls,
                new ServerTimeouts(HUNG_MILLIS, 5_000, 2_000, 100),
                workDir.resolve("agent-of-" + server.name()),
                tls != null,
                ServerCommands.NONE,
                SentinelAccess.DEFAULT);
    }

    @Test
    void killBehindProxyHitsOnlyServer() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        Path proxySocket = workDir.resolve("front");
        try (SocketProxy proxy = new SocketProxy(proxySocket, server.socket());
                EngineNode<RedisServer> node =
                        newNode(server, engine(server, TestAccount.AGENT.password(), proxySocket))) {
            assertThat(node.awaitState(ServerState.RUNNING).instance()).contains("/" + server.pid() + "/");
            node.engine.kill();
            server.awaitExit(EngineNode.TIMEOUT);
            assertThat(proxy.isAlive()).isTrue();
        }
    }

    @Override
    ClientFactory<RedisServer> clientFactory() {
        return new JedisClientFactory();
    }

    /** A Jedis pool keeps a connection on which every write is rejected with READONLY. */
    @Test
    void poolLeavesOldPrimaryAfterDnsChange() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> oldPrimary = nodes.get(0);
        EngineNode<RedisServer> newPrimary = nodes.get(1);
        oldPrimary.engine.drain(EngineNode.TIMEOUT);
        newPrimary.engine.promote(
                new PromoteRequest(2, oldPrimary.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
        oldPrimary.engine.follow(new FollowRequest(newPrimary.server.address(), true), EngineNode.TIMEOUT);
        AtomicReference<HostPort> cachedAddress = new AtomicReference<>(oldPrimary.server.address());
        JedisClientConfig clientConfig = DefaultJedisClientConfig.builder()
                .user(TestAccount.APPLICATION.user())
                .password(TestAccount.APPLICATION.password())
                .build();
        JedisSocketFactory socketFactory = () -> new DefaultJedisSocketFactory(new HostAndPort(
                        Objects.requireNonNull(cachedAddress.get()).host(),
                        Objects.requireNonNull(cachedAddress.get()).port()))
                .createSocket();
        try (ConnectionPool pool = new ConnectionPool(new ConnectionFactory(socketFactory, clientConfig))) {
            assertThatThrownBy(() -> writeThrough(pool)).hasMessageContaining("READONLY");
            cachedAddress.set(newPrimary.server.address());
            assertThatThrownBy(() -> writeThrough(pool)).hasMessageContaining("READONLY");
            assertThat(oldPrimary.engine.disconnectClients(EngineNode.TIMEOUT)).isEqualTo(1);
            assertThatThrownBy(() -> writeThrough(pool)).isInstanceOf(JedisConnectionException.class);
            assertThat(writeThrough(pool)).isEqualTo(1);
        }
        awaitRow(oldPrimary, 1);
    }

    /** Lettuce reconnects automatically, but only after a disconnect, and then to the cached address. */
    @Test
    void lettuceLeavesOldPrimaryAfterDnsChange() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> oldPrimary = nodes.get(0);
        EngineNode<RedisServer> newPrimary = nodes.get(1);
        AtomicReference<HostPort> cachedAddress = new AtomicReference<>(oldPrimary.server.address());
        ClientResources clientResources = ClientResources.builder()
                .socketAddressResolver(new SocketAddressResolver() {
                    @Override
                    public SocketAddress resolve(RedisURI name) {
                        return new InetSocketAddress(
                                Objects.requireNonNull(cachedAddress.get()).host(), name.getPort());
                    }
                })
                .build();
        resources.add(() -> clientResources.shutdown(0, 1, TimeUnit.SECONDS).await());
        RedisURI writeName = RedisURI.Builder.redis(
                        "cache-rw.test",
                        Objects.requireNonNull(cachedAddress.get()).port())
                .withAuthentication(TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password())
                .build();
        try (RedisClient client = RedisClient.create(clientResources, writeName)) {
            RedisCommands<String, String> commands = client.connect().sync();
            assertThat(commands.sadd(ROWS, "1")).isEqualTo(1);
            oldPrimary.engine.drain(EngineNode.TIMEOUT);
            awaitRow(newPrimary, 1);
            newPrimary.engine.promote(
                    new PromoteRequest(2, oldPrimary.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
            oldPrimary.engine.follow(new FollowRequest(newPrimary.server.address(), true), EngineNode.TIMEOUT);
            oldPrimary.await(
                    "a reconnect to the cached address", obs -> write(commands).contains("READONLY"));
            cachedAddress.set(newPrimary.server.address());
            assertThat(write(commands)).contains("READONLY");

            assertThat(oldPrimary.engine.disconnectClients(EngineNode.TIMEOUT)).isEqualTo(1);
            oldPrimary.await(
                    "a write on the new primary", obs -> write(commands).isEmpty());
        }
        awaitRow(oldPrimary, 2);
    }

    /** Writes row 2, and returns the error; empty if there is none. */
    private static String write(RedisCommands<String, String> commands) {
        try {
            commands.sadd(ROWS, "2");
            return "";
        } catch (RedisException e) {
            return e.toString();
        }
    }

    private static long writeThrough(ConnectionPool pool) {
        try (Jedis jedis = new Jedis(pool.getResource())) {
            return jedis.sadd(ROWS, "1");
        }
    }

    private static final class JedisClientFactory implements ClientFactory<RedisServer> {
        @Override
        public Client connect(RedisServer server) throws ClientException {
            try {
                return new JedisClient(server.connect(TestAccount.APPLICATION));
            } catch (JedisException e) {
                throw new ClientException(e);
            }
        }

        @Override
        public Set<Long> rows(RedisServer server) {
            try (Jedis root = server.connect(TestAccount.ROOT)) {
                return root.smembers(ROWS).stream().map(Long::valueOf).collect(Collectors.toSet());
            }
        }
    }

    /**
     * Uses WAIT to count a write as acknowledged only once a replica has it. Without WAIT, Redis acknowledges writes
     * that it may lose.
     */
    private record JedisClient(Jedis jedis) implements ClientFactory.Client {
        @Override
        public void write(long id, boolean waitForReplica) throws ClientException {
            try {
                jedis.sadd(ROWS, Long.toString(id));
                if (waitForReplica && jedis.waitReplicas(1, 0) < 1) {
                    throw new ClientException(new IOException("no replica has " + id));
                }
            } catch (JedisException e) {
                throw new ClientException(e);
            }
        }

        @Override
        public void close() throws ClientException {
            try {
                jedis.close();
            } catch (JedisException e) {
                throw new ClientException(e);
            }
        }
    }

    @Override
    void changeReplicationPassword(RedisServer server) {
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(TestAccount.REPLICATION.user(), "resetpass", ">another");
        }
    }

    @Override
    int requiredAcks() {
        return 0;
    }

    @Override
    String unreachablePosition() {
        return UNKNOWN_HISTORY + ":5";
    }

    /** Runs a three-second script, during which the server responds to no client. */
    @Override
    AutoCloseable blockDrain(RedisServer server) throws Exception {
        return runBusyScript(server, 3_000, false);
    }

    static AutoCloseable runBusyScript(RedisServer server, int millis, boolean writes) throws InterruptedException {
        String text = (writes ? "redis.call('SADD', 'writes', '424242') " : "")
                + "local began = redis.call('TIME') "
                + "local function passed() local now = redis.call('TIME') "
                + "return (now[1] - began[1]) * 1000 + (now[2] - began[2]) / 1000 end "
                + "while passed() < " + millis + " do end return 1";
        Thread thread = new Thread(
                () -> {
                    try (Jedis application = server.connect(TestAccount.APPLICATION, 60_000)) {
                        application.eval(text);
                    } catch (JedisException e) {
                        // The caller checks whether the script was killed.
                        assertThat(e).isNotNull();
                    }
                },
                "script");
        thread.start();
        // The script is running once other clients time out or get BUSY. A single timeout can also be caused by a busy
        // machine.
        long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
        int misses = 0;
        while (misses < 2) {
            assertThat(System.nanoTime()).isLessThan(deadline);
            try (Jedis root = server.connect(TestAccount.ROOT, 500)) {
                root.ping();
                misses = 0;
            } catch (JedisException e) {
                misses++;
            }
        }
        return () -> thread.join(EngineNode.TIMEOUT.toMillis());
    }

    @Override
    String grantStatementPrefix() {
        return "ACL SETUSER";
    }

    @Override
    void applyUnsafeSetting(RedisServer server) {
        server.configSet("min-replicas-max-lag", "0");
    }

    @Override
    String unsafeSettingMessage() {
        return "min-replicas-max-lag is 0 (must be at least 1)";
    }

    @Override
    void limitConnections(RedisServer server, int limit) {
        server.configSet("maxclients", Integer.toString(limit));
    }

    @Override
    String connectionsSetting() {
        return "maxclients";
    }

    @Override
    void betweenErrantWrites(RedisServer server) {}

    /** A server can start from the exported snapshot. */
    @Override
    void verifyExport(ErrantTransactions errant) throws Exception {
        assertThat(errant.transactions()).isPositive();
        assertThat(errant.positions()).contains(":");
        String note = Files.readString(errant.file()
                .resolveSibling(errant.file().getFileName().toString().replace(".rdb", ".txt")));
        assertThat(note).contains("1 keys", errant.positions());
        RedisServer reader = new RedisServer(
                ServerSpec.of("reader", new HostPort(addressPrefix() + 8, 24_316), 8, workDir), program());
        try (reader) {
            Files.createDirectories(reader.dataDir());
            reader.startFrom(errant.file());
            reader.awaitReady(EngineNode.TIMEOUT);
            assertThat(clientFactory().rows(reader)).contains(5L, 101L, 107L).doesNotContain(200L);
        }
    }

    @Override
    void breakExport(RedisServer server) throws IOException {
        Files.delete(server.dataDir().resolve("dump.rdb"));
        Files.createDirectory(server.dataDir().resolve("dump.rdb"));
        Files.createFile(server.dataDir().resolve("dump.rdb").resolve("in-the-way"));
    }

    @Override
    String exportFailurePattern() {
        return "could not write its snapshot";
    }

    @Override
    boolean rebuildDropsDataFirst() {
        return false;
    }

    @Override
    void slowDownRebuild(EngineNode<RedisServer> recipient, EngineNode<RedisServer> donor) {
        donor.server.configSet("rdb-key-save-delay", "50000");
    }

    @Override
    void fill(RedisServer server) {
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            String large = "x".repeat(400_000);
            for (int i = 0; i < 160; i++) {
                root.set("large-" + i, i + large);
            }
            // Keep the snapshot as large as the data, and persist it so that it survives a restart of the donor.
            root.configSet("rdbcompression", "no");
            root.save();
        }
    }

    @Test
    void fenceKillsServerBusyWithWritingScript() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        node.server.configSet("busy-reply-threshold", "50");
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        assertThat(node.probe().writable()).isTrue();
        try (AutoCloseable script = runBusyScript(node.server, 30_000, true)) {
            assertThat(script).isNotNull();
            Observation busy = node.awaitState(ServerState.BLOCKED);
            assertThat(busy.detail()).contains("busy with a script");
            assertThat(busy.writable()).isTrue();
            long start = System.nanoTime();
            node.engine.fence(EngineNode.TIMEOUT);
            printDuration("fence of a server that is busy with a script that has written", start, System.nanoTime());
        }
        assertThat(node.exits.poll(10, TimeUnit.SECONDS)).isNotNull();
        assertThat(node.probe().state()).isEqualTo(ServerState.DEAD);
    }

    @Test
    void fenceAbortsReadOnlyScript() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        // A server that does not comply within about 50 ms is killed by design. Under test load that can hit a healthy
        // server, so retry.
        for (int attemptsLeft = MAX_ATTEMPTS - 1;
                !survivesFenceDuringScript(node) && attemptsLeft > 0;
                attemptsLeft--) {
            node.server.restart();
            node.awaitState(ServerState.RUNNING);
            node.exits.clear();
        }
        assertThat(node.awaitState(ServerState.RUNNING).writable()).isFalse();
        assertThat(node.exits).isEmpty();
    }

    /** Whether the server survives being fenced while it runs a script. */
    private boolean survivesFenceDuringScript(EngineNode<RedisServer> node) throws Exception {
        node.server.configSet("busy-reply-threshold", "50");
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        try (AutoCloseable script = runBusyScript(node.server, 30_000, false)) {
            assertThat(script).isNotNull();
            node.awaitState(ServerState.BLOCKED);
            long start = System.nanoTime();
            node.engine.fence(EngineNode.TIMEOUT);
            printDuration("fence of a server that is busy with a script", start, System.nanoTime());
        }
        return node.await(
                                "running or killed",
                                obs -> obs.state() == ServerState.RUNNING || obs.state() == ServerState.DEAD)
                        .state()
                == ServerState.RUNNING;
    }

    @Test
    void replicasKeepDataWhenPrimaryRestartsEmpty() throws Exception {
        startLosslessGroup(3);
        EngineNode<RedisServer> primary = nodes.get(0);
        for (int id = 1; id <= 50; id++) {
            primary.write(id);
        }
        for (EngineNode<RedisServer> replica : nodes.subList(1, 3)) {
            awaitRow(replica, 50);
        }
        Observation before = primary.probe();
        primary.server.restart();
        primary.await("another instance", obs -> !obs.instance().equals(before.instance()));
        Observation empty = primary.awaitState(ServerState.RUNNING);
        assertThat(empty.writable()).isFalse();
        assertThat(empty.received()).isEmpty();
        // Each replica has tried to reconnect and was rejected.
        for (EngineNode<RedisServer> replica : nodes.subList(1, 3)) {
            Polling.await(replica.server + " logs NOMASTERLINK", EngineNode.TIMEOUT)
                    .pollInterval(Duration.ofMillis(5))
                    .until(() -> Files.readString(replica.server.errorLog()).contains("NOMASTERLINK"));
            assertThat(replica.rows()).hasSize(50);
            assertThat(replica.probe().received()).isNotEmpty();
        }
    }

    @Test
    void repointedReplicasNeedNoFullResync() throws Exception {
        startLosslessGroup(3);
        EngineNode<RedisServer> oldPrimary = nodes.get(0);
        EngineNode<RedisServer> winner = nodes.get(1);
        EngineNode<RedisServer> loser = nodes.get(2);
        oldPrimary.write(1);
        awaitRow(winner, 1);
        awaitRow(loser, 1);
        Observation drained = Objects.requireNonNull(oldPrimary.engine.drain(EngineNode.TIMEOUT));
        String target = drained.received();
        long start = System.nanoTime();
        winner.engine.promote(new PromoteRequest(2, target, 0), () -> true, EngineNode.TIMEOUT);
        printDuration("promote in a switchover", start, System.nanoTime());
        loser.engine.follow(new FollowRequest(winner.server.address(), true), EngineNode.TIMEOUT);
        oldPrimary.engine.follow(new FollowRequest(winner.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(loser, winner);
        awaitReplicating(oldPrimary, winner);
        winner.write(2);
        awaitRow(loser, 2);
        awaitRow(oldPrimary, 2);
        try (Jedis root = winner.server.connect(TestAccount.ROOT)) {
            String stats = root.info("stats");
            assertThat(stats).contains("sync_full:0", "sync_partial_ok:2");
        }
        assertThat(position(oldPrimary, winner.probe().received()).covers(position(oldPrimary, target)))
                .isTrue();
    }

    @Test
    void drainedPrimaryKeepsOffsetUntilPromoted() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        String settings = settings(primary);
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            // Keys that expire during the drain must not advance the offset either.
            root.set("short-lived", "x", SetParams.setParams().px(1_000));
        }
        try (ConcurrentWriters<RedisServer> writers = new ConcurrentWriters<>(primary, 8, 1).awaitAcknowledged(200)) {
            long start = System.nanoTime();
            Observation drained = Objects.requireNonNull(primary.engine.drain(EngineNode.TIMEOUT));
            printDuration("drain under load", start, System.nanoTime());
            // The primary's pings must not advance its offset beyond what the replica can receive.
            long pollStart = System.nanoTime();
            while (millisSince(pollStart) < 1_500) {
                assertThat(primary.probe().received()).isEqualTo(drained.received());
                LockSupport.parkNanos(20_000_000);
            }
            assertThat(nodes.get(1).probe().received()).isEqualTo(drained.received());
            assertThatThrownBy(() -> primary.write(1_000_000))
                    .isInstanceOf(ClientException.class)
                    .hasMessageContaining("NOREPLICAS");
            writers.awaitStopped();
            assertThat(rows(nodes.get(1))).containsAll(writers.acknowledged.keySet());
            primary.engine.promote(new PromoteRequest(2, drained.received(), 0), () -> true, EngineNode.TIMEOUT);
            primary.write(1_000_001);
        }
        assertThat(settings(primary)).isEqualTo(settings);
    }

    @Test
    void provisionalFenceKeepsRoleLinksAndHistory() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        primary.write(1);
        primary.probe();
        String settings = settings(primary);
        String history = primary.probe().received().split(":", 2)[0];
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            root.configResetStat();
        }

        primary.engine.fenceProvisionally(EngineNode.TIMEOUT, EngineNode.TIMEOUT::toNanos);

        assertThat(primary.probe().writable()).isFalse();
        assertThatThrownBy(() -> primary.write(2)).hasMessageContaining("NOREPLICAS");
        primary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.write(3);
        awaitRow(nodes.get(1), 3);
        assertThat(primary.probe().received()).startsWith(history + ":");
        assertThat(settings(primary)).isEqualTo(settings);
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            assertThat(root.info("stats")).contains("sync_full:0", "sync_partial_ok:0");
        }
    }

    /** The server stops right after the agent's check of the lease, and would run the command whenever it resumes. */
    @Test
    void latePromotionIsUndoneWithoutKill() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        BooleanSupplier freezingCheck = () -> {
            node.server.freeze();
            return true;
        };
        assertThatThrownBy(
                        () -> node.engine.promote(new PromoteRequest(1, "", 0), freezingCheck, Duration.ofSeconds(2)))
                .hasMessageContaining("timed out");
        node.server.thaw();

        try (Jedis root = node.server.connect(TestAccount.ROOT)) {
            Polling.await("the late promotion", EngineNode.TIMEOUT)
                    .until(() -> root.info("replication").contains("role:master"));
        }
        assertThat(node.probe().writable()).isFalse();
        assertThat(node.exits).isEmpty();
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        node.write(1);
    }

    private static String settings(EngineNode<RedisServer> node) {
        try (Jedis root = node.server.connect(TestAccount.ROOT)) {
            return root.configGet("min-replicas-*") + " " + root.configGet("repl-ping-replica-period");
        }
    }

    /** After a promotion, a replica with different accounts would reject the primary's clients. */
    @Test
    void reportsAccountAndConfigurationDrift() throws Exception {
        startNodes(2);
        RedisServer server = nodes.get(1).server;
        ConfigSnapshot primary = awaitConfig(nodes.get(0));
        assertThat(primary.accounts()).containsOnlyKeys(TestAccount.ROOT.user(), TestAccount.APPLICATION.user());
        assertThat(awaitConfig(nodes.get(1)).differences(primary, "one")).isEmpty();

        nodes.remove(1).close();
        String user = TestAccount.APPLICATION.user();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(user, ">another-password");
            root.aclDelUser(TestAccount.REPLICATION.user());
            root.configSet("notify-keyspace-events", "KEA");
        }
        EngineNode<RedisServer> changed = newNode(server, TestAccount.AGENT.password());
        nodes.add(changed);
        assertThat(awaitConfig(changed).differences(primary, "one"))
                .satisfiesExactly(
                        accounts -> assertThat(accounts)
                                .returns(ProblemCode.ACCOUNT_DRIFT, Problem::code)
                                .asString()
                                .contains(user, "ACL SETUSER"),
                        setting -> assertThat(setting)
                                .returns(ProblemCode.CONFIGURATION_DRIFT, Problem::code)
                                .returns(Severity.INFO, Problem::severity)
                                .asString()
                                .contains("AKE", "CONFIG SET notify-keyspace-events ''"));

        // An agent without the ACL permission cannot read accounts, and reports no other problem.
        nodes.remove(1).close();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(TestAccount.AGENT.user(), "-acl|list");
        }
        EngineNode<RedisServer> unprivileged = newNode(server, TestAccount.AGENT.password());
        nodes.add(unprivileged);
        assertThat(awaitConfig(unprivileged).differences(primary, "one")).hasSize(1);
        assertThat(unprivileged.probe().problems())
                .anyMatch(problem -> problem.severity() == Severity.INFO
                        && problem.code() == ProblemCode.MISSING_PRIVILEGES
                        && problem.toString().contains("ACL SETUSER " + TestAccount.AGENT.user() + " +acl|list"));
    }

    static ConfigSnapshot awaitConfig(EngineNode<RedisServer> node) throws Exception {
        return node.await(
                        "a configuration snapshot",
                        obs -> !obs.checks().config().settings().isEmpty())
                .checks()
                .config();
    }

    /** Replicated transactions are logged like local ones, and Redis replays them as the default user. */
    @Test
    void transactionsSurviveRestart() throws Exception {
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            specs.add(ServerSpec.of("logging-" + i, new HostPort(addressPrefix() + i, 24_316), i, workDir)
                    .withSettings(List.of("appendonly yes", "appendfsync always")));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(specs, spec -> new RedisServer(spec, program()));
        resources.add(group);
        for (RedisServer server : group.servers()) {
            nodes.add(newNode(server, TestAccount.AGENT.password()));
        }
        nodes.forEach(node -> node.awaitState(ServerState.RUNNING));
        nodes.get(0).engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        Observation intact = writeAndRestartReplica(1);
        assertThat(nodes.get(1).rows()).contains(1L, 2L);
        assertThat(intact.data().lostMillis()).isZero();
        assertThat(intact.problems()).isEmpty();

        nodes.get(1).server.changeSetting(RedisServer.DEFAULT_USER_ACL, "user default off");
        Observation after = writeAndRestartReplica(3);
        boolean kept = nodes.get(1).rows().containsAll(Set.of(3L, 4L));
        assertThat(after.data().lostMillis()).isEqualTo(kept ? 0 : -1);
        Observation checked = nodes.get(1)
                .await(
                        "a configuration snapshot",
                        obs -> !obs.checks().config().settings().isEmpty());
        assertThat(checked.priority()).isEqualTo(kept ? Observation.DEFAULT_PRIORITY : Observation.LAST_PRIORITY);
        assertThat(checked.problems().stream()
                        .filter(problem -> problem.code() == ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS))
                .hasSize(kept ? 0 : 1)
                .allMatch(problem -> problem.remedy().contains("'" + RedisServer.DEFAULT_USER_ACL + "' into "));

        // A full resync restores any dropped rows.
        startReplication();
        awaitRow(nodes.get(1), 4);
        nodes.get(1).await("the default priority", obs -> obs.priority() == Observation.DEFAULT_PRIORITY);
    }

    /**
     * The restored file predates a rewrite and is larger than the current one, so its size does not reveal the
     * rollback.
     */
    @Test
    void detectsRestoredAppendOnlyFile() throws Exception {
        ServerSpec spec = ServerSpec.of("restored", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("appendonly yes", "appendfsync always"));
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(List.of(spec), s -> new RedisServer(s, program()));
        resources.add(group);
        RedisServer server = group.servers().get(0);
        EngineNode<RedisServer> node = newNode(server, TestAccount.AGENT.password());
        nodes.add(node);
        node.awaitState(ServerState.RUNNING);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        Path aofDir = server.dataDir().resolve("appendonlydir");
        Path backup = Files.createDirectory(workDir.resolve("backup"));
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.set("key", "old".repeat(10_000));
            try (Stream<Path> files = Files.list(aofDir)) {
                for (Path file : files.toList()) {
                    Files.copy(file, backup.resolve(file.getFileName()));
                }
            }
            root.set("key", "new");
            root.bgrewriteaof();
            node.await("the rewrite", obs -> root.info("persistence").contains("aof_rewrite_in_progress:0"));
            root.set("other", "new");
        }
        Observation before = node.probe();

        server.restart();
        Observation restarted = node.await(
                "a restart",
                obs -> !obs.instance().equals(before.instance())
                        && !obs.data().prior().position().isEmpty());
        assertThat(restarted.data().prior().position()).isEqualTo(before.received());
        assertThat(restarted.data().prior().rolledBack()).isFalse();

        server.kill9();
        server.awaitExit(EngineNode.TIMEOUT);
        Files.move(aofDir, workDir.resolve("replaced"));
        Files.move(backup, aofDir);
        server.start();
        Observation restored =
                node.await("the restore", obs -> obs.data().prior().rolledBack());
        assertThat(restored.data().prior().position()).isEqualTo(before.received());
    }

    private void startReplication() throws Exception {
        nodes.get(1).engine.follow(new FollowRequest(nodes.get(0).server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(nodes.get(1), nodes.get(0));
    }

    /**
     * Writes this row and the next in one transaction, restarts the replica from its AOF, and returns its observation.
     */
    private Observation writeAndRestartReplica(long row) throws Exception {
        EngineNode<RedisServer> replica = nodes.get(1);
        startReplication();
        try (Jedis root = replica.server.connect(TestAccount.ROOT)) {
            // The rewrite starts when the full resync ends, and a kill during the rewrite loses the new file.
            List<String> settled =
                    List.of("master_link_status:up", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0");
            Polling.await("the AOF rewrite has finished", EngineNode.TIMEOUT)
                    .pollInterval(Duration.ofMillis(5))
                    .until(() -> settled.stream().allMatch(root.info()::contains));
        }
        try (Jedis root = nodes.get(0).server.connect(TestAccount.ROOT);
                Transaction transaction = root.multi()) {
            transaction.sadd(ROWS, Long.toString(row));
            transaction.sadd(ROWS, Long.toString(row + 1));
            transaction.exec();
        }
        awaitRow(replica, row + 1);
        Observation before = replica.probe();
        replica.server.restart();
        replica.await("another instance", obs -> !obs.instance().equals(before.instance()));
        return replica.awaitState(ServerState.RUNNING);
    }

    /** After adoption, the agent would act on these: unsafe settings, a connected client, and a stuck FAILOVER. */
    @Test
    void nothingIsChangedBeforeAdoption() throws Exception {
        startLosslessGroup(2);
        RedisServer server = nodes.get(0).server;
        EngineNode<RedisServer> replica = nodes.get(1);
        nodes.get(0).write(1);
        replica.server.configSet("replica-announce-ip", "127.255.255.1");
        replica.engine.seal(EngineNode.TIMEOUT);
        startReplication();
        nodes.get(0).await("a sync replica", obs -> obs.syncReplicas() == 1);
        nodes.remove(0).close();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.configSet("replica-read-only", "no");
            root.configSet("repl-backlog-ttl", "60");
            // Without an acknowledgement of this write the FAILOVER keeps waiting.
            replica.server.freeze();
            root.configSet("repl-timeout", "600");
            root.sadd(ROWS, "2");
            assertThat(root.failover()).isEqualTo("OK");
            Map<String, Object> before = completeState(root);

            EngineNode<RedisServer> unadopted =
                    new EngineNode<>(server, newEngine(server, TestAccount.AGENT.password()), clientFactory());
            nodes.add(unadopted);
            awaitConfig(unadopted);
            assertThat(unadopted.engine.checkConnectivity(server.address(), EngineNode.TIMEOUT))
                    .isNotNull();
            // Housekeeping runs every 5 s, and would abort a FAILOVER that is older than 5 s.
            long start = System.nanoTime();
            unadopted.await("two rounds of housekeeping", obs -> millisSince(start) > 11_000);
            assertThat(completeState(root)).isEqualTo(before);

            unadopted.engine.markAdopted();
            unadopted.await(
                    "the aborted FAILOVER",
                    obs -> root.info("replication").contains("master_failover_state:no-failover"));
        } finally {
            replica.server.thaw();
        }
    }

    private static Map<String, Object> completeState(Jedis root) throws IOException {
        Map<String, String> info = root.info()
                .lines()
                .map(line -> line.split(":", 2))
                .filter(field -> field.length == 2)
                .collect(Collectors.toMap(field -> field[0], field -> field[1], (first, second) -> first));
        Map<String, Object> state = new TreeMap<>(root.configGet("*"));
        for (String name : List.of(
                "role",
                "master_failover_state",
                "master_replid",
                "rdb_saves",
                "aof_rewrites",
                "rdb_changes_since_last_save",
                "db0")) {
            state.put("INFO " + name, Objects.requireNonNull(info.get(name), name));
        }
        state.put("ACL LIST", root.aclList());
        state.put("CLIENT ID", root.clientId());
        state.put("configuration file", Files.readString(Path.of(Objects.requireNonNull(info.get("config_file")))));
        state.put("data", root.smembers(ROWS));
        return state;
    }

    @Test
    void failedCheckIsReportedAndHidesNoOther() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        server.addSetting("rename-command SCRIPT \"\"");
        server.addSetting("repl-backlog-ttl 60");
        server.restart();
        server.awaitReady(EngineNode.TIMEOUT);
        awaitProblems(server, "no command SCRIPT", "repl-backlog-ttl");
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(TestAccount.AGENT.user(), "-acl|dryrun");
        }
        awaitProblems(server, "+acl|dryrun", "repl-backlog-ttl");
        server.changeSetting("rename-command SCRIPT \"\"", "rename-command ACL \"\"");
        server.restart();
        server.awaitReady(EngineNode.TIMEOUT);
        awaitProblems(server, "no command ACL", "repl-backlog-ttl");
    }

    private void awaitProblems(RedisServer server, String first, String second) {
        try (EngineNode<RedisServer> node = newNode(server, TestAccount.AGENT.password())) {
            node.await(first + " and " + second, obs -> {
                String problems = obs.problems().toString();
                return problems.contains(first) && problems.contains(second);
            });
        }
    }

    @Test
    void reportsDiskTooFullForResync() throws Exception {
        RootPrivileges.assumeMounts("mount a small tmpfs");
        startNodes(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        primary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.server.configSet("rdbcompression", "no");
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            root.set("large", "x".repeat(8 << 20));
        }
        String directory = replica.server.dataDir().toString();
        assertThat(succeeds("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", directory))
                .isTrue();
        try {
            replica.server.restart();
            replica.server.awaitReady(EngineNode.TIMEOUT);
            replica.awaitState(ServerState.RUNNING);
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            Observation full = replica.await(
                    "a full disk",
                    obs -> obs.problems().stream().anyMatch(problem -> problem.code() == ProblemCode.DISK_FULL));
            assertThat(full.problems()).singleElement().asString().contains(directory, "full resync");
            assertThat(succeeds("mount", "-o", "remount,size=32m", directory)).isTrue();
            assertThat(replica.await("applying", Observation::applying).problems())
                    .isEmpty();
        } finally {
            assertThat(succeeds("umount", "--lazy", directory)).isTrue();
        }
    }

    @Test
    void reportsFullResyncsThatOverflowTheOutputBuffer() throws Exception {
        startNodes(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        primary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.server.configSet("repl-backlog-size", "1mb");
        // Redis 8 first buffers the writes on the replica, up to the replica's own limit.
        for (EngineNode<RedisServer> node : List.of(primary, replica)) {
            node.server.configSet("client-output-buffer-limit", "replica 4mb 0 0");
        }
        // A snapshot takes a second for each key, so the buffer overflows first.
        primary.server.configSet("rdb-key-save-delay", "1000000");
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            for (int i = 0; i < 15; i++) {
                root.set("key-" + i, "value");
            }
            primary.probe();
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            Observation looping = primary.await("a resync loop", obs -> {
                root.set("large", "x".repeat(1 << 20));
                return obs.hasProblem(ProblemCode.REDIS_RESYNC_LOOP);
            });
            assertThat(Files.readString(primary.server.errorLog())).contains("output buffer limits");
            assertThat(looping.problems().toString())
                    .contains(replica.server.address().toString(), "CONFIG SET client-output-buffer-limit \"replica ");

            root.configSet("rdb-key-save-delay", "0");
            root.clientKill(ClientKillParams.clientKillParams().type(ClientType.REPLICA));
        }
        replica.await("applying", Observation::applying);
        primary.await("no resync loop", obs -> !obs.hasProblem(ProblemCode.REDIS_RESYNC_LOOP));
    }

    /** A busy donor forks for the snapshot only after its own child process, here after 9 s, has ended. */
    @Test
    void rebuildWaitsForDonorThatRewritesItsAppendOnlyFile() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        primary.write(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        try (Jedis root = primary.server.connect(TestAccount.ROOT)) {
            root.configSet("rdb-key-save-delay", Long.toString(9_000_000 / root.dbSize()));
            root.bgrewriteaof();
            root.configSet("rdb-key-save-delay", "0");
        }

        replica.engine.rebuild(primary.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);

        assertThat(rows(replica)).containsExactly(1L);
    }

    @Test
    void rebuildLeavesFrozenDonorOnceTheLeaderNamesAnother() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        RebuildOptions replaced = new RebuildOptions(0, 0, () -> true, () -> false);
        primary.server.freeze();
        try {
            assertThatThrownBy(() -> replica.engine.rebuild(
                            primary.server.address(), replaced, (stage, done, total) -> {}, REBUILD_TIMEOUT))
                    .hasMessageContainingAll("the donor or the epoch has changed", "the data is unchanged");
        } finally {
            primary.server.thaw();
        }
    }

    /** The matching position would allow a partial resync, which would keep any differences in the data. */
    @Test
    void rebuildForcesFullResyncEvenIfPositionMatches() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        primary.write(1);
        primary.write(2);
        awaitRow(replica, 2);
        replica.server.configSet("min-replicas-to-write", "3");
        String settings = settings(replica);
        replica.server.configSet("replica-read-only", "no");
        try (Jedis root = replica.server.connect(TestAccount.ROOT)) {
            root.srem(ROWS, "1");
            root.sadd(ROWS, "77");
        }
        replica.server.configSet("replica-read-only", "yes");
        replica.engine.seal(EngineNode.TIMEOUT);
        assertThat(rows(replica)).containsExactlyInAnyOrder(2L, 77L);
        List<Observation> observations = new CopyOnWriteArrayList<>();
        try (BackgroundProber prober = new BackgroundProber(replica, observations)) {
            replica.engine.rebuild(primary.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
            assertThat(prober.thread.isAlive()).isTrue();
        }
        assertThat(rows(replica)).isEqualTo(rows(primary)).containsExactlyInAnyOrder(1L, 2L);
        assertThat(observations).noneMatch(Observation::writable);
        assertThat(settings(replica)).isEqualTo(settings);
    }
}
