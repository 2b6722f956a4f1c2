package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.mysql.cj.jdbc.MysqlDataSource;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.agent.daemon.AgentLoop;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.FollowRequest.SourceEvidence;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.agent.engine.mysql.client.ExternalChannelSettings;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.RebuildSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SocketAccount;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.DelayingProxy;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.client.ScriptedSqlClient;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The contract that MySQL and MariaDB share. */
abstract class SqlContract extends EngineContract<SqlServer> {
    private static final int BACKUP_PORT = 24_318;
    private static final int READ_ONLY_ERROR = 1290;

    /** The maximum length of a problem's text, including the statements of its remedy. */
    private static final int MAX_PROBLEM_LENGTH = 300;

    /** The setting server.manage-events of the engines that are created from now on. */
    boolean manageEvents;

    /** The setting server.external-channel of the engines that are created from now on. */
    private @Nullable ExternalChannelSettings externalChannel;

    abstract Engine engine(MysqlSettings settings);

    /** Creates a server without starting it. */
    abstract SqlServer newServer(ServerSpec spec);

    @Override
    final Engine newEngine(SqlServer server, String password) {
        return engine(settings(server, password, server.startCommand()));
    }

    final MysqlSettings settings(SqlServer server, String password, String startCommand) {
        return settings(server, password, startCommand, ReplicationTls.NONE, null);
    }

    final MysqlSettings settings(
            SqlServer server,
            String password,
            String startCommand,
            ReplicationTls replication,
            @Nullable TlsSettings agentTls) {
        return settings(server, workDir, password, startCommand, replication, agentTls, externalChannel, manageEvents);
    }

    static MysqlSettings defaultSettings(SqlServer server, Path workDir) {
        return settings(
                server,
                workDir,
                TestAccount.AGENT.password(),
                server.startCommand(),
                ReplicationTls.NONE,
                null,
                null,
                false);
    }

    private static MysqlSettings settings(
            SqlServer server,
            Path workDir,
            String password,
            String startCommand,
            ReplicationTls replication,
            @Nullable TlsSettings agentTls,
            @Nullable ExternalChannelSettings externalChannel,
            boolean manageEvents) {
        return new MysqlSettings(
                server.socket(),
                server.address(),
                server.dataDir(),
                new Credentials(TestAccount.AGENT.user(), password),
                "/etc/ha-arbiter/agent.yaml",
                ReplicationAccount.of(
                        new Credentials(TestAccount.REPLICATION.user(), TestAccount.REPLICATION.password())),
                replication,
                externalChannel,
                new ServerTimeouts(HUNG_MILLIS, 5_000, 2_000, 100),
                new RebuildSettings(
                        workDir.resolve("agent-of-" + server.name()),
                        server.toolsDir(),
                        new ServerCommands(server.stopCommand(), startCommand, null),
                        BACKUP_PORT,
                        agentTls),
                manageEvents);
    }

    @Test
    void killBehindProxyHitsOnlyVerifiedServer() throws Exception {
        startNodes(1);
        SqlServer server = nodes.get(0).server;
        Path proxySocket = workDir.resolve("front");
        try (SocketProxy proxy = new SocketProxy(proxySocket, server.socket());
                EngineNode<SqlServer> misconfigured = newNode(server, engineAt(server, proxySocket, workDir));
                EngineNode<SqlServer> node = newNode(server, engineAt(server, proxySocket, server.dataDir()))) {
            assertThat(misconfigured.probe().state()).isEqualTo(ServerState.UNKNOWN);
            assertThatThrownBy(misconfigured.engine::kill).isInstanceOf(EngineException.class);

            assertThat(node.awaitState(ServerState.RUNNING).instance()).contains("/" + server.pid() + "/");
            node.engine.kill();
            server.awaitExit(EngineNode.TIMEOUT);
            node.awaitState(ServerState.DEAD);
            assertThat(proxy.isAlive()).isTrue();
        }
    }

    private Engine engineAt(SqlServer server, Path socket, Path dataDirectory) {
        MysqlSettings defaults = settings(server, TestAccount.AGENT.password(), server.startCommand());
        return engine(new MysqlSettings(
                socket,
                defaults.address(),
                dataDirectory,
                defaults.agent(),
                defaults.credentialsFile(),
                defaults.replicationAccount(),
                defaults.replicationTls(),
                null,
                defaults.timeouts(),
                defaults.rebuild(),
                false));
    }

    @Override
    final ClientFactory<SqlServer> clientFactory() {
        return new JdbcClientFactory();
    }

    static final class JdbcClientFactory implements ClientFactory<SqlServer> {
        @Override
        public Client connect(SqlServer server) throws ClientException {
            try {
                return new JdbcClient(DriverManager.getConnection(server.url(TestAccount.APPLICATION)));
            } catch (SQLException e) {
                throw new ClientException(e);
            }
        }

        @Override
        public Set<Long> rows(SqlServer server) {
            Set<Long> ids = new HashSet<>();
            try (Connection root = server.connectAsRoot();
                    Statement statement = root.createStatement();
                    ResultSet found = statement.executeQuery("SELECT id FROM app.writes")) {
                while (found.next()) {
                    ids.add(found.getLong(1));
                }
            } catch (SQLException e) {
                throw new IllegalStateException("reading the rows of " + server, e);
            }
            return ids;
        }
    }

    private record JdbcClient(Connection connection) implements ClientFactory.Client {
        @Override
        public void write(long id, boolean waitForReplica) throws ClientException {
            try (Statement statement = connection.createStatement()) {
                statement.execute("INSERT INTO app.writes (id) VALUES (" + id + ")");
            } catch (SQLException e) {
                throw new ClientException(e);
            }
        }

        @Override
        public void close() throws ClientException {
            try {
                connection.close();
            } catch (SQLException e) {
                throw new ClientException(e);
            }
        }
    }

    @Override
    final int requiredAcks() {
        return 1;
    }

    @Override
    final AutoCloseable blockDrain(SqlServer server) throws SQLException {
        Connection lockHolder = DriverManager.getConnection(server.url(TestAccount.APPLICATION));
        try (Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes WRITE");
        }
        return lockHolder;
    }

    /** Otherwise an attacker could impersonate the source and obtain the replication password. */
    @Test
    void replicaRejectsSourceWithCertificateOfOtherHost() throws Exception {
        TestCa ca = new TestCa(workDir, "servers");
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 1; i <= 3; i++) {
            // The third server has a valid certificate for another host.
            TlsSettings tls = ca.issueExpiring("server-" + i, "RSA", "ip:" + addressPrefix() + (i < 3 ? i : 9));
            specs.add(ServerSpec.of("secure-" + i, new HostPort(addressPrefix() + i, 24_316), i, workDir)
                    .withSettings(
                            List.of("ssl_ca=" + tls.ca(), "ssl_cert=" + tls.certificate(), "ssl_key=" + tls.key())));
        }
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(specs, this::newServer);
        resources.add(group);
        SqlServer replica = group.servers().get(1);
        TlsSettings agentTls = ca.issue("agent", "EC", "ip:127.0.0.1");
        String caFile = agentTls.ca().toString();
        EngineNode<SqlServer> unverified = newNode(
                replica,
                engine(settings(
                        replica, TestAccount.AGENT.password(), replica.startCommand(), ReplicationTls.NONE, agentTls)));
        unverified.await("the risk is reported", obs -> hasProblem(obs, ProblemCode.SOURCE_NOT_VERIFIED));
        assertThat(hasProblem(unverified.probe(), ProblemCode.SERVER_CERTIFICATE_EXPIRING))
                .isTrue();
        unverified.close();
        EngineNode<SqlServer> verifying = newNode(
                replica,
                engine(settings(
                        replica,
                        TestAccount.AGENT.password(),
                        replica.startCommand(),
                        new ReplicationTls(ReplicationTls.Mode.VERIFIED, caFile),
                        agentTls)));
        nodes.add(verifying);
        verifying.awaitState(ServerState.RUNNING);
        verifying.engine.follow(new FollowRequest(group.servers().get(2).address(), false), EngineNode.TIMEOUT);
        verifying.await(
                "a TLS error in Last_IO_Error",
                obs -> !obs.receiving()
                        && replicaStatus(replica, "Last_IO_Error").contains("SSL"));
        EngineNode<SqlServer> source = newNode(group.servers().get(0), TestAccount.AGENT.password());
        nodes.add(source);
        source.awaitState(ServerState.RUNNING);
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        verifying.engine.follow(new FollowRequest(source.server.address(), false), EngineNode.TIMEOUT);
        verifying.await("replication from the correct source", Observation::receiving);
        assertThat(replicaStatus(replica, "_SSL_Verify_Server_Cert")).isEqualTo("Yes");
    }

    @Test
    void reconnectReplacesTheConnectionToTheSource() throws Exception {
        startLosslessGroup(2);
        SqlServer source = nodes.get(0).server;
        EngineNode<SqlServer> replica = nodes.get(1);
        String newestDumpThread =
                "SELECT COALESCE(MAX(ID), 0) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'";
        long before = Polling.await("the replica is connected", EngineNode.TIMEOUT)
                .until(() -> Long.parseLong(source.queryAsRoot(newestDumpThread)), id -> id > 0);

        replica.engine.follow(new FollowRequest(source.address(), true, true), EngineNode.TIMEOUT);

        Polling.await("the replica has a new connection", EngineNode.TIMEOUT)
                .until(() -> Long.parseLong(source.queryAsRoot(newestDumpThread)) > before);
        replica.await("replication", obs -> obs.receiving() && obs.sendsAcks());
    }

    /** The leader drops a replica that stays disconnected, and no proof counts its later acks. */
    @Test
    void replicaWithoutAgentAcknowledgesOnlyOnItsConnection() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        FollowRequest follow = new FollowRequest(primary.server.address(), true);
        replica.await("acks", obs -> obs.receiving() && obs.sendsAcks());
        String connection = dumpThreads(primary);

        // A restart of the agent costs the replica nothing.
        assertThat(replica.engine.limitAcksToConnection(EngineNode.TIMEOUT)).isTrue();
        primary.write(1);
        replica.await("the limit", obs -> !obs.sendsAcks());
        replica.engine.follow(follow, EngineNode.TIMEOUT);
        assertThat(replica.probe().sendsAcks()).isTrue();
        assertThat(dumpThreads(primary)).isEqualTo(connection);

        replica.engine.limitAcksToConnection(EngineNode.TIMEOUT);
        primary.server.executeAsRoot("KILL " + connection);
        CompletableFuture<Void> _ = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (2)"), Thread.ofPlatform()::start);
        replica.await(
                "its reconnect",
                obs -> replica.server instanceof MysqlServer
                        ? replicaStatus(replica.server, "Replica_IO_Running").equals("No")
                        : rows(replica).contains(2L));
        primary.await("a commit without an ack", obs -> obs.waitingMillis() > 200 && obs.syncReplicas() == 0);
        assertThat(rows(primary)).doesNotContain(2L);
        // Otherwise the next agent would take it for an operator's stop.
        assertThat(replica.probe().stoppedThreads()).isEqualTo(ReplicationThreads.NONE);

        replica.engine.follow(follow, EngineNode.TIMEOUT);
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        awaitRow(replica, 2);
        primary.engine.releaseCommits(replica.probe().received(), EngineNode.TIMEOUT);
        primary.write(3);
    }

    /** The agent seals a replica for which the limit comes too late. */
    @Test
    void limitOfAcksReportsWhetherItCoversTheFirstConnection() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        primary.await("no replica", obs -> obs.syncReplicas() == 0);
        boolean limited;
        primary.server.freeze();
        try {
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            if (!(replica.server instanceof MysqlServer)) {
                // START SLAVE can return before the receiver reads the setting. The limit would then cover it by
                // chance.
                String acks = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS"
                        + " WHERE VARIABLE_NAME='Rpl_semi_sync_slave_status'";
                replica.await(
                        "that the receiver has read its ack setting",
                        obs -> query(replica, acks).equals("ON"));
            }
            limited = replica.engine.limitAcksToConnection(EngineNode.TIMEOUT);
        } finally {
            primary.server.thaw();
        }

        assertThat(limited).isEqualTo(replica.server instanceof MysqlServer);
        if (limited) {
            replica.await(
                    "its stop",
                    obs -> replicaStatus(replica.server, "Replica_IO_Running").equals("No"));
        }
        primary.await("its acks", obs -> obs.syncReplicas() == (limited ? 0 : 1));
    }

    @Test
    void acksExpireWhenTheAgentHangsOrExits() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> replica = nodes.get(1);
        FollowRequest follow = new FollowRequest(nodes.get(0).server.address(), true);
        Callable<String> acks = () -> query(
                replica,
                "SELECT @@global."
                        + semiSyncSetting().replace("source", "replica").replace("master", "slave"));
        Supplier<String> waiter = () -> query(
                replica, "SELECT COALESCE(MAX(ID), '') FROM information_schema.PROCESSLIST WHERE STATE='User lock'");

        // A cancelled expiry changes nothing, as at a release.
        replica.engine.setAckExpiry(Duration.ofHours(1));
        replica.await("the expiry", obs -> !waiter.get().isEmpty());
        replica.engine.setAckExpiry(Duration.ZERO);
        replica.await("no expiry", obs -> waiter.get().isEmpty());
        assertThat(acks.call()).isEqualTo("1");

        // No probe renews it.
        replica.engine.setAckExpiry(Duration.ofSeconds(1));
        replica.await("the expiry", obs -> !waiter.get().isEmpty());
        Polling.await("the acks expire", EngineNode.TIMEOUT).until(acks, "0"::equals);
        nodes.get(0).write(1);

        // It is set up again, also after pt-kill has ended its session.
        replica.engine.setAckExpiry(Duration.ofSeconds(12));
        replica.await("the expired acks", obs -> !obs.sendsAcks());
        replica.engine.follow(follow, EngineNode.TIMEOUT);
        replica.await("the expiry", obs -> !waiter.get().isEmpty());
        for (String kill : List.of("KILL QUERY ", "KILL ")) {
            replica.server.executeAsRoot(kill + waiter.get());
            Polling.await("the kill", EngineNode.TIMEOUT).until(waiter::get, String::isEmpty);
            replica.await("a new expiry", obs -> !waiter.get().isEmpty());
            assertThat(acks.call()).isEqualTo("1");
        }

        replica.close();
        Polling.await("the acks expire", EngineNode.TIMEOUT).until(acks, "0"::equals);
    }

    private static String dumpThreads(EngineNode<SqlServer> source) {
        return query(
                source,
                "SELECT COALESCE(MAX(ID), '') FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'");
    }

    /** The agent tells the leader that a replica's acks are off as soon as such a request has succeeded. */
    @Test
    void followSwitchesAcksAndKeepsTheRelayLog() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        String setting =
                "SET GLOBAL " + semiSyncSetting().replace("source", "replica").replace("master", "slave");
        // The applier is busy, here because it waits for a lock.
        try (Connection lockHolder = replica.server.connectAsRoot();
                Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            primary.write(1);
            replica.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
            CompletableFuture<Void> _ = CompletableFuture.runAsync(
                    () -> execute(primary, "INSERT INTO app.writes VALUES (2)"), Thread.ofPlatform()::start);
            primary.await("a commit without an ack", obs -> obs.waitingMillis() > 200 && obs.syncReplicas() == 0);
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            // The replica has received the commit, and may not acknowledge it later. The next ack covers it.
            primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
            primary.engine.releaseCommits(replica.probe().received(), EngineNode.TIMEOUT);
            primary.await("the commit", obs -> rows(primary).contains(2L));
            assertThat(rows(replica)).isEmpty();
            statement.execute("UNLOCK TABLES");
        }

        // An external change of the setting is reported at once, so that the agent reverts it.
        replica.server.executeAsRoot(setting + "=0");
        replica.await("the changed setting", obs -> !obs.sendsAcks());
        replica.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);

        // As after an attempt that has changed the setting, but has not restarted the receiver.
        replica.server.executeAsRoot(setting + "=1", "STOP REPLICA IO_THREAD", "START REPLICA IO_THREAD");
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        replica.server.executeAsRoot(setting + "=0");
        assertThat(replica.probe().sendsAcks()).isTrue();
        replica.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
        assertThat(replica.probe().sendsAcks()).isFalse();
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        replica.server.executeAsRoot(setting + "=1");
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        awaitRow(replica, 2);

        // As in a backup.
        replica.server.executeAsRoot("STOP REPLICA SQL_THREAD");
        primary.write(3);
        boolean keepsRelayLog = replica.server instanceof MysqlServer || replica.canResetConnections();
        Path relayLog = replica.server.dataDir().resolve(replicaStatus(replica.server, "Relay_Log_File"));
        byte[] received = Files.readAllBytes(relayLog);
        replica.engine.follow(
                new FollowRequest(
                        primary.server.address(), false, false, SourceEvidence.CURRENT, ReplicationThreads.BOTH),
                EngineNode.TIMEOUT);
        Observation async = replica.await("receiving", Observation::receiving);
        assertThat(async.sendsAcks()).isFalse();
        assertThat(async.applying()).isFalse();
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        if (keepsRelayLog) {
            // The header has a flag that changes when the file is closed.
            assertThat(Files.readAllBytes(relayLog))
                    .containsSequence(Arrays.copyOfRange(received, 100, received.length));
        }
        replica.server.executeAsRoot(startApplierSql());
        awaitRow(replica, 3);
    }

    /**
     * The other replica's server is frozen, but its host responds. No commit may succeed without an ack when the last
     * thread goes.
     */
    @Test
    void primaryStopsCountingOnlyReplicasWhoseHostsAreGone() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        try (VirtualNetwork network = VirtualNetwork.open(List.of("primary", "lost", "frozen"))) {
            List<ServerSpec> specs = new ArrayList<>();
            for (VirtualNetwork.Node host : network.hosts()) {
                specs.add(ServerSpec.of(host.name(), new HostPort(host.address(), 24_316), specs.size() + 1, workDir)
                        .withHost(host));
            }
            ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(specs, this::newServer);
            resources.add(group);
            for (SqlServer server : group.servers()) {
                nodes.add(network.host(server.name()).call(() -> newNode(server, TestAccount.AGENT.password())));
                nodes.getLast().awaitState(ServerState.RUNNING);
            }
            EngineNode<SqlServer> primary = nodes.get(0);
            primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
            for (EngineNode<SqlServer> replica : nodes.subList(1, 3)) {
                replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            }
            primary.await("two sync replicas", obs -> obs.syncReplicas() == 2);
            execute(primary, "INSERT INTO app.writes VALUES (1)");

            network.host("frozen").signalAll("STOP");
            long start = System.nanoTime();
            network.cut(network.host("lost"));
            primary.await("one sync replica", obs -> obs.syncReplicas() == 1);
            printDuration("an idle primary stops counting a lost host", start, System.nanoTime());
            assertThat(primary.await(
                                    "its connection",
                                    obs -> obs.ackStatus()
                                                    .replicas()
                                                    .connections()
                                                    .size()
                                            == 1)
                            .ackStatus()
                            .replicas()
                            .toString())
                    .contains(network.host("frozen").address());

            network.cut(network.host("frozen"));
            CompletableFuture<Void> _ = CompletableFuture.runAsync(
                    () -> execute(primary, "INSERT INTO app.writes VALUES (2)"), Thread.ofPlatform()::start);
            long waitedMillis = primary.await("no sync replica", obs -> obs.syncReplicas() == 0)
                    .waitingMillis();
            Observation waiting = primary.await("a further wait", obs -> obs.waitingMillis() > waitedMillis + 200);
            assertThat(waiting.requiredAcks()).isEqualTo(1);
            assertThat(waiting.ackStatus().cancelledUpTo()).isEmpty();
            assertThat(rows(primary)).containsExactly(1L);

            network.healAll();
            primary.await("the commit", obs -> rows(primary).contains(2L));
        }
    }

    static boolean hasProblem(Observation obs, ProblemCode code) {
        return obs.problems().stream().anyMatch(problem -> problem.code() == code);
    }

    /** Waits for a problem of this code whose message names the value. */
    static Problem awaitProblem(EngineNode<SqlServer> node, ProblemCode code, String value) {
        return awaitIn(node, Observation::problems, code, value);
    }

    /** Waits for a promotion blocker of this code whose message names the value. */
    static Problem awaitBlocker(EngineNode<SqlServer> node, ProblemCode code, String value) {
        return awaitIn(node, obs -> obs.checks().blockers(), code, value);
    }

    private static Problem awaitIn(
            EngineNode<SqlServer> node,
            Function<Observation, List<Problem>> problemsOf,
            ProblemCode code,
            String value) {
        Predicate<Problem> matcher = matching(code, value);
        Observation obs = node.await(
                code + " with " + value, o -> problemsOf.apply(o).stream().anyMatch(matcher));
        return problemsOf.apply(obs).stream().filter(matcher).findFirst().orElseThrow();
    }

    private static Predicate<Problem> matching(ProblemCode code, String value) {
        return problem -> problem.code() == code && problem.message().contains(value);
    }

    private static Predicate<Problem> matching(ProblemCode code, Severity severity, String value) {
        return matching(code, value).and(problem -> problem.severity() == severity);
    }

    /** Runs the statements at the end of the remedy, as an operator would. */
    static void applyRemedy(SqlServer server, Problem problem) throws SQLException {
        String remedy = problem.remedy();
        server.executeAsRoot(remedy.substring(remedy.lastIndexOf(": ") + 2).split("; "));
    }

    /** The value of the replica status column whose name has this suffix. */
    static String replicaStatus(SqlServer replica, String column) {
        try (Connection root = replica.connectAsRoot();
                Statement statement = root.createStatement();
                ResultSet status = statement.executeQuery("SHOW REPLICA STATUS")) {
            assertThat(status.next()).isTrue();
            for (int i = 1; i <= status.getMetaData().getColumnCount(); i++) {
                if (status.getMetaData().getColumnName(i).endsWith(column)) {
                    return status.getString(i);
                }
            }
            throw new IllegalStateException("no column ..." + column);
        } catch (SQLException e) {
            throw new IllegalStateException("querying " + replica, e);
        }
    }

    /** The setting that makes commits wait for acknowledgements. */
    abstract String semiSyncSetting();

    @Test
    void detectsSemiSyncBrieflyDisabled() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        assertThat(node.probe().requiredAcks()).isEqualTo(1);
        // Both changes happen between two probes.
        node.server.executeAsRoot("SET GLOBAL " + semiSyncSetting() + "=0");
        node.server.executeAsRoot("SET GLOBAL " + semiSyncSetting() + "=1");
        assertThat(node.probe().requiredAcks()).isZero();
        assertThat(node.probe().requiredAcks()).isZero();
        node.engine.setRequiredAcks(0, 1, EngineNode.TIMEOUT);
        assertThat(node.probe().requiredAcks()).isEqualTo(1);
    }

    /**
     * A configuration that keeps a replica from being promoted.
     *
     * @param applySql the statements that cause it
     * @param code the code of the promotion blocker
     * @param message the setting and value that its message names
     * @param revertSql the statements that revert it
     */
    record Misconfiguration(List<String> applySql, ProblemCode code, String message, List<String> revertSql) {}

    abstract List<Misconfiguration> misconfigurations();

    abstract String startApplierSql();

    /** A client-visible plugin, by its plugin_load_add name, that is installed but not loaded by default. */
    abstract String plugin();

    /**
     * Runs a statement on the replica only, for example to create or remove a row that conflicts with the primary's.
     */
    abstract void executeWithoutBinlog(SqlServer replica, String statement) throws SQLException;

    @Test
    void reportsPromotionBlockersInAdvance() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        assertThat(replica.probe().checks().blockers()).isEmpty();
        for (Misconfiguration misconfig : misconfigurations()) {
            replica.server.executeAsRoot(misconfig.applySql().toArray(new String[0]));
        }
        for (Misconfiguration misconfig : misconfigurations()) {
            assertThat(awaitBlocker(replica, misconfig.code(), misconfig.message())
                            .toString())
                    .hasSizeLessThanOrEqualTo(MAX_PROBLEM_LENGTH);
        }
        for (Misconfiguration misconfig : misconfigurations()) {
            replica.server.executeAsRoot(misconfig.revertSql().toArray(new String[0]));
        }
        replica.await("no promotion blocker", obs -> obs.checks().blockers().isEmpty());

        executeWithoutBinlog(replica.server, "INSERT INTO app.writes VALUES (901)");
        // After this many replication restarts, MariaDB may need the agent's workaround, which runs only during probes.
        // The client's connection is then reset, so only the row shows the commit.
        CompletableFuture<Void> write = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (901)"), Thread.ofPlatform()::start);
        primary.await("the commit", obs -> write.isDone() && rows(primary).contains(901L));
        assertThat(awaitBlocker(replica, ProblemCode.APPLIER_ERROR, "error 1062")
                        .toString())
                .contains("Duplicate entry '901'")
                .hasSizeLessThanOrEqualTo(MAX_PROBLEM_LENGTH);
        executeWithoutBinlog(replica.server, "DELETE FROM app.writes WHERE id=901");
        replica.server.executeAsRoot(startApplierSql());
        replica.await("no promotion blocker", obs -> obs.checks().blockers().isEmpty());

        // On the current primary this is a problem, not a promotion blocker.
        primary.server.executeAsRoot("SET GLOBAL binlog_format=STATEMENT");
        awaitProblem(primary, ProblemCode.BINLOG_FORMAT_NOT_ROW, "STATEMENT");
        assertThat(primary.probe().checks().blockers()).isEmpty();
    }

    /**
     * Gives a lossless group of two what a join creates, and returns an engine for each server, with the managed
     * account 1.
     */
    final List<EngineNode<SqlServer>> startJoinedGroup() throws Exception {
        startLosslessGroup(2);
        SqlServer primary = nodes.get(0).server;
        SqlDialect dialect = primary instanceof MysqlServer ? SqlDialect.MYSQL : SqlDialect.MARIADB;
        String socketUser = SocketAccount.user(dialect, TestAccount.AGENT.user());
        primary.executeAsRoot(
                "CREATE PROCEDURE " + SqlAccounts.EVENTS_PROCEDURE + "() " + SqlAccounts.EVENTS_SQL,
                "CREATE USER IF NOT EXISTS " + SqlAccounts.localAccount(socketUser));
        primary.executeAsRoot(
                SqlAccounts.grantToSocketAccount(dialect, socketUser).toArray(String[]::new));
        nodes.get(0).write(1);
        awaitRow(nodes.get(1), 1);
        List<EngineNode<SqlServer>> joined = new ArrayList<>();
        for (EngineNode<SqlServer> node : List.copyOf(nodes)) {
            ReplicationAccount account = ReplicationAccount.managed(
                    "ha_repl", new TlsDirectory(Files.createDirectory(workDir.resolve("tls-" + node.server.name()))));
            account.store(1, "first");
            MysqlSettings defaults = defaultSettings(node.server, workDir);
            EngineNode<SqlServer> managed = newNode(
                    node.server,
                    engine(new MysqlSettings(
                            defaults.socket(),
                            defaults.address(),
                            defaults.dataDirectory(),
                            defaults.agent(),
                            defaults.credentialsFile(),
                            account,
                            defaults.replicationTls(),
                            null,
                            defaults.timeouts(),
                            defaults.rebuild(),
                            false)));
            nodes.add(managed);
            managed.awaitState(ServerState.RUNNING);
            accountsOf(managed).create(account.current());
            joined.add(managed);
        }
        return joined;
    }

    static ManagedAccounts accountsOf(EngineNode<SqlServer> node) {
        return Objects.requireNonNull(node.engine.managedAccounts());
    }

    private static Connection logIn(SqlServer server, Credentials account) throws SQLException {
        return DriverManager.getConnection(
                "jdbc:mysql://" + server.address() + "/?allowPublicKeyRetrieval=true",
                account.user(),
                account.password());
    }

    @Test
    void rebuildKeepsWhatBelongsToTheHost() throws Exception {
        List<EngineNode<SqlServer>> joined = startJoinedGroup();
        SqlServer donor = joined.get(0).server;
        EngineNode<SqlServer> recipient = joined.get(1);
        boolean mysql = donor instanceof MysqlServer;
        String unlogged = "SET SESSION sql_log_bin=0";
        String writable = mysql ? "SET GLOBAL super_read_only=0" : "DO 0";
        Path upgradeInfo = recipient.server.dataDir().resolve("mariadb_upgrade_info");
        if (mysql) {
            // Only the donor loads the plugin by its option file.
            Path options = recipient.server.dataDir().resolveSibling("server.cnf");
            Files.writeString(options, Files.readString(options).replace("plugin_load_add=mysql_clone.so", ""));
            String instance = recipient.probe().instance();
            recipient.server.restart();
            recipient.await(
                    "it has restarted",
                    now -> now.state() == ServerState.RUNNING && !now.instance().equals(instance));
            recipient.server.executeAsRoot(unlogged, writable, "INSTALL PLUGIN clone SONAME 'mysql_clone.so'");
        } else {
            Files.writeString(upgradeInfo, "its own");
        }
        for (EngineNode<SqlServer> node : joined) {
            node.server.executeAsRoot(
                    unlogged,
                    writable,
                    "CREATE USER 'debian-sys-maint'@'localhost' IDENTIFIED BY '" + node.server.name() + "'");
            // The donor's first engine serves MariaDB's backups, with this password.
            accountsOf(node).account().store(2, TestAccount.REPLICATION.password());
            accountsOf(node).create(accountsOf(node).account().current());
        }
        nodes.get(0).engine.markAdopted();
        String hash = "SELECT HEX(authentication_string) FROM mysql.user WHERE User='debian-sys-maint'";
        String ownHash = recipient.server.queryAsRoot(hash);

        fence(recipient);
        recipient.engine.rebuild(donor.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);

        assertThat(recipient.server.queryAsRoot(hash)).isEqualTo(ownHash).isNotEqualTo(donor.queryAsRoot(hash));
        String position = mysql ? "SELECT @@gtid_executed" : "SELECT @@gtid_binlog_pos";
        assertThat(recipient.server.queryAsRoot(position)).isEqualTo(donor.queryAsRoot(position));
        if (mysql) {
            assertThat(recipient.server.queryAsRoot("SELECT CONCAT(name, ' ', @@super_read_only) FROM mysql.plugin"))
                    .isEqualTo("clone 1");
        } else {
            assertThat(upgradeInfo).hasContent("its own");
        }
    }

    @Test
    void leakedReplicationPasswordCannotDefeatItsRotation() throws Exception {
        List<EngineNode<SqlServer>> joined = startJoinedGroup();
        SqlServer primary = joined.get(0).server;
        boolean mysql = primary instanceof MysqlServer;
        String setPassword = mysql ? "SET PASSWORD='changed'" : "SET PASSWORD=PASSWORD('changed')";
        Credentials leaked = accountsOf(joined.get(0)).account().current();
        Credentials next = accountsOf(joined.get(0)).account().credentials(2, "second");
        try (Connection attacker = logIn(primary, leaked);
                Statement statement = attacker.createStatement()) {
            statement.execute(setPassword);
            nodes.get(0).write(2);
            awaitRow(nodes.get(1), 2);
            for (EngineNode<SqlServer> node : joined) {
                accountsOf(node).create(leaked);
                logIn(node.server, leaked).close();
            }

            for (EngineNode<SqlServer> node : joined) {
                try (Connection blocker = logIn(node.server, leaked);
                        Statement lock = blocker.createStatement()) {
                    lock.execute(mysql ? "LOCK INSTANCE FOR BACKUP" : "DO 0");
                    accountsOf(node).account().announce(next);
                    accountsOf(node).create(next);
                }
            }
            if (mysql) {
                // A clone needs the same privilege.
                assertThatThrownBy(() -> statement.execute("LOCK INSTANCE FOR BACKUP"))
                        .hasMessageContaining("BACKUP_ADMIN");
            }

            accountsOf(joined.get(1)).dropReplacedBy(2);
            statement.execute(setPassword);
            accountsOf(joined.get(0)).dropReplacedBy(2);
            assertThatThrownBy(() -> statement.execute("DO 0")).isInstanceOf(SQLException.class);
        }
        nodes.get(0).write(3);
        awaitRow(nodes.get(1), 3);
        for (EngineNode<SqlServer> node : joined) {
            logIn(node.server, next).close();
            assertThatThrownBy(() -> logIn(node.server, new Credentials(leaked.user(), "changed")))
                    .hasMessageContaining("locked");
        }
    }

    /**
     * An operator can request this promotion. The seal has stopped the receiver thread, and the relay log must survive.
     * A delayed replica is a common place for backups, so one is running.
     */
    @Test
    void promotedDelayedReplicaAppliesBacklogAndRunsEvents() throws Exception {
        manageEvents = true;
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.server.executeAsRoot(
                "CREATE PROCEDURE " + SqlAccounts.EVENTS_PROCEDURE + "() " + SqlAccounts.EVENTS_SQL,
                "GRANT EXECUTE ON PROCEDURE " + SqlAccounts.EVENTS_PROCEDURE + " TO " + TestAccount.REPLICATION.user(),
                "SET GLOBAL event_scheduler=ON",
                "CREATE TABLE app.ticks (id BIGINT AUTO_INCREMENT PRIMARY KEY, by_whom VARCHAR(90))",
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO"
                        + " INSERT INTO app.ticks (by_whom) VALUES (CURRENT_USER())",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        replica.server.executeAsRoot(setDelaySql(3_600).toArray(new String[0]));
        awaitProblem(replica, ProblemCode.DELAYED_REPLICA, "3600 s");
        assertThat(replica.probe().checks().delayed()).isTrue();
        replica.await("the lowest priority", obs -> obs.priority() == Observation.LAST_PRIORITY);
        replica.await("receiving", Observation::receiving);
        primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        for (int id = 2; id <= 5; id++) {
            primary.write(id);
        }
        String definer = primary.server.queryAsRoot(DEFINER_QUERY);
        primary.server.kill9();
        replica.engine.seal(EngineNode.TIMEOUT);
        Observation sealed = replica.probe();
        assertThat(rows(replica)).doesNotContain(2L);

        Throwable unfinished;
        try (Connection backup = replica.server.connectAsRoot()) {
            lockForBackup(backup);
            replica.engine.promote(new PromoteRequest(2, sealed.received(), 0), () -> true, EngineNode.TIMEOUT);
            assertThat(rows(replica)).contains(1L, 2L, 3L, 4L, 5L);
            assertThat(replica.probe().problems())
                    .map(Problem::message)
                    .noneMatch(message -> message.contains(ReplicaStatus.PLACEHOLDER_SOURCE + " "));
            unfinished = catchThrowable(() -> replica.engine.finishPromotion(EngineNode.TIMEOUT));
        }
        // Like an agent, repeat the step only if it has failed.
        if (unfinished != null) {
            assertThat(unfinished).hasMessage("enabling events: a backup holds the instance lock");
            replica.engine.finishPromotion(EngineNode.TIMEOUT);
        }
        replica.write(6);
        String before = replica.server.queryAsRoot("SELECT COUNT(*) FROM app.ticks");
        replica.await(
                "ticks",
                obs -> !query(replica, "SELECT COUNT(*) FROM app.ticks").equals(before));
        assertThat(replica.server.queryAsRoot(DEFINER_QUERY))
                .isEqualTo(definer)
                .doesNotContain(TestAccount.AGENT.user());
    }

    /** The servers are in states that the agent of an adopted member would correct. */
    @Test
    void nothingIsChangedBeforeAdoption() throws Exception {
        startLosslessGroup(2);
        nodes.forEach(EngineNode::close);
        SqlServer primary = nodes.get(0).server;
        SqlServer replica = nodes.get(1).server;
        primary.executeAsRoot(
                "SET GLOBAL event_scheduler=OFF",
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO DELETE FROM app.writes",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(nodes.get(1), 1);
        replica.executeAsRoot("STOP REPLICA", "SET GLOBAL event_scheduler=ON");
        List<String> before = List.of(state(primary), state(replica));

        manageEvents = true;
        nodes.replaceAll(previous -> new EngineNode<>(
                previous.server, newEngine(previous.server, TestAccount.AGENT.password()), clientFactory()));
        for (EngineNode<SqlServer> node : nodes) {
            node.await("the first checks", obs -> !obs.checks().config().equals(ConfigSnapshot.UNKNOWN));
        }
        // Only a later round of housekeeping, which knows the agent's privileges, can report this.
        nodes.forEach(node -> execute(node, "SET GLOBAL binlog_format=MIXED"));
        awaitProblem(nodes.get(0), ProblemCode.BINLOG_FORMAT_NOT_ROW, "MIXED");
        awaitBlocker(nodes.get(1), ProblemCode.BINLOG_FORMAT_NOT_ROW, "MIXED");
        nodes.forEach(node -> execute(node, "SET GLOBAL binlog_format=ROW"));

        assertThat(List.of(state(primary), state(replica))).isEqualTo(before);
    }

    /** Global variables, which include the GTID position, and the replication threads, events and rows. */
    private static String state(SqlServer server) throws SQLException {
        StringBuilder state = new StringBuilder();
        try (Connection root = server.connectAsRoot();
                Statement statement = root.createStatement()) {
            for (String query : List.of(
                    "SHOW GLOBAL VARIABLES",
                    "SHOW REPLICA STATUS",
                    "SELECT EVENT_NAME, STATUS, LAST_EXECUTED FROM information_schema.EVENTS",
                    "SELECT id FROM app.writes")) {
                try (ResultSet rows = statement.executeQuery(query)) {
                    while (rows.next()) {
                        for (int i = 1; i <= rows.getMetaData().getColumnCount(); i++) {
                            state.append(rows.getString(i)).append(' ');
                        }
                        state.append('\n');
                    }
                }
            }
        }
        return state.toString();
    }

    @Test
    void promotionKeepsDisabledSchedulerAndEventsOff() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("SET GLOBAL event_scheduler=OFF");
        primary.server.executeAsRoot(
                "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.writes",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        replica.engine.seal(EngineNode.TIMEOUT);

        replica.engine.promote(new PromoteRequest(2, replica.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
        replica.engine.finishPromotion(EngineNode.TIMEOUT);

        awaitProblem(replica, ProblemCode.EVENTS_NOT_RUNNING, "still disabled on the primary");
        awaitProblem(replica, ProblemCode.EVENTS_NOT_RUNNING, "event_scheduler is OFF");
        assertThat(query(replica, "SELECT @@global.event_scheduler")).isEqualTo("OFF");
        assertThat(rows(replica)).contains(1L);
    }

    /**
     * The replica acknowledged each write. The primary restarts on its own and must still have every acknowledged
     * write.
     */
    @Test
    void crashedPrimaryKeepsAcknowledgedWrites() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        List<Long> written = new ArrayList<>();
        for (long id = 1; id <= 5; id++) {
            primary.write(id);
            written.add(id);
            primary.server.kill9();
            primary.server.awaitExit(EngineNode.TIMEOUT);
            primary.server.start();
            primary.await("the restarted server", obs -> obs.state() == ServerState.RUNNING);
            assertThat(rows(primary)).containsAll(written);
            ReplicationProtocol kind = primary.engine.capabilities().protocol();
            Position recovered = kind.parse(primary.probe().received());
            if (!recovered.covers(kind.parse(nodes.get(1).probe().received()))) {
                // On an overloaded machine, MariaDB 10.11 sometimes recovers its latest row without that transaction's
                // GTID. The masters then promote the replica, which has both, because this server could not continue as
                // its source.
                assertThat(primary.engine)
                        .as("only MariaDB can recover a row without its GTID")
                        .isInstanceOf(MariadbEngine.class);
                return;
            }
            primary.engine.promote(new PromoteRequest(1 + id, "", 0), () -> true, EngineNode.TIMEOUT);
            primary.await("a sync replica", obs -> obs.syncReplicas() == 1);
        }
    }

    /**
     * A report query and a backup are running on the remaining replica, and an operator's attempt to stop it is
     * blocked.
     */
    @Test
    void clientLocksDoNotBlockFailover() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection reportSession = DriverManager.getConnection(replica.server.url(TestAccount.APPLICATION));
                Statement statement = reportSession.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            primary.write(2);
            CompletableFuture<Void> stopping =
                    CompletableFuture.runAsync(() -> execute(replica, "STOP REPLICA"), Thread.ofPlatform()::start);
            // The wait is not observable.
            LockSupport.parkNanos(500_000_000);
            primary.server.kill9();
            replica.engine.seal(EngineNode.TIMEOUT);
            assertThat(stopping.handle((done, error) -> true))
                    .as("the statement that waited for the report query")
                    .succeedsWithin(EngineNode.TIMEOUT);
        }
        Observation sealed = replica.probe();
        replica.engine.promote(new PromoteRequest(2, sealed.received(), 0), () -> true, EngineNode.TIMEOUT);
        fence(replica);
        try (Connection backup = replica.server.connectAsRoot();
                Statement statement = backup.createStatement()) {
            statement.execute("FLUSH TABLES WITH READ LOCK");
            replica.engine.promote(new PromoteRequest(3, "", 0), () -> true, EngineNode.TIMEOUT);
            CompletableFuture<Void> write =
                    CompletableFuture.runAsync(() -> writeWithRetries(replica, 3), Thread.ofPlatform()::start);
            replica.await("a write despite the backup", obs -> write.isDone());
        }
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    /** The reader blocks the applier with a table lock, and with a metadata lock on a table that the primary alters. */
    @Test
    void readerDoesNotBlockPromotion() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.server.executeAsRoot("CREATE TABLE app.reports (id BIGINT PRIMARY KEY)");
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection reportSession = DriverManager.getConnection(replica.server.url(TestAccount.APPLICATION));
                Statement readStatement = reportSession.createStatement();
                Connection backup = replica.server.connectAsRoot();
                Statement lockStatement = backup.createStatement()) {
            readStatement.execute("START TRANSACTION");
            readStatement.executeQuery("SELECT COUNT(*) FROM app.reports").close();
            lockStatement.execute("LOCK TABLES app.writes READ");
            primary.server.executeAsRoot("ALTER TABLE app.reports ADD COLUMN title VARCHAR(9)");
            primary.write(2);
            primary.server.kill9();
            replica.engine.seal(EngineNode.TIMEOUT);
            Observation sealed = replica.probe();
            assertThat(sealed.applied()).isNotEqualTo(sealed.received());
            long start = System.nanoTime();
            replica.engine.promote(new PromoteRequest(2, sealed.received(), 0), () -> true, EngineNode.TIMEOUT);
            printDuration("promotion with two active readers", start, System.nanoTime());
        }
        replica.write(3);
        assertThat(rows(replica)).contains(1L, 2L, 3L);
        assertThat(replica.server.queryAsRoot("SELECT COUNT(title) FROM app.reports"))
                .isEqualTo("0");
    }

    /**
     * The reader blocks a replicated ALTER TABLE on the only replica that could acknowledge the new primary's commits.
     */
    @Test
    void readerDoesNotBlockRepointing() throws Exception {
        startLosslessGroup(3);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> candidate = nodes.get(1);
        EngineNode<SqlServer> replica = nodes.get(2);
        primary.server.executeAsRoot("CREATE TABLE app.reports (id BIGINT PRIMARY KEY)");
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection reportSession = replica.server.connectAsRoot();
                Statement readStatement = reportSession.createStatement()) {
            readStatement.execute("START TRANSACTION");
            readStatement.executeQuery("SELECT COUNT(*) FROM app.reports").close();
            primary.server.executeAsRoot("ALTER TABLE app.reports ADD COLUMN title VARCHAR(9)");
            primary.write(2);
            Position written = position(primary, primary.probe().applied());
            awaitRow(candidate, 2);
            replica.await(
                    "the ALTER TABLE", obs -> position(replica, obs.received()).covers(written));
            primary.server.kill9();
            candidate.engine.seal(EngineNode.TIMEOUT);
            replica.engine.seal(EngineNode.TIMEOUT);
            candidate.engine.promote(new PromoteRequest(2, written.toString(), 1), () -> true, EngineNode.TIMEOUT);

            FollowRequest request = new FollowRequest(candidate.server.address(), true);
            Polling.await("the replica is repointed", EngineNode.TIMEOUT)
                    .ignoreExceptionsInstanceOf(EngineException.class)
                    .untilAsserted(() ->
                            replica.engine.follow(request, Duration.ofMillis(AgentLoop.Timing.MIN_COMMAND_MILLIS)));
            assertThat(CompletableFuture.runAsync(() -> writeWithRetries(candidate, 3), Thread.ofPlatform()::start))
                    .succeedsWithin(EngineNode.TIMEOUT);
        }
        awaitRow(replica, 3);
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    /** HikariCP and PyMySQL keep a connection on which every write is rejected, because it still answers pings. */
    @Test
    void poolLeavesOldPrimaryAfterDnsChange() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        EngineNode<SqlServer> newPrimary = nodes.get(1);
        AtomicReference<SqlServer> cachedServer = new AtomicReference<>(oldPrimary.server);
        try (HikariDataSource pool = new HikariDataSource();
                ScriptedSqlClient python = new ScriptedSqlClient()) {
            pool.setDataSource(new MysqlDataSource() {
                @Override
                public Connection getConnection() throws SQLException {
                    return DriverManager.getConnection(
                            Objects.requireNonNull(cachedServer.get()).url(TestAccount.APPLICATION));
                }
            });
            assertThat(writeThrough(pool, 1)).isZero();
            // Run after the pool: without a cached login on the server, PyMySQL needs an extra package for MySQL's
            // authentication.
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 3))
                    .isZero();
            oldPrimary.engine.drain(EngineNode.TIMEOUT);
            awaitRow(newPrimary, 3);
            newPrimary.engine.promote(
                    new PromoteRequest(2, oldPrimary.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
            follow(oldPrimary, newPrimary);
            // After the drain, which on MariaDB ends root's sessions if one is in use.
            try (Connection administrator = oldPrimary.server.connectAsRoot()) {
                assertThat(oldPrimary.engine.disconnectClients(EngineNode.TIMEOUT))
                        .isPositive();
                assertThat(administrator.isValid(0)).isTrue();
            }
            oldPrimary.await(
                    "the pool's reconnect to the cached address", obs -> writeThrough(pool, 2) == READ_ONLY_ERROR);
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 4))
                    .isEqualTo(-1);
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 4))
                    .isEqualTo(READ_ONLY_ERROR);
            cachedServer.set(newPrimary.server);
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 4))
                    .isEqualTo(READ_ONLY_ERROR);
            assertThat(writeThrough(pool, 2))
                    .as("a write without another disconnect")
                    .isNotZero();

            long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
            do {
                assertThat(System.nanoTime() - deadline)
                        .as("time until the pool writes")
                        .isNegative();
                oldPrimary.engine.disconnectClients(EngineNode.TIMEOUT);
            } while (writeThrough(pool, 2) != 0);
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 4))
                    .isEqualTo(-1);
            assertThat(python.write(Objects.requireNonNull(cachedServer.get()).address(), 4))
                    .isZero();
            awaitRow(oldPrimary, 2);
            awaitRow(oldPrimary, 4);
        }
    }

    /**
     * Returns 0 if the row was written, the server's error code if it was rejected, or -1 if the connection was lost.
     */
    private static int writeThrough(HikariDataSource pool, long id) {
        try (Connection connection = pool.getConnection();
                Statement statement = connection.createStatement()) {
            statement.execute("INSERT INTO app.writes (id) VALUES (" + id + ")");
            return 0;
        } catch (SQLException e) {
            return e.getErrorCode() == 0 ? -1 : e.getErrorCode();
        }
    }

    /**
     * The change replicates, so every agent's password file becomes invalid at once while existing sessions continue.
     */
    @Test
    void reportsChangedAgentPasswordBeforeRestart() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> replica = nodes.get(1);
        nodes.get(0).server.executeAsRoot("ALTER USER '" + TestAccount.AGENT.user() + "'@'%' IDENTIFIED BY 'rotated'");
        awaitPasswordChanged(replica.server);
        // Changing the source triggers a new settings check.
        replica.engine.follow(new FollowRequest(new HostPort(addressPrefix() + 9, 24_316), true), EngineNode.TIMEOUT);
        replica.await("the next login", obs -> hasProblem(obs, ProblemCode.AGENT_LOGIN_REJECTED));
        assertThat(replica.probe().problems())
                .noneMatch(problem -> problem.toString().contains("rotated"));
    }

    private static void awaitPasswordChanged(SqlServer replica) throws Exception {
        Polling.await("the password has changed on " + replica, EngineNode.TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> !canLogIn(replica));
    }

    private static boolean canLogIn(SqlServer server) throws SQLException {
        try (Connection connection = DriverManager.getConnection(server.url(TestAccount.AGENT))) {
            return connection.isValid(1);
        } catch (SQLException e) {
            if (e.getErrorCode() == 1045) {
                return false;
            }
            throw e;
        }
    }

    /** The reported statement fixes each setting except the plugin. */
    @Test
    void reportsDriftOfClientVisibleSettings() throws Exception {
        startLosslessGroup(2);
        SqlServer primary = nodes.get(0).server;
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.executeAsRoot(
                "SET GLOBAL time_zone='+00:00'", "INSTALL PLUGIN " + plugin().replace("=", " SONAME '") + "'");
        replica.server.executeAsRoot(
                "SET GLOBAL time_zone='+05:00'",
                "SET GLOBAL sql_mode=REPLACE(@@GLOBAL.sql_mode,'STRICT_TRANS_TABLES','')",
                "SET GLOBAL max_connections=20",
                "SET GLOBAL max_allowed_packet=1048576",
                "SET GLOBAL collation_server='latin1_bin'");
        assertThat(infoProblems(replica, primary))
                .hasSize(6)
                .allMatch(problem -> problem.message().length() <= 140);
        for (Problem problem : infoProblems(replica, primary)) {
            if (problem.code() == ProblemCode.CONFIGURATION_DRIFT) {
                applyRemedy(replica.server, problem);
            }
        }
        assertThat(infoProblems(replica, primary)).singleElement().satisfies(problem -> {
            assertThat(problem.code()).isEqualTo(ProblemCode.MISSING_EXTENSIONS);
            assertThat(problem.remedy()).contains("plugin_load_add='" + plugin() + "'");
        });
        primary.executeAsRoot("UNINSTALL PLUGIN " + plugin().replaceFirst("=.*", ""));
        replica.server.executeAsRoot("SET GLOBAL sql_mode=CONCAT(@@GLOBAL.sql_mode,',ANSI_QUOTES')");
        assertThat(infoProblems(replica, primary))
                .singleElement()
                .matches(matching(ProblemCode.CONFIGURATION_DRIFT, "sql_mode has ANSI_QUOTES,"));
    }

    private static List<Problem> infoProblems(EngineNode<SqlServer> replica, SqlServer primary) throws Exception {
        assertThat(replica.engine.checkConnectivity(primary.address(), EngineNode.TIMEOUT))
                .isNull();
        return replica.probe().problems().stream()
                .filter(problem -> problem.severity() == Severity.INFO)
                // A background check may report a test's SET GLOBAL at any time.
                .filter(problem -> problem.code() != ProblemCode.SETTING_NOT_PERSISTED)
                .toList();
    }

    /** None of these affects replication until a switch. */
    @Test
    void reportsAccountsAndTablesThatEndangerSwitch() throws Exception {
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(
                List.of(
                        ServerSpec.of("one", new HostPort(addressPrefix() + 1, 24_316), 1, workDir),
                        ServerSpec.of("two", new HostPort(addressPrefix() + 2, 24_316), 2, workDir)),
                this::newServer);
        resources.add(group);
        SqlServer primary = group.servers().get(0);
        primary.executeAsRoot(
                "SET GLOBAL read_only=0",
                "SET GLOBAL group_concat_max_len=2048",
                "ALTER USER '" + TestAccount.REPLICATION.user() + "'@'%' WITH MAX_USER_CONNECTIONS 3",
                "CREATE USER 'shop'@'%' IDENTIFIED BY 'secret-shop'",
                "GRANT ALL ON *.* TO 'shop'@'%'",
                "CREATE USER 'deploy'@'localhost' IDENTIFIED BY 'secret-deploy'",
                "CREATE TABLE app.old (id INT) ENGINE=MyISAM",
                "CREATE TABLE app.`hot-1_2` (id INT) ENGINE=MEMORY",
                "INSERT INTO app.old VALUES (1)",
                "CREATE TABLE app.log (line LONGTEXT) ENGINE=InnoDB");
        for (int i = 0; i < 6; i++) {
            primary.executeAsRoot("INSERT INTO app.log VALUES (REPEAT('x', 14000000))");
        }
        primary.executeAsRoot("ANALYZE TABLE app.log");
        for (SqlServer server : group.servers()) {
            server.executeAsRoot(
                    "SET sql_log_bin=0",
                    allowRootWritesSql(),
                    "CREATE TABLE app.card (id INT PRIMARY KEY, code INT, UNIQUE KEY code (code)) ENGINE=InnoDB",
                    "CREATE ROLE writer",
                    "CREATE USER 'teller'@'%' IDENTIFIED BY 'secret-teller'",
                    "GRANT writer TO 'teller'@'%'",
                    "CREATE USER 'guest'@'%' IDENTIFIED BY 'secret-guest'");
        }
        group.servers()
                .get(1)
                .executeAsRoot(
                        "SET sql_log_bin=0",
                        allowRootWritesSql(),
                        "ALTER USER 'guest'@'%' ACCOUNT LOCK",
                        "ALTER TABLE app.card DROP KEY code");
        primary.executeAsRoot(setDefaultRoleSql("writer", "'teller'@'%'"));
        // These changes are invisible in replication.
        List<String> readOnlyRemedies = makeSchemaReadOnly(group.servers().get(1));
        for (SqlServer server : group.servers()) {
            nodes.add(newNode(server, TestAccount.AGENT.password()));
        }
        EngineNode<SqlServer> primaryNode = nodes.get(0);
        Problem bypass = awaitProblem(primaryNode, ProblemCode.ACCOUNT_BYPASSES_FENCE, "'shop'@'%'");
        assertThat(bypass.severity()).isEqualTo(fenceBypassSeverity());
        assertThat(bypass.remedy()).contains("REVOKE ", "FROM 'shop'@'%'");
        List<Problem> problems = primaryNode.probe().problems();
        assertThat(problems)
                .anyMatch(matching(ProblemCode.TABLE_WITHOUT_PRIMARY_KEY, Severity.INFO, "app.log"))
                .anyMatch(problem -> problem.code() == ProblemCode.REPLICATION_ACCOUNT_LIMITED)
                .anyMatch(matching(ProblemCode.MYISAM_TABLE, Severity.INFO, "app.old"))
                .anyMatch(matching(ProblemCode.MEMORY_TABLE, Severity.INFO, "app.hot-1_2 is"))
                .noneMatch(matching(ProblemCode.MEMORY_TABLE, Severity.INFO, "app.old"))
                .filteredOn(problem -> problem.code() == ProblemCode.SETTING_NOT_PERSISTED)
                .hasSize(detectsUnsavedSettings() ? 1 : 0)
                .allMatch(matching(ProblemCode.SETTING_NOT_PERSISTED, Severity.INFO, "GLOBAL group_concat_max_len."));
        assertThat(problems)
                .map(Problem::toString)
                .noneMatch(text -> text.contains("'app'") || text.contains("'root'"));
        ConfigSnapshot primaryConfig = primaryNode.probe().checks().config();
        nodes.get(1)
                .await("the accounts", obs -> !obs.checks().config().accounts().isEmpty());
        List<Problem> differences = nodes.get(1).probe().checks().config().differences(primaryConfig, "one");
        assertThat(differences)
                .anyMatch(matching(ProblemCode.ACCOUNT_DRIFT, Severity.WARNING, ": guest@%, shop@%, teller@%."))
                .anyMatch(matching(ProblemCode.SCHEMA_DRIFT, Severity.WARNING, "tables in app "))
                .anyMatch(matching(ProblemCode.SCHEMA_DRIFT, Severity.INFO, "indexes in app "))
                .anyMatch(matching(ProblemCode.ACCOUNT_DRIFT, Severity.INFO, ": deploy."))
                .filteredOn(problem -> problem.code() == ProblemCode.SCHEMA_DRIFT)
                .map(Problem::remedy)
                .containsAll(readOnlyRemedies);
        assertThat(primaryConfig.settings().getOrDefault(ConfigSnapshot.UNCLONED_TABLES, ""))
                .isEqualTo(unclonedTables());
    }

    /** After a crash the server would accept writes alongside the new primary. */
    @Test
    void reportsInitFileThatEnablesWrites() throws Exception {
        Path file = workDir.resolve("init.sql");
        Files.writeString(file, "SET GLOBAL read_only=0;\n");
        ServerSpec spec = ServerSpec.of("opened", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("init_file=" + file));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(spec), this::newServer);
        resources.add(group);
        EngineNode<SqlServer> node = newNode(group.servers().get(0), TestAccount.AGENT.password());
        nodes.add(node);
        awaitProblem(node, ProblemCode.STARTS_WRITABLE, file.toString());
    }

    /** Whether the engine reports a setting that was changed while the server ran. */
    abstract boolean detectsUnsavedSettings();

    /** A statement that lets root write on a replica. */
    abstract String allowRootWritesSql();

    /** A statement that activates a role at each login of an account. */
    abstract String setDefaultRoleSql(String role, String account);

    /**
     * Makes a schema read-only, if the engine supports that.
     *
     * @return the expected remedies
     */
    abstract List<String> makeSchemaReadOnly(SqlServer replica) throws SQLException;

    /** The severity with which an account with all privileges is reported. */
    abstract Severity fenceBypassSeverity();

    /** The MyISAM tables that would be empty on a rebuilt replica. */
    abstract String unclonedTables();

    /** Set in the configuration file, as on servers that were never meant to be a primary. */
    @Test
    void reportsServerThatCannotBeSource() throws Exception {
        ServerSpec spec = ServerSpec.of("alone", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("skip_log_bin", "innodb_force_recovery=1"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(spec), this::newServer);
        resources.add(group);
        EngineNode<SqlServer> node = newNode(group.servers().get(0), TestAccount.AGENT.password());
        nodes.add(node);
        // The server has no source, so it keeps running unchanged.
        awaitProblem(node, ProblemCode.BINLOG_DISABLED, "log_bin is OFF");
        awaitBlocker(node, ProblemCode.SETTING_BLOCKS_WRITES, "innodb_force_recovery is 1");
        node.server.executeAsRoot("SET GLOBAL TRANSACTION READ ONLY");
        awaitBlocker(node, ProblemCode.SETTING_BLOCKS_WRITES, "_read_only is ON");
    }

    @Test
    void failedCheckBlocksPromotionAndHidesNoOther() throws Exception {
        ServerSpec spec = ServerSpec.of("alone", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("slave_skip_errors=1062", "sync_binlog=0"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(spec), this::newServer);
        resources.add(group);
        SqlServer server = group.servers().get(0);
        // MariaDB accepts this name for BINLOG MONITOR, and lets SUPER replace it.
        server.executeAsRoot("SET GLOBAL read_only=0", "REVOKE REPLICATION CLIENT, SUPER ON *.* FROM 'ha_agent'@'%'");
        Connection lockHolder = server.connectAsRoot();
        resources.add(0, lockHolder);
        try (Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES mysql." + (server instanceof MariadbServer ? "roles_mapping" : "role_edges")
                    + " WRITE");
        }
        EngineNode<SqlServer> node = newNode(server, TestAccount.AGENT.password());
        nodes.add(node);

        awaitProblem(node, ProblemCode.SERVER_QUERY_FAILED, "cannot read the server's roles");
        awaitBlocker(node, ProblemCode.MISSING_PRIVILEGES, "cannot read the server's binary log filters");
        awaitBlocker(node, ProblemCode.REPLICATION_SKIPS_ERRORS, "1062");
        awaitProblem(node, ProblemCode.UNSAFE_SERVER_SETTING, "sync_binlog is 0");
    }

    /** Runs a statement that may block for the rest of the test. */
    static void execute(EngineNode<SqlServer> node, String sql) {
        try (Connection root = node.server.connectAsRoot();
                Statement statement = root.createStatement()) {
            root.setNetworkTimeout(Runnable::run, (int) (3 * EngineNode.TIMEOUT.toMillis()));
            statement.execute(sql);
        } catch (SQLException e) {
            throw new IllegalStateException(sql, e);
        }
    }

    private static void writeWithRetries(EngineNode<SqlServer> node, long id) {
        while (!rows(node).contains(id)) {
            try {
                node.write(id);
            } catch (ClientException e) {
                LockSupport.parkNanos(100_000_000);
            }
        }
    }

    @Test
    void rebuildFailsIfServerCrashesAtEveryStart() throws Exception {
        startDivergedGroup();
        SqlServer server = nodes.get(0).server;
        nodes.get(0).close();
        // The test's own supervisor restarts MySQL once after a clone.
        Files.writeString(
                server.dataDir().resolveSibling("server.cnf"), "\nunknown_option=1\n", StandardOpenOption.APPEND);
        // The agent recognizes a server by its process name and working directory.
        Path crashingServer = Files.createSymbolicLink(workDir.resolve("mysqld"), Path.of("/bin/sh"));
        String supervisor = "(for i in $(seq 100); do cd " + server.dataDir() + " && " + crashingServer
                + " -c 'sleep 0.4; true' || break; done) >/dev/null 2>&1 &";
        try (EngineNode<SqlServer> node =
                newNode(server, engine(settings(server, TestAccount.AGENT.password(), supervisor)))) {
            node.awaitState(ServerState.RUNNING);
            assertThatThrownBy(() -> node.engine.rebuild(
                            nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT))
                    .hasMessageContaining("its process has exited 10 times");
            assertThat(node.probe().hasValidData()).isFalse();
        } finally {
            Files.delete(crashingServer);
        }
    }

    /** What a crash can leave of the relay log file that the applier is in. */
    private enum RelayLogDamage {
        TORN_EVENT,
        ZEROS,
        SHORTER_THAN_APPLIED,
        GARBAGE,
        EMPTY,
        MISSING
    }

    @Test
    void damagedRelayLogIsRepairedWithoutARebuild() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        long id = 0;
        for (RelayLogDamage damage : RelayLogDamage.values()) {
            id += 10;
            primary.write(id);
            awaitRow(replica, id);
            replica.server.executeAsRoot("STOP REPLICA SQL_THREAD");
            Path log;
            try (Stream<Path> files = Files.list(replica.server.dataDir())) {
                log = files.filter(file -> file.toString().matches(".*/relay[^/]*\\.\\d+"))
                        .max(Comparator.naturalOrder())
                        .orElseThrow();
            }
            int appliedBytes = (int) Files.size(log);
            primary.write(id + 1);
            primary.write(id + 2);
            if (damage == RelayLogDamage.MISSING) {
                // The server flushes a new file before it uses it, so only an older one can be missing.
                replica.server.executeAsRoot("FLUSH NO_WRITE_TO_BINLOG RELAY LOGS");
            }
            String instance = replica.probe().instance();
            replica.server.kill9();
            replica.server.awaitExit(EngineNode.TIMEOUT);
            damage(log, appliedBytes, damage);
            replica.server.start();
            replica.await(
                    "a new process",
                    obs -> obs.fullResponse() && !obs.instance().equals(instance));

            replica.engine.seal(EngineNode.TIMEOUT);
            if (damage == RelayLogDamage.TORN_EVENT || damage == RelayLogDamage.ZEROS) {
                // Without a source.
                awaitRow(replica, id + 1);
            }
            Polling.await("the repair of " + damage, EngineNode.TIMEOUT)
                    .pollInterval(Polling.backOff())
                    .ignoreExceptionsInstanceOf(EngineException.class)
                    .untilAsserted(() -> {
                        // As the core does.
                        if (!replica.probe().receiving()) {
                            replica.engine.follow(
                                    new FollowRequest(primary.server.address(), true), Duration.ofSeconds(3));
                        }
                        Observation obs = replica.probe();
                        assertThat(obs.receiving() && obs.applying())
                                .as("%s", obs)
                                .isTrue();
                        assertThat(rows(replica)).isEqualTo(rows(primary));
                    });
        }
    }

    private static void damage(Path log, int appliedBytes, RelayLogDamage damage) throws IOException {
        byte[] bytes = Files.readAllBytes(log);
        switch (damage) {
            case TORN_EVENT -> Files.write(log, Arrays.copyOf(bytes, bytes.length - 5));
            case ZEROS -> Files.write(log, Arrays.copyOf(bytes, bytes.length + 4096));
            case SHORTER_THAN_APPLIED -> Files.write(log, Arrays.copyOf(bytes, appliedBytes - 50));
            case GARBAGE -> {
                Arrays.fill(bytes, appliedBytes + 20, appliedBytes + 30, (byte) 0x55);
                Files.write(log, bytes);
            }
            case EMPTY -> Files.write(log, new byte[0]);
            case MISSING -> Files.delete(log);
        }
    }

    @Test
    void stoppedAutomaticRebuildErasesNothing() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        // MariaDB reports progress before it erases anything, and MySQL only afterwards.
        AtomicBoolean stopped = new AtomicBoolean(oldPrimary.engine instanceof MysqlEngine);
        assertThatThrownBy(() -> oldPrimary.engine.rebuild(
                        nodes.get(1).server.address(),
                        new RebuildOptions(0, 500, () -> !stopped.get(), () -> true),
                        (stage, done, total) -> stopped.set(true),
                        REBUILD_TIMEOUT))
                .hasMessageContaining("stopped the rebuild before it erased anything");
        assertThat(oldPrimary.awaitState(ServerState.RUNNING).hasValidData()).isTrue();
        assertThat(rows(oldPrimary)).contains(107L);
    }

    /** What the masters assume of a former primary that was restored, and so lacks its own writes. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void replicaFetchesWritesWithItsServerIdOnlyAsItsProtocolSays(boolean sendsAcks) throws Exception {
        startNodes(2);
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        source.server.executeAsRoot("SET GLOBAL server_id=" + replica.server.serverId());
        source.write(1);
        source.server.executeAsRoot("SET GLOBAL server_id=" + source.server.serverId());
        source.write(2);
        replica.engine.follow(new FollowRequest(source.server.address(), sendsAcks), EngineNode.TIMEOUT);
        replica.await("the later write", obs -> rows(replica).contains(2L));
        assertThat(rows(replica).contains(1L))
                .isEqualTo(sendsAcks && replica.engine.capabilities().protocol().refetchesOwnWritesWithAcks());
    }

    /**
     * A deadlock: the end of the rebuild waits for commits, the commits wait for a replica, and the only replica waits
     * for the rebuild.
     */
    @Test
    void waitingCommitsDoNotBlockRebuildOfOnlyReplica() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.write(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        fence(replica);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        Set<Long> acknowledged = ConcurrentHashMap.newKeySet();
        AtomicBoolean done = new AtomicBoolean();
        ExecutorService clients = Executors.newFixedThreadPool(4);
        try (BackgroundProber prober = new BackgroundProber(primary, new CopyOnWriteArrayList<>())) {
            for (long client = 1; client <= 4; client++) {
                long first = client * 1_000;
                clients.execute(() -> {
                    for (long id = first; !done.get(); id++) {
                        try {
                            primary.write(id);
                            acknowledged.add(id);
                        } catch (ClientException e) {
                            LockSupport.parkNanos(100_000_000);
                        }
                    }
                });
            }
            primary.await("waiting commits", obs -> obs.waitingMillis() > 0);
            replica.engine.rebuild(primary.server.address(), (stage, copied, total) -> {}, REBUILD_TIMEOUT);
            assertThat(prober.thread.isAlive()).isTrue();
            assertThat(acknowledged).isEmpty();
            replica.awaitState(ServerState.RUNNING);
            replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
            primary.await("writes continue", obs -> acknowledged.size() > 10);
        } finally {
            done.set(true);
            clients.shutdownNow();
        }
        replica.await("all acknowledged rows", obs -> rows(replica).containsAll(acknowledged));
    }

    /** The clients keep arriving, so they would take any higher limit too. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void waitingCommitsLeaveConnectionsForReplicaAndAgent(boolean agentRestarts) throws Exception {
        startLosslessGroup(2);
        SqlServer server = nodes.get(0).server;
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        nodes.get(0).await("no sync replica", obs -> obs.syncReplicas() == 0);
        server.executeAsRoot("SET GLOBAL init_connect='SET @a=1'");
        int limit = 24;
        limitConnections(server, limit);
        List<CompletableFuture<Void>> writes = new ArrayList<>();
        ExecutorService clients = Executors.newFixedThreadPool(4 * limit);
        EngineNode<SqlServer> first = nodes.get(0);
        try {
            for (long id = 1; id <= 4L * limit; id++) {
                long row = id;
                writes.add(CompletableFuture.runAsync(() -> insertWithRetries(first, row), clients));
            }
            awaitProblem(first, ProblemCode.MAX_CONNECTIONS_RAISED, "max_connections");
            if (agentRestarts) {
                first.close();
                nodes.set(0, newNode(server, TestAccount.AGENT.password()));
            }
            EngineNode<SqlServer> primary = nodes.get(0);
            primary.await("a full server", obs -> obs.state() == ServerState.RUNNING && isAtConnectionLimit(obs));

            replica.engine.follow(new FollowRequest(server.address(), true), EngineNode.TIMEOUT);

            primary.await("the replica", obs -> obs.syncReplicas() == 1);
            primary.await("every write", obs -> writes.stream().allMatch(CompletableFuture::isDone));
            primary.await("the end of the reserve", obs -> !hasProblem(obs, ProblemCode.MAX_CONNECTIONS_RAISED));
            assertThat(server.queryAsRoot("SELECT CONCAT(@@max_connections, ' ', @@init_connect)"))
                    .isEqualTo(limit + " SET @a=1");
        } finally {
            clients.shutdownNow();
        }
    }

    private static void insertWithRetries(EngineNode<SqlServer> node, long id) {
        while (!Thread.currentThread().isInterrupted()) {
            try (Connection client = DriverManager.getConnection(node.server.url(TestAccount.APPLICATION));
                    Statement statement = client.createStatement()) {
                statement.execute("INSERT IGNORE INTO app.writes (id) VALUES (" + id + ")");
                return;
            } catch (SQLException e) {
                LockSupport.parkNanos(500_000_000);
            }
        }
    }

    /** The FIFO holds the shutdown up after the server has closed its connections, as a large buffer pool does. */
    @Test
    void shutdownCountsAsExitBeforeProcessEnds() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        Path dump = primary.server.dataDir().resolve("ib_buffer_pool.incomplete");
        assertThat(new ProcessBuilder("mkfifo", "-m", "666", dump.toString())
                        .start()
                        .waitFor())
                .isZero();
        try (ClientFactory.Client idle = primary.connect()) {
            idle.write(1, true);
            primary.probe();

            primary.server.terminate();

            Observation stopped = primary.awaitState(ServerState.DEAD);
            assertThat(stopped.server().cause()).isEqualTo(StateCause.SHUTDOWN);
            assertThat(stopped.ackStatus().cancelledUpTo()).isEmpty();
            assertThatThrownBy(() -> idle.write(2, true)).isInstanceOf(ClientException.class);
            assertThat(primary.exits).isEmpty();
        }
    }

    /** The replica is either still connected, as in a partition, or gone. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shutdownReportsEveryCommitThatItAcknowledges(boolean replicaConnected) throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        if (replicaConnected) {
            nodes.get(1).server.freeze();
        } else {
            nodes.get(1).engine.seal(EngineNode.TIMEOUT);
            primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        }
        try (ConcurrentWriters<SqlServer> writers = new ConcurrentWriters<>(primary, 4, 1)) {
            Observation stalled = primary.await("waiting commits", obs -> obs.waitingMillis() > 0);

            primary.server.terminate();

            String cancelled = primary.awaitState(ServerState.DEAD).ackStatus().cancelledUpTo();
            primary.server.awaitExit(EngineNode.TIMEOUT);
            if (cancelled.isEmpty()) {
                assertThat(writers.acknowledged).isEmpty();
                return;
            }
            ReplicationProtocol protocol = primary.engine.capabilities().protocol();
            assertThat(protocol.parse(cancelled)
                            .covers(protocol.parse(stalled.ackStatus().waitingCommits())))
                    .isTrue();
            primary.close();
            primary.server.restart();
            nodes.set(0, newNode(primary.server, TestAccount.AGENT.password()));
            Observation restarted = nodes.get(0).awaitState(ServerState.RUNNING);
            assertThat(restarted.ackStatus().cancelledUpTo()).isEqualTo(restarted.applied());
            assertThat(rows(nodes.get(0))).containsAll(writers.acknowledged.keySet());
        }
    }

    @Test
    void slowFirstStatementAfterPromotionIsNotKilled() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> node = nodes.get(0);
        try (Connection session = node.server.connectAsRoot();
                Statement statement = session.createStatement()) {
            node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
            node.await("a probe of the primary", Observation::writable);
            FutureTask<Boolean> slow = new FutureTask<>(() -> statement.execute("DO SLEEP(4)"));
            new Thread(slow).start();
            node.await("the statement's end", obs -> slow.isDone());
            slow.get();
            assertThat(session.isValid(5)).isTrue();
        }
    }

    /** For example a hung backup: replication is healthy, but every write blocks. */
    @Test
    void reportsGlobalLockThatBlocksWrites() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        // If no write has succeeded since a promotion, the agent kills the lock holder.
        primary.probe();
        primary.write(1);
        primary.probe();
        ExecutorService client = Executors.newSingleThreadExecutor();
        try (Connection backup = primary.server.connectAsRoot();
                Statement statement = backup.createStatement()) {
            statement.execute("FLUSH TABLES WITH READ LOCK");
            CompletableFuture<Void> write = CompletableFuture.runAsync(() -> writeWithRetries(primary, 2), client);
            primary.await("the lock", obs -> hasProblem(obs, ProblemCode.GLOBAL_LOCK_HELD));
            statement.execute("UNLOCK TABLES");
            write.join();
            primary.await("no lock", obs -> !hasProblem(obs, ProblemCode.GLOBAL_LOCK_HELD));
        } finally {
            client.shutdownNow();
        }
    }

    private static final String DEFINER_QUERY = "SELECT DEFINER FROM information_schema.EVENTS WHERE EVENT_NAME='tick'";

    static String query(EngineNode<SqlServer> node, String sql) {
        try {
            return node.server.queryAsRoot(sql);
        } catch (SQLException e) {
            throw new IllegalStateException(sql, e);
        }
    }

    /** The statements that set a replication delay. */
    abstract List<String> setDelaySql(int seconds);

    @Override
    final void changeReplicationPassword(SqlServer server) throws SQLException {
        server.executeAsRoot("ALTER USER '" + TestAccount.REPLICATION.user() + "'@'%' IDENTIFIED BY 'another'");
    }

    /** The statement with which an operator would set a source, using the server's defaults. */
    abstract String changeSourceSql(SqlServer source, String channel);

    /** A setting or counter of the default replication channel. */
    abstract String defaultChannelValue(SqlServer server, String column) throws SQLException;

    abstract String retryIntervalColumn();

    abstract String startChannelSql(String channel);

    /** Makes the source's transactions distinguishable from the group's, even on a member that receives both. */
    abstract void separateGtidDomains(SqlServer source, SqlServer member) throws SQLException;

    /** Repeats the command until the replica is receiving, as an agent does. */
    private void follow(EngineNode<SqlServer> replica, EngineNode<SqlServer> source) throws Exception {
        long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
        Observation obs;
        do {
            replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
            long retryAt = System.nanoTime() + 1_000_000_000L;
            obs = replica.await("a response", o -> o.receiving() || System.nanoTime() > retryAt);
            assertThat(System.nanoTime()).as("receiving: %s", obs).isLessThan(deadline);
        } while (!obs.receiving());
    }

    @Test
    void manuallyConfiguredReplicaRetriesEverySecondAndKeepsRelayLog() throws Exception {
        startNodes(2);
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        replica.server.executeAsRoot(changeSourceSql(source.server, ""), startChannelSql(""));
        source.write(1);
        replica.await(
                "the first write", obs -> obs.applied().equals(source.probe().received()));
        assertThat(defaultChannelValue(replica.server, retryIntervalColumn())).isEqualTo("60");
        try (Connection lockHolder = replica.server.connectAsRoot();
                Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.write(2);
            replica.await(
                    "the second write",
                    obs -> obs.received().equals(source.probe().received()));
            // Repeating the command drops nothing either.
            for (int i = 0; i < 3; i++) {
                try {
                    replica.engine.follow(new FollowRequest(source.server.address(), true), Duration.ofSeconds(2));
                } catch (EngineException e) {
                    // This happens on a busy machine, and the masters retry too.
                    assertThat(e).hasMessageContaining("timed out");
                }
            }
            follow(replica, source);
            source.server.kill9();
            source.server.awaitExit(EngineNode.TIMEOUT);
        }
        replica.await("both writes", obs -> obs.applied().equals(obs.received()));
        // MariaDB shows the position a moment before the row.
        awaitRow(replica, 2);
        assertThat(rows(replica)).containsExactlyInAnyOrder(1L, 2L);
        replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
        assertThat(defaultChannelValue(replica.server, retryIntervalColumn())).isEqualTo("1");
    }

    @Test
    void unmanagedChannelsSurviveRoleChanges() throws Exception {
        startNodes(3);
        EngineNode<SqlServer> first = nodes.get(0);
        EngineNode<SqlServer> member = nodes.get(1);
        EngineNode<SqlServer> external = nodes.get(2);
        separateGtidDomains(external.server, member.server);
        external.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        first.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        follow(member, first);
        member.server.executeAsRoot(changeSourceSql(external.server, "ext"), startChannelSql("ext"));
        verifyReplicates(external, member, 1);
        long nextScan = System.nanoTime() + 6_000_000_000L;
        // The agent scans for other channels every five seconds.
        member.await("a probe of all channels", o -> System.nanoTime() - nextScan > 0);
        member.engine.seal(EngineNode.TIMEOUT);
        verifyReplicates(external, member, 2);
        member.engine.promote(new PromoteRequest(2, "", 0), () -> true, EngineNode.TIMEOUT);
        member.engine.finishPromotion(EngineNode.TIMEOUT);
        verifyReplicates(external, member, 3);
        fence(first);
        follow(first, member);
        fence(member);
        first.engine.promote(new PromoteRequest(3, "", 0), () -> true, EngineNode.TIMEOUT);
        follow(member, first);
        verifyReplicates(external, member, 4);
        // The member is now ahead of the new primary in the unmanaged channel's transactions.
        fence(member);
        follow(member, first);
        first.write(5);
        // The restart of the unmanaged channel can still stop the group's receiver. An agent then repeats its request.
        Polling.await("a row of the group", EngineNode.TIMEOUT).until(() -> {
            follow(member, first);
            return rows(member).contains(5L);
        });
    }

    /** The applier of a channel ignores read_only, and here it also waits for an acknowledgement. */
    @Test
    void fenceStopsExternalChannelAndPromotionResumesIt() throws Exception {
        startNodes(3);
        EngineNode<SqlServer> external = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        EngineNode<SqlServer> primary = promoteWithExternalChannel(external);
        external.write(1);
        primary.await("the applier waits for an ack", obs -> obs.waitingMillis() > 0);

        fence(primary);
        primary.await("fenced", obs -> obs.state() == ServerState.RUNNING && !obs.writable());
        external.write(2);
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        primary.await("the channel has resumed", obs -> rows(replica).containsAll(Set.of(1L, 2L)));

        try (Connection backup = primary.server.connectAsRoot()) {
            lockForBackup(backup);
            fence(primary);
            external.write(3);
            replica.engine.follow(new FollowRequest(external.server.address(), false), EngineNode.TIMEOUT);
            replica.await("the source has sent the row", obs -> rows(replica).contains(3L));
            primary.engine.seal(EngineNode.TIMEOUT);
            assertThat(rows(primary)).containsExactlyInAnyOrder(1L, 2L);
            assertThat(primary.probe().waitingMillis()).as("no commit waits").isLessThanOrEqualTo(0);
        }
    }

    /** A fence cannot set read_only while commits wait, and a promotion that has failed does not end the fence. */
    @Test
    void restartedAgentDeletesExternalChannelOfFencedServer() throws Exception {
        startNodes(3);
        EngineNode<SqlServer> primary = promoteWithExternalChannel(nodes.get(0));
        Polling.await("the channel exists", EngineNode.TIMEOUT).until(() -> primary.server.hasChannel("ext"));
        try (ConcurrentWriters<SqlServer> writers = new ConcurrentWriters<>(primary, 1, 1)) {
            primary.await("a commit waits for an ack", obs -> obs.waitingMillis() > 0);
            fence(primary);
            writers.awaitStopped();
        }
        primary.close();
        EngineNode<SqlServer> restarted = newNode(primary.server, TestAccount.AGENT.password());
        nodes.set(2, restarted);
        restarted.awaitState(ServerState.RUNNING);

        assertThatThrownBy(
                        () -> restarted.engine.promote(new PromoteRequest(1, "", 1), () -> false, EngineNode.TIMEOUT))
                .hasMessageContaining("lease");

        Polling.await("the channel is deleted", EngineNode.TIMEOUT).until(() -> !primary.server.hasChannel("ext"));
    }

    /** Makes the third node a primary that requires an ack, and that replicates from {@code external}. */
    private EngineNode<SqlServer> promoteWithExternalChannel(EngineNode<SqlServer> external) throws Exception {
        externalChannel = new ExternalChannelSettings(
                "ext",
                external.server.address(),
                new Credentials(TestAccount.REPLICATION.user(), TestAccount.REPLICATION.password()),
                ReplicationTls.NONE);
        nodes.get(2).close();
        EngineNode<SqlServer> primary = newNode(nodes.get(2).server, TestAccount.AGENT.password());
        nodes.set(2, primary);
        primary.awaitState(ServerState.RUNNING);
        separateGtidDomains(external.server, primary.server);
        external.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        return primary;
    }

    /** Takes the lock that a physical backup holds while it copies the data. */
    abstract void lockForBackup(Connection session) throws SQLException;

    private static void verifyReplicates(EngineNode<SqlServer> from, EngineNode<SqlServer> to, long id)
            throws ClientException {
        from.write(id);
        to.await("row " + id + " from the unmanaged channel", obs -> rows(to).contains(id));
    }

    @Test
    void replicaMissingPurgedLogsNeedsRebuildAndNeverReportsReceiving() throws Exception {
        startNodes(2);
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        assertThat(replica.probe().data().empty()).isTrue();
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        source.write(1);
        source.server.executeAsRoot("FLUSH BINARY LOGS");
        Observation obs = Polling.await("binary logs are purged", EngineNode.TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(
                        () -> {
                            // MariaDB keeps a binary log while InnoDB may still need it for recovery.
                            source.server.executeAsRoot("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
                            return source.probe();
                        },
                        probed -> !probed.data().purged().isEmpty());
        assertThat(obs.data().empty()).isFalse();
        assertThat(position(replica, replica.probe().received())
                        .canResumeFrom(position(source, obs.data().purged())))
                .isFalse();
        replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
        awaitBlocker(
                replica, ProblemCode.REBUILD_REQUIRED, source.server.address().toString());
        for (int i = 0; i < 3; i++) {
            replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
            long until = System.nanoTime() + 500_000_000L;
            replica.await("500 ms without receiving", o -> {
                assertThat(o.receiving()).isFalse();
                return System.nanoTime() - until > 0;
            });
        }
    }

    @Override
    final String grantStatementPrefix() {
        return "GRANT";
    }

    @Override
    final void applyUnsafeSetting(SqlServer server) throws SQLException {
        server.executeAsRoot("SET GLOBAL sync_binlog=0");
    }

    @Override
    final String unsafeSettingMessage() {
        return "sync_binlog is 0 (must be 1)";
    }

    @Override
    final void limitConnections(SqlServer server, int limit) throws SQLException {
        server.executeAsRoot("SET GLOBAL max_connections=" + limit);
    }

    @Override
    final String connectionsSetting() {
        return "max_connections";
    }

    @Override
    final void betweenErrantWrites(SqlServer server) throws SQLException {
        server.executeAsRoot("FLUSH BINARY LOGS");
    }

    @Override
    final void verifyExport(ErrantTransactions errant) throws Exception {
        assertThat(errant.transactions()).isEqualTo(7);
        assertThat(errant.file().resolveSibling("")).isDirectoryNotContaining("regex:.*part");
        assertThat(Files.readString(errant.file()))
                .contains(exportedRows(101, 107))
                .doesNotContain(exportedRows(5, 5))
                .doesNotContain(exportedRows(200, 200));
    }

    private static String[] exportedRows(int first, int last) {
        return IntStream.rangeClosed(first, last)
                .mapToObj(id -> "###   @1=" + id + " ")
                .toArray(String[]::new);
    }

    @Override
    final void breakExport(SqlServer server) throws SQLException {
        server.executeAsRoot("FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
    }

    @Override
    final String exportFailurePattern() {
        return "purged|missing";
    }

    @Override
    final void fill(SqlServer server) throws SQLException {
        server.executeAsRoot(
                "CREATE TABLE app.big (id INT PRIMARY KEY AUTO_INCREMENT, b LONGBLOB)",
                "INSERT INTO app.big (b) VALUES (REPEAT('x', 8000000))",
                "INSERT INTO app.big (b) SELECT b FROM app.big",
                "INSERT INTO app.big (b) SELECT b FROM app.big",
                "INSERT INTO app.big (b) SELECT b FROM app.big");
    }

    /** Runs a statement of an application, over TCP. */
    static CompletableFuture<Void> executeAsync(EngineNode<SqlServer> node, String sql) {
        int timeoutMillis = (int) EngineNode.TIMEOUT.toMillis();
        String url = Jdbc.url(node.server.address(), TestAccount.APPLICATION, timeoutMillis, timeoutMillis);
        return CompletableFuture.runAsync(
                () -> {
                    try (Connection session = Jdbc.connect(url);
                            Statement statement = session.createStatement()) {
                        statement.execute(sql);
                    } catch (SQLException e) {
                        throw new IllegalStateException(e);
                    }
                },
                Thread.ofPlatform()::start);
    }

    @Test
    void slowTransferOfLargeTransactionSucceedsAndCountsAsContact() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        HostPort slowLink =
                new HostPort(addressPrefix() + 9, primary.server.address().port());
        DelayingProxy proxy = new DelayingProxy(slowLink.host(), primary.server.address());
        resources.add(proxy);
        replica.engine.follow(new FollowRequest(slowLink, true), EngineNode.TIMEOUT);
        execute(primary, "CREATE TABLE app.large (id INT PRIMARY KEY, words TEXT)");
        primary.engine.markLeaderContact(Duration.ofHours(1));
        // 24 MB at 3 MB/s.
        proxy.delay(20);

        CompletableFuture<Void> write = executeAsync(
                primary,
                "INSERT INTO app.large WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<800)"
                        + " SELECT i, REPEAT('x', 30000) FROM n");

        primary.await("a long wait while the replica reports the transfer", obs -> {
            Observation receiver = replica.probe();
            return obs.waitingMillis() > 4_000
                    && hasProblem(receiver, ProblemCode.RECEIVING_LARGE_TRANSACTION)
                    && receiver.sourceLastSeenMillis() < 1_000;
        });
        primary.await("the end of the commit", obs -> write.isDone());
        assertThat(write).isCompleted();
        replica.await("the end of the transfer", obs -> !hasProblem(obs, ProblemCode.RECEIVING_LARGE_TRANSACTION));
    }
}
