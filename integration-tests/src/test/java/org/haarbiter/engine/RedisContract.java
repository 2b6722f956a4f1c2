package org.haarbiter.engine;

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
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Surplus;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.Privileges;
import org.haarbiter.lab.RedisServer;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.Servers;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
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
import redis.clients.jedis.exceptions.JedisConnectionException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.SetParams;

/**
 * The engine contract for Redis and Valkey, and the behaviour that differs between their versions: scripts, partial and full resync, the
 * format of ACL rules, built-in modules and the append-only file.
 */
abstract class RedisContract extends EngineContract<RedisServer> {
    /** Where a loaded machine may make a single one fail. */
    private static final int TRIES = 5;

    private static final String ROWS = "writes";
    private static final String UNKNOWN_HISTORY = "00000000000000000000000000000000000000ab";

    @Override
    ReplicatedGroup<RedisServer> start(Path directory, List<Endpoint> addresses) throws IOException {
        return ReplicatedGroup.redis(directory, addresses, program());
    }

    /** What the servers run. */
    abstract Servers.Program program();

    @Override
    Engine engine(RedisServer server, String password) {
        return engine(server, password, server.socket());
    }

    final Engine engine(RedisServer server, String password, @Nullable Path socket) {
        return new RedisEngine(settings(server, server.address(), password, socket, null));
    }

    final RedisSettings settings(
            RedisServer server, Endpoint address, String password, @Nullable Path socket, @Nullable TlsSettings tls) {
        return new RedisSettings(
                address,
                socket,
                server.dataDir(),
                new Credentials(Account.AGENT.user(), password),
                "/etc/ha-arbiter/agent.yaml",
                null,
                Map.of(),
                tls,
                new ServerLimits(HUNG_MILLIS, 5_000, 2_000, 2),
                work.resolve("agent-of-" + server.name()),
                tls != null);
    }

    @Test
    void behindAProxyOnlyTheServerIsKilled() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        Path front = work.resolve("front");
        try (SocketProxy proxy = new SocketProxy(front, server.socket());
                Seat<RedisServer> seat = seat(server, engine(server, Account.AGENT.password(), front))) {
            assertThat(seat.awaitState(ServerState.RUNNING).instance()).contains("/" + server.pid() + "/");
            seat.engine.kill();
            server.awaitEnd(Seat.LIMIT);
            assertThat(proxy.isAlive()).isTrue();
        }
    }

    @Override
    Clients<RedisServer> clients() {
        return new JedisClients();
    }

    /** A Jedis pool keeps a connection on which every write is rejected with READONLY. */
    @Test
    void aPoolLeavesTheFormerPrimaryOnceItsNameHasMoved() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> former = seats.get(0);
        Seat<RedisServer> next = seats.get(1);
        former.engine.drain(Seat.LIMIT);
        next.engine.promote(new Promotion(2, former.look().received(), 0), () -> true, Seat.LIMIT);
        former.engine.follow(new Following(next.server.address(), true), Seat.LIMIT);
        AtomicReference<Endpoint> cachedName = new AtomicReference<>(former.server.address());
        JedisClientConfig account = DefaultJedisClientConfig.builder()
                .user(Account.APPLICATION.user())
                .password(Account.APPLICATION.password())
                .build();
        JedisSocketFactory byName = () -> new DefaultJedisSocketFactory(new HostAndPort(
                        Objects.requireNonNull(cachedName.get()).host(),
                        Objects.requireNonNull(cachedName.get()).port()))
                .createSocket();
        try (ConnectionPool pool = new ConnectionPool(new ConnectionFactory(byName, account))) {
            assertThatThrownBy(() -> writeThrough(pool)).hasMessageContaining("READONLY");
            cachedName.set(next.server.address());
            assertThatThrownBy(() -> writeThrough(pool)).hasMessageContaining("READONLY");
            assertThat(former.engine.disconnectClients(Seat.LIMIT)).isEqualTo(1);
            assertThatThrownBy(() -> writeThrough(pool)).isInstanceOf(JedisConnectionException.class);
            assertThat(writeThrough(pool)).isEqualTo(1);
        }
        awaitRow(former, 1);
    }

    /** Lettuce reconnects automatically, but only after a disconnect, and then to the cached address. */
    @Test
    void lettuceLeavesTheFormerPrimaryOnceItsNameHasMoved() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> former = seats.get(0);
        Seat<RedisServer> next = seats.get(1);
        AtomicReference<Endpoint> cachedName = new AtomicReference<>(former.server.address());
        ClientResources resources = ClientResources.builder()
                .socketAddressResolver(new SocketAddressResolver() {
                    @Override
                    public SocketAddress resolve(RedisURI name) {
                        return new InetSocketAddress(
                                Objects.requireNonNull(cachedName.get()).host(), name.getPort());
                    }
                })
                .build();
        open.add(() -> resources.shutdown(0, 1, TimeUnit.SECONDS).await());
        RedisURI writeName = RedisURI.Builder.redis(
                        "cache-rw.test",
                        Objects.requireNonNull(cachedName.get()).port())
                .withAuthentication(Account.APPLICATION.user(), Account.APPLICATION.password())
                .build();
        try (RedisClient client = RedisClient.create(resources, writeName)) {
            RedisCommands<String, String> commands = client.connect().sync();
            assertThat(commands.sadd(ROWS, "1")).isEqualTo(1);
            former.engine.drain(Seat.LIMIT);
            awaitRow(next, 1);
            next.engine.promote(new Promotion(2, former.look().received(), 0), () -> true, Seat.LIMIT);
            former.engine.follow(new Following(next.server.address(), true), Seat.LIMIT);
            former.await(
                    "the return through the cached name",
                    seen -> write(commands).contains("READONLY"));
            cachedName.set(next.server.address());
            assertThat(write(commands)).contains("READONLY");

            assertThat(former.engine.disconnectClients(Seat.LIMIT)).isEqualTo(1);
            former.await("a write on the new primary", seen -> write(commands).isEmpty());
        }
        awaitRow(former, 2);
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

    private static final class JedisClients implements Clients<RedisServer> {
        @Override
        public Client connect(RedisServer server) throws Refused {
            try {
                return new JedisClient(server.connect(Account.APPLICATION));
            } catch (JedisException e) {
                throw new Refused(e);
            }
        }

        @Override
        public Set<Long> rows(RedisServer server) {
            try (Jedis root = server.connect(Account.ROOT)) {
                return root.smembers(ROWS).stream().map(Long::valueOf).collect(Collectors.toSet());
            }
        }
    }

    /** A write that is waited for is acknowledged once a replica has it: without WAIT Redis says yes to what it may lose. */
    private record JedisClient(Jedis jedis) implements Clients.Client {
        @Override
        public void write(long id, boolean acknowledged) throws Refused {
            try {
                jedis.sadd(ROWS, Long.toString(id));
                if (acknowledged && jedis.waitReplicas(1, 0) < 1) {
                    throw new Refused(new IOException("no replica has " + id));
                }
            } catch (JedisException e) {
                throw new Refused(e);
            }
        }

        @Override
        public void close() throws Refused {
            try {
                jedis.close();
            } catch (JedisException e) {
                throw new Refused(e);
            }
        }
    }

    @Override
    void changeReplicationPassword(RedisServer server) {
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(Account.REPLICATION.user(), "resetpass", ">another");
        }
    }

    @Override
    int acknowledgers() {
        return 0;
    }

    @Override
    String unreachable() {
        return UNKNOWN_HISTORY + ":5";
    }

    /** A script of three seconds: until it ends the server answers nobody. */
    @Override
    AutoCloseable holdUp(RedisServer server) throws Exception {
        return script(server, 3_000, false);
    }

    private static AutoCloseable script(RedisServer server, int millis, boolean writes) throws InterruptedException {
        String text = (writes ? "redis.call('SADD', 'writes', '424242') " : "")
                + "local began = redis.call('TIME') "
                + "local function passed() local now = redis.call('TIME') "
                + "return (now[1] - began[1]) * 1000 + (now[2] - began[2]) / 1000 end "
                + "while passed() < " + millis + " do end return 1";
        Thread thread = new Thread(
                () -> {
                    try (Jedis application = server.connect(Account.APPLICATION, 60_000)) {
                        application.eval(text);
                    } catch (JedisException e) {
                        // Whether it is killed is the test's business.
                        assertThat(e).isNotNull();
                    }
                },
                "script");
        thread.start();
        // It runs once others get no answer, or are told that it does. A busy machine may leave one without.
        long deadline = System.nanoTime() + Seat.LIMIT.toNanos();
        int misses = 0;
        while (misses < 2) {
            assertThat(System.nanoTime()).isLessThan(deadline);
            try (Jedis root = server.connect(Account.ROOT, 500)) {
                root.ping();
                misses = 0;
            } catch (JedisException e) {
                misses++;
            }
        }
        return () -> thread.join(Seat.LIMIT.toMillis());
    }

    @Override
    String accountStatement() {
        return "ACL SETUSER";
    }

    @Override
    void breakAPromise(RedisServer server) {
        server.configure("min-replicas-max-lag", "0");
    }

    @Override
    String brokenPromise() {
        return "min-replicas-max-lag is 0 (must be at least 1)";
    }

    @Override
    void limitConnections(RedisServer server, int limit) {
        server.configure("maxclients", Integer.toString(limit));
    }

    @Override
    String connectionsSetting() {
        return "maxclients";
    }

    @Override
    void duringSurplus(RedisServer server) {}

    /** The snapshot is one that a server can start with. */
    @Override
    void checkSurplus(Surplus surplus) throws Exception {
        assertThat(surplus.transactions()).isPositive();
        assertThat(surplus.positions()).contains(":");
        String note = Files.readString(surplus.file()
                .resolveSibling(surplus.file().getFileName().toString().replace(".rdb", ".txt")));
        assertThat(note).contains("1 keys", surplus.positions());
        RedisServer reader =
                new RedisServer(ServerPlan.of("reader", new Endpoint(addressPrefix() + 8, 24_316), 8, work), program());
        try (reader) {
            Files.createDirectories(reader.dataDir());
            reader.startFrom(surplus.file());
            reader.awaitReady(Seat.LIMIT);
            assertThat(clients().rows(reader)).contains(5L, 101L, 107L).doesNotContain(200L);
        }
    }

    @Override
    void makeSurplusImpossible(RedisServer server) throws IOException {
        Files.delete(server.dataDir().resolve("dump.rdb"));
        Files.createDirectory(server.dataDir().resolve("dump.rdb"));
        Files.createFile(server.dataDir().resolve("dump.rdb").resolve("in-the-way"));
    }

    @Override
    String whyImpossible() {
        return "couldn't write its snapshot";
    }

    @Override
    boolean dropsDataFirst() {
        return false;
    }

    @Override
    void slowCopies(Seat<RedisServer> recipient, Seat<RedisServer> donor) {
        donor.server.configure("rdb-key-save-delay", "50000");
    }

    @Override
    void fill(RedisServer server) {
        try (Jedis root = server.connect(Account.ROOT)) {
            String large = "x".repeat(400_000);
            for (int i = 0; i < 160; i++) {
                root.set("large-" + i, i + large);
            }
            // Copies are as large as the data, and a donor that is started again still has it.
            root.configSet("rdbcompression", "no");
            root.save();
        }
    }

    @Test
    void aScriptThatHasWrittenIsFencedByKillingTheServer() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        seat.server.configure("busy-reply-threshold", "50");
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        assertThat(seat.look().writable()).isTrue();
        try (AutoCloseable script = script(seat.server, 30_000, true)) {
            assertThat(script).isNotNull();
            Observation busy = seat.awaitState(ServerState.REFUSING);
            assertThat(busy.detail()).contains("busy with a script");
            assertThat(busy.writable()).isTrue();
            long start = System.nanoTime();
            seat.engine.fence(Seat.LIMIT);
            figure("fence of a server that is busy with a script that has written", start, System.nanoTime());
        }
        assertThat(seat.deaths.poll(10, TimeUnit.SECONDS)).isNotNull();
        assertThat(seat.look().state()).isEqualTo(ServerState.DEAD);
    }

    @Test
    void aScriptThatHasNotWrittenIsEndedByTheFence() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        // Who doesn't obey within some 50 ms is killed, as it should be: beside other tests that happens to a server
        // that would obey.
        for (int left = TRIES - 1; !endsItsScript(seat) && left > 0; left--) {
            seat.server.restart();
            seat.awaitState(ServerState.RUNNING);
            seat.deaths.clear();
        }
        assertThat(seat.awaitState(ServerState.RUNNING).writable()).isFalse();
        assertThat(seat.deaths).isEmpty();
    }

    /** Whether the server is still there after it was fenced while it ran a script. */
    private boolean endsItsScript(Seat<RedisServer> seat) throws Exception {
        seat.server.configure("busy-reply-threshold", "50");
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        try (AutoCloseable script = script(seat.server, 30_000, false)) {
            assertThat(script).isNotNull();
            seat.awaitState(ServerState.REFUSING);
            long start = System.nanoTime();
            seat.engine.fence(Seat.LIMIT);
            figure("fence of a server that is busy with a script", start, System.nanoTime());
        }
        return seat.await(
                                "running or killed",
                                seen -> seen.state() == ServerState.RUNNING || seen.state() == ServerState.DEAD)
                        .state()
                == ServerState.RUNNING;
    }

    @Test
    void replicasKeepTheirDataWhenAPrimaryComesBackEmpty() throws Exception {
        losslessGroup(3);
        Seat<RedisServer> primary = seats.get(0);
        for (int id = 1; id <= 50; id++) {
            primary.write(id);
        }
        for (Seat<RedisServer> replica : seats.subList(1, 3)) {
            awaitRow(replica, 50);
        }
        Observation before = primary.look();
        primary.server.restart();
        primary.await("another instance", seen -> !seen.instance().equals(before.instance()));
        Observation empty = primary.awaitState(ServerState.RUNNING);
        assertThat(empty.writable()).isFalse();
        assertThat(empty.received()).isEmpty();
        // Each replica has tried to receive from it again, and was refused.
        for (Seat<RedisServer> replica : seats.subList(1, 3)) {
            long deadline = System.nanoTime() + Seat.LIMIT.toNanos();
            while (!Files.readString(replica.server.errorLog()).contains("NOMASTERLINK")) {
                assertThat(System.nanoTime()).isLessThan(deadline);
                LockSupport.parkNanos(5_000_000);
            }
            assertThat(replica.rows()).hasSize(50);
            assertThat(replica.look().received()).isNotEmpty();
        }
    }

    @Test
    void whoFollowsANewPrimaryTakesNoWholeCopy() throws Exception {
        losslessGroup(3);
        Seat<RedisServer> old = seats.get(0);
        Seat<RedisServer> winner = seats.get(1);
        Seat<RedisServer> loser = seats.get(2);
        old.write(1);
        awaitRow(winner, 1);
        awaitRow(loser, 1);
        Observation drained = Objects.requireNonNull(old.engine.drain(Seat.LIMIT));
        String upTo = drained.received();
        long start = System.nanoTime();
        winner.engine.promote(new Promotion(2, upTo, 0), () -> true, Seat.LIMIT);
        figure("promote in a planned switch", start, System.nanoTime());
        loser.engine.follow(new Following(winner.server.address(), true), Seat.LIMIT);
        old.engine.follow(new Following(winner.server.address(), true), Seat.LIMIT);
        awaitFollowing(loser, winner);
        awaitFollowing(old, winner);
        winner.write(2);
        awaitRow(loser, 2);
        awaitRow(old, 2);
        try (Jedis root = winner.server.connect(Account.ROOT)) {
            String stats = root.info("stats");
            assertThat(stats).contains("sync_full:0", "sync_partial_ok:2");
        }
        assertThat(position(old, winner.look().received()).covers(position(old, upTo)))
                .isTrue();
    }

    @Test
    void aDrainedPrimaryStandsStillUntilItIsOpenedAgain() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> primary = seats.get(0);
        String settings = settings(primary);
        try (Jedis root = primary.server.connect(Account.ROOT)) {
            // What expires while it is drained must not make its history longer either.
            root.set("short-lived", "x", SetParams.setParams().px(1_000));
        }
        try (Writers<RedisServer> writers = new Writers<>(primary, 8, 1).awaitAcknowledged(200)) {
            long start = System.nanoTime();
            Observation drained = Objects.requireNonNull(primary.engine.drain(Seat.LIMIT));
            figure("drain under load", start, System.nanoTime());
            // No ping of the primary makes its history longer than what the replica can have.
            long looks = System.nanoTime();
            while (millisSince(looks) < 1_500) {
                assertThat(primary.look().received()).isEqualTo(drained.received());
                LockSupport.parkNanos(20_000_000);
            }
            assertThat(seats.get(1).look().received()).isEqualTo(drained.received());
            assertThatThrownBy(() -> primary.write(1_000_000))
                    .isInstanceOf(Refused.class)
                    .hasMessageContaining("NOREPLICAS");
            writers.awaitEnd();
            assertThat(rows(seats.get(1))).containsAll(writers.acknowledged.keySet());
            primary.engine.promote(new Promotion(2, drained.received(), 0), () -> true, Seat.LIMIT);
            primary.write(1_000_001);
        }
        assertThat(settings(primary)).isEqualTo(settings);
    }

    private static String settings(Seat<RedisServer> seat) {
        try (Jedis root = seat.server.connect(Account.ROOT)) {
            return root.configGet("min-replicas-*") + " " + root.configGet("repl-ping-replica-period");
        }
    }

    /** The next primary would refuse them. */
    @Test
    void accountsAndSettingsThatAReplicaHasOtherwiseAreTold() throws Exception {
        seats(2);
        RedisServer server = seats.get(1).server;
        Setup primary = setup(seats.get(0));
        assertThat(primary.accounts()).containsOnlyKeys(Account.ROOT.user(), Account.APPLICATION.user());
        assertThat(setup(seats.get(1)).differences(primary, "one")).isEmpty();

        seats.remove(1).close();
        String user = Account.APPLICATION.user();
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(user, ">another-password");
            root.aclDelUser(Account.REPLICATION.user());
            root.configSet("notify-keyspace-events", "KEA");
        }
        Seat<RedisServer> changed = seat(server, Account.AGENT.password());
        seats.add(changed);
        assertThat(setup(changed).differences(primary, "one"))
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

        // An agent without the right may not read accounts: nothing else is wrong then.
        seats.remove(1).close();
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(Account.AGENT.user(), "-acl|list");
        }
        Seat<RedisServer> blind = seat(server, Account.AGENT.password());
        seats.add(blind);
        assertThat(setup(blind).differences(primary, "one")).hasSize(1);
        assertThat(blind.look().problems())
                .anyMatch(problem -> problem.severity() == Severity.INFO
                        && problem.code() == ProblemCode.MISSING_PRIVILEGES
                        && problem.toString().contains("ACL SETUSER " + Account.AGENT.user() + " +acl|list"));
    }

    static Setup setup(Seat<RedisServer> seat) throws Exception {
        return seat.await(
                        "its setup", seen -> !seen.fitness().setup().settings().isEmpty())
                .fitness()
                .setup();
    }

    /** Its primary logs them as it does itself; Redis reads them as the account default. */
    @Test
    void transactionsAreThereAfterARestart() throws Exception {
        List<ServerPlan> plans = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            plans.add(ServerPlan.of("logging-" + i, new Endpoint(addressPrefix() + i, 24_316), i, work)
                    .with(List.of("appendonly yes", "appendfsync always")));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(plans, plan -> new RedisServer(plan, program()));
        open.add(group);
        for (RedisServer server : group.servers()) {
            seats.add(seat(server, Account.AGENT.password()));
        }
        seats.forEach(seat -> seat.awaitState(ServerState.RUNNING));
        seats.get(0).engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        Observation whole = afterARestart(1);
        assertThat(seats.get(1).rows()).contains(1L, 2L);
        assertThat(whole.fitness().lostMillis()).isZero();
        assertThat(whole.problems()).isEmpty();

        seats.get(1).server.changeSetting(RedisServer.NOBODY, "user default off");
        Observation after = afterARestart(3);
        boolean kept = seats.get(1).rows().containsAll(Set.of(3L, 4L));
        assertThat(after.fitness().lostMillis()).isEqualTo(kept ? 0 : -1);
        Observation checked = seats.get(1)
                .await("its setup", seen -> !seen.fitness().setup().settings().isEmpty());
        assertThat(checked.priority()).isEqualTo(kept ? Observation.USUAL_PRIORITY : Observation.LAST_PRIORITY);
        assertThat(checked.problems().stream()
                        .filter(problem -> problem.code() == ProblemCode.REDIS_AOF_DROPS_TRANSACTIONS))
                .hasSize(kept ? 0 : 1)
                .allMatch(problem -> problem.remedy().contains("'" + RedisServer.NOBODY + "' into "));

        // A whole copy brings them.
        follow();
        awaitRow(seats.get(1), 4);
        seats.get(1).await("as mended", seen -> seen.priority() == Observation.USUAL_PRIORITY);
    }

    /** The restored file is from before a rewrite, and larger than the current one, so its size does not give it away. */
    @Test
    void aRestoredAppendOnlyFileIsDetected() throws Exception {
        ServerPlan plan = ServerPlan.of("restored", new Endpoint(addressPrefix() + 1, 24_316), 1, work)
                .with(List.of("appendonly yes", "appendfsync always"));
        ReplicatedGroup<RedisServer> group =
                ReplicatedGroup.start(List.of(plan), one -> new RedisServer(one, program()));
        open.add(group);
        RedisServer server = group.servers().get(0);
        Seat<RedisServer> seat = seat(server, Account.AGENT.password());
        seats.add(seat);
        seat.awaitState(ServerState.RUNNING);
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        Path files = server.dataDir().resolve("appendonlydir");
        Path backup = Files.createDirectory(work.resolve("backup"));
        try (Jedis root = server.connect(Account.ROOT)) {
            root.set("key", "old".repeat(10_000));
            try (Stream<Path> all = Files.list(files)) {
                for (Path file : all.toList()) {
                    Files.copy(file, backup.resolve(file.getFileName()));
                }
            }
            root.set("key", "new");
            root.bgrewriteaof();
            seat.await("the rewrite", seen -> root.info("persistence").contains("aof_rewrite_in_progress:0"));
            root.set("other", "new");
        }
        Observation before = seat.look();

        server.restart();
        Observation restarted = seat.await(
                "a restart",
                seen -> !seen.instance().equals(before.instance())
                        && !seen.fitness().prior().position().isEmpty());
        assertThat(restarted.fitness().prior().position()).isEqualTo(before.received());
        assertThat(restarted.fitness().prior().rolledBack()).isFalse();

        server.kill9();
        server.awaitEnd(Seat.LIMIT);
        Files.move(files, work.resolve("replaced"));
        Files.move(backup, files);
        server.start();
        Observation restored =
                seat.await("the restore", seen -> seen.fitness().prior().rolledBack());
        assertThat(restored.fitness().prior().position()).isEqualTo(before.received());
    }

    private void follow() throws Exception {
        seats.get(1).engine.follow(new Following(seats.get(0).server.address(), true), Seat.LIMIT);
        awaitFollowing(seats.get(1), seats.get(0));
    }

    /** Of the replica, which had this row and the next by one transaction in its file. */
    private Observation afterARestart(long row) throws Exception {
        Seat<RedisServer> replica = seats.get(1);
        follow();
        try (Jedis root = replica.server.connect(Account.ROOT)) {
            long deadline = System.nanoTime() + Seat.LIMIT.toNanos();
            // The rewrite starts when the full resync ends, and a kill during the rewrite loses the new file.
            List<String> settled =
                    List.of("master_link_status:up", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0");
            while (!settled.stream().allMatch(root.info()::contains)) {
                assertThat(System.nanoTime()).isLessThan(deadline);
                LockSupport.parkNanos(5_000_000);
            }
        }
        try (Jedis root = seats.get(0).server.connect(Account.ROOT);
                Transaction both = root.multi()) {
            both.sadd(ROWS, Long.toString(row));
            both.sadd(ROWS, Long.toString(row + 1));
            both.exec();
        }
        awaitRow(replica, row + 1);
        Observation before = replica.look();
        replica.server.restart();
        replica.await("another instance", seen -> !seen.instance().equals(before.instance()));
        return replica.awaitState(ServerState.RUNNING);
    }

    /** The server offers the agent reasons to intervene: unsafe settings, a connected client, and a FAILOVER that never finishes. */
    @Test
    void nothingIsChangedBeforeAdoption() throws Exception {
        losslessGroup(2);
        RedisServer server = seats.get(0).server;
        Seat<RedisServer> replica = seats.get(1);
        seats.get(0).write(1);
        replica.server.configure("replica-announce-ip", "127.255.255.1");
        replica.engine.seal(Seat.LIMIT);
        follow();
        seats.get(0).await("its replica", seen -> seen.acknowledgers() == 1);
        seats.remove(0).close();
        try (Jedis root = server.connect(Account.ROOT)) {
            root.configSet("replica-read-only", "no");
            root.configSet("repl-backlog-ttl", "60");
            // Without an acknowledgement of this write the FAILOVER keeps waiting.
            replica.server.freeze();
            root.configSet("repl-timeout", "600");
            root.sadd(ROWS, "2");
            assertThat(root.failover()).isEqualTo("OK");
            Map<String, Object> before = completeState(root);

            Seat<RedisServer> watching = new Seat<>(server, engine(server, Account.AGENT.password()), clients());
            seats.add(watching);
            setup(watching);
            assertThat(watching.engine.unreachable(server.address(), Seat.LIMIT))
                    .isNotNull();
            // Housekeeping runs every 5 s, and would abort a FAILOVER that is older than 5 s.
            long start = System.nanoTime();
            watching.await("two rounds of housekeeping", seen -> millisSince(start) > 11_000);
            assertThat(completeState(root)).isEqualTo(before);

            watching.engine.markAdopted();
            watching.await(
                    "the aborted FAILOVER",
                    seen -> root.info("replication").contains("master_failover_state:no-failover"));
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
    void aCheckThatCannotRunIsReportedAndHidesNoOther() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        server.addSetting("rename-command SCRIPT \"\"");
        server.addSetting("repl-backlog-ttl 60");
        server.restart();
        server.awaitReady(Seat.LIMIT);
        awaitProblems(server, "no command SCRIPT", "repl-backlog-ttl");
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(Account.AGENT.user(), "-acl|dryrun");
        }
        awaitProblems(server, "+acl|dryrun", "repl-backlog-ttl");
        server.changeSetting("rename-command SCRIPT \"\"", "rename-command ACL \"\"");
        server.restart();
        server.awaitReady(Seat.LIMIT);
        awaitProblems(server, "no command ACL", "repl-backlog-ttl");
    }

    private void awaitProblems(RedisServer server, String first, String second) {
        try (Seat<RedisServer> seat = seat(server, Account.AGENT.password())) {
            seat.await(first + " and " + second, seen -> {
                String problems = seen.problems().toString();
                return problems.contains(first) && problems.contains(second);
            });
        }
    }

    @Test
    void aDiskThatIsTooFullForAFullResyncIsNamed() throws Exception {
        Privileges.assumeMounts("mount a small tmpfs");
        seats(2);
        Seat<RedisServer> primary = seats.get(0);
        Seat<RedisServer> replica = seats.get(1);
        primary.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        primary.server.configure("rdbcompression", "no");
        try (Jedis root = primary.server.connect(Account.ROOT)) {
            root.set("large", "x".repeat(8 << 20));
        }
        String directory = replica.server.dataDir().toString();
        assertThat(succeeds("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", directory))
                .isTrue();
        try {
            replica.server.restart();
            replica.server.awaitReady(Seat.LIMIT);
            replica.awaitState(ServerState.RUNNING);
            replica.engine.follow(new Following(primary.server.address(), true), Seat.LIMIT);
            Observation full = replica.await(
                    "a full disk",
                    seen -> seen.problems().stream().anyMatch(problem -> problem.code() == ProblemCode.DISK_FULL));
            assertThat(full.problems()).singleElement().asString().contains(directory, "full resync");
            assertThat(succeeds("mount", "-o", "remount,size=32m", directory)).isTrue();
            assertThat(replica.await("applying", Observation::applying).problems())
                    .isEmpty();
        } finally {
            assertThat(succeeds("umount", "--lazy", directory)).isTrue();
        }
    }

    /** The position alone would have it go on where it was: whatever differs would stay. */
    @Test
    void aRebuildCopiesAllWhereThePositionFits() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> primary = seats.get(0);
        Seat<RedisServer> replica = seats.get(1);
        primary.write(1);
        primary.write(2);
        awaitRow(replica, 2);
        replica.server.configure("min-replicas-to-write", "3");
        String settings = settings(replica);
        replica.server.configure("replica-read-only", "no");
        try (Jedis root = replica.server.connect(Account.ROOT)) {
            root.srem(ROWS, "1");
            root.sadd(ROWS, "77");
        }
        replica.server.configure("replica-read-only", "yes");
        replica.engine.seal(Seat.LIMIT);
        assertThat(rows(replica)).containsExactlyInAnyOrder(2L, 77L);
        List<Observation> looks = new CopyOnWriteArrayList<>();
        try (Looking looking = new Looking(replica, looks)) {
            replica.engine.rebuild(primary.server.address(), (stage, done, total) -> {}, REBUILD_LIMIT);
            assertThat(looking.thread.isAlive()).isTrue();
        }
        assertThat(rows(replica)).isEqualTo(rows(primary)).containsExactlyInAnyOrder(1L, 2L);
        assertThat(looks).noneMatch(Observation::writable);
        assertThat(settings(replica)).isEqualTo(settings);
    }
}
