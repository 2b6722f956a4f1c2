package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.PolicyPatch;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/** A primary that is paused or waits, with the default timing. Each server has a network namespace of its own. */
@Tag("pauses")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PausesIT {
    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("pauses");

    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    /** Longer than the probe and heartbeat timeouts, long enough for a fence, and shorter than the lease. */
    private static final long PAUSE_MILLIS = 2_600;

    /** Blocks the server for as many ms as its argument says. */
    private static final String BUSY_SCRIPT =
            "EVAL \"local function now() local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000 end"
                    + " local stop = now() + ARGV[1] while now() < stop do end\"";

    private @Nullable TestCluster started;
    private long nextId = 1;
    private int clusters;

    private interface Pause {
        void run(DatabaseServer primary) throws Exception;
    }

    @BeforeEach
    void assumeNamespaces() {
        RootPrivileges.assumeNetworkNamespaces();
    }

    private TestCluster open(TestClusterSpec.Engine engine) throws Exception {
        return TestCluster.open(new TestClusterSpec(
                engine,
                3,
                Files.createDirectory(SHARED.workDir().resolve(engine.label() + ++clusters)),
                true,
                1,
                "normal",
                engine.mayBeLossless() ? "lossless" : "bounded",
                "failover-cooldown: {initial-millis: 600000}\n"));
    }

    private TestCluster redis() throws Exception {
        if (started == null) {
            started = SHARED.add(open(TestClusterSpec.Engine.REDIS));
        }
        started.recover(TIMEOUT);
        return started;
    }

    @Test
    @Order(1)
    void losslessPrimarySurvivesDebugger() throws Exception {
        try (TestCluster cluster = open(TestClusterSpec.Engine.MARIADB)) {
            cluster.recover(TIMEOUT);
            verifyHarmless(
                    cluster,
                    primary -> ServerBinaries.run(
                            "gdb",
                            "-q",
                            "-nx",
                            "-batch",
                            "--readnever",
                            "-p",
                            Long.toString(primary.pid()),
                            "-ex",
                            "shell sleep 6"));
        }
    }

    /**
     * A statement that a partition has delayed would arrive just before its cancellation. The masters are not cut off,
     * so no fence helps.
     */
    @Test
    @Order(1)
    void mariadbPrimaryClosesIdleSessionsWhenCutOff() throws Exception {
        try (TestCluster cluster = open(TestClusterSpec.Engine.MARIADB)) {
            cluster.recover(TIMEOUT);
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            long epoch = epoch(cluster);
            List<VirtualNetwork.Node> replicas = cluster.servers().sqlGroup().servers().stream()
                    .filter(server -> !server.name().equals(primary.name()))
                    .map(server -> cluster.topology().node(server.name()))
                    .toList();
            int timeoutMillis = (int) TIMEOUT.toMillis();
            String url = Jdbc.url(primary.address(), TestAccount.APPLICATION, timeoutMillis, timeoutMillis);
            try (Connection client = cluster.topology().clientHost().call(() -> Jdbc.connect(url));
                    Statement statement = client.createStatement()) {
                statement.execute("INSERT INTO writes VALUES (1)");
                Closeable partition = cluster.topology()
                        .network()
                        .dropUntilClosed(List.of(cluster.topology().node(primary.name())), replicas, true, 100);
                try (partition) {
                    // Not by pings: the agent looks once, and spares a session that is executing one.
                    Path log = cluster.agents().configFile(primary.name()).resolveSibling("log");
                    Polling.await("the agent closes idle sessions", TIMEOUT)
                            .until(() -> Files.readString(log).contains(" idle sessions"));
                    Polling.await("the session is closed", TIMEOUT).until(() -> !isOpen(client));
                }
            }
            assertThat(epoch(cluster)).isEqualTo(epoch);
        }
    }

    private static boolean isOpen(Connection client) {
        try {
            return client.isValid(0);
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    @Order(2)
    void redisPrimarySurvivesClientPause() throws Exception {
        verifyHarmless(redis(), primary -> {
            try (Jedis admin = ((RedisServer) primary).connect(TestAccount.ROOT, (int) TIMEOUT.toMillis())) {
                admin.clientPause(7_000);
                admin.ping();
            }
        });
    }

    @Test
    @Order(3)
    void redisPrimarySurvivesPausesOfItsProcessAgentHostAndLink() throws Exception {
        TestCluster cluster = redis();
        verifyHarmless(cluster, primary -> {
            primary.freeze();
            Thread.sleep(PAUSE_MILLIS);
            primary.thaw();
        });
        verifyHarmless(cluster, primary -> {
            cluster.agent(primary.name()).freeze();
            try {
                Thread.sleep(2 * PAUSE_MILLIS);
                try (Socket client = logIn(cluster, primary)) {
                    assertThat(reply(send(client, "SET without-agent 1"))).isEqualTo("+OK");
                }
            } finally {
                cluster.agent(primary.name()).thaw();
            }
        });
        verifyHarmless(cluster, primary -> {
            freezeHost(cluster, primary);
            Thread.sleep(PAUSE_MILLIS);
            thawHost(cluster, primary);
        });
        verifyHarmless(cluster, primary -> {
            cluster.servers().setIsolated(primary.name(), true);
            Thread.sleep(PAUSE_MILLIS);
            cluster.servers().setIsolated(primary.name(), false);
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Order(4)
    void replacedRedisPrimaryAcknowledgesNoWaitingWrite(boolean agentIsKilled) throws Exception {
        TestCluster cluster = redis();
        DatabaseServer old = cluster.awaitPrimary(TIMEOUT);
        try (Socket client = logIn(cluster, old)) {
            freezeHost(cluster, old);
            // Otherwise the server rejects the write if its timer first notices that the replicas are silent.
            send(client, "CONFIG SET min-replicas-to-write 0");
            send(client, "SET late 1");
            awaitReplaced(cluster, old);
            // The worst order: the server executes the write before its agent runs.
            old.thaw();
            Polling.await("the write is executed", TIMEOUT).until(() -> {
                try (Jedis local = ((RedisServer) old).connect(TestAccount.ROOT)) {
                    return local.exists("late");
                }
            });
            if (agentIsKilled) {
                // As by systemd's watchdog, which has expired during the pause.
                cluster.agent(old.name()).kill9();
                Polling.await("the agent has exited", TIMEOUT)
                        .until(() -> !cluster.agent(old.name()).isAlive());
                // The next agent has no leader to tell it of the successor.
                cluster.masters().names().forEach(name -> cluster.master(name).freeze());
                try {
                    cluster.agent(old.name()).start();
                    Polling.await("the gate is removed", TIMEOUT).until(() -> !hasGate(cluster, old));
                    try (Jedis local = ((RedisServer) old).connect(TestAccount.ROOT)) {
                        assertThatThrownBy(() -> local.set("later", "1")).isInstanceOf(JedisException.class);
                    }
                } finally {
                    cluster.masters()
                            .names()
                            .forEach(name -> cluster.master(name).thaw());
                }
            } else {
                cluster.agent(old.name()).thaw();
            }
            assertThatThrownBy(() -> reply(client)).isInstanceOf(SocketException.class);
        } finally {
            thawHost(cluster, old);
        }
    }

    @Test
    @Order(5)
    void gateSurvivesFirewallReloadAndIsRemovedWithItsLease() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        Polling.await("the gate is added", TIMEOUT).until(() -> hasGate(cluster, primary));
        nft(cluster, primary, "flush ruleset");
        Polling.await("the gate is added again", TIMEOUT).until(() -> hasGate(cluster, primary));

        String other = otherMember(cluster, primary);
        cluster.switchOver(other, "test");
        Polling.await("the gate is removed", TIMEOUT).until(() -> !hasGate(cluster, primary));

        DatabaseServer successor = cluster.database(other);
        Polling.await("the successor has a gate", TIMEOUT).until(() -> hasGate(cluster, successor));
        cluster.agent(other).terminate();
        cluster.agent(other).awaitExit(TIMEOUT);
        assertThat(hasGate(cluster, successor)).isFalse();
        cluster.agent(other).start();
    }

    @Test
    @Order(6)
    void partitionedRedisPrimaryAcknowledgesNoWriteAfterShortPauseAcrossItsLeaseEnd() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer old = cluster.awaitPrimary(TIMEOUT);
        Polling.await("the gate is added", TIMEOUT).until(() -> hasGate(cluster, old));
        try (Socket client = logIn(cluster, old)) {
            // Cuts off the agent, but not the server's clients.
            dropOutgoing(cluster, old, "tcp sport != " + old.address().port());
            // Until shortly before the fence. On a slow machine the fence may come first, and disconnect the client.
            Thread.sleep(1_000);
            Polling.await("the lease is about to expire", TIMEOUT)
                    .until(() -> !nft(cluster, old, "list ruleset").matches("(?s).*set open_long [^}]*elements.*"));
            freezeHost(cluster, old);
            try {
                send(client, "SET late 2");
                Thread.sleep(1_500);
                old.thaw();
                client.setSoTimeout(1_000);
                // An error reply would also show that the gate is open, as when the server finds its replicas silent.
                assertThat(String.valueOf(replyOrError(client))).doesNotMatch("[+-].*");
            } finally {
                thawHost(cluster, old);
                nft(cluster, old, "delete table ip fault");
            }
        }
    }

    /** After a pause of the host, the watchdog has expired too. It kills the agent before that runs again. */
    @Test
    @Order(7)
    void redisPrimaryKeepsItsWritesWhenWatchdogKillsItsAgentAfterPause() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        ChildProcess agent = cluster.agent(primary.name());
        Path log = SHARED.workDir().resolve("watchdog.log");
        String config = cluster.agents().configFile(primary.name()).toString();
        List<String> command = List.of(Checkout.launcher("ha-agent"), "watchdog", "--config", config);
        try (ChildProcess watchdog =
                        new ChildProcess("watchdog", cluster.topology().node(primary.name()), command, log);
                Socket client = logIn(cluster, primary)) {
            watchdog.start();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has a guarded primary",
                            TIMEOUT,
                            group -> group.guarantees().agentLossProtection().contains("but fenced in time"));
            // The replicas fall behind.
            dropOutgoing(
                    cluster,
                    primary,
                    "tcp sport " + primary.address().port() + " ip daddr != "
                            + cluster.topology().clientAddress());
            assertThat(reply(send(client, "SET unreplicated 1"))).isEqualTo("+OK");

            watchdog.freeze();
            freezeHost(cluster, primary);
            Thread.sleep(PAUSE_MILLIS);
            agent.kill9();
            primary.thaw();
            watchdog.thaw();
            Polling.await("the fence", TIMEOUT)
                    .until(() -> Files.readString(log).contains("fenced the server"));
            // Later than a primary without a watchdog may return.
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "fails over",
                            TIMEOUT,
                            group -> !group.phase().equals("steady"));
            // Not earlier: a retransmission would reach the replicas, and that contact postpones the failover.
            nft(cluster, primary, "delete table ip fault");
            agent.start();
            cluster.recover(TIMEOUT);
        }
        try (Jedis local = ((RedisServer) cluster.awaitPrimary(TIMEOUT)).connect(TestAccount.ROOT)) {
            assertThat(local.exists("unreplicated")).isTrue();
        }
    }

    /** The fence after the pause is late, but the leader's next response gives it more time. */
    @Test
    @Order(8)
    void redisPrimaryThatIsBusyAfterPauseIsNotKilled() throws Exception {
        TestCluster cluster = redis();
        verifyHarmless(cluster, primary -> {
            try (Socket client = logIn(cluster, primary)) {
                send(client, BUSY_SCRIPT + " 0 " + (PAUSE_MILLIS + 500));
                // The script must have started.
                Thread.sleep(100);
                freezeHost(cluster, primary);
                Thread.sleep(PAUSE_MILLIS);
                thawHost(cluster, primary);
            }
        });
    }

    /** Neither a leader nor its peers renew the lease, and the server cannot obey its fence. */
    @Test
    @Order(8)
    void busyRedisPrimaryWithoutLeaseKeepsItsDataAndWithholdsItsReplies() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        Path log = cluster.agents().configFile(primary.name()).resolveSibling("log");
        int before = Files.readString(log).length();
        try (Socket client = logIn(cluster, primary)) {
            cluster.masters().names().forEach(name -> cluster.master(name).freeze());
            try {
                send(client, writingScript(6_000));
                dropOutgoing(
                        cluster, primary, "tcp sport != " + primary.address().port());
                Polling.await("the replies are withheld", TIMEOUT)
                        .until(() -> Files.readString(log).indexOf("withholding the replies", before) >= 0);
                // The script's write ends without a lease.
                assertThatThrownBy(() -> reply(client)).isInstanceOf(SocketException.class);
            } finally {
                nft(cluster, primary, "delete table ip fault");
                cluster.masters().names().forEach(name -> cluster.master(name).thaw());
            }
        }
        cluster.recover(TIMEOUT);
        assertThat(Files.readString(log).substring(before)).doesNotContain("killing the server");
        try (Socket client = logIn(cluster, cluster.awaitPrimary(TIMEOUT))) {
            assertThat(reply(send(client, "INCR script-6000"))).isEqualTo(":2");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Order(8)
    void endlessScriptIsKilledOrElseItsPrimaryReplaced(boolean writes) throws Exception {
        TestCluster cluster = redis();
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        long epoch = epoch(cluster);
        try (Socket client = logIn(cluster, primary)) {
            send(client, writes ? writingScript(600_000) : BUSY_SCRIPT + " 0 600000");
            GroupView after = cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has ended the script",
                            TIMEOUT,
                            group -> group.epoch() > epoch && group.phase().equals("steady"));
            assertThat(after.primary().equals(primary.name())).isEqualTo(!writes);
        }
        if (writes) {
            Polling.await("the kill", TIMEOUT).until(() -> !primary.isAlive());
        }
        cluster.recover(TIMEOUT);
        // The next tests count their own hangs.
        cluster.switchOver(otherMember(cluster, cluster.awaitPrimary(TIMEOUT)), "test");
    }

    /** The lease is too short for a watchdog, so the kernel must stop the primary of a frozen agent. */
    @Test
    @Order(8)
    void shortMaxPauseSurvivesPauseAndIsEnforcedWithoutAgent() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        setMaxPause(cluster, 1_000);
        try {
            verifyHarmless(cluster, paused -> {
                freezeHost(cluster, paused);
                Thread.sleep(700);
                thawHost(cluster, paused);
            });
            Polling.await("a strict gate", TIMEOUT)
                    .until(() -> hasGate(cluster, primary)
                            && !nft(cluster, primary, "list ruleset").contains("psh"));
            try (Socket client = logIn(cluster, primary)) {
                client.setSoTimeout(1_000);
                cluster.agent(primary.name()).freeze();
                Polling.await("the busy primary falls silent", TIMEOUT)
                        .until(() -> replyOrError(send(client, "SET without-agent 2"))
                                .contains("SocketTimeout"));
                awaitReplaced(cluster, primary);
            } finally {
                cluster.agent(primary.name()).thaw();
            }
        } finally {
            setMaxPause(cluster, 0);
        }
    }

    private static void setMaxPause(TestCluster cluster, long millis) throws Exception {
        PolicyPatch patch = new PolicyPatch(null, null, null, null, null, null, null, null, null, null, null, millis);
        cluster.api().command(new AdminCommand.SetPolicy(TestCluster.GROUP, patch, "test", "test"));
    }

    private static String writingScript(long millis) {
        return BUSY_SCRIPT.replace("local stop", "redis.call('INCR', KEYS[1]) local stop") + " 1 script-" + millis + " "
                + millis;
    }

    private static String otherMember(TestCluster cluster, DatabaseServer server) {
        return cluster.topology()
                .memberName(server.name().equals(cluster.topology().memberName(1)) ? 2 : 1);
    }

    @Test
    @Order(9)
    void hungRedisPrimaryIsKilledWithAuditedReasonAndCrashIsNotDelayed() throws Exception {
        TestCluster cluster = redis();
        DatabaseServer hung = cluster.awaitPrimary(TIMEOUT);
        hung.freeze();
        assertThat(awaitReplaced(cluster, hung).problems())
                .noneMatch(problem -> problem.code() == ProblemCode.FAILOVER_COOLDOWN);
        Polling.await("the kill is in the audit log", TIMEOUT)
                .until(() -> cluster.api().events().stream()
                        .anyMatch(event -> event.kind().equals("server-killed")
                                && event.message().contains(hung.name() + " was killed: it could not be fenced")));

        // The freeze does not count, so only the second of these starts a cooldown.
        for (boolean startsCooldown : new boolean[] {false, true}) {
            cluster.recover(TIMEOUT);
            DatabaseServer blocked = cluster.awaitPrimary(TIMEOUT);
            try (Socket client = logIn(cluster, blocked)) {
                assertThat(reply(send(client, "CLIENT PAUSE 600000 ALL"))).isEqualTo("+OK");
            }
            assertThat(awaitReplaced(cluster, blocked).problems().stream()
                            .anyMatch(problem -> problem.code() == ProblemCode.FAILOVER_COOLDOWN))
                    .isEqualTo(startsCooldown);
        }

        cluster.recover(TIMEOUT);
        DatabaseServer crashed = cluster.awaitPrimary(TIMEOUT);
        crashed.kill9();
        awaitReplaced(cluster, crashed);
    }

    /** The pause causes no switch and no kill, and loses no write. */
    private void verifyHarmless(TestCluster cluster, Pause pause) throws Exception {
        DatabaseServer primary = cluster.awaitPrimary(TIMEOUT);
        long epoch = epoch(cluster);
        WriteWorkload load = WriteWorkload.start(
                cluster.servers().anyMemberTarget(),
                WriteWorkload.Config.of(4, 50)
                        .withFirstId(nextId)
                        .withHost(cluster.topology().clientHost())
                        .withClient(cluster.servers().dataClient()));
        try (load) {
            load.awaitAcknowledged(20, TIMEOUT);
            pause.run(primary);
            load.awaitAcknowledgedBy(primary.address(), TIMEOUT);
            // Long enough for a decision that the pause has provoked.
            load.awaitAcknowledged(load.history().acks().size() + 100, TIMEOUT);
        }
        nextId = load.nextId();
        assertThat(primary.isAlive()).isTrue();
        assertThat(epoch(cluster)).isEqualTo(epoch);
        assertThat(cluster.topology().clientHost().call(() -> load.findLostWrites(primary)))
                .isEmpty();
    }

    /** Drops the matching packets that leave the server's host, until the table {@code fault} is deleted. */
    private static void dropOutgoing(TestCluster cluster, DatabaseServer server, String match) throws Exception {
        nft(
                cluster,
                server,
                "table ip fault { chain out { type filter hook postrouting priority 0; oiftype != loopback " + match
                        + " drop; }; }");
    }

    private static boolean hasGate(TestCluster cluster, DatabaseServer server) throws Exception {
        return nft(cluster, server, "list tables").contains("ha_arbiter_");
    }

    private static String nft(TestCluster cluster, DatabaseServer server, String command) throws Exception {
        return cluster.topology().node(server.name()).call(() -> ServerBinaries.run("nft", command));
    }

    private static long epoch(TestCluster cluster) {
        return Objects.requireNonNull(cluster.api().group(TestCluster.GROUP)).epoch();
    }

    private static GroupView awaitReplaced(TestCluster cluster, DatabaseServer old) {
        return cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> group.phase().equals("steady")
                                && !group.primary().equals(old.name()));
    }

    private static void freezeHost(TestCluster cluster, DatabaseServer server) {
        cluster.agent(server.name()).freeze();
        server.freeze();
    }

    private static void thawHost(TestCluster cluster, DatabaseServer server) {
        server.thaw();
        cluster.agent(server.name()).thaw();
    }

    /** Connects from another host. */
    private static Socket logIn(TestCluster cluster, DatabaseServer server) throws Exception {
        Socket socket = cluster.topology()
                .clientHost()
                .call(() -> new Socket(server.address().host(), server.address().port()));
        socket.setSoTimeout((int) TIMEOUT.toMillis());
        assertThat(reply(send(socket, "AUTH " + TestAccount.ROOT.user() + " " + TestAccount.ROOT.password())))
                .isEqualTo("+OK");
        return socket;
    }

    private static Socket send(Socket socket, String command) throws IOException {
        socket.getOutputStream().write((command + "\r\n").getBytes(StandardCharsets.UTF_8));
        return socket;
    }

    private static String replyOrError(Socket socket) {
        try {
            return reply(socket);
        } catch (IOException e) {
            return e.toString();
        }
    }

    private static String reply(Socket socket) throws IOException {
        return new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8)).readLine();
    }
}
