package org.haarbiter.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.lab.Account;
import org.haarbiter.lab.RedisServer;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.Servers;
import org.haarbiter.link.TestAuthority;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.process.Niceness;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Severity;
import org.haarbiter.words.Unreached;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.args.ClientPauseMode;
import redis.clients.jedis.exceptions.JedisException;

/** What does not depend on the server's version runs on the distribution's Redis only. */
@Tag("servers")
class RedisEngineIT extends RedisContract {
    @Override
    Servers.Program program() {
        return Servers.redis();
    }

    @Override
    String addressPrefix() {
        return "127.0.215.";
    }

    /** Others go before it on its processor, as agents do that start on its host. It would have no turn for seconds. */
    @Test
    void aServerThatIsStarvedOfProcessorTimeIsFencedAndNotKilled() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        assertThat(seat.look().writable()).isTrue();
        int pid = (int) seat.server.pid();
        assumeTrue(succeeds("renice", "-n", "-1", "-p", Integer.toString(pid)), "needs CAP_SYS_NICE");
        assumeTrue(succeeds("taskset", "-pc", "0", Integer.toString(pid)), "needs CPU 0");
        Niceness.setThread(pid, Niceness.NICEST);
        List<Process> others = new ArrayList<>();
        try (Jedis client = seat.server.connect(Account.ROOT)) {
            for (int i = 0; i < 8; i++) {
                others.add(
                        new ProcessBuilder("taskset", "-c", "0", "bash", "-c", "while [ $SECONDS -lt 30 ]; do :; done")
                                .start());
            }
            // Who has just had a turn waits longest for the next.
            client.getConnection().sendCommand(Protocol.Command.EVAL, "for i=1,1000000 do end", "0");
            client.getConnection().getMany(0);
            LockSupport.parkNanos(500_000_000);
            long end = System.nanoTime() + 3_000_000_000L;
            seat.engine.fence(Seat.LIMIT, () -> Math.max(0, end - System.nanoTime()));
        } finally {
            others.forEach(Process::destroyForcibly);
        }
        assertThat(seat.awaitState(ServerState.RUNNING).writable()).isFalse();
        assertThat(seat.deaths).isEmpty();
        assertThat(Niceness.of(pid)).isEqualTo(Niceness.NICEST);
    }

    @Test
    void aServerThatReadsItsFileIsStarting() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        RedisServer server = seat.server;
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        try (Jedis root = server.connect(Account.ROOT)) {
            // It answers after each kilobyte that it has read.
            root.configSet("rdbcompression", "no");
            for (int i = 0; i < 500; i++) {
                root.set("k" + i, "v".repeat(1_100));
            }
            root.save();
        }
        Observation before = seat.look();
        server.kill9();
        server.awaitEnd(Seat.LIMIT);
        server.addSetting("key-load-delay 40000");
        server.addSetting("loading-process-events-interval-bytes 1024");
        server.start();
        // Until it gives its first answer nobody can tell that it reads.
        Observation starting = seat.awaitState(ServerState.STARTING);
        assertThat(starting.instance()).isNotEmpty().isNotEqualTo(before.instance());
        assertThat(starting.detail()).contains("reads its data");
        assertThat(starting.writable()).isFalse();
        server.configure("key-load-delay", "0");
        Observation up = seat.awaitState(ServerState.RUNNING);
        assertThat(up.writable()).isFalse();
        assertThat(up.received()).isNotEmpty();
    }

    @Test
    void aReplicaIsAsImportantAsItsOwnSettingsSay() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        assertThat(seat.look().priority()).isEqualTo(100);
        seat.server.configure("replica-priority", "0");
        assertThat(seat.look().priority()).isZero();
    }

    @Test
    void minReplicasAreKeptOverASwitch() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> first = seats.get(0);
        Seat<RedisServer> second = seats.get(1);
        first.engine.requireAcknowledgers(0, 1, Seat.LIMIT);
        assertThat(first.look().acknowledgersRequired()).isEqualTo(1);
        first.write(1);
        String upTo = Objects.requireNonNull(first.engine.drain(Seat.LIMIT)).received();
        assertThat(first.look().acknowledgersRequired()).isZero();
        second.engine.promote(new Promotion(2, upTo, 1), () -> true, Seat.LIMIT);
        assertThat(second.look().acknowledgersRequired()).isEqualTo(1);
        assertThatThrownBy(() -> second.write(2)).isInstanceOf(Refused.class).hasMessageContaining("NOREPLICAS");
        first.engine.follow(new Following(second.server.address(), true), Seat.LIMIT);
        awaitFollowing(first, second);
        second.await("acknowledgers", seen -> seen.acknowledgers() == 1);
        second.write(3);
        awaitRow(first, 3);
    }

    @Test
    void anAccountThatLacksARightIsTold() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(Account.AGENT.user(), "-replicaof", "-client|kill");
        }
        Seat<RedisServer> late = seat(server, Account.AGENT.password());
        seats.add(late);
        assertThat(late.await("obstacles", o -> !o.fitness().obstacles().isEmpty())
                        .fitness()
                        .obstacles())
                .allMatch(problem -> problem.code() == ProblemCode.MISSING_PRIVILEGES)
                .satisfiesExactly(
                        first -> assertThat(first.remedy())
                                .contains("ACL SETUSER " + Account.AGENT.user() + " +replicaof"),
                        second -> assertThat(second.remedy())
                                .contains("ACL SETUSER " + Account.AGENT.user() + " +client|kill"));
    }

    /** Accounts aren't replicated, so that of replicas may be another on the server that takes over. */
    @Test
    void aServerThatLetsNoReplicaCopyIsTold() throws Exception {
        seats(2);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        Seat<RedisServer> other = seats.get(0);
        String user = Account.REPLICATION.user();
        try (Jedis root = server.connect(Account.ROOT)) {
            root.aclSetUser(user, "-psync", "-replconf");
        }
        assertThat(other.engine.unreachable(server.address(), Seat.LIMIT))
                .isEqualTo(Unreached.refused(
                        user + " may not replicate there: ACL SETUSER " + user + " +psync +replconf"));
        Seat<RedisServer> late = seat(server, Account.AGENT.password());
        seats.add(late);
        assertThat(late.await("problems", o -> !o.problems().isEmpty()).problems())
                .singleElement()
                .returns(ProblemCode.REDIS_REPLICATION_AUTH, Problem::code)
                .asString()
                .contains("ACL SETUSER " + user + " +psync +replconf");
        assertThat(late.look().fitness().obstacles()).isEmpty();
    }

    /** All of it is usual after an evening's work on a server, and shows only when the servers are started again. */
    @Test
    void whatARestartWouldTakeIsTold() throws Exception {
        ServerPlan plan = ServerPlan.of("alone", new Endpoint(addressPrefix() + 1, 24_316), 1, work);
        ReplicatedGroup<RedisServer> group =
                ReplicatedGroup.start(List.of(plan), one -> new RedisServer(one, program()));
        open.add(group);
        RedisServer server = group.servers().get(0);
        try (Jedis root = server.connect(Account.ROOT);
                Jedis sentinel = server.connect(Account.ROOT)) {
            root.aclSetUser("shop", "on", ">lab-shop", "~*", "+get");
            root.configSet("appendonly", "yes");
            sentinel.clientSetname("sentinel-0a1b2c3d-pubsub");
            // It goes on to listen; nobody reads what comes.
            sentinel.getConnection().sendCommand(Protocol.Command.SUBSCRIBE, "__sentinel__:hello");
            assertThat(sentinel.getConnection().getObjectMultiBulkReply()).hasSize(3);
            Seat<RedisServer> seat = seat(server, Account.AGENT.password());
            seats.add(seat);
            List<Problem> told = seat.await(
                            "accounts",
                            seen -> seen.problems().stream()
                                    .anyMatch(problem -> problem.code() == ProblemCode.REDIS_CONFIG_NOT_PERSISTED
                                            && problem.toString().contains("ACL LIST")))
                    .problems();
            assertThat(told)
                    .anyMatch(problem -> problem.code() == ProblemCode.REDIS_CONFIG_NOT_PERSISTED
                            && problem.toString().contains(": shop."))
                    .anyMatch(problem -> problem.code() == ProblemCode.REDIS_CONFIG_NOT_PERSISTED
                            && problem.toString().contains("appendonly is yes"))
                    .anyMatch(problem -> problem.code() == ProblemCode.REDIS_SENTINEL_ATTACHED
                            && problem.toString().contains("127.0."));
        }
    }

    /** Its target can't be reached, as behind a translated address: it would go on for ever, and nobody could open or close the server. */
    @Test
    void aFailoverThatSomebodyHasGivenIsEnded() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> primary = seats.get(0);
        Seat<RedisServer> replica = seats.get(1);
        replica.server.configure("replica-announce-ip", "127.255.255.1");
        replica.engine.seal(Seat.LIMIT);
        replica.engine.follow(new Following(primary.server.address(), true), Seat.LIMIT);
        primary.await("acknowledger", seen -> seen.acknowledgers() == 1);
        try (Jedis person = primary.server.connect(Account.ROOT)) {
            assertThat(person.failover()).isEqualTo("OK");
        }
        primary.await(
                "FAILOVER",
                seen -> seen.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED
                                && problem.toString().contains("FAILOVER")));
        fence(primary);
        primary.await("closed", seen -> !seen.writable());
        assertThat(primary.deaths).isEmpty();
        primary.engine.promote(new Promotion(2, "", 0), () -> true, Seat.LIMIT);
        primary.write(7);
    }

    @Test
    void aPauseThatSomebodyHasGivenIsTold() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> primary = seats.get(0);
        try (Jedis person = primary.server.connect(Account.ROOT);
                Jedis client = primary.server.connect(Account.ROOT)) {
            person.clientPause(600_000, ClientPauseMode.WRITE);
            client.getConnection().setSoTimeout(100);
            assertThatThrownBy(() -> client.set("a", "b")).isInstanceOf(JedisException.class);
            primary.await(
                    "a pause",
                    seen -> seen.problems().stream()
                            .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED
                                    && problem.toString().contains("CLIENT UNPAUSE")));
            person.clientUnpause();
            primary.await(
                    "no pause",
                    seen -> seen.problems().stream()
                            .noneMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED));
        }
    }

    /** Redis forgets how far a replica has come whose link ends while it may not carry out what it has received. */
    @Test
    void aPausedReplicaOfALostPrimaryKeepsItsPosition() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> primary = seats.get(0);
        Seat<RedisServer> replica = seats.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        String before = replica.look().received();
        try (Jedis root = replica.server.connect(Account.ROOT)) {
            root.clientPause(60_000, ClientPauseMode.WRITE);
        }
        primary.acknowledged = false;
        try (Writers<RedisServer> writers = new Writers<>(primary, 2, 100)) {
            writers.awaitAcknowledged(100);
            primary.server.kill9();
        }
        replica.await("the end of the link", seen -> !seen.receiving());
        replica.engine.seal(Seat.LIMIT);
        assertThat(position(replica, replica.look().received()).covers(position(replica, before)))
                .isTrue();
    }

    @Test
    void aClusterNodeIsUnsupportedFromTheFirstProbeOn() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        server.changeSetting("replicaof 127.0.0.1 1", "cluster-enabled yes");
        server.restart();
        server.awaitReady(Seat.LIMIT);
        seats.add(seat(server, Account.AGENT.password()));
        assertThat(seats.get(0).awaitState(ServerState.RUNNING).fitness().unsupportedMode())
                .asString()
                .contains("Redis Cluster");
    }

    @Test
    void checksThatGetNoConnectionAreReported() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        try (Jedis root = server.connect(Account.ROOT)) {
            // This client, the probe, and the agent's two standing connections.
            root.configSet("maxclients", "4");
            Seat<RedisServer> seat = seat(server, Account.AGENT.password());
            seats.add(seat);
            assertThat(seat.await("a failed check", seen -> !seen.problems().isEmpty())
                            .problems())
                    .singleElement()
                    .returns(ProblemCode.REDIS_CHECK_FAILED, Problem::code)
                    .asString()
                    .contains("max number of clients");
        }
    }

    /** By rename-command, on the replicas only. */
    @Test
    void commandsThatOnlyThePrimaryTakesAreTold() throws Exception {
        List<ServerPlan> plans = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            plans.add(ServerPlan.of("renamed-" + i, new Endpoint(addressPrefix() + i, 24_316), i, work)
                    .with(i == 1 ? List.of() : List.of("rename-command FLUSHDB \"\"", "rename-command EVAL \"\"")));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(plans, plan -> new RedisServer(plan, program()));
        open.add(group);
        for (RedisServer server : group.servers()) {
            seats.add(seat(server, Account.AGENT.password()));
        }
        assertThat(setup(seats.get(1)).differences(setup(seats.get(0)), "one"))
                .singleElement()
                .returns(ProblemCode.CONFIGURATION_DRIFT, Problem::code)
                .returns(Severity.WARNING, Problem::severity)
                .asString()
                .contains(": EVAL,FLUSHDB.", "rename-command");
    }

    @Test
    void aReplicaThatMayHoldLessThanItDoesIsPromotedLast() throws Exception {
        losslessGroup(2);
        RedisServer server = seats.get(1).server;
        try (Jedis root = seats.get(0).server.connect(Account.ROOT)) {
            for (int i = 0; i < 1_000; i++) {
                root.set("some-" + i, "x".repeat(8 << 10));
            }
        }
        seats.get(0).write(1);
        awaitRow(seats.get(1), 1);
        Setup primary = setup(seats.get(0));
        assertThat(setup(seats.get(1)).tooSmallFor(primary)).isFalse();
        assertThat(seats.get(1).look().problems()).isEmpty();

        String limit;
        try (Jedis root = server.connect(Account.ROOT)) {
            String memory = root.info("memory");
            limit = Long.toString((bytes(memory, "used_memory")
                            - bytes(memory, "mem_not_counted_for_evict")
                            - bytes(memory, "mem_clients_normal"))
                    * 95
                    / 100);
        }
        server.configure("maxmemory", limit);
        seats.remove(1).close();
        Seat<RedisServer> limited = seat(server, Account.AGENT.password());
        seats.add(limited);
        Setup small = setup(limited);
        assertThat(small.tooSmallFor(primary)).isTrue();
        assertThat(small.differences(primary, "one"))
                .singleElement()
                .returns(ProblemCode.REPLICA_MEMORY_TOO_SMALL, Problem::code)
                .asString()
                .contains(limit, "CONFIG SET maxmemory 0");
        // The same limit as that of a full primary: it could take over, and then do no less.
        assertThat(small.tooSmallFor(small)).isFalse();
        assertThat(limited.look().priority()).isEqualTo(Observation.USUAL_PRIORITY);
        assertThat(limited.look().problems())
                .singleElement()
                .returns(ProblemCode.REDIS_OUT_OF_MEMORY, Problem::code)
                .returns(Severity.WARNING, Problem::severity);
    }

    private static long bytes(String memory, String name) {
        Matcher value = Pattern.compile("(?m)^" + name + ":(\\d+)").matcher(memory);
        assertThat(value.find()).as(name).isTrue();
        return Long.parseLong(value.group(1));
    }

    /** Redis then writes the change into the database that it used before, and goes on. */
    @Test
    void aReplicaOnWhichChangesOfItsPrimaryFailIsPromotedLast() throws Exception {
        List<ServerPlan> plans = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            plans.add(ServerPlan.of("databases-" + i, new Endpoint(addressPrefix() + i, 24_316), i, work)
                    .with(List.of("databases " + (i == 1 ? 4 : 2))));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(plans, plan -> new RedisServer(plan, program()));
        open.add(group);
        for (RedisServer server : group.servers()) {
            seats.add(seat(server, Account.AGENT.password()));
        }
        Seat<RedisServer> replica = seats.get(1);
        assertThat(setup(replica).differences(setup(seats.get(0)), "one"))
                .singleElement()
                .returns(ProblemCode.CONFIGURATION_DRIFT, Problem::code)
                .returns(Severity.WARNING, Problem::severity)
                .asString()
                .contains("databases is 2, but 4");
        replica.engine.follow(new Following(seats.get(0).server.address(), true), Seat.LIMIT);
        seats.get(0).engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        replica.await("receiving", Observation::receiving);
        assertThat(replica.look().priority()).isEqualTo(Observation.USUAL_PRIORITY);
        try (Jedis root = seats.get(0).server.connect(Account.ROOT)) {
            root.select(3);
            root.set("lost", "1");
        }
        Observation differs = replica.await("last in the order", seen -> seen.priority() == Observation.LAST_PRIORITY);
        assertThat(differs.problems())
                .anyMatch(problem -> problem.code() == ProblemCode.REDIS_REPLICA_DIVERGED
                        && problem.toString().contains("(1)"));
        try (Jedis root = replica.server.connect(Account.ROOT)) {
            root.configResetStat();
        }
        replica.await("as mended", seen -> seen.priority() == Observation.USUAL_PRIORITY);

        try (Jedis root = seats.get(0).server.connect(Account.ROOT)) {
            root.select(2);
            root.set("lost", "2");
            replica.await("last again", seen -> seen.priority() == Observation.LAST_PRIORITY);
            root.flushAll();
        }
        seats.get(0).write(1);
        replica.engine.seal(Seat.LIMIT);
        replica.engine.rebuild(seats.get(0).server.address(), (stage, done, total) -> {}, REBUILD_LIMIT);
        replica.await("as mended", seen -> seen.priority() == Observation.USUAL_PRIORITY);
    }

    @Test
    void theProcessIsFoundWithoutASocket() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        String instance = seats.get(0).look().instance();
        Seat<RedisServer> other = seat(server, engine(server, Account.AGENT.password(), null));
        seats.add(other);
        assertThat(other.awaitState(ServerState.RUNNING).instance()).isEqualTo(instance);
        server.kill9();
        assertThat(other.deaths.poll(10, TimeUnit.SECONDS)).isNotNull();
    }

    /** As after the end of an agent that stood still together with its server. */
    @Test
    void aServerThatNeverAnsweredThisAgentIsFencedByKillingIt() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.get(0).engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        server.freeze();
        Seat<RedisServer> late = seat(server, Account.AGENT.password());
        seats.add(late);
        late.awaitState(ServerState.HUNG);
        late.engine.fence(Seat.LIMIT);
        assertThat(late.deaths.poll(10, TimeUnit.SECONDS)).isNotNull();
        assertThat(late.look().state()).isEqualTo(ServerState.DEAD);
    }

    /** A server without agent that takes TLS at the port after its own. */
    private RedisServer encrypted(TestAuthority authority) throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        TlsSettings files =
                authority.issue("server", "EC", "ip:" + server.address().host());
        server.addSetting("tls-port " + (server.address().port() + 1));
        server.addSetting("tls-cert-file " + files.certificate());
        server.addSetting("tls-key-file " + files.key());
        server.addSetting("tls-ca-cert-file " + files.ca());
        server.restart();
        server.awaitReady(Seat.LIMIT);
        return server;
    }

    /** What a replica says to somebody who answers in the place of its source. */
    private static String heardBy(ServerSocket pretender, RedisServer replica) throws IOException {
        StringBuilder heard = new StringBuilder();
        try (pretender;
                Jedis root = replica.connect(Account.ROOT)) {
            root.replicaof(pretender.getInetAddress().getHostAddress(), pretender.getLocalPort());
            pretender.setSoTimeout(10_000);
            try (Socket caller = pretender.accept()) {
                caller.setSoTimeout(2_000);
                byte[] piece = new byte[1_000];
                for (int count = 0; count >= 0; count = caller.getInputStream().read(piece)) {
                    heard.append(new String(piece, 0, count, StandardCharsets.ISO_8859_1));
                    caller.getOutputStream().write("+PONG\r\n".getBytes(StandardCharsets.US_ASCII));
                }
            } catch (SSLException | SocketException | SocketTimeoutException e) {
                // The replica has hung up, or has nothing more to say.
                return heard.toString();
            }
        }
        return heard.toString();
    }

    @Test
    void whoAnswersInThePlaceOfASourceHearsThePasswordUnlessReplicationIsEncrypted() throws Exception {
        Files.createDirectories(work.resolve("tls"));
        TestAuthority authority = new TestAuthority(work.resolve("tls"), "redis");
        RedisServer replica = encrypted(authority);
        InetAddress here = InetAddress.getLoopbackAddress();
        String password = Account.REPLICATION.password();
        assertThat(heardBy(new ServerSocket(0, 1, here), replica)).contains("AUTH", password);

        replica.configure("tls-replication", "yes");
        assertThat(heardBy(new ServerSocket(0, 1, here), replica)).doesNotContain("AUTH", password);
        TlsSettings his = new TestAuthority(work.resolve("tls"), "stranger").issue("thief", "EC", "ip:127.0.0.1");
        assertThat(heardBy(listening(his), replica)).isEmpty();
        TlsSettings ofAnotherHost = authority.issue("other", "EC", "ip:10.9.9.9");
        assertThat(heardBy(listening(ofAnotherHost), replica))
                .as("Redis checks the authority and not the host")
                .contains("AUTH", password);
    }

    private static ServerSocket listening(TlsSettings files) throws IOException {
        return Tls.load(files)
                .renewedServer()
                .getServerSocketFactory()
                .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
    }

    @Test
    void anAgentThatStartsAtMaxclientsNamesTheLimitOverTls() throws Exception {
        Files.createDirectories(work.resolve("tls"));
        TestAuthority authority = new TestAuthority(work.resolve("tls"), "redis");
        RedisServer server = encrypted(authority);
        Endpoint address =
                new Endpoint(server.address().host(), server.address().port() + 1);
        TlsSettings tls = authority.issue("agent", "EC", "ip:127.0.0.1");
        try (Jedis only = server.connect(Account.ROOT)) {
            only.configSet("maxclients", "1");
            seats.add(seat(
                    server,
                    new RedisEngine(settings(server, address, Account.AGENT.password(), server.socket(), tls))));
            assertThat(seats.get(0).awaitState(ServerState.REFUSING).detail()).contains("raise maxclients");
            only.configSet("maxclients", "100");
        }
        seats.get(0).awaitState(ServerState.RUNNING);
    }

    @Test
    void theAgentsConnectionsCanBeEncrypted() throws Exception {
        Files.createDirectories(work.resolve("tls"));
        TestAuthority authority = new TestAuthority(work.resolve("tls"), "redis");
        RedisServer server = encrypted(authority);
        Endpoint address =
                new Endpoint(server.address().host(), server.address().port() + 1);
        Seat<RedisServer> encrypted = seat(
                server,
                new RedisEngine(settings(
                        server,
                        address,
                        Account.AGENT.password(),
                        server.socket(),
                        authority.issue("agent", "EC", "ip:127.0.0.1"))));
        seats.add(encrypted);
        encrypted.await(
                "the password in clear is told",
                seen -> seen.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE
                                && problem.toString().contains("tls-replication yes")));
        // Those of these tests are valid for two days.
        assertThat(encrypted.look().problems())
                .anyMatch(problem -> problem.code() == ProblemCode.SERVER_CERTIFICATE_EXPIRING);
        encrypted.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        encrypted.write(1);
        server.freeze();
        encrypted.awaitState(ServerState.HUNG);
        server.thaw();
        encrypted.awaitState(ServerState.RUNNING);
        fence(encrypted);
        assertThat(encrypted.look().writable()).isFalse();

        // A certificate that names another host, or one of another authority, is no server of ours.
        TestAuthority stranger = new TestAuthority(work.resolve("tls"), "stranger");
        Seat<RedisServer> suspicious = seat(
                server,
                new RedisEngine(settings(
                        server,
                        address,
                        Account.AGENT.password(),
                        server.socket(),
                        stranger.issue("agent", "EC", "ip:127.0.0.1"))));
        seats.add(suspicious);
        assertThat(suspicious.look().state()).isEqualTo(ServerState.UNKNOWN);
        assertThat(suspicious.look().detail()).contains("can't connect");
    }

    @Test
    void aServerThatDoesNotStartFencedIsAProblem() throws Exception {
        seats(1);
        RedisServer server = seats.get(0).server;
        seats.remove(0).close();
        server.addSetting("replicaof no one");
        Seat<RedisServer> late = seat(server, Account.AGENT.password());
        seats.add(late);
        assertThat(late.await("problems", o -> !o.problems().isEmpty()).problems())
                .singleElement()
                .returns(ProblemCode.STARTS_WRITABLE, Problem::code)
                .asString()
                .contains("'replicaof no one'", "'replicaof 127.0.0.1 1'");
    }

    @Test
    void aSnapshotThatFailsIsRefusing() throws Exception {
        seats(1);
        Seat<RedisServer> seat = seats.get(0);
        seat.engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        seat.write(1);
        seat.server.configure("save", "3600 1");
        seat.server.configure("stop-writes-on-bgsave-error", "yes");
        Path file = seat.server.dataDir().resolve("dump.rdb");
        Files.createDirectory(file);
        Files.createFile(file.resolve("in-the-way"));
        try (Jedis root = seat.server.connect(Account.ROOT)) {
            root.bgsave();
        }
        assertThat(seat.awaitState(ServerState.REFUSING).detail()).contains("MISCONF");
        assertThatThrownBy(() -> seat.write(2)).hasMessageContaining("MISCONF");
    }

    @Test
    void fencingAndPromotingAgainAndAgainLosesNothingAndNeedsNoFullResync() throws Exception {
        losslessGroup(2);
        Seat<RedisServer> one = seats.get(0);
        Seat<RedisServer> two = seats.get(1);
        for (int i = 0; i < 10; i++) {
            Seat<RedisServer> from = i % 2 == 0 ? one : two;
            Seat<RedisServer> to = i % 2 == 0 ? two : one;
            from.write(i);
            String upTo = Objects.requireNonNull(from.engine.drain(Seat.LIMIT)).received();
            to.await("level", o -> position(to, o.received()).covers(position(to, upTo)));
            fence(from);
            to.engine.promote(new Promotion(i + 2, upTo, 0), () -> true, Seat.LIMIT);
            from.engine.follow(new Following(to.server.address(), true), Seat.LIMIT);
            awaitFollowing(from, to);
            to.await("a replica", seen -> seen.acknowledgers() == 1);
        }
        assertThat(one.rows()).isEqualTo(two.rows()).hasSize(10);
        try (Jedis root = one.server.connect(Account.ROOT)) {
            assertThat(root.info("stats")).contains("sync_full:1");
        }
    }

    @Test
    void aRefusedRebuildOfAnOpenServerSaysSo() throws Exception {
        seats(2);
        seats.get(0).engine.promote(new Promotion(1, "", 0), () -> true, Seat.LIMIT);
        assertThatThrownBy(() -> seats.get(0)
                        .engine
                        .rebuild(seats.get(1).server.address(), (stage, done, total) -> {}, REBUILD_LIMIT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("must be fenced");
    }
}
