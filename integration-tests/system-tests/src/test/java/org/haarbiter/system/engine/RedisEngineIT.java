package org.haarbiter.system.engine;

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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLException;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.os.Niceness;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.LoopbackDisk;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.args.ClientPauseMode;
import redis.clients.jedis.exceptions.JedisException;

/** Version-independent tests, which run on the distribution's Redis only. */
@Tag("engines")
class RedisEngineIT extends RedisContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.redis();
    }

    @Override
    String addressPrefix() {
        return "127.0.215.";
    }

    @Test
    void snapshotThatWouldFillAgentsDiskStaysWithServer() throws Exception {
        RootPrivileges.assumeMounts("mount a small disk");
        startDivergedGroup();
        EngineNode<RedisServer> oldPrimary = nodes.get(0);
        byte[] value = new byte[10 << 20];
        new Random(1).nextBytes(value);
        Path directory = Files.createDirectory(workDir.resolve("small"));
        try (Jedis root = oldPrimary.server.connect(TestAccount.ROOT);
                LoopbackDisk disk = LoopbackDisk.mountAt(directory, 16)) {
            root.configSet("replica-read-only", "no");
            root.set("large".getBytes(StandardCharsets.UTF_8), value);
            root.configSet("replica-read-only", "yes");
            String position = nodes.get(1).probe().received();

            ErrantTransactions errant = Objects.requireNonNull(
                    oldPrimary.engine.exportErrantTransactions(position, directory, EngineNode.TIMEOUT));

            assertThat(errant.file()).hasParent(oldPrimary.server.dataDir());
            disk.sync();
            assertThat(disk.hasStored("A full snapshot")).isTrue();
            assertThat(ErrantDirectory.measure(directory).problem()).isNotNull();
            assertThat(oldPrimary.engine.exportErrantTransactions(position, directory, EngineNode.TIMEOUT))
                    .isEqualTo(errant);
            // The link counts as a full directory, which must not keep the member out after the next failover.
            Files.move(directory.resolve(errant.file().getFileName()), directory.resolve("earlier.rdb"));
            assertThat(oldPrimary.engine.exportErrantTransactions(position, directory, EngineNode.TIMEOUT))
                    .isEqualTo(errant);
            oldPrimary.engine.follow(new FollowRequest(nodes.get(1).server.address(), false), EngineNode.TIMEOUT);
            awaitRow(oldPrimary, 200);
            try (Jedis reconnected = oldPrimary.server.connect(TestAccount.ROOT)) {
                reconnected.save();
            }
            assertThat(Files.size(errant.file())).isGreaterThan(value.length);
        }
    }

    @Test
    void warnsOfPrimaryWithoutSpaceForItsSnapshot() throws Exception {
        RootPrivileges.assumeMounts("mount a small tmpfs");
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        String directory = node.server.dataDir().toString();
        assertThat(succeeds("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", directory))
                .isTrue();
        try {
            node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
            try (Jedis root = node.server.connect(TestAccount.ROOT)) {
                root.set("large", "x".repeat(8 << 20));
            }
            node.await("a warning", obs -> obs.hasProblem(ProblemCode.REDIS_SNAPSHOT_SPACE_LOW));
            assertThat(succeeds("mount", "-o", "remount,size=256m", directory)).isTrue();
            node.await("no warning", obs -> !obs.hasProblem(ProblemCode.REDIS_SNAPSHOT_SPACE_LOW));
        } finally {
            assertThat(succeeds("umount", "--lazy", directory)).isTrue();
        }
    }

    /**
     * Higher-priority processes, such as agents starting on its host, would keep the server off the CPU for seconds.
     */
    @Test
    void cpuStarvedServerIsFencedWithoutKill() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        assertThat(node.probe().writable()).isTrue();
        int pid = (int) node.server.pid();
        assumeTrue(succeeds("renice", "-n", "-1", "-p", Integer.toString(pid)), "needs CAP_SYS_NICE");
        assumeTrue(succeeds("taskset", "-pc", "0", Integer.toString(pid)), "needs CPU 0");
        Niceness.setThread(pid, Niceness.MAX_NICE);
        List<Process> cpuHogs = new ArrayList<>();
        try (Jedis client = node.server.connect(TestAccount.ROOT)) {
            for (int i = 0; i < 8; i++) {
                cpuHogs.add(
                        new ProcessBuilder("taskset", "-c", "0", "bash", "-c", "while [ $SECONDS -lt 30 ]; do :; done")
                                .start());
            }
            // A process that has just run waits longest for its next time slice.
            client.getConnection().sendCommand(Protocol.Command.EVAL, "for i=1,1000000 do end", "0");
            client.getConnection().getMany(0);
            LockSupport.parkNanos(500_000_000);
            long deadline = System.nanoTime() + 3_000_000_000L;
            node.engine.fence(EngineNode.TIMEOUT, () -> Math.max(0, deadline - System.nanoTime()));
        } finally {
            cpuHogs.forEach(Process::destroyForcibly);
        }
        assertThat(node.awaitState(ServerState.RUNNING).writable()).isFalse();
        assertThat(node.exits).isEmpty();
        assertThat(Niceness.ofThread(pid)).isEqualTo(Niceness.MAX_NICE);
    }

    @Test
    void serverLoadingDataIsStarting() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        RedisServer server = node.server;
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            // The server responds after each kilobyte that it loads.
            root.configSet("rdbcompression", "no");
            for (int i = 0; i < 500; i++) {
                root.set("k" + i, "v".repeat(1_100));
            }
            root.save();
        }
        Observation before = node.probe();
        server.kill9();
        server.awaitExit(EngineNode.TIMEOUT);
        server.addSetting("key-load-delay 40000");
        server.addSetting("loading-process-events-interval-bytes 1024");
        server.start();
        // Loading cannot be detected until the server's first response.
        Observation starting = node.awaitState(ServerState.STARTING);
        assertThat(starting.instance()).isNotEmpty().isNotEqualTo(before.instance());
        assertThat(starting.detail()).contains("loading its data");
        assertThat(starting.writable()).isFalse();
        server.configSet("key-load-delay", "0");
        Observation running = node.awaitState(ServerState.RUNNING);
        assertThat(running.writable()).isFalse();
        assertThat(running.received()).isNotEmpty();
    }

    @Test
    void priorityComesFromReplicaPrioritySetting() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        assertThat(node.probe().priority()).isEqualTo(100);
        node.server.configSet("replica-priority", "0");
        assertThat(node.probe().priority()).isZero();
    }

    @Test
    void minReplicasSurvivesSwitch() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> first = nodes.get(0);
        EngineNode<RedisServer> second = nodes.get(1);
        first.engine.setRequiredAcks(0, 1, EngineNode.TIMEOUT);
        assertThat(first.probe().requiredAcks()).isEqualTo(1);
        first.write(1);
        String target =
                Objects.requireNonNull(first.engine.drain(EngineNode.TIMEOUT)).received();
        assertThat(first.probe().requiredAcks()).isZero();
        second.engine.promote(new PromoteRequest(2, target, 1), () -> true, EngineNode.TIMEOUT);
        assertThat(second.probe().requiredAcks()).isEqualTo(1);
        assertThatThrownBy(() -> second.write(2))
                .isInstanceOf(ClientException.class)
                .hasMessageContaining("NOREPLICAS");
        first.engine.follow(new FollowRequest(second.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(first, second);
        second.await("sync replicas", obs -> obs.syncReplicas() == 1);
        second.write(3);
        awaitRow(first, 3);
    }

    @Test
    void reportsMissingAclPermissions() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(TestAccount.AGENT.user(), "-replicaof", "-client|kill");
        }
        EngineNode<RedisServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        assertThat(newAgent.await(
                                "promotion blockers",
                                o -> !o.checks().blockers().isEmpty())
                        .checks()
                        .blockers())
                .allMatch(problem -> problem.code() == ProblemCode.MISSING_PRIVILEGES)
                .satisfiesExactly(
                        first -> assertThat(first.remedy())
                                .contains("ACL SETUSER " + TestAccount.AGENT.user() + " +replicaof"),
                        second -> assertThat(second.remedy())
                                .contains("ACL SETUSER " + TestAccount.AGENT.user() + " +client|kill"));
    }

    /** Accounts are not replicated, so the replication account may differ on the promoted server. */
    @Test
    void reportsReplicationAccountWithoutPsync() throws Exception {
        startNodes(2);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        EngineNode<RedisServer> other = nodes.get(0);
        String user = TestAccount.REPLICATION.user();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            root.aclSetUser(user, "-psync", "-replconf");
        }
        assertThat(other.engine.checkConnectivity(server.address(), EngineNode.TIMEOUT))
                .isEqualTo(ConnectivityFailure.rejected(
                        user + " may not replicate from the source: run ACL SETUSER " + user + " +psync +replconf"));
        EngineNode<RedisServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        assertThat(newAgent.awaitProblems().problems())
                .singleElement()
                .returns(ProblemCode.REDIS_REPLICATION_AUTH, Problem::code)
                .asString()
                .contains("ACL SETUSER " + user + " +psync +replconf");
        assertThat(newAgent.probe().checks().blockers()).isEmpty();
    }

    /** These states are common after manual maintenance, and cause trouble only at the next restart. */
    @Test
    void reportsUnpersistedConfigAndAttachedSentinel() throws Exception {
        ServerSpec spec = ServerSpec.of("alone", new HostPort(addressPrefix() + 1, 24_316), 1, workDir);
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(List.of(spec), s -> new RedisServer(s, program()));
        resources.add(group);
        RedisServer server = group.servers().get(0);
        try (Jedis root = server.connect(TestAccount.ROOT);
                Jedis sentinel = server.connect(TestAccount.ROOT)) {
            root.aclSetUser("shop", "on", ">secret-shop", "~*", "+get");
            root.configSet("appendonly", "yes");
            sentinel.clientSetname("sentinel-0a1b2c3d-pubsub");
            // Stays subscribed without reading any messages.
            sentinel.getConnection().sendCommand(Protocol.Command.SUBSCRIBE, "__sentinel__:hello");
            assertThat(sentinel.getConnection().getObjectMultiBulkReply()).hasSize(3);
            EngineNode<RedisServer> node = newNode(server, TestAccount.AGENT.password());
            nodes.add(node);
            List<Problem> problems = node.await(
                            "accounts",
                            obs -> obs.problems().stream()
                                    .anyMatch(problem -> problem.code() == ProblemCode.SETTING_NOT_PERSISTED
                                            && problem.toString().contains("ACL LIST")))
                    .problems();
            assertThat(problems)
                    .anyMatch(problem -> problem.code() == ProblemCode.SETTING_NOT_PERSISTED
                            && problem.toString().contains(": shop."))
                    .anyMatch(problem -> problem.code() == ProblemCode.SETTING_NOT_PERSISTED
                            && problem.toString().contains("appendonly is yes"))
                    .anyMatch(problem -> problem.code() == ProblemCode.REDIS_SENTINEL_ATTACHED
                            && problem.toString().contains("127.0."));
            assertThat(node.probe().checks().sentinelAttached()).isTrue();
        }
    }

    /**
     * The target is unreachable, as behind NAT. The FAILOVER would never finish, and would block both promotion and
     * fencing.
     */
    @Test
    void externalFailoverCommandIsAborted() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        replica.server.configSet("replica-announce-ip", "127.255.255.1");
        replica.engine.seal(EngineNode.TIMEOUT);
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        try (Jedis operator = primary.server.connect(TestAccount.ROOT)) {
            assertThat(operator.failover()).isEqualTo("OK");
        }
        primary.await(
                "FAILOVER",
                obs -> obs.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED
                                && problem.toString().contains("FAILOVER")));
        fence(primary);
        primary.await("closed", obs -> !obs.writable());
        assertThat(primary.exits).isEmpty();
        primary.engine.promote(new PromoteRequest(2, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.write(7);
    }

    @Test
    void replicaOfPortZeroIsRepointed() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> replica = nodes.get(1);
        try (Jedis operator = replica.server.connect(TestAccount.ROOT)) {
            operator.replicaof("127.255.255.1", 0);
        }
        replica.await("no source", obs -> obs.source() == null);
        awaitReplicating(replica, nodes.get(0));
    }

    @Test
    void reportsExternalClientPause() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        try (Jedis operator = primary.server.connect(TestAccount.ROOT);
                Jedis client = primary.server.connect(TestAccount.ROOT)) {
            operator.clientPause(600_000, ClientPauseMode.WRITE);
            client.getConnection().setSoTimeout(100);
            assertThatThrownBy(() -> client.set("a", "b")).isInstanceOf(JedisException.class);
            primary.await(
                    "a pause",
                    obs -> obs.problems().stream()
                            .anyMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED
                                    && problem.toString().contains("CLIENT UNPAUSE")));
            operator.clientUnpause();
            primary.await(
                    "no pause",
                    obs -> obs.problems().stream()
                            .noneMatch(problem -> problem.code() == ProblemCode.REDIS_WRITES_PAUSED));
        }
    }

    /** Redis discards a replica's offset if its connection closes while it is paused with unapplied commands. */
    @Test
    void pausedReplicaKeepsPositionWhenPrimaryDies() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> primary = nodes.get(0);
        EngineNode<RedisServer> replica = nodes.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        String before = replica.probe().received();
        try (Jedis root = replica.server.connect(TestAccount.ROOT)) {
            root.clientPause(60_000, ClientPauseMode.WRITE);
        }
        primary.waitForReplica = false;
        try (ConcurrentWriters<RedisServer> writers = new ConcurrentWriters<>(primary, 2, 100)) {
            writers.awaitAcknowledged(100);
            primary.server.kill9();
        }
        replica.await("the replication link to close", obs -> !obs.receiving());
        replica.engine.seal(EngineNode.TIMEOUT);
        assertThat(position(replica, replica.probe().received()).covers(position(replica, before)))
                .isTrue();
    }

    @Test
    void clusterModeIsUnsupportedFromFirstProbe() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        server.changeSetting("replicaof 127.0.0.1 1", "cluster-enabled yes");
        server.restart();
        server.awaitReady(EngineNode.TIMEOUT);
        nodes.add(newNode(server, TestAccount.AGENT.password()));
        assertThat(nodes.get(0).awaitState(ServerState.RUNNING).checks().unsupportedMode())
                .asString()
                .contains("Redis Cluster");
    }

    @Test
    void reportsChecksThatCannotConnect() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            // This client, the probe, and the agent's two persistent connections.
            root.configSet("maxclients", "4");
            EngineNode<RedisServer> node = newNode(server, TestAccount.AGENT.password());
            nodes.add(node);
            assertThat(node.await("a failed check", obs -> obs.hasProblem(ProblemCode.SERVER_QUERY_FAILED))
                            .problems())
                    .filteredOn(problem -> problem.code() != ProblemCode.SERVER_REJECTS_CLIENTS)
                    .singleElement()
                    .returns(ProblemCode.SERVER_QUERY_FAILED, Problem::code)
                    .asString()
                    .contains("max number of clients");
        }
    }

    /** Uses rename-command on the replicas only. */
    @Test
    void reportsCommandsDisabledOnlyOnReplica() throws Exception {
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            specs.add(ServerSpec.of("renamed-" + i, new HostPort(addressPrefix() + i, 24_316), i, workDir)
                    .withSettings(
                            i == 1 ? List.of() : List.of("rename-command FLUSHDB \"\"", "rename-command EVAL \"\"")));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(specs, spec -> new RedisServer(spec, program()));
        resources.add(group);
        for (RedisServer server : group.servers()) {
            nodes.add(newNode(server, TestAccount.AGENT.password()));
        }
        assertThat(awaitConfig(nodes.get(1)).differences(awaitConfig(nodes.get(0)), "one"))
                .singleElement()
                .returns(ProblemCode.CONFIGURATION_DRIFT, Problem::code)
                .returns(Severity.WARNING, Problem::severity)
                .asString()
                .contains(": EVAL,FLUSHDB.", "rename-command");
    }

    @Test
    void reportsReplicaWithTooSmallMaxmemory() throws Exception {
        startLosslessGroup(2);
        RedisServer server = nodes.get(1).server;
        try (Jedis root = nodes.get(0).server.connect(TestAccount.ROOT)) {
            for (int i = 0; i < 1_000; i++) {
                root.set("some-" + i, "x".repeat(8 << 10));
            }
        }
        nodes.get(0).write(1);
        awaitRow(nodes.get(1), 1);
        ConfigSnapshot primary = awaitConfig(nodes.get(0));
        assertThat(awaitConfig(nodes.get(1)).tooSmallFor(primary)).isFalse();
        assertThat(nodes.get(1).probe().problems()).isEmpty();

        String limit;
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            String memory = root.info("memory");
            limit = Long.toString((bytes(memory, "used_memory")
                            - bytes(memory, "mem_not_counted_for_evict")
                            - bytes(memory, "mem_clients_normal"))
                    * 95
                    / 100);
        }
        server.configSet("maxmemory", limit);
        nodes.remove(1).close();
        EngineNode<RedisServer> limited = newNode(server, TestAccount.AGENT.password());
        nodes.add(limited);
        ConfigSnapshot small = awaitConfig(limited);
        assertThat(small.tooSmallFor(primary)).isTrue();
        assertThat(small.differences(primary, "one"))
                .singleElement()
                .returns(ProblemCode.REPLICA_MEMORY_TOO_SMALL, Problem::code)
                .asString()
                .contains(limit, "CONFIG SET maxmemory 0");
        // With the same limit as a full primary, the replica would be no worse after a promotion.
        assertThat(small.tooSmallFor(small)).isFalse();
        assertThat(limited.probe().priority()).isEqualTo(Observation.DEFAULT_PRIORITY);
        assertThat(limited.probe().problems())
                .singleElement()
                .returns(ProblemCode.REDIS_OUT_OF_MEMORY, Problem::code)
                .returns(Severity.WARNING, Problem::severity);
    }

    private static long bytes(String memory, String name) {
        Matcher value = Pattern.compile("(?m)^" + name + ":(\\d+)").matcher(memory);
        assertThat(value.find()).as(name).isTrue();
        return Long.parseLong(value.group(1));
    }

    /** Redis then applies the change to the previously selected database and continues. */
    @Test
    void replicaWithReplicationErrorsIsPromotedLast() throws Exception {
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= 2; i++) {
            specs.add(ServerSpec.of("databases-" + i, new HostPort(addressPrefix() + i, 24_316), i, workDir)
                    .withSettings(List.of("databases " + (i == 1 ? 4 : 2))));
        }
        ReplicatedGroup<RedisServer> group = ReplicatedGroup.start(specs, spec -> new RedisServer(spec, program()));
        resources.add(group);
        for (RedisServer server : group.servers()) {
            nodes.add(newNode(server, TestAccount.AGENT.password()));
        }
        EngineNode<RedisServer> replica = nodes.get(1);
        assertThat(awaitConfig(replica).differences(awaitConfig(nodes.get(0)), "one"))
                .singleElement()
                .returns(ProblemCode.CONFIGURATION_DRIFT, Problem::code)
                .returns(Severity.WARNING, Problem::severity)
                .asString()
                .contains("databases is 2, but 4");
        replica.engine.follow(new FollowRequest(nodes.get(0).server.address(), true), EngineNode.TIMEOUT);
        nodes.get(0).engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        replica.await("receiving", Observation::receiving);
        assertThat(replica.probe().priority()).isEqualTo(Observation.DEFAULT_PRIORITY);
        try (Jedis root = nodes.get(0).server.connect(TestAccount.ROOT)) {
            root.select(3);
            root.set("lost", "1");
        }
        Observation diverged = replica.await("the lowest priority", obs -> obs.priority() == Observation.LAST_PRIORITY);
        assertThat(diverged.problems())
                .anyMatch(problem -> problem.code() == ProblemCode.REDIS_REPLICA_DIVERGED
                        && problem.toString().contains("(1)"));
        try (Jedis root = replica.server.connect(TestAccount.ROOT)) {
            root.configResetStat();
        }
        replica.await("after the fix", obs -> obs.priority() == Observation.DEFAULT_PRIORITY);

        try (Jedis root = nodes.get(0).server.connect(TestAccount.ROOT)) {
            root.select(2);
            root.set("lost", "2");
            replica.await("the lowest priority again", obs -> obs.priority() == Observation.LAST_PRIORITY);
            root.flushAll();
        }
        nodes.get(0).write(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        replica.engine.rebuild(nodes.get(0).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        replica.await("after the fix", obs -> obs.priority() == Observation.DEFAULT_PRIORITY);
    }

    @Test
    void findsProcessWithoutUnixSocket() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        String instance = nodes.get(0).probe().instance();
        EngineNode<RedisServer> other = newNode(server, engine(server, TestAccount.AGENT.password(), null));
        nodes.add(other);
        assertThat(other.awaitState(ServerState.RUNNING).instance()).isEqualTo(instance);
        server.kill9();
        assertThat(other.exits.poll(10, TimeUnit.SECONDS)).isNotNull();
    }

    /** As after restarting an agent that hung together with its server. */
    @Test
    void serverThatNeverRespondedIsFencedByKill() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.get(0).engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        server.freeze();
        EngineNode<RedisServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        newAgent.awaitState(ServerState.HUNG);
        newAgent.engine.fence(EngineNode.TIMEOUT);
        assertThat(newAgent.exits.poll(10, TimeUnit.SECONDS)).isNotNull();
        assertThat(newAgent.probe().state()).isEqualTo(ServerState.DEAD);
    }

    /** Starts a server without an agent that accepts TLS on the next higher port. */
    private RedisServer startTlsServer(TestCa ca) throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        TlsSettings tls =
                ca.issueExpiring("server", "EC", "ip:" + server.address().host());
        server.addSetting("tls-port " + (server.address().port() + 1));
        server.addSetting("tls-cert-file " + tls.certificate());
        server.addSetting("tls-key-file " + tls.key());
        server.addSetting("tls-ca-cert-file " + tls.ca());
        server.restart();
        server.awaitReady(EngineNode.TIMEOUT);
        return server;
    }

    /** Captures what a replica sends to an attacker who impersonates its source. */
    private static String captureHandshake(ServerSocket impostor, RedisServer replica) throws IOException {
        StringBuilder received = new StringBuilder();
        try (impostor;
                Jedis root = replica.connect(TestAccount.ROOT)) {
            root.replicaof(impostor.getInetAddress().getHostAddress(), impostor.getLocalPort());
            impostor.setSoTimeout(10_000);
            try (Socket socket = impostor.accept()) {
                socket.setSoTimeout(2_000);
                byte[] buffer = new byte[1_000];
                for (int count = 0; count >= 0; count = socket.getInputStream().read(buffer)) {
                    received.append(new String(buffer, 0, count, StandardCharsets.ISO_8859_1));
                    socket.getOutputStream().write("+PONG\r\n".getBytes(StandardCharsets.US_ASCII));
                }
            } catch (SSLException | SocketException | SocketTimeoutException e) {
                // The replica has disconnected or stopped sending.
                return received.toString();
            }
        }
        return received.toString();
    }

    @Test
    void impostorSourceReceivesPasswordUnlessReplicationUsesTls() throws Exception {
        Files.createDirectories(workDir.resolve("tls"));
        TestCa ca = new TestCa(workDir.resolve("tls"), "redis");
        RedisServer replica = startTlsServer(ca);
        InetAddress loopback = InetAddress.getLoopbackAddress();
        String password = TestAccount.REPLICATION.password();
        assertThat(captureHandshake(new ServerSocket(0, 1, loopback), replica)).contains("AUTH", password);

        replica.configSet("tls-replication", "yes");
        assertThat(captureHandshake(new ServerSocket(0, 1, loopback), replica)).doesNotContain("AUTH", password);
        TlsSettings untrustedCert =
                new TestCa(workDir.resolve("tls"), "untrusted").issue("attacker", "EC", "ip:127.0.0.1");
        assertThat(captureHandshake(listenWithTls(untrustedCert), replica)).isEmpty();
        TlsSettings otherHostCert = ca.issue("other", "EC", "ip:10.9.9.9");
        assertThat(captureHandshake(listenWithTls(otherHostCert), replica))
                .as("Redis verifies the CA but not the host name")
                .contains("AUTH", password);
    }

    private static ServerSocket listenWithTls(TlsSettings tls) throws IOException {
        return TlsContext.load(tls)
                .serverContext()
                .getServerSocketFactory()
                .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
    }

    @Test
    void agentStartedAtMaxclientsReportsLimitOverTls() throws Exception {
        Files.createDirectories(workDir.resolve("tls"));
        TestCa ca = new TestCa(workDir.resolve("tls"), "redis");
        RedisServer server = startTlsServer(ca);
        HostPort address =
                new HostPort(server.address().host(), server.address().port() + 1);
        TlsSettings tls = ca.issue("agent", "EC", "ip:127.0.0.1");
        try (Jedis onlyClient = server.connect(TestAccount.ROOT)) {
            onlyClient.configSet("maxclients", "1");
            nodes.add(newNode(
                    server,
                    new RedisEngine(settings(server, address, TestAccount.AGENT.password(), server.socket(), tls))));
            assertThat(nodes.get(0).awaitState(ServerState.INACCESSIBLE).detail())
                    .contains("raise maxclients");
            onlyClient.configSet("maxclients", "100");
        }
        nodes.get(0).awaitState(ServerState.RUNNING);
    }

    @Test
    void donorWithTlsReplicationAttachesToIdleSourceAndStaysSealed() throws Exception {
        Files.createDirectories(workDir.resolve("tls"));
        RedisServer server = startTlsServer(new TestCa(workDir.resolve("tls"), "redis"));
        server.configSet("tls-replication", "yes");
        server.enableWritesManually();
        EngineNode<RedisServer> node = newNode(
                server,
                new RedisEngine(
                        settings(server, server.address(), TestAccount.AGENT.password(), server.socket(), null)));
        nodes.add(node);
        node.awaitState(ServerState.RUNNING);
        node.engine.seal(EngineNode.TIMEOUT);
        node.engine.serveReplicas(EngineNode.TIMEOUT);
        try (Jedis root = server.connect(TestAccount.ROOT)) {
            node.await("the link is up", obs -> root.info("replication").contains("master_link_status:up"));
            assertThat(root.configGet("tls-replication")).containsValue("yes");
        }
        assertThat(node.probe()).matches(obs -> !obs.receiving() && !obs.writable() && obs.source() == null);
    }

    @Test
    void agentConnectsOverTls() throws Exception {
        Files.createDirectories(workDir.resolve("tls"));
        TestCa ca = new TestCa(workDir.resolve("tls"), "redis");
        RedisServer server = startTlsServer(ca);
        HostPort address =
                new HostPort(server.address().host(), server.address().port() + 1);
        EngineNode<RedisServer> tlsNode = newNode(
                server,
                new RedisEngine(settings(
                        server,
                        address,
                        TestAccount.AGENT.password(),
                        server.socket(),
                        ca.issue("agent", "EC", "ip:127.0.0.1"))));
        nodes.add(tlsNode);
        tlsNode.await(
                "the cleartext password is reported",
                obs -> obs.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.CONNECTION_NOT_SECURE
                                && problem.toString().contains("tls-replication yes")));
        assertThat(tlsNode.probe().problems())
                .anyMatch(problem -> problem.code() == ProblemCode.SERVER_CERTIFICATE_EXPIRING);
        tlsNode.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        tlsNode.write(1);
        server.freeze();
        tlsNode.awaitState(ServerState.HUNG);
        server.thaw();
        tlsNode.awaitState(ServerState.RUNNING);
        fence(tlsNode);
        assertThat(tlsNode.probe().writable()).isFalse();

        // A certificate for another host, or from another CA, is not trusted.
        TestCa otherCa = new TestCa(workDir.resolve("tls"), "untrusted");
        EngineNode<RedisServer> otherCaNode = newNode(
                server,
                new RedisEngine(settings(
                        server,
                        address,
                        TestAccount.AGENT.password(),
                        server.socket(),
                        otherCa.issue("agent", "EC", "ip:127.0.0.1"))));
        nodes.add(otherCaNode);
        assertThat(otherCaNode.probe().state()).isEqualTo(ServerState.UNKNOWN);
        assertThat(otherCaNode.probe().detail()).contains("cannot connect");
    }

    @Test
    void reportsServerThatStartsWritable() throws Exception {
        startNodes(1);
        RedisServer server = nodes.get(0).server;
        nodes.remove(0).close();
        server.addSetting("replicaof no one");
        EngineNode<RedisServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        assertThat(newAgent.awaitProblems().problems())
                .singleElement()
                .returns(ProblemCode.STARTS_WRITABLE, Problem::code)
                .asString()
                .contains("'replicaof no one'", "'replicaof 127.0.0.1 1'");
    }

    @Test
    void serverWithFailedSnapshotIsRejecting() throws Exception {
        startNodes(1);
        EngineNode<RedisServer> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        node.write(1);
        node.server.configSet("save", "3600 1");
        node.server.configSet("stop-writes-on-bgsave-error", "yes");
        Path file = node.server.dataDir().resolve("dump.rdb");
        Files.createDirectory(file);
        Files.createFile(file.resolve("in-the-way"));
        try (Jedis root = node.server.connect(TestAccount.ROOT)) {
            root.bgsave();
        }
        assertThat(node.awaitState(ServerState.BLOCKED).detail()).contains("MISCONF");
        assertThatThrownBy(() -> node.write(2)).hasMessageContaining("MISCONF");
    }

    @Test
    void repeatedSwitchesLoseNothingAndNeedNoFullResync() throws Exception {
        startLosslessGroup(2);
        EngineNode<RedisServer> first = nodes.get(0);
        EngineNode<RedisServer> second = nodes.get(1);
        for (int i = 0; i < 10; i++) {
            EngineNode<RedisServer> from = i % 2 == 0 ? first : second;
            EngineNode<RedisServer> to = i % 2 == 0 ? second : first;
            from.write(i);
            String target = Objects.requireNonNull(from.engine.drain(EngineNode.TIMEOUT))
                    .received();
            to.await("level", o -> position(to, o.received()).covers(position(to, target)));
            fence(from);
            to.engine.promote(new PromoteRequest(i + 2, target, 0), () -> true, EngineNode.TIMEOUT);
            from.engine.follow(new FollowRequest(to.server.address(), true), EngineNode.TIMEOUT);
            awaitReplicating(from, to);
            to.await("a replica", obs -> obs.syncReplicas() == 1);
        }
        assertThat(first.rows()).isEqualTo(second.rows()).hasSize(10);
        try (Jedis root = first.server.connect(TestAccount.ROOT)) {
            assertThat(root.info("stats")).contains("sync_full:1");
        }
    }

    @Test
    void rebuildOfWritableServerIsRejected() throws Exception {
        startNodes(2);
        nodes.get(0).engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        assertThatThrownBy(() -> nodes.get(0)
                        .engine
                        .rebuild(nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("must be fenced");
    }

    @Test
    void rebuildOfHungServerTimesOut() throws Exception {
        startNodes(2);
        EngineNode<RedisServer> node = nodes.get(1);
        node.server.freeze();
        try {
            assertThatThrownBy(() -> node.engine.rebuild(
                            nodes.get(0).server.address(), (stage, done, total) -> {}, Duration.ofMillis(500)))
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining("rebuilding from");
        } finally {
            node.server.thaw();
        }
    }
}
