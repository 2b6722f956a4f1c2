package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.haarbiter.agent.daemon.AgentLoop;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** The contract of every engine, on real servers. Prints the duration of each failover step. */
abstract class EngineContract<S extends DatabaseServer> {
    static final int HUNG_MILLIS = 300;
    static final Duration REBUILD_TIMEOUT = Duration.ofSeconds(90);

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    Path workDir;

    final List<AutoCloseable> resources = new ArrayList<>();
    final List<EngineNode<S>> nodes = new ArrayList<>();

    abstract ReplicatedGroup<S> startGroup(Path directory, List<HostPort> addresses) throws Exception;

    /** Creates an engine for the server that logs in with this password. */
    abstract Engine newEngine(S server, String password);

    abstract ClientFactory<S> clientFactory();

    abstract String addressPrefix();

    /** The number of acknowledgements that the server's own settings require in a lossless group. */
    abstract int requiredAcks();

    final EngineNode<S> newNode(S server, Engine engine) {
        engine.markAdopted();
        return new EngineNode<>(server, engine, clientFactory());
    }

    final EngineNode<S> newNode(S server, String password) {
        return newNode(server, newEngine(server, password));
    }

    @AfterEach
    void closeAll() throws Exception {
        for (EngineNode<S> node : nodes) {
            node.close();
        }
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }

    final void startNodes(int count) throws Exception {
        List<HostPort> addresses = new ArrayList<>();
        for (int i = 1; i <= count; i++) {
            addresses.add(new HostPort(addressPrefix() + i, 24_316));
        }
        addNodes(startGroup(workDir, addresses));
    }

    final void addNodes(ReplicatedGroup<S> group) throws Exception {
        resources.add(group);
        for (S server : group.servers()) {
            EngineNode<S> node = newNode(server, TestAccount.AGENT.password());
            nodes.add(node);
            node.awaitState(ServerState.RUNNING);
        }
    }

    /** Starts a writable primary (the first server) and sync replicas. */
    void startLosslessGroup(int count) throws Exception {
        startNodes(count);
        EngineNode<S> primary = nodes.get(0);
        for (EngineNode<S> replica : nodes.subList(1, count)) {
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        }
        primary.engine.promote(new PromoteRequest(1, "", requiredAcks()), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        nodes.forEach(node -> node.waitForReplica = true);
        for (EngineNode<S> replica : nodes.subList(1, count)) {
            replica.await("receiving", Observation::receiving);
        }
        primary.await("sync replicas", obs -> obs.syncReplicas() == count - 1);
    }

    final Position position(EngineNode<S> node, String text) {
        return node.engine.capabilities().protocol().parse(text);
    }

    static boolean succeeds(String... command) throws Exception {
        return new ProcessBuilder(command).start().waitFor() == 0;
    }

    static long millisSince(long nanos) {
        return (System.nanoTime() - nanos) / 1_000_000;
    }

    final void printDuration(String description, long fromNanos, long toNanos) {
        System.out.printf("%s: %s: %.1f ms%n", getClass().getSimpleName(), description, (toNanos - fromNanos) / 1e6);
    }

    static <S extends DatabaseServer> Set<Long> rows(EngineNode<S> node) {
        return node.rows();
    }

    @Test
    void measuresResourceUsage() throws Exception {
        startNodes(1);
        List<ResourceUsage> usage = nodes.get(0).engine.measureUsage();
        assertThat(usage).map(ResourceUsage::resource).containsExactly(ResourceUsage.Resource.values());
        assertThat(usage).allMatch(each -> each.used() > 0 && each.used() < each.limit());
    }

    @Test
    @Tag("gate")
    void fencedServerIsPromotedDrainedAndPromotedAgain() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        Observation fenced = node.probe();
        assertThat(fenced.writable()).isFalse();
        assertThat(fenced.source()).isNull();
        assertThat(fenced.instance()).isNotEmpty();
        assertThat(fenced.serverId()).isNotEmpty();
        assertThat(fenced.version()).isNotEmpty();
        assertThat(fenced.problems()).isEmpty();
        assertThatThrownBy(() -> node.write(1)).isInstanceOf(ClientException.class);

        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        assertThat(node.probe().writable()).isTrue();
        assertThat(node.probe().requiredAcks()).isZero();
        node.write(1);

        node.engine.drain(EngineNode.TIMEOUT);
        assertThat(node.probe().writable()).isFalse();
        // Draining is idempotent.
        assertThat(Objects.requireNonNull(node.engine.drain(EngineNode.TIMEOUT)).received())
                .isEqualTo(node.probe().received());
        assertThatThrownBy(() -> node.write(2)).isInstanceOf(ClientException.class);

        String target = node.probe().received();
        assertThat(target).isNotEmpty();
        node.engine.promote(new PromoteRequest(2, target, 0), () -> true, EngineNode.TIMEOUT);
        node.engine.finishPromotion(EngineNode.TIMEOUT);
        node.write(2);
        assertThat(position(node, node.probe().received()).covers(position(node, target)))
                .isTrue();
    }

    @Test
    @Tag("gate")
    void blockedDrainThrowsAndLeavesServerWritable() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        try (AutoCloseable blocker = blockDrain(node.server)) {
            assertThat(blocker).isNotNull();
            assertThatThrownBy(() -> node.engine.drain(Duration.ofMillis(300)))
                    .isInstanceOf(EngineException.class)
                    .hasMessageFindingMatch("writes are enabled again|writes were not disabled");
        }
        node.awaitState(ServerState.RUNNING);
        assertThat(node.probe().writable()).isTrue();
        node.write(1);
    }

    /** Keeps the server from becoming read-only until the result is closed. */
    abstract AutoCloseable blockDrain(S server) throws Exception;

    @Test
    @Tag("gate")
    void promotionWithoutLeaseLeavesServerFenced() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        assertThatThrownBy(() -> node.engine.promote(new PromoteRequest(7, "", 0), () -> false, EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("epoch 7");
        assertThat(node.probe().writable()).isFalse();
        assertThatThrownBy(() -> node.write(1)).isInstanceOf(ClientException.class);
    }

    @Test
    @Tag("gate")
    void promotionToUnreachablePositionLeavesServerFenced() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        assertThatThrownBy(() -> node.engine.promote(
                        new PromoteRequest(1, unreachablePosition(), 0), () -> true, Duration.ofMillis(500)))
                .isInstanceOf(EngineException.class);
        assertThat(node.probe().writable()).isFalse();
    }

    abstract String unreachablePosition();

    @Test
    @Tag("gate")
    void exitIsDetectedAndRestartIsNewInstance() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        Observation before = node.probe();
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(node, 16, 1).awaitAcknowledged(50)) {
            long killedAt = System.nanoTime();
            node.server.kill9();
            EngineNode.ExitEvent exit = node.exits.poll(10, TimeUnit.SECONDS);
            assertThat(exit).isNotNull();
            printDuration("exit detected (" + exit.evidence() + ")", killedAt, exit.nanos());
            assertThat(exit.instance()).isEqualTo(before.instance());
            Observation dead = node.probe();
            assertThat(dead.state()).isEqualTo(ServerState.DEAD);
            assertThat(dead.instance()).isEqualTo(before.instance());
            assertThat(dead.writable()).isFalse();
            assertThat(dead.serverId()).isEqualTo(before.serverId());
            writers.awaitStopped();
            printDuration(
                    "last of 16 clients noticed",
                    killedAt,
                    writers.stoppedAt.values().stream()
                            .mapToLong(Long::longValue)
                            .max()
                            .orElseThrow());
        }
        node.engine.fence(EngineNode.TIMEOUT);
        node.server.awaitExit(EngineNode.TIMEOUT);
        assertThat(node.probe().state()).isEqualTo(ServerState.DEAD);
        node.server.start();
        Observation starting = node.await(
                "another instance",
                obs -> obs.state() != ServerState.UNKNOWN && !obs.instance().equals(before.instance()));
        assertThat(starting.state()).isIn(ServerState.STARTING, ServerState.RUNNING);
        Observation running = node.awaitState(ServerState.RUNNING);
        assertThat(running.writable()).isFalse();
        assertThat(running.serverId().equals(before.serverId()))
                .as("only a MariaDB primary loses its identity in a crash")
                .isEqualTo(node.engine.capabilities().protocol() != ReplicationProtocol.MARIADB);
        assertThat(node.exits).isEmpty();
    }

    @Test
    @Tag("gate")
    void frozenServerIsHungUntilThawed() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        Observation before = node.probe();
        node.server.freeze();
        long frozenAt = System.nanoTime();
        Observation hung = node.awaitState(ServerState.HUNG);
        assertThat(millisSince(frozenAt)).isGreaterThanOrEqualTo(HUNG_MILLIS - 100);
        assertThat(hung.instance()).isEqualTo(before.instance());
        assertThat(hung.detail()).contains("has not responded");
        node.server.thaw();
        assertThat(node.awaitState(ServerState.RUNNING).instance()).isEqualTo(before.instance());
        assertThat(node.exits).isEmpty();
    }

    @Test
    @Tag("gate")
    void frozenServerIsFencedByKill() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        node.server.freeze();
        long start = System.nanoTime();
        node.engine.fence(EngineNode.TIMEOUT);
        printDuration("fence of a frozen server", start, System.nanoTime());
        assertThat(node.exits.poll(10, TimeUnit.SECONDS)).isNotNull();
        assertThat(node.probe().state()).isEqualTo(ServerState.DEAD);
    }

    @Test
    @Tag("gate")
    void wrongCredentialsYieldUnknownState() throws Exception {
        startNodes(1);
        EngineNode<S> unauthenticated = newNode(nodes.get(0).server, "wrong");
        nodes.add(unauthenticated);
        Observation obs = unauthenticated.probe();
        assertThat(obs.state()).isEqualTo(ServerState.UNKNOWN);
        assertThat(obs.detail())
                .contains("/etc/ha-arbiter/agent.yaml", TestAccount.AGENT.user(), grantStatementPrefix());
        assertThat(unauthenticated.probe().state()).isEqualTo(ServerState.UNKNOWN);
    }

    /** The start of the statement that grants the agent's privileges. */
    abstract String grantStatementPrefix();

    @Test
    @Tag("gate")
    void connectivityCheckPredictsReplicationFailures() throws Exception {
        startNodes(2);
        EngineNode<S> source = nodes.get(0);
        EngineNode<S> node = nodes.get(1);
        HostPort sourceAddress = source.server.address();
        // A fenced server accepts the account too.
        assertThat(node.engine.checkConnectivity(sourceAddress, EngineNode.TIMEOUT))
                .isNull();
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        assertThat(node.engine.checkConnectivity(sourceAddress, EngineNode.TIMEOUT))
                .isNull();
        assertThat(connectivityFailure(node, node.server.address()).reason())
                .containsPattern("is also the replica's (own )?address");
        assertThat(connectivityFailure(node, new HostPort(sourceAddress.host(), 9)))
                .matches(failure -> !failure.rejected()
                        && failure.reason().contains("connection refused by " + sourceAddress.host() + ":9"));
        changeReplicationPassword(source.server);
        assertThat(connectivityFailure(node, sourceAddress))
                .matches(failure -> failure.rejected() && failure.reason().contains("cannot log in to the source"))
                .doesNotMatch(failure -> failure.reason().contains(TestAccount.REPLICATION.password()));
    }

    private static ConnectivityFailure connectivityFailure(EngineNode<?> node, HostPort server) {
        return Objects.requireNonNull(node.engine.checkConnectivity(server, EngineNode.TIMEOUT));
    }

    abstract void changeReplicationPassword(S server) throws Exception;

    @Test
    @Tag("gate")
    void killTerminatesServer() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.probe();
        node.engine.kill();
        assertThat(node.exits.poll(10, TimeUnit.SECONDS)).isNotNull();
        node.server.awaitExit(EngineNode.TIMEOUT);
    }

    @Test
    @Tag("gate")
    void neverReachedServerIsUnknown() throws Exception {
        startNodes(1);
        nodes.get(0).server.kill9();
        nodes.get(0).server.awaitExit(EngineNode.TIMEOUT);
        EngineNode<S> newAgent = newNode(nodes.get(0).server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        assertThat(newAgent.probe().state()).isEqualTo(ServerState.UNKNOWN);
        assertThat(newAgent.probe().detail()).isNotEmpty();
        assertThat(nodes.get(0).awaitState(ServerState.DEAD).detail()).startsWith("pid ");
    }

    @Test
    @Tag("gate")
    void unsafeSettingIsReportedWithRemedy() throws Exception {
        startNodes(1);
        S server = nodes.get(0).server;
        applyUnsafeSetting(server);
        // A second agent for the same server would also report that the backup port is in use.
        nodes.remove(0).close();
        EngineNode<S> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.add(newAgent);
        Observation obs = newAgent.awaitProblems();
        assertThat(obs.problems()).hasSize(1);
        assertThat(obs.problems().get(0))
                .returns(ProblemCode.UNSAFE_SERVER_SETTING, Problem::code)
                .asString()
                .contains(unsafeSettingMessage(), "configuration file");
    }

    abstract void applyUnsafeSetting(S server) throws Exception;

    /** The expected message for the unsafe setting. */
    abstract String unsafeSettingMessage();

    private static void connectOneMore(EngineNode<?> node, List<ClientFactory.Client> clients) {
        try {
            clients.add(node.connect());
        } catch (ClientException e) {
            assertThat(clients).isNotEmpty();
        }
    }

    @Test
    @Tag("gate")
    void serverAtConnectionLimitKeepsRunning() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        limitConnections(node.server, 20);
        List<ClientFactory.Client> clients = new ArrayList<>();
        try {
            assertThatThrownBy(() -> {
                        for (int i = 0; i < 30; i++) {
                            clients.add(node.connect());
                        }
                    })
                    .isInstanceOf(ClientException.class);
            Observation full = node.await("the connection limit", obs -> {
                // The agent's own sessions come and go, so take any slot that they free.
                connectOneMore(node, clients);
                return obs.state() == ServerState.RUNNING && isAtConnectionLimit(obs);
            });
            assertThat(full.checks().rejectsReads()).isTrue();
            assertThat(full.priority()).isEqualTo(Observation.LAST_PRIORITY);
            // An agent that starts now reports the limit too, whether or not it gets a connection.
            try (EngineNode<S> newAgent = newNode(node.server, TestAccount.AGENT.password())) {
                newAgent.await("the connection limit", obs -> {
                    connectOneMore(node, clients);
                    return isAtConnectionLimit(obs)
                            || (obs.state() == ServerState.INACCESSIBLE
                                    && obs.detail().contains(connectionsSetting()));
                });
            }
        } finally {
            for (ClientFactory.Client client : clients) {
                client.close();
            }
        }
        node.await("free connections", obs -> obs.state() == ServerState.RUNNING && !isAtConnectionLimit(obs));
    }

    final boolean isAtConnectionLimit(Observation observation) {
        return observation.problems().stream()
                .anyMatch(problem -> problem.code() == ProblemCode.SERVER_REJECTS_CLIENTS
                        && problem.message().contains(connectionsSetting()));
    }

    abstract void limitConnections(S server, int limit) throws Exception;

    abstract String connectionsSetting();

    @Test
    @Tag("gate")
    void failoverLosesNoAcknowledgedWrite() throws Exception {
        startLosslessGroup(3);
        EngineNode<S> oldPrimary = nodes.get(0);
        for (EngineNode<S> node : nodes) {
            node.await("contact with the source", obs -> obs.source() == null || obs.sourceLastSeenMillis() >= 0);
        }
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(oldPrimary, 16, 1).awaitAcknowledged(400)) {
            long killedAt = System.nanoTime();
            oldPrimary.server.kill9();
            EngineNode.ExitEvent exit = oldPrimary.exits.poll(10, TimeUnit.SECONDS);
            assertThat(exit).isNotNull();
            printDuration("exit detected", killedAt, exit.nanos());
            List<EngineNode<S>> replicas = nodes.subList(1, 3);
            for (EngineNode<S> replica : replicas) {
                long start = System.nanoTime();
                Observation sealResult = Objects.requireNonNull(replica.engine.seal(EngineNode.TIMEOUT));
                printDuration("seal", start, System.nanoTime());
                // The sealed position is final, so a later probe returns the same one.
                assertThat(sealResult.receiving()).isFalse();
                assertThat(sealResult.received()).isEqualTo(replica.probe().received());
            }
            Observation firstProbe = replicas.get(0).probe();
            Observation secondProbe = replicas.get(1).probe();
            assertThat(firstProbe.receiving()).isFalse();
            boolean firstIsAhead = position(replicas.get(0), firstProbe.received())
                    .covers(position(replicas.get(0), secondProbe.received()));
            EngineNode<S> winner = replicas.get(firstIsAhead ? 0 : 1);
            EngineNode<S> loser = replicas.get(firstIsAhead ? 1 : 0);
            String target = firstIsAhead ? firstProbe.received() : secondProbe.received();
            long start = System.nanoTime();
            winner.engine.promote(new PromoteRequest(2, target, requiredAcks()), () -> true, EngineNode.TIMEOUT);
            printDuration("promote", start, System.nanoTime());
            start = System.nanoTime();
            loser.engine.follow(new FollowRequest(winner.server.address(), true), EngineNode.TIMEOUT);
            printDuration("follow (repoint)", start, System.nanoTime());
            awaitReplicating(loser, winner);
            winner.write(1_000_000);
            printDuration("kill to first acknowledged write", killedAt, System.nanoTime());
            winner.engine.finishPromotion(EngineNode.TIMEOUT);
            assertThat(winner.probe().source()).isNull();
            assertThat(winner.probe().requiredAcks()).isEqualTo(requiredAcks());
            assertThat(winner.probe().writable()).isTrue();
            writers.awaitStopped();
            assertThat(rows(winner)).containsAll(writers.acknowledged.keySet()).contains(1_000_000L);
            awaitRow(loser, 1_000_000);
            assertThat(rows(loser)).containsAll(writers.acknowledged.keySet());
        }
    }

    /** Repeats the command until it takes effect, as the agent does. */
    final void awaitReplicating(EngineNode<S> replica, EngineNode<S> source) throws Exception {
        long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
        while (true) {
            Observation obs = replica.probe();
            if (obs.receiving() && source.server.address().equals(obs.source())) {
                return;
            }
            assertThat(System.nanoTime()).as("replicating, last seen: %s", obs).isLessThan(deadline);
            TimeUnit.MILLISECONDS.sleep(5);
            replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
        }
    }

    static void awaitRow(EngineNode<?> node, long id) throws Exception {
        Polling.await(node.server + " has row " + id, EngineNode.TIMEOUT)
                .pollInterval(Polling.backOff())
                .until(() -> node.rows().contains(id));
    }

    @Test
    @Tag("gate")
    void fenceUnderLoadStopsAcknowledgements() throws Exception {
        startLosslessGroup(2);
        EngineNode<S> primary = nodes.get(0);
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(primary, 16, 1).awaitAcknowledged(200)) {
            long start = System.nanoTime();
            primary.engine.fence(EngineNode.TIMEOUT);
            long fencedAt = System.nanoTime();
            printDuration("fence under load", start, fencedAt);
            writers.awaitStopped();
            assertThat(writers.lastSentNanos())
                    .as("send time of the last acknowledged write")
                    .isLessThan(fencedAt);
            assertThat(primary.probe().writable()).isFalse();
            assertThatThrownBy(() -> primary.write(2_000_000)).isInstanceOf(ClientException.class);
        }
        fence(primary);
        assertThat(primary.probe().writable()).isFalse();
    }

    @Test
    @Tag("gate")
    void fenceDisconnectsClientsWaitingForAcks() throws Exception {
        startLosslessGroup(2);
        EngineNode<S> primary = nodes.get(0);
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(primary, 8, 1).awaitAcknowledged(100)) {
            blockCommits(writers, primary, nodes.get(1));
            int acknowledged = writers.acknowledged.size();
            long start = System.nanoTime();
            fence(primary);
            printDuration("fence with waiting commits", start, System.nanoTime());
            writers.awaitStopped();
            assertThat(writers.acknowledged).hasSize(acknowledged);
        }
        Observation after = primary.probe();
        assertThat(after.writable()).isFalse();
        // The waiting commits are in its log. A position without them would be mistaken for a prefix of the new
        // primary's history.
        if (!sealUnlessKilled(primary)) {
            primary.server.awaitExit(EngineNode.TIMEOUT);
            primary.server.start();
        }
        Observation sealed = primary.awaitState(ServerState.RUNNING);
        assertThat(sealed.writable()).isFalse();
        Observation replica =
                nodes.get(1).await("all applied", obs -> obs.applied().equals(obs.received()));
        // Only MariaDB's crash recovery removes them without the start hook.
        assertThat(position(primary, replica.received()).covers(position(primary, sealed.received())))
                .isEqualTo(primary.engine.capabilities().protocol() == ReplicationProtocol.MARIADB);
    }

    /**
     * Seals with the agent's own command timeout, and retries as the agent does. With a generous timeout this test
     * missed a seal whose attempts all timed out just before the server's response.
     *
     * @return false if the server was killed instead
     */
    private static boolean sealUnlessKilled(EngineNode<?> node) {
        for (int attempt = 1; ; attempt++) {
            try {
                node.engine.seal(Duration.ofMillis(AgentLoop.Timing.MIN_COMMAND_MILLIS));
                return true;
            } catch (EngineException e) {
                if (node.probe().state() == ServerState.DEAD) {
                    return false;
                }
                assertThat(attempt).as("attempts to seal: %s", e.getMessage()).isLessThan(5);
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    /**
     * Stops all acknowledgements, so that every client blocks. One of them waits for a write that no replica has
     * received.
     */
    private void blockCommits(ConcurrentWriters<S> writers, EngineNode<S> primary, EngineNode<S> onlyReplica)
            throws Exception {
        onlyReplica.engine.seal(EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        // The replica may have received the other clients' last writes before the seal, without acknowledging them.
        writers.add(primary);
        long quietSince = System.nanoTime();
        while (System.nanoTime() - Math.max(quietSince, writers.lastAcknowledgedNanos()) < 300_000_000L) {
            Thread.onSpinWait();
        }
    }

    @Test
    @Tag("gate")
    void primaryFencedWithWaitingCommitsCanBePromotedAgain() throws Exception {
        startLosslessGroup(2);
        verifyPromotionAfterFence(nodes.get(0), nodes.get(1));
    }

    /** The agent repeats a promotion that has timed out, and clients may be committing by then. */
    @Test
    void repeatedPromotionDoesNotWaitForCommits() throws Exception {
        startLosslessGroup(2);
        EngineNode<S> primary = nodes.get(0);
        EngineNode<S> replica = nodes.get(1);
        String target = primary.probe().applied();
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(primary, 8, 1).awaitAcknowledged(100)) {
            blockCommits(writers, primary, replica);
            primary.engine.promote(new PromoteRequest(1, target, requiredAcks()), () -> true, EngineNode.TIMEOUT);
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            awaitReplicating(replica, primary);
        }
        primary.write(2_000_000);
        awaitRow(replica, 2_000_000);
    }

    /** The lease can expire before the promotion is finished, while the old source is still configured. */
    @Test
    void newPrimaryFencedWithWaitingCommitsCanBePromotedAgain() throws Exception {
        startLosslessGroup(3);
        EngineNode<S> primary = nodes.get(1);
        EngineNode<S> replica = nodes.get(2);
        fence(nodes.get(0));
        primary.engine.seal(EngineNode.TIMEOUT);
        primary.engine.promote(new PromoteRequest(1, "", requiredAcks()), () -> true, EngineNode.TIMEOUT);
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(replica, primary);
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        verifyPromotionAfterFence(primary, replica);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
    }

    private void verifyPromotionAfterFence(EngineNode<S> primary, EngineNode<S> replica) throws Exception {
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(primary, 8, 1).awaitAcknowledged(100)) {
            blockCommits(writers, primary, replica);
            fence(primary);
            writers.awaitStopped();
        }
        // Clients and replicas are disconnected, and none may attach before writes are enabled.
        long start = System.nanoTime();
        primary.engine.promote(new PromoteRequest(1, "", requiredAcks()), () -> true, EngineNode.TIMEOUT);
        printDuration("enabling writes again with waiting commits", start, System.nanoTime());
        // This releases the waiting commits, and with them any read-only change of a fence that was queued behind them.
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(replica, primary);
        primary.write(2_000_000);
        assertThat(primary.probe().writable()).isTrue();
        awaitRow(replica, 2_000_000);
        assertThat(rows(replica)).isEqualTo(rows(primary));
    }

    @Test
    @Tag("gate")
    void sealWithFrozenSourceIsFinal() throws Exception {
        startLosslessGroup(2);
        EngineNode<S> primary = nodes.get(0);
        EngineNode<S> replica = nodes.get(1);
        try (ConcurrentWriters<S> writers = new ConcurrentWriters<>(primary, 4, 1).awaitAcknowledged(100)) {
            primary.server.freeze();
            long start = System.nanoTime();
            replica.engine.seal(EngineNode.TIMEOUT);
            printDuration("seal against a frozen source", start, System.nanoTime());
            Observation sealed = replica.probe();
            assertThat(sealed.receiving()).isFalse();
            long before = writers.acknowledged.size();
            primary.server.thaw();
            replica.await("everything applied", obs -> obs.applied().equals(obs.received()));
            assertThat(replica.probe().received()).isEqualTo(sealed.received());
            // Each client may still receive one in-flight acknowledgement.
            assertThat((long) writers.acknowledged.size()).isLessThanOrEqualTo(before + 4);
            replica.await("all acknowledged rows", obs -> rows(replica).containsAll(writers.acknowledged.keySet()));
            fence(primary);
            writers.awaitStopped();
        }
    }

    @Test
    @Tag("gate")
    void replicaAttachesRepointsAndSwitchesOver() throws Exception {
        startNodes(3);
        EngineNode<S> first = nodes.get(0);
        EngineNode<S> second = nodes.get(1);
        EngineNode<S> third = nodes.get(2);
        first.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        second.engine.follow(new FollowRequest(first.server.address(), false), EngineNode.TIMEOUT);
        second.await("receiving", Observation::receiving);
        first.write(1);
        awaitRow(second, 1);
        second.await("contact with the source", obs -> obs.sourceLastSeenMillis() >= 0 && obs.lagMillis() == 0);

        // Start without a source: the third server drops the replication settings that a DBA made.
        third.engine.finishPromotion(EngineNode.TIMEOUT);
        assertThat(third.probe().source()).isNull();
        third.engine.follow(new FollowRequest(first.server.address(), false), EngineNode.TIMEOUT);
        third.await("receiving", Observation::receiving);
        awaitRow(third, 1);

        // First a chained replica of the second server, then a sync replica.
        third.engine.follow(new FollowRequest(second.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(third, second);
        first.write(2);
        awaitRow(third, 2);
        assertThat(third.probe().problems()).isEmpty();
        assertThatThrownBy(() -> third.write(3)).isInstanceOf(ClientException.class);

        // A switchover: the candidate replicates until it becomes writable, and the old primary then replicates from
        // it.
        Observation drained = Objects.requireNonNull(first.engine.drain(EngineNode.TIMEOUT));
        assertThat(drained.writable()).isFalse();
        String target = drained.received();
        assertThat(target).isEqualTo(first.probe().received());
        second.await(
                "receipt of all transactions",
                o -> position(second, o.received()).covers(position(second, target)));
        assertThat(second.probe().receiving()).isTrue();
        assertThatThrownBy(() -> second.engine.promote(
                        new PromoteRequest(2, target, requiredAcks()), () -> false, EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("epoch 2");
        assertThat(second.probe().writable()).isFalse();
        second.engine.promote(new PromoteRequest(2, target, requiredAcks()), () -> true, EngineNode.TIMEOUT);
        assertThat(second.probe().writable()).isTrue();
        assertThat(second.probe().receiving()).isFalse();
        first.engine.follow(new FollowRequest(second.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(first, second);
        second.engine.finishPromotion(EngineNode.TIMEOUT);
        second.write(4);
        awaitRow(first, 4);
        second.engine.setRequiredAcks(requiredAcks(), 0, EngineNode.TIMEOUT);
        assertThat(second.probe().requiredAcks()).isZero();
        assertThatThrownBy(() -> second.engine.setRequiredAcks(2, 1, EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageFindingMatch("the setting was changed (externally|outside the arbiter)");
        assertThat(second.probe().requiredAcks()).isZero();
        second.write(5);
        awaitRow(first, 5);
        second.engine.setRequiredAcks(0, 1, EngineNode.TIMEOUT);
        assertThat(second.probe().requiredAcks()).isEqualTo(1);
    }

    /**
     * The first server is a former primary with errant rows 101 to 107. The second is the current primary and has row
     * 200.
     */
    void startDivergedGroup() throws Exception {
        startNodes(2);
        EngineNode<S> oldPrimary = nodes.get(0);
        EngineNode<S> primary = nodes.get(1);
        oldPrimary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.engine.follow(new FollowRequest(oldPrimary.server.address(), false), EngineNode.TIMEOUT);
        primary.await("receiving", Observation::receiving);
        for (int id = 1; id <= 5; id++) {
            oldPrimary.write(id);
        }
        awaitRow(primary, 5);
        primary.engine.seal(EngineNode.TIMEOUT);
        for (int id = 101; id <= 107; id++) {
            oldPrimary.write(id);
            if (id == 103) {
                betweenErrantWrites(oldPrimary.server);
            }
        }
        fence(oldPrimary);
        oldPrimary.engine.seal(EngineNode.TIMEOUT);
        primary.engine.promote(new PromoteRequest(2, primary.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        primary.write(200);
    }

    /** Runs between the errant writes. */
    abstract void betweenErrantWrites(S server) throws Exception;

    @Test
    @Tag("gate")
    void errantTransactionsOfOldPrimaryAreExported() throws Exception {
        startDivergedGroup();
        EngineNode<S> oldPrimary = nodes.get(0);
        String primaryPosition = nodes.get(1).probe().received();
        Path directory = workDir.resolve("errant-transactions");
        assertThatThrownBy(() -> nodes.get(1).engine.exportErrantTransactions("", directory, EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("must be fenced");

        long start = System.nanoTime();
        ErrantTransactions errant = Objects.requireNonNull(
                oldPrimary.engine.exportErrantTransactions(primaryPosition, directory, EngineNode.TIMEOUT));
        printDuration("errant transactions exported", start, System.nanoTime());
        assertThat(errant.bytes()).isEqualTo(Files.size(errant.file()));
        List<Path> files = listFiles(directory);
        assertThat(files).contains(errant.file());
        for (Path file : files) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                    .isEqualTo("rw-------");
        }

        // The export is repeatable, even after the primary has advanced.
        nodes.get(1).write(201);
        assertThat(oldPrimary.engine.exportErrantTransactions(
                        nodes.get(1).probe().received(), directory, EngineNode.TIMEOUT))
                .isEqualTo(errant);
        assertThat(listFiles(directory)).isEqualTo(files);
        assertThat(oldPrimary.engine.exportErrantTransactions(
                        oldPrimary.probe().received(), directory, EngineNode.TIMEOUT))
                .isNull();
        verifyExport(errant);

        breakExport(oldPrimary.server);
        assertThatThrownBy(() -> oldPrimary.engine.exportErrantTransactions(
                        primaryPosition, workDir.resolve("late"), EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageMatching("(?s).*(" + exportFailurePattern() + ").*");
        assertThat(listFiles(workDir.resolve("late"))).isEmpty();
    }

    private static List<Path> listFiles(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }

    /** Asserts that the export contains rows 101 to 107. */
    abstract void verifyExport(ErrantTransactions errant) throws Exception;

    abstract void breakExport(S server) throws Exception;

    abstract String exportFailurePattern();

    @Test
    void oldPrimaryIsRebuiltFromDonorUnderLoad() throws Exception {
        startDivergedGroup();
        EngineNode<S> oldPrimary = nodes.get(0);
        EngineNode<S> primary = nodes.get(1);
        Observation before = oldPrimary.probe();
        List<Long> totals = new CopyOnWriteArrayList<>();
        List<Observation> observations = new CopyOnWriteArrayList<>();
        try (ConcurrentWriters<S> writers =
                        new ConcurrentWriters<>(primary, 4, 1_000).withPause(5).awaitAcknowledged(100);
                BackgroundProber prober = new BackgroundProber(oldPrimary, observations)) {
            long start = System.nanoTime();
            oldPrimary.engine.rebuild(
                    primary.server.address(),
                    (stage, done, total) -> {
                        totals.add(total);
                        observations.add(oldPrimary.probe());
                        fence(oldPrimary);
                        try {
                            // This must not end the rebuild's own sessions.
                            oldPrimary.engine.disconnectClients(Duration.ofSeconds(1));
                        } catch (EngineException e) {
                            System.out.println("the server is unavailable while " + stage + ": " + e.getMessage());
                        }
                        // MySQL's clone ends with a restart.
                        assertThatThrownBy(() -> oldPrimary.engine.follow(
                                        new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT))
                                .hasMessageFindingMatch("rebuild|the server has exited");
                    },
                    REBUILD_TIMEOUT);
            printDuration("rebuild", start, System.nanoTime());
            assertThat(prober.thread.isAlive()).isTrue();
            assertThat(writers.stoppedAt).isEmpty();
        }
        assertThat(totals).isNotEmpty();
        assertThat(observations)
                .anyMatch(observation -> !observation.hasValidData())
                .noneMatch(Observation::writable);
        Observation rebuilt = oldPrimary.awaitState(ServerState.RUNNING);
        assertThat(rebuilt.hasValidData()).isTrue();
        assertThat(rebuilt.problems()).isEmpty();
        assertThat(rebuilt.serverId().equals(before.serverId()))
                .as("the server keeps its identity")
                .isEqualTo(!oldPrimary.engine.capabilities().protocol().gtidBased());
        assertThat(rebuilt.source()).isNull();
        assertThatThrownBy(() -> oldPrimary.write(3)).isInstanceOf(ClientException.class);
        assertThat(position(oldPrimary, primary.probe().received()).covers(position(oldPrimary, rebuilt.received())))
                .isTrue();
        assertThat(position(oldPrimary, rebuilt.received()).isEmpty()).isFalse();

        long start = System.nanoTime();
        oldPrimary.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(oldPrimary, primary);
        printDuration("replicating afterwards", start, System.nanoTime());
        primary.write(999_999);
        awaitRow(oldPrimary, 999_999);
        printDuration("caught up", start, System.nanoTime());
        assertThat(rows(oldPrimary)).isEqualTo(rows(primary)).contains(5L, 200L).doesNotContain(101L, 107L);
        assertThat(oldPrimary
                        .engine
                        .capabilities()
                        .protocol()
                        .parse(oldPrimary.probe().received())
                        .minus(position(primary, primary.probe().received()))
                        .isEmpty())
                .isTrue();

        // The rebuilt member can be promoted like any other.
        primary.engine.drain(EngineNode.TIMEOUT);
        oldPrimary.engine.promote(new PromoteRequest(3, primary.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
        oldPrimary.engine.finishPromotion(EngineNode.TIMEOUT);
        primary.engine.follow(new FollowRequest(oldPrimary.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(primary, oldPrimary);
        Position promoted = position(oldPrimary, oldPrimary.probe().received());
        oldPrimary.write(1_000_000);
        awaitRow(primary, 1_000_000);
        if (oldPrimary.engine.capabilities().protocol() == ReplicationProtocol.MYSQL) {
            Position issued =
                    position(oldPrimary, oldPrimary.probe().received()).minus(promoted);
            assertThat(position(oldPrimary, before.received()).covers(issued))
                    .as("%s was issued before the rebuild, at %s", issued, before.received())
                    .isFalse();
        }
    }

    /** Fences the server as an agent with a valid lease does, so a server that is merely slow is not killed. */
    static void fence(EngineNode<?> node) {
        long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
        try {
            node.engine.fence(EngineNode.TIMEOUT, () -> deadline - System.nanoTime());
        } catch (EngineException e) {
            throw new AssertionError("a fence", e);
        }
    }

    /** Probes the server continuously, as an agent does. */
    static final class BackgroundProber implements AutoCloseable {
        final Thread thread;
        private volatile boolean stopped;

        BackgroundProber(EngineNode<?> node, List<Observation> observations) {
            thread = new Thread(
                    () -> {
                        while (!stopped) {
                            observations.add(node.probe());
                            LockSupport.parkNanos(20_000_000);
                        }
                    },
                    "prober");
            thread.start();
        }

        @Override
        public void close() {
            stopped = true;
            try {
                thread.join(EngineNode.TIMEOUT.toMillis());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new IllegalStateException("interrupted while the probe thread was stopping", e);
            }
        }
    }

    /** Whether a rebuild drops the old data first, instead of copying alongside it. */
    abstract boolean rebuildDropsDataFirst();

    /** Slows the rebuild enough for a process to be killed in the middle of it. */
    abstract void slowDownRebuild(EngineNode<S> recipient, EngineNode<S> donor) throws Exception;

    /** Adds 64 MB of data, so that a rebuild takes a while. */
    abstract void fill(S server) throws Exception;

    /** Creates a new engine for the same server. The restarted agent must still know that the rebuild failed. */
    private EngineNode<S> restartAgentAfterFailedRebuild(EngineNode<S> oldPrimary, EngineNode<S> donor) {
        Observation after = oldPrimary.await("the incomplete rebuild", observation -> !observation.hasValidData());
        assertThat(after.problems().get(0))
                .returns(ProblemCode.REBUILD_INCOMPLETE, Problem::code)
                .asString()
                .contains(donor.server.address().toString());
        assertThat(after.writable()).isFalse();
        assertThatThrownBy(
                        () -> oldPrimary.engine.promote(new PromoteRequest(3, "", 0), () -> true, EngineNode.TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining(after.problems().get(0).message());
        EngineNode<S> newAgent = newNode(oldPrimary.server, TestAccount.AGENT.password());
        oldPrimary.engine.close();
        nodes.set(0, newAgent);
        assertThat(newAgent.probe().hasValidData()).isFalse();
        return newAgent;
    }

    /** Also kills the server's child processes, because one of them may be sending the data. */
    private void killHost(S server) {
        List<ProcessHandle> children =
                ProcessHandle.of(server.pid()).orElseThrow().descendants().toList();
        server.kill9();
        children.forEach(ProcessHandle::destroyForcibly);
    }

    @Test
    void donorCrashFailsRebuildAndRetrySucceeds() throws Exception {
        startDivergedGroup();
        EngineNode<S> oldPrimary = nodes.get(0);
        EngineNode<S> donor = nodes.get(1);
        fill(donor.server);
        slowDownRebuild(oldPrimary, donor);
        AtomicLong killedAt = new AtomicLong();
        try (BackgroundProber prober = new BackgroundProber(oldPrimary, new CopyOnWriteArrayList<>())) {
            assertThatThrownBy(() -> oldPrimary.engine.rebuild(
                            donor.server.address(),
                            (stage, done, total) -> {
                                // Kill immediately, because the data in flight may already be the remainder.
                                if (done > 0 && killedAt.compareAndSet(0, System.nanoTime())) {
                                    killHost(donor.server);
                                }
                            },
                            REBUILD_TIMEOUT))
                    .isInstanceOf(EngineException.class)
                    .hasMessageContaining(rebuildDropsDataFirst() ? "request another rebuild" : "data is unchanged");
            printDuration("rebuild aborted after the donor's exit", killedAt.get(), System.nanoTime());
            assertThat(killedAt.get()).isNotZero();
            assertThat(millisSince(killedAt.get())).isLessThan(60_000);
            assertThat(prober.thread.isAlive()).isTrue();
        }
        EngineNode<S> recipient =
                rebuildDropsDataFirst() ? restartAgentAfterFailedRebuild(oldPrimary, donor) : oldPrimary;
        if (!rebuildDropsDataFirst()) {
            assertThat(oldPrimary.probe().hasValidData()).isTrue();
            assertThat(rows(oldPrimary)).contains(107L);
        }

        donor.server.awaitExit(EngineNode.TIMEOUT);
        donor.server.start();
        donor.server.awaitReady(EngineNode.TIMEOUT);
        donor.awaitState(ServerState.RUNNING);
        donor.engine.promote(new PromoteRequest(3, "", 0), () -> true, EngineNode.TIMEOUT);
        try (BackgroundProber prober = new BackgroundProber(recipient, new CopyOnWriteArrayList<>())) {
            recipient.engine.rebuild(donor.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
            assertThat(prober.thread.isAlive()).isTrue();
        }
        Observation rebuilt = recipient.awaitState(ServerState.RUNNING);
        assertThat(rebuilt.hasValidData()).isTrue();
        assertThat(rebuilt.received()).isNotEmpty();
        recipient.engine.follow(new FollowRequest(donor.server.address(), true), EngineNode.TIMEOUT);
        awaitReplicating(recipient, donor);
        donor.write(300);
        awaitRow(recipient, 300);
        assertThat(rows(recipient)).isEqualTo(rows(donor)).doesNotContain(101L);
    }

    @Test
    void unreachableDonorLeavesDataUnchanged() throws Exception {
        startDivergedGroup();
        EngineNode<S> oldPrimary = nodes.get(0);
        HostPort unusedAddress = new HostPort(addressPrefix() + 9, 24_316);
        assertThatThrownBy(() -> oldPrimary.engine.rebuild(unusedAddress, (stage, done, total) -> {}, REBUILD_TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("data is unchanged");
        Observation after = oldPrimary.awaitState(ServerState.RUNNING);
        assertThat(after.hasValidData()).isTrue();
        assertThat(after.writable()).isFalse();
        assertThat(rows(oldPrimary)).contains(107L);
        assertThatThrownBy(() -> nodes.get(1)
                        .engine
                        .rebuild(oldPrimary.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("must be fenced");
    }

    @Test
    @Tag("gate")
    void drainOfFencedServerIsNoOp() throws Exception {
        startNodes(1);
        EngineNode<S> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        // Without a grace period, a server that is slow on a busy machine would be killed.
        node.engine.fence(EngineNode.TIMEOUT, EngineNode.TIMEOUT::toNanos);

        node.engine.drain(EngineNode.TIMEOUT);

        assertThat(node.probe().writable()).isFalse();
    }
}
