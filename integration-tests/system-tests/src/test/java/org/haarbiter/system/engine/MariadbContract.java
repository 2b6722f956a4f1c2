package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.FollowRequest.SourceEvidence;
import org.haarbiter.agent.engine.ManagedAccounts;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.ReplicationTls;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbEngine;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The contract of the MariaDB engine, for each supported series. */
abstract class MariadbContract extends SqlContract {
    private static final int NOBODY_UID = 65_534;

    /** The statements of {@link #startBlocked} whose clients saw a success. */
    private final List<String> succeeded = new CopyOnWriteArrayList<>();

    abstract ServerBinaries.Program program();

    @Override
    ReplicatedGroup<SqlServer> startGroup(Path directory, List<HostPort> addresses) throws IOException, SQLException {
        return ReplicatedGroup.mariadb(directory, addresses, program());
    }

    /**
     * The agent runs as the server's user, so an account with the FILE privilege can read the agent's key unless
     * secure_file_priv is set.
     */
    @Test
    void reportsAgentKeyReadableBySql() throws Exception {
        TlsSettings agentTls = new TestCa(workDir, "agents").issue("agent", "EC", "ip:127.0.0.1");
        List<List<String>> settings = List.of(List.of(), List.of("secure_file_priv=/usr/share"));
        for (int i = 0; i < settings.size(); i++) {
            ServerSpec spec = ServerSpec.of("file-" + i, new HostPort(addressPrefix() + (i + 1), 24_316), 1, workDir)
                    .withSettings(settings.get(i));
            ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(spec), this::newServer);
            resources.add(group);
            SqlServer server = group.servers().get(0);
            EngineNode<SqlServer> node = newNode(
                    server,
                    engine(settings(
                            server,
                            TestAccount.AGENT.password(),
                            server.startCommand(),
                            ReplicationTls.NONE,
                            agentTls)));
            nodes.add(node);
            node.await("its settings were checked", obs -> hasProblem(obs, ProblemCode.SOURCE_NOT_VERIFIED));
            boolean keyReadable = true;
            try {
                server.executeAsRoot(
                        "CREATE TABLE app.stolen (line TEXT)",
                        "LOAD DATA INFILE '" + agentTls.key() + "' INTO TABLE app.stolen");
            } catch (SQLException e) {
                keyReadable = false;
                assertThat(e.getMessage()).contains("secure-file-priv");
            }
            assertThat(keyReadable).isEqualTo(i == 0);
            assertThat(hasProblem(node.probe(), ProblemCode.SECURE_FILE_PRIV_UNSET))
                    .isEqualTo(keyReadable);
        }
    }

    private static final String WAITING_SESSION_SQL =
            "SELECT ID FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'";

    /** Starts a lossless primary without a replica, so that no commit may succeed. */
    EngineNode<SqlServer> startPrimaryWithoutReplica() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> primary = nodes.get(0);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.probe();
        return primary;
    }

    static void awaitWaitingSession(EngineNode<SqlServer> primary) {
        Polling.await("a commit waits", EngineNode.TIMEOUT)
                .until(() -> query(primary, "SELECT COUNT(*) FROM (" + WAITING_SESSION_SQL + ") W")
                        .equals("1"));
    }

    /** The assumption behind the next tests, and the report that keeps such a commit from being lost. */
    @Test
    void cancelledCommitSucceedsWithoutAckAndIsReportedAfterRestarts() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        CompletableFuture<Void> write = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (1)"), Thread.ofPlatform()::start);
        awaitWaitingSession(primary);
        primary.server.executeAsRoot("KILL QUERY " + query(primary, WAITING_SESSION_SQL));
        assertThat(write).succeedsWithin(EngineNode.TIMEOUT);

        Observation reported = primary.await(
                "the commit is reported",
                obs -> !obs.ackStatus().cancelledUpTo().isEmpty());
        assertThat(reported.ackStatus().cancelledUpTo()).isEqualTo(reported.applied());
        primary.close();
        primary.server.kill9();
        primary.server.awaitExit(EngineNode.TIMEOUT);
        primary.server.restart();
        nodes.set(0, newNode(primary.server, TestAccount.AGENT.password()));
        assertThat(nodes.get(0).awaitState(ServerState.RUNNING).ackStatus().cancelledUpTo())
                .isEqualTo(reported.applied());
    }

    @Test
    void stalledCommitFailsAndNeitherItNorLaterOnesCanBeCancelled() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        ExecutorService clients = Executors.newCachedThreadPool();
        try {
            Future<?> first = clients.submit(() -> write(primary, 1));
            awaitWaitingSession(primary);
            Future<?> second = clients.submit(() -> write(primary, 2));
            String queuedSql = "SELECT COALESCE(MAX(ID), 0) FROM information_schema.PROCESSLIST WHERE STATE='Commit'";
            primary.await(
                    "the first client's error",
                    obs -> first.isDone() && !query(primary, queuedSql).equals("0"));
            assertThat(first).failsWithin(Duration.ZERO);

            // A client that was cut off has not noticed its disconnection.
            primary.server.executeAsRoot(
                    "KILL QUERY " + query(primary, queuedSql), "KILL QUERY " + query(primary, WAITING_SESSION_SQL));
            long cancelledMillis = primary.probe().waitingMillis();
            primary.await("a further second", obs -> obs.waitingMillis() > cancelledMillis + 1_000);
            assertThat(second).isNotDone();
            assertThat(rows(primary)).isEmpty();
            fence(primary);
            assertThat(second).failsWithin(EngineNode.TIMEOUT);
            assertThat(primary.await("fenced", obs -> !obs.writable())
                            .ackStatus()
                            .cancelledUpTo())
                    .isEmpty();
        } finally {
            clients.shutdownNow();
        }
    }

    @Test
    void commitThatStallsAfterPauseIsDisconnectedAtSecondProbe() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitWaitingSession(primary);

        // The pause, and one probe interval.
        Thread.sleep(800);
        primary.probe();
        Thread.sleep(100);
        primary.probe();

        assertThat(query(primary, "SELECT COUNT(*) FROM (" + WAITING_SESSION_SQL + " AND COMMAND='Killed') W"))
                .isEqualTo("1");
    }

    /** The large write fills the replicas' receive windows, so that their hosts leave a window probe unanswered. */
    @Test
    void shortStallOfReplicasDisconnectsNobody() throws Exception {
        startLosslessGroup(3);
        EngineNode<SqlServer> primary = nodes.get(0);
        execute(primary, "CREATE TABLE app.large (id SERIAL, words TEXT)");
        primary.engine.markLeaderContact(Duration.ofHours(1));
        try (Connection idle = Jdbc.connect(primary.server.url(TestAccount.APPLICATION))) {
            for (int rows : List.of(1, 500)) {
                nodes.subList(1, 3).forEach(replica -> replica.server.freeze());
                CompletableFuture<Void> write = executeAsync(
                        primary, "INSERT INTO app.large (words) SELECT REPEAT('x', 4000) FROM app.seq_1_to_" + rows);
                primary.await("a stall", obs -> obs.waitingMillis() > 1_500);
                nodes.subList(1, 3).forEach(replica -> replica.server.thaw());
                assertThat(write).succeedsWithin(EngineNode.TIMEOUT);
            }
            assertThat(idle.isValid(0)).isTrue();
        }
    }

    @Test
    void stalledCommitIsDisconnectedBeforeQueryTimeoutAndEarlyWithoutLeader() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        SqlServer replica = nodes.get(1).server;
        replica.freeze();
        assertDisconnectedAfter(primary, 1, 500);
        replica.thaw();
        awaitRow(primary, 1);

        primary.engine.markLeaderContact(Duration.ofHours(1));
        replica.freeze();
        assertDisconnectedAfter(primary, 2, 2_600);
    }

    @Test
    void stalledCommitIsDisconnectedEarlyIfReplicasHostIsSilent() throws Exception {
        assumeTrue(RootPrivileges.hasNetAdmin(), "needs CAP_NET_ADMIN");
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        primary.engine.markLeaderContact(Duration.ofHours(1));
        String port = query(
                primary,
                "SELECT SUBSTRING_INDEX(HOST, ':', -1) FROM information_schema.PROCESSLIST WHERE COMMAND='Binlog Dump'");
        ServerBinaries.run(
                "nft",
                "add table ip silent; add chain ip silent cut { type filter hook input priority 0; };"
                        + " add rule ip silent cut tcp dport " + port + " drop");
        resources.add(() -> ServerBinaries.run("nft", "delete table ip silent"));

        assertDisconnectedAfter(primary, 1, 500);
    }

    /** No probe follows the one that finds this wait, so the result does not depend on the machine's speed. */
    private static void assertDisconnectedAfter(EngineNode<SqlServer> primary, int id, long waitingMillis) {
        CompletableFuture<Void> write = executeAsync(primary, "INSERT INTO app.writes VALUES (" + id + ")");
        Polling.await("a stall", EngineNode.TIMEOUT).until(() -> primary.probe().waitingMillis() >= waitingMillis);
        assertThat(query(primary, "SELECT COUNT(*) FROM (" + WAITING_SESSION_SQL + " AND COMMAND='Killed') W"))
                .isEqualTo("1");
        assertThat(write).failsWithin(EngineNode.TIMEOUT);
    }

    /** No kill ends the wait of a session that the agent has disconnected. */
    @Test
    void releaseCompletesDisconnectedCommitOnlyIfReplicaHasIt() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        String before = primary.probe().applied();
        replica.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitDisconnectedCommit(primary);
        replica.await("the row", obs -> rows(replica).contains(1L));

        primary.engine.releaseCommits(before, EngineNode.TIMEOUT);
        assertThat(rows(primary)).isEmpty();
        primary.engine.releaseCommits(replica.probe().received(), EngineNode.TIMEOUT);

        primary.await(
                "the commit and its report",
                obs -> rows(primary).contains(1L)
                        && !obs.ackStatus().cancelledUpTo().isEmpty());
        startBlocked(primary, "INSERT INTO app.writes VALUES (2)", 1);
        awaitDisconnectedCommit(primary);
        assertThat(rows(primary)).containsExactly(1L);
        assertThat(succeeded).isEmpty();
    }

    /** A rebuild's backup must not wait forever for the ack of the replica that it rebuilds. */
    @Test
    @Tag("gate")
    void disconnectedCommitIsReleasedForBackup() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitDisconnectedCommit(primary);
        Process localWrite = startOnSocket(primary, "INSERT INTO app.writes VALUES (2)");
        awaitCommits(primary, 2);
        startBlocked(primary, "INSERT INTO app.writes VALUES (3)", 3);
        startBlocked(primary, "INSERT INTO app.writes VALUES (4)", 4);
        Process backup = startOnSocket(primary, "BACKUP STAGE START;BACKUP STAGE BLOCK_COMMIT;BACKUP STAGE END");

        primary.await("the end of the backup", obs -> !backup.isAlive());

        assertThat(backup.exitValue()).isZero();
        assertThat(rows(primary)).contains(1L);
        assertThat(succeeded).isEmpty();
        assertThat(localWrite.onExit().get(30, TimeUnit.SECONDS).exitValue()).isNotZero();
    }

    /**
     * The process list does not show a queued XA COMMIT as a commit. Without the log's file, the agent cannot send an
     * ack.
     */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void releaseForBackupAcknowledgesNoXaCommitOnUnixSocket(boolean logVisible) throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        if (!logVisible) {
            assumeTrue(primary.canResetConnections(), "needs SOCK_DESTROY");
            Path log = Path.of(query(primary, "SELECT @@log_bin_basename"))
                    .resolveSibling(query(primary, "SHOW MASTER STATUS"));
            Files.move(log, log.resolveSibling("hidden"));
        }
        primary.server.executeAsRoot("SET GLOBAL binlog_commit_wait_count=2, GLOBAL binlog_commit_wait_usec=30000000");
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        Process localWrite = startOnSocket(
                primary, "XA START 'x';INSERT INTO app.writes VALUES (2);XA END 'x';XA COMMIT 'x' ONE PHASE");
        awaitWaitingSession(primary);

        Process backup = startOnSocket(primary, "BACKUP STAGE START;BACKUP STAGE BLOCK_COMMIT;BACKUP STAGE END");

        primary.await("the end of the backup", obs -> !backup.isAlive());
        assertThat(backup.exitValue()).isZero();
        assertThat(succeeded).isEmpty();
        assertThat(localWrite.onExit().get(30, TimeUnit.SECONDS).exitValue()).isNotZero();
    }

    /** Also without CAP_NET_ADMIN. */
    @Test
    void fenceEndsDisconnectedCommitThatCannotBeReleasedForBackup() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        primary.server.executeAsRoot("SET sql_log_bin=0", "ALTER USER repl REQUIRE X509");
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitDisconnectedCommit(primary);

        startOnSocket(primary, "BACKUP STAGE START;BACKUP STAGE BLOCK_COMMIT");

        endStuckCommitWithoutRestart(primary);
        assertThat(succeeded).isEmpty();
    }

    /** Does what the agent does about stuck commits. */
    private void endStuckCommitWithoutRestart(EngineNode<SqlServer> primary) throws Exception {
        String instance =
                primary.await("stuck commits", Observation::commitsStuck).instance();
        primary.engine.fence(EngineNode.TIMEOUT, () -> EngineNode.TIMEOUT.toNanos());
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        Observation after = primary.await("writes", obs -> obs.writable() && !obs.commitsStuck());
        assertThat(after.instance()).isEqualTo(instance);
        assertThat(after.requiredAcks()).isEqualTo(1);
        assertThat(rows(primary)).contains(1L);
    }

    /** A retry would get XAER_NOTA, which a transaction manager takes for a success. */
    @Test
    void waitingXaCommitKeepsItsConnection() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        primary.engine.setRequiredAcks(1, 0, EngineNode.TIMEOUT);
        primary.server.executeAsRoot(
                "XA START 'x'", "INSERT INTO app.writes VALUES (1)", "XA END 'x'", "XA PREPARE 'x'");
        primary.await("no acks", obs -> obs.requiredAcks() == 0);
        primary.engine.setRequiredAcks(0, 1, EngineNode.TIMEOUT);
        startBlocked(primary, "XA COMMIT 'x'", 1);

        primary.await("a long stall", obs -> obs.waitingMillis() > 4_000);

        assertThat(query(primary, "SELECT COMMAND FROM information_schema.PROCESSLIST WHERE INFO LIKE 'XA COMMIT%'"))
                .isEqualTo("Query");
    }

    private Process startOnSocket(EngineNode<SqlServer> node, String sql) throws IOException {
        Process client = new ProcessBuilder(
                        "mariadb",
                        "--no-defaults",
                        "--skip-ssl",
                        "-S",
                        node.server.socket().toString(),
                        "-u",
                        "root",
                        "-e",
                        sql)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        resources.add(client::destroyForcibly);
        return client;
    }

    @Test
    void shutdownWithDisconnectedCommitEndsWithKill() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitDisconnectedCommit(primary);

        startOnSocket(primary, "SHUTDOWN");

        assertThat(primary.awaitState(ServerState.DEAD).detail())
                .contains("it is shutting down while its commits wait");
        assertThat(succeeded).isEmpty();
    }

    /** The fence is not repeated: the next stalled commit stays killable. */
    @Test
    void serverIsFencedOnceIfAgentCannotAcknowledgeDisconnectedCommit() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        assumeTrue(primary.canResetConnections(), "needs SOCK_DESTROY");
        primary.server.executeAsRoot("SET sql_log_bin=0", "ALTER USER repl REQUIRE X509");
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        awaitDisconnectedCommit(primary);
        String logged = query(primary, "SELECT @@global.gtid_binlog_state");
        for (int i = 0; i < 3; i++) {
            assertThat(primary.probe().state()).isEqualTo(ServerState.RUNNING);
            assertThatThrownBy(() -> primary.engine.releaseCommits(logged, EngineNode.TIMEOUT))
                    .isInstanceOf(EngineException.class);
        }
        endStuckCommitWithoutRestart(primary);

        startBlocked(primary, "INSERT INTO app.writes VALUES (2)", 1);
        primary.await("a stall", obs -> obs.waitingMillis() > 1_000);
        primary.engine.releaseCommits(query(primary, "SELECT @@global.gtid_binlog_state"), EngineNode.TIMEOUT);
        primary.await("the commit", obs -> rows(primary).contains(2L));
        assertThat(succeeded).isEmpty();
    }

    /** The leader lets another replica acknowledge only if the agent reports the stall. */
    @Test
    void reportsStallOfWaitingAccountStatement() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        CompletableFuture<Void> statement =
                CompletableFuture.runAsync(() -> execute(primary, "CREATE USER report"), Thread.ofPlatform()::start);

        primary.await("a stall", obs -> obs.fullResponse() && obs.waitingMillis() > 1_000);

        // The agent may have disconnected its client.
        assertThat(statement.isDone() && !statement.isCompletedExceptionally()).isFalse();
    }

    /** Otherwise the cancelled commit would skip the wait, also for new clients' commits that join its group. */
    @Test
    void cancelledCommitInQueueWaitsForAckAfterPromotion() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        startWaitingCommits(primary);
        awaitDisconnectedCommit(primary);
        primary.server.executeAsRoot("KILL QUERY "
                + query(primary, "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%(3)'"));
        fence(primary);
        primary.await("fenced", obs -> !obs.writable());
        primary.engine.promote(new PromoteRequest(2, "", 1), () -> true, EngineNode.TIMEOUT);

        primary.engine.releaseCommits(query(primary, "SELECT @@global.gtid_binlog_state"), EngineNode.TIMEOUT);

        primary.await("the first two commits", obs -> rows(primary).contains(2L));
        awaitDisconnectedCommit(primary);
        assertThat(rows(primary)).containsExactlyInAnyOrder(1L, 2L);
    }

    static void awaitDisconnectedCommit(EngineNode<SqlServer> primary) {
        String sql = "SELECT COUNT(*) FROM (" + WAITING_SESSION_SQL + " AND COMMAND='Killed') W";
        primary.await("a disconnected commit", obs -> query(primary, sql).equals("1"));
    }

    /**
     * The agent cannot reset these connections, and killing the group's first session completes the others' commits.
     */
    @Test
    void fenceAcknowledgesNoCommitOfClientsOnUnixSocket() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        primary.server.executeAsRoot("SET GLOBAL binlog_commit_wait_count=3, GLOBAL binlog_commit_wait_usec=30000000");
        List<String> users = List.of("first", "second", "third");
        List<Process> clients = new ArrayList<>();
        for (String user : users) {
            primary.server.executeAsRoot(
                    "SET sql_log_bin=0",
                    "CREATE USER " + user + "@localhost",
                    "GRANT INSERT ON app.* TO " + user + "@localhost");
        }
        for (String user : users) {
            clients.add(new ProcessBuilder(
                            "mariadb",
                            "--no-defaults",
                            "-S",
                            primary.server.socket().toString(),
                            "-u",
                            user,
                            "-e",
                            "INSERT INTO app.writes VALUES (" + clients.size() + ")")
                    .start());
            resources.add(clients.getLast()::destroyForcibly);
        }
        awaitWaitingSession(primary);
        fence(primary);
        for (Process client : clients) {
            assertThat(client.onExit().get(30, TimeUnit.SECONDS).exitValue()).isNotZero();
        }
    }

    /**
     * Starts commits that wait on a primary without a replica: one for its ack, one behind it in the log, and one for
     * the log.
     */
    private void startWaitingCommits(EngineNode<SqlServer> primary) {
        for (int id = 1; id <= 3; id++) {
            startBlocked(primary, "INSERT INTO app.writes VALUES (" + id + ")", id);
        }
    }

    private void startInBackground(EngineNode<SqlServer> primary, String sql) {
        ExecutorService client = Executors.newSingleThreadExecutor();
        resources.add(client::shutdownNow);
        client.execute(() -> {
            try (Connection session = Jdbc.connect(primary.server.url(TestAccount.APPLICATION))) {
                session.createStatement().execute(sql);
                succeeded.add(sql);
            } catch (SQLException e) {
                System.out.println(sql + ": " + e.getMessage());
            }
        });
    }

    /** Runs a statement in the background, and returns once this many sessions are in their commits. */
    void startBlocked(EngineNode<SqlServer> primary, String sql, int commits) {
        startInBackground(primary, sql);
        awaitCommits(primary, commits);
    }

    private static void awaitCommits(EngineNode<SqlServer> primary, int commits) {
        Polling.await(commits + " commits wait", EngineNode.TIMEOUT)
                .until(() -> query(
                                primary,
                                "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
                                        + " WHERE STATE REGEXP '^(Commit|Writing to binlog|Waiting for semi)'")
                        .equals(Integer.toString(commits)));
    }

    private EngineNode<SqlServer> startFencedWithWaitingCommits() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        primary.server.executeAsRoot("SET GLOBAL init_connect='SET @a=1'");
        startWaitingCommits(primary);
        fence(primary);
        primary.await("fenced", obs -> !obs.writable() && obs.waitingMillis() > 0);
        return primary;
    }

    @Test
    void fenceLeavesCommitsWaitingAndSealRemovesThemByRestart() throws Exception {
        EngineNode<SqlServer> primary = startFencedWithWaitingCommits();
        assertThatThrownBy(() -> primary.write(4)).isInstanceOf(ClientException.class);
        primary.engine.disconnectClients(EngineNode.TIMEOUT);

        // The mode is in the server, so a new agent finds it.
        primary.close();
        EngineNode<SqlServer> newAgent = newNode(primary.server, TestAccount.AGENT.password());
        nodes.set(0, newAgent);
        assertThat(newAgent.awaitState(ServerState.RUNNING).writable()).isFalse();
        fence(newAgent);
        assertThatThrownBy(() -> newAgent.engine.seal(EngineNode.TIMEOUT)).hasMessageContaining("was killed");

        // No supervisor restarts it, so the agent does.
        newAgent.awaitState(ServerState.DEAD);
        Observation restarted = newAgent.awaitState(ServerState.RUNNING);
        assertThat(restarted.applied()).isEmpty();
        assertThat(restarted.ackStatus().cancelledUpTo()).isEmpty();
        assertThat(rows(newAgent)).isEmpty();
        assertThat(succeeded).isEmpty();
    }

    /** A selection records the position, so only then must the commits survive a crash. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void promotionCompletesWaitingCommitsOnlyIfItsPositionHasThem(boolean selected) throws Exception {
        EngineNode<SqlServer> primary = startFencedWithWaitingCommits();
        assumeTrue(primary.canResetConnections(), "needs SOCK_DESTROY");
        Observation fenced = primary.probe();

        primary.engine.promote(
                new PromoteRequest(2, selected ? fenced.received() : "", 1), () -> true, EngineNode.TIMEOUT);

        Observation promoted = primary.await("writable", Observation::writable);
        assertThat(promoted.instance()).isEqualTo(fenced.instance());
        assertThat(promoted.requiredAcks()).isEqualTo(1);
        assertThat(promoted.ackStatus().cancelledUpTo()).isEmpty();
        assertThat(query(primary, "SELECT @@global.init_connect")).isEqualTo("SET @a=1");
        assertThat(rows(primary)).hasSize(selected ? 3 : 0);
        assertThat(succeeded).isEmpty();
    }

    /**
     * After a kill, the server would refuse to start: its recovery cannot truncate a log with DDL behind a prepared
     * transaction.
     */
    @Test
    void sealDoesNotKillServerWithDdlBehindWaitingCommit() throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        String instance = primary.probe().instance();
        startBlocked(primary, "INSERT INTO app.writes VALUES (1)", 1);
        startBlocked(primary, "CREATE TABLE app.other (id INT PRIMARY KEY)", 2);
        fence(primary);

        primary.engine.seal(EngineNode.TIMEOUT);

        Observation sealed = primary.probe();
        assertThat(sealed.instance()).isEqualTo(instance);
        assertThat(sealed.writable()).isFalse();
        assertThat(sealed.ackStatus().cancelledUpTo()).isEmpty();
        assertThat(rows(primary)).containsExactly(1L);
        assertThat(succeeded).isEmpty();
    }

    /**
     * Behind two waiting groups a statement has taken effect, but is not logged. A kill would leave its change without
     * a GTID.
     */
    @ParameterizedTest
    @CsvSource({"InnoDB,TRUNCATE app.other", "MyISAM,DELETE FROM app.other WHERE id=1"})
    void sealDoesNotKillServerWithUnloggedChange(String storageEngine, String statement) throws Exception {
        EngineNode<SqlServer> primary = startPrimaryWithoutReplica();
        String instance = primary.probe().instance();
        primary.server.executeAsRoot(
                "SET sql_log_bin=0",
                "CREATE TABLE app.other (id INT PRIMARY KEY) ENGINE=" + storageEngine + " SELECT 1 AS id");
        startWaitingCommits(primary);
        startInBackground(primary, statement);
        Polling.await("the statement is blocked", EngineNode.TIMEOUT)
                .until(() -> query(
                                primary,
                                "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE TIME>0 AND INFO='"
                                        + statement + "'")
                        .equals("1"));
        fence(primary);

        primary.engine.seal(EngineNode.TIMEOUT);

        Observation sealed = primary.probe();
        assertThat(sealed.instance()).isEqualTo(instance);
        assertThat(sealed.applied()).endsWith("-4");
        assertThat(succeeded).isEmpty();
    }

    @Test
    void completedCommitsSurviveTheSeal() throws Exception {
        EngineNode<SqlServer> primary = startFencedWithWaitingCommits();

        primary.engine.completeWaitingCommits(EngineNode.TIMEOUT);
        primary.engine.seal(EngineNode.TIMEOUT);

        assertThat(primary.probe().writable()).isFalse();
        assertThat(primary.probe().ackStatus().cancelledUpTo()).isEmpty();
        assertThat(rows(primary)).hasSize(3);
        assertThat(succeeded).isEmpty();
    }

    @Test
    void largeTransactionGetsTimeForItsTransfer() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> primary = nodes.get(0);
        primary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.await("writable", Observation::writable);
        // The agent would take a slow first write for one that a lock blocks, and kill the older sessions.
        primary.write(1);
        primary.engine.setRequiredAcks(0, 1, EngineNode.TIMEOUT);
        primary.probe();
        primary.server.executeAsRoot(
                "SET sql_log_bin=0", "CREATE TABLE app.large (id INT PRIMARY KEY, data MEDIUMBLOB)");
        CompletableFuture<Void> write = CompletableFuture.runAsync(
                () -> {
                    try (Connection client = Jdbc.connect(primary.server.url(TestAccount.APPLICATION));
                            Statement statement = client.createStatement()) {
                        client.setNetworkTimeout(Runnable::run, (int) EngineNode.TIMEOUT.toMillis());
                        statement.execute(
                                "INSERT INTO app.large SELECT seq, REPEAT('x', 1000000) FROM app.seq_1_to_50");
                    } catch (SQLException e) {
                        throw new IllegalStateException(e);
                    }
                },
                Thread.ofPlatform()::start);
        // 50 MB take 4 s at 100 Mbit/s.
        long waitedMillis =
                primary.await("a long wait", obs -> obs.waitingMillis() > 1_000).waitingMillis();
        assertThat(!write.isDone() || waitedMillis > 4_000).isTrue();
    }

    @Test
    void detectsBinaryLogThatFailedRotationHasClosed() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        failRotation(replica);
        awaitBlocker(replica, ProblemCode.UNSAFE_SERVER_SETTING, "turned its binary log off");
        assertThat(replica.probe().hasValidData()).isTrue();

        replica.engine.seal(EngineNode.TIMEOUT);
        failRotation(primary);
        // No replica acknowledges this.
        primary.write(1);
        assertThatThrownBy(() -> primary.engine.drain(EngineNode.TIMEOUT)).hasMessageContaining("binary logging");
        Observation closed = primary.await("its data is marked", observation -> !observation.hasValidData());
        assertThat(closed.writable()).isFalse();
        assertThat(closed.problems().get(0).code()).isEqualTo(ProblemCode.REBUILD_REQUIRED);
    }

    /** The server cannot create the file in which it records the next log's name. */
    private static void failRotation(EngineNode<SqlServer> node) throws Exception {
        Path obstacle = Files.createDirectory(Path.of(query(node, "SELECT @@global.log_bin_basename") + ".~rec~"));
        assertThatThrownBy(() -> node.server.executeAsRoot("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS"))
                .isInstanceOf(SQLException.class);
        Files.delete(obstacle);
    }

    private static Void write(EngineNode<SqlServer> node, long id) throws ClientException {
        node.write(id);
        return null;
    }

    /** Emulates systemd socket activation: starts the server when a client connects, and prints its pid. */
    private static final String ACTIVATOR = """
            import os, select, socket, sys
            path, host, port, program, configuration = sys.argv[1:]
            listeners = [socket.create_server(path, family=socket.AF_UNIX), socket.create_server((host, int(port)))]
            print('listening', flush=True)
            while select.select(listeners, [], []):
                pid = os.fork()
                if pid == 0:
                    for listener in listeners:
                        listener.set_inheritable(True)
                    os.environ.update(LISTEN_FDS='2', LISTEN_PID=str(os.getpid()))
                    os.execv(program, [program, '--defaults-file=' + configuration])
                print(pid, flush=True)
                os.waitpid(pid, 0)
            """;

    @Test
    void socketActivatedServerIsMonitoredAndKilledButNeverStarted() throws Exception {
        ReplicatedGroup<SqlServer> group = startGroup(workDir, List.of(new HostPort(addressPrefix() + 1, 24_316)));
        resources.add(group);
        SqlServer server = group.servers().get(0);
        server.kill9();
        server.awaitExit(EngineNode.TIMEOUT);
        Files.delete(server.socket());
        Process activator = new ProcessBuilder(
                        "python3",
                        "-c",
                        ACTIVATOR,
                        server.socket().toString(),
                        server.address().host(),
                        Integer.toString(server.address().port()),
                        program().path().toString(),
                        server.dataDir().resolveSibling("server.cnf").toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        resources.add(() -> {
            List<ProcessHandle> children = activator.children().toList();
            activator.destroyForcibly().waitFor();
            children.forEach(ProcessHandle::destroyForcibly);
        });
        assertThat(activator.inputReader().readLine()).isEqualTo("listening");
        EngineNode<SqlServer> node = newNode(server, TestAccount.AGENT.password());
        nodes.add(node);
        assertThat(node.probe().detail()).contains("another process listens");

        for (String exitMode : List.of("crash", "kill", "shutdown")) {
            assertThat(activator.children())
                    .as("servers that the agent has started")
                    .isEmpty();
            // A client starts the server. After a crash, this works only if the agent left the shared TCP listener
            // open.
            new Socket(server.address().host(), server.address().port()).close();
            long pid = Long.parseLong(activator.inputReader().readLine());
            ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
            Observation running = node.await("running", obs -> {
                assertThat(obs.state()).isNotEqualTo(ServerState.HUNG);
                return obs.state() == ServerState.RUNNING;
            });
            assertThat(running.instance()).contains("/" + pid + "/");
            // The agent opens its last session to read the configuration. A connection that is still queued when the
            // server exits would restart it.
            node.await(
                    "the configuration",
                    obs -> !obs.checks().config().settings().isEmpty());
            switch (exitMode) {
                case "crash" -> process.destroyForcibly();
                case "kill" -> node.engine.kill();
                default -> process.destroy();
            }
            node.awaitState(ServerState.DEAD);
            assertThat(node.exits.poll(10, TimeUnit.SECONDS))
                    .returns(running.instance(), EngineNode.ExitEvent::instance);
            process.onExit().get(30, TimeUnit.SECONDS);
            assertThat(node.probe().state()).isEqualTo(ServerState.DEAD);
        }
        assertThat(activator.isAlive()).isTrue();
        assertThat(activator.children())
                .as("servers that the agent has started")
                .isEmpty();
    }

    @Override
    Severity fenceBypassSeverity() {
        return Severity.WARNING;
    }

    @Override
    List<String> makeSchemaReadOnly(SqlServer replica) throws SQLException {
        return List.of();
    }

    /** MariaDB can report any version, so it also stands in for old MySQL servers. */
    @ParameterizedTest
    @CsvSource({
        "10.6.18-MariaDB, MariaDB 10.6.18 is not supported (must be 10.11 to 11.8).",
        "12.3.2-MariaDB, MariaDB 12.3.2 is not supported (must be 10.11 to 11.8).",
        "8.0.26, MySQL 8.0.26 is not supported (must be 8.0.27 or newer)."
    })
    void unsupportedVersionIsRejectedFromFirstProbe(String version, String sentence) throws Exception {
        SqlServer server = newServer(ServerSpec.of("old", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("version=" + version)));
        resources.add(server);
        server.start();
        MysqlSettings settings = settings(server, TestAccount.AGENT.password(), server.startCommand());
        nodes.add(newNode(server, version.contains("MariaDB") ? engine(settings) : new MysqlEngine(settings)));

        Observation observation = nodes.get(0).awaitState(ServerState.RUNNING);

        assertThat(observation.checks().blockers())
                .containsExactly(Problem.critical(ProblemCode.SERVER_MODE_UNSUPPORTED, sentence, ""));
        assertThat(observation.problems()).isEmpty();
        assertThat(observation.unreadableReason()).isNotNull();
        // It reports no position, so its acks would count for nothing.
        Engine engine = nodes.get(0).engine;
        assertThatThrownBy(
                        () -> engine.follow(new FollowRequest(new HostPort("127.0.0.1", 1), true), EngineNode.TIMEOUT))
                .hasMessageContaining(sentence);
        assertThatThrownBy(() -> engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT))
                .hasMessageContaining(sentence);
    }

    @Override
    String unclonedTables() {
        return "";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MariadbServer(spec, program());
    }

    @Override
    Engine engine(MysqlSettings settings) {
        return new MariadbEngine(settings);
    }

    @Override
    List<Misconfiguration> misconfigurations() {
        return List.of(
                new Misconfiguration(
                        List.of("STOP SLAVE", "SET GLOBAL replicate_wild_ignore_table='audit.%'", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_wild_ignore_table=audit.%",
                        List.of("STOP SLAVE", "SET GLOBAL replicate_wild_ignore_table=''", "START SLAVE")),
                new Misconfiguration(
                        List.of("STOP SLAVE", "SET GLOBAL replicate_do_db='app'", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_do_db=app",
                        List.of("STOP SLAVE", "SET GLOBAL replicate_do_db=''", "START SLAVE")),
                new Misconfiguration(
                        List.of("STOP SLAVE", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=(7)", "START SLAVE"),
                        ProblemCode.REPLICATION_FILTER,
                        "Ignore_Domain_Ids=7",
                        List.of("STOP SLAVE", "CHANGE MASTER TO IGNORE_DOMAIN_IDS=()", "START SLAVE")),
                new Misconfiguration(
                        List.of("SET GLOBAL binlog_format=MIXED"),
                        ProblemCode.BINLOG_FORMAT_NOT_ROW,
                        "binlog_format is MIXED",
                        List.of("SET GLOBAL binlog_format=ROW")),
                new Misconfiguration(
                        List.of("SET GLOBAL slave_exec_mode=IDEMPOTENT"),
                        ProblemCode.REPLICATION_SKIPS_ERRORS,
                        "slave_exec_mode is IDEMPOTENT",
                        List.of("SET GLOBAL slave_exec_mode=STRICT")));
    }

    @Override
    void lockForBackup(Connection session) throws SQLException {
        session.createStatement().execute("BACKUP STAGE START");
    }

    @Override
    List<String> setDelaySql(int seconds) {
        return List.of("STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=" + seconds, "START SLAVE");
    }

    @Override
    String plugin() {
        return "BLACKHOLE=ha_blackhole.so";
    }

    @Override
    String startApplierSql() {
        return "START SLAVE";
    }

    @Override
    void executeWithoutBinlog(SqlServer replica, String statement) throws SQLException {
        replica.executeAsRoot("SET SESSION sql_log_bin=0", statement);
    }

    @Override
    String semiSyncSetting() {
        return "rpl_semi_sync_master_enabled";
    }

    @Test
    void promotionReenablesEventSchedulerDisabledByFence() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        node.server.executeAsRoot("SET GLOBAL event_scheduler=ON");
        node.await("the first checks", obs -> !obs.checks().config().equals(ConfigSnapshot.UNKNOWN));

        node.engine.drain(EngineNode.TIMEOUT);
        assertThat(query(node, "SELECT @@global.event_scheduler")).isEqualTo("OFF");
        node.engine.promote(new PromoteRequest(2, "", 0), () -> true, EngineNode.TIMEOUT);

        node.await(
                "the scheduler",
                obs -> query(node, "SELECT @@global.event_scheduler").equals("ON"));
    }

    /** As on a former primary that has created the event while its scheduler was off. */
    @Test
    void eventThatIsEnabledOnlyOnTheCandidateStaysDormant() throws Exception {
        manageEvents = true;
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.server.executeAsRoot(
                "CREATE PROCEDURE " + SqlAccounts.EVENTS_PROCEDURE + "() " + SqlAccounts.EVENTS_SQL,
                "GRANT EXECUTE ON PROCEDURE " + SqlAccounts.EVENTS_PROCEDURE + " TO " + TestAccount.REPLICATION.user(),
                "CREATE EVENT app.purge_writes ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.writes",
                "SET GLOBAL event_scheduler=ON",
                "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        replica.server.executeAsRoot("SET sql_log_bin=0", "ALTER EVENT app.purge_writes ENABLE");
        Path seenEvents = workDir.resolve("agent-of-" + replica.server.name()).resolve("running-events");
        Polling.await("the replica's agent has seen the primary's events", EngineNode.TIMEOUT)
                .until(() -> Files.exists(seenEvents)
                        && Files.readAllLines(seenEvents)
                                .containsAll(List.of("scheduler=true", "app.purge_writes=false")));
        replica.engine.seal(EngineNode.TIMEOUT);

        replica.engine.promote(new PromoteRequest(2, replica.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
        replica.engine.finishPromotion(EngineNode.TIMEOUT);

        replica.await(
                "the scheduler",
                obs -> query(replica, "SELECT @@global.event_scheduler").equals("ON"));
        assertThat(query(replica, "SELECT STATUS FROM information_schema.EVENTS"))
                .isEqualTo("SLAVESIDE_DISABLED");
        assertThat(rows(replica)).contains(1L);
    }

    @Test
    void failedDrainReenablesEventScheduler() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> node = nodes.get(0);
        node.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        node.server.executeAsRoot("SET GLOBAL event_scheduler=ON");
        node.await("the first checks", obs -> !obs.checks().config().equals(ConfigSnapshot.UNKNOWN));

        try (AutoCloseable blocker = blockDrain(node.server)) {
            assertThat(blocker).isNotNull();
            assertThatThrownBy(() -> node.engine.drain(Duration.ofMillis(300))).isInstanceOf(EngineException.class);
        }

        node.await(
                "the scheduler",
                obs -> query(node, "SELECT @@global.event_scheduler").equals("ON"));
    }

    @Test
    void localStatementsDoNotStopReplicationButLocalWritesDo() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("FLUSH PRIVILEGES", "ANALYZE TABLE app.writes");
        source.write(2);
        replica.await("the second row", obs -> rows(replica).contains(2L));
        source.write(3);
        replica.await("the third row", obs -> rows(replica).contains(3L));
        replica.await("restored gtid_strict_mode", obs -> isGtidStrict(replica));

        replica.server.executeAsRoot("INSERT INTO app.writes VALUES (77)");
        source.write(4);
        awaitBlocker(replica, ProblemCode.APPLIER_ERROR, "error 1950");
        assertThat(rows(replica)).contains(77L).doesNotContain(4L);
    }

    /** A race in the server, triggered when a replica disconnects during its handshake. */
    @Test
    void stuckDumpThreadBlocksReplicaOnlyBriefly() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        // As on an overloaded host, a thread that wakes up has to wait for a CPU.
        String pid = Long.toString(primary.server.pid());
        assumeTrue(succeeds("taskset", "-apc", "0", pid), "needs CPU 0");
        assertThat(succeeds("chrt", "-abp", "0", pid)).isTrue();
        String stuckThreadsQuery = "SELECT COUNT(*) FROM information_schema.PROCESSLIST"
                + " WHERE STATE='Waiting to finalize termination' AND TIME_MS > 1500";
        long deadline = System.nanoTime() + EngineNode.TIMEOUT.toNanos();
        while (primary.server.queryAsRoot(stuckThreadsQuery).equals("0")) {
            assumeTrue(
                    System.nanoTime() < deadline,
                    "needs a race in the server, which did not occur within " + EngineNode.TIMEOUT.toSeconds() + " s");
            replica.server.executeAsRoot(
                    "STOP SLAVE", "START SLAVE", "STOP SLAVE", "START SLAVE", "STOP SLAVE", "START SLAVE");
        }
        replica.server.executeAsRoot("STOP SLAVE");
        CompletableFuture<Void> write = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (1)"), Thread.ofPlatform()::start);
        primary.await("a waiting commit", obs -> obs.waitingMillis() > 0);
        primary.await(
                "the dump thread's exit",
                obs -> query(primary, stuckThreadsQuery).equals("0"));
        primary.await("no sync replica connected", obs -> obs.syncReplicas() == 0);
        // Its client's connection has been reset, so only the row shows the commit.
        assertThat(rows(primary)).as("the commit still waits for a replica").isEmpty();

        replica.server.executeAsRoot("START SLAVE");
        primary.await("the commit", obs -> write.isDone() && rows(primary).contains(1L));
        awaitRow(replica, 1);
    }

    @Test
    void restartedReplicaKeepsReceivedTransactions() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        try (Connection lockHolder = replica.server.connectAsRoot();
                Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.write(2);
            source.write(3);
            replica.await(
                    "all received", obs -> obs.received().equals(source.probe().received()));
            source.server.kill9();
            replica.server.kill9();
            replica.server.awaitExit(EngineNode.TIMEOUT);
        }
        replica.server.start();
        replica.await("the restarted server", obs -> obs.state() == ServerState.RUNNING);
        replica.engine.seal(EngineNode.TIMEOUT);
        Observation sealed = replica.await("all rows", obs -> rows(replica).size() == 3);
        assertThat(sealed.data().lostMillis()).isZero();
        replica.engine.promote(new PromoteRequest(2, sealed.received(), 0), () -> true, EngineNode.TIMEOUT);
        replica.write(4);
        assertThat(rows(replica)).containsExactlyInAnyOrder(1L, 2L, 3L, 4L);

        source.server.awaitExit(EngineNode.TIMEOUT);
        source.server.start();
        source.await("the old source", obs -> obs.state() == ServerState.RUNNING);
        source.engine.follow(new FollowRequest(replica.server.address(), true), EngineNode.TIMEOUT);
        source.await("the later writes", obs -> rows(source).contains(4L));
        assertThat(source.probe().data().lostMillis()).isEqualTo(-1);
    }

    /** The first statement exceeds the agent's heap and the protocol's largest packet. The last is compressed. */
    @ParameterizedTest
    @ValueSource(strings = {"encrypt_binlog=OFF", "encrypt_binlog=ON"})
    void restartedReplicaRecoversALargeRelayLogAcrossTimeouts(String encryption) throws Exception {
        Path keys = Files.writeString(workDir.resolve("keys"), "1;" + "ab".repeat(32) + "\n");
        List<String> settings = List.of(
                encryption,
                "plugin_load_add=file_key_management",
                "file_key_management_filename=" + keys,
                "max_allowed_packet=64M",
                "log_bin_compress=ON");
        addNodes(ReplicatedGroup.start(
                Stream.of(1, 2)
                        .map(id -> ServerSpec.of("db-" + id, new HostPort(addressPrefix() + id, 24_316), id, workDir)
                                .withSettings(settings))
                        .toList(),
                this::newServer));
        replicateFirstRow();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP SLAVE SQL_THREAD");
        source.server.executeAsRoot(
                "SET sql_log_bin=1",
                "EXECUTE IMMEDIATE CONCAT('INSERT /*', REPEAT('x', 40000000), '*/ INTO app.writes (id) VALUES (2)')",
                "BEGIN",
                "FOR i IN 3..5000 DO INSERT INTO app.writes (id) VALUES (i); END FOR",
                "COMMIT",
                "CREATE TABLE app.last (id INT) COMMENT '" + "x".repeat(500) + "'");
        String written = source.probe().received();
        String instance = replica.await("all received", obs -> obs.received().equals(written))
                .instance();
        assertThat(Long.parseLong(defaultChannelValue(replica.server, "Relay_Log_Space")))
                .isGreaterThan(40_000_000);
        source.server.kill9();
        replica.server.kill9();
        replica.server.awaitExit(EngineNode.TIMEOUT);
        replica.server.start();
        replica.await(
                "a new process", obs -> obs.fullResponse() && !obs.instance().equals(instance));

        AtomicLong timeoutMillis = new AtomicLong();
        Polling.await("the seal", EngineNode.TIMEOUT)
                .ignoreExceptionsInstanceOf(EngineException.class)
                .untilAsserted(() -> replica.engine.seal(Duration.ofMillis(timeoutMillis.addAndGet(10))));

        Observation sealed = replica.await("the position", Observation::fullResponse);
        assertThat(sealed.received()).isEqualTo(written);
        assertThat(sealed.data().lostMillis()).isZero();
        replica.await("all applied", obs -> obs.applied().equals(written));
        assertThat(rows(replica)).hasSize(5_000);
    }

    @Test
    void relayLogIsDiscardedOnCurrentEvidenceIfOnlyTheServerCanLogIn() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP SLAVE SQL_THREAD");
        source.write(2);
        String sourcePosition = source.probe().received();
        replica.await("all received", obs -> obs.received().equals(sourcePosition));
        replica.server.executeAsRoot("STOP SLAVE");
        executeWithoutBinlog(replica.server, "RENAME TABLE app.writes TO app.away");
        executeWithoutBinlog(source.server, "INSTALL SONAME 'auth_ed25519'");
        executeWithoutBinlog(
                source.server,
                "ALTER USER " + TestAccount.REPLICATION.user() + " IDENTIFIED VIA ed25519 USING PASSWORD('"
                        + TestAccount.REPLICATION.password() + "')");

        FollowRequest outdated = new FollowRequest(
                source.server.address(), true, false, SourceEvidence.EARLIER, ReplicationThreads.NONE);
        assertThatThrownBy(() -> replica.engine.follow(outdated, Duration.ofSeconds(4)))
                .hasMessageContaining("is discarded only once");
        replica.engine.follow(new FollowRequest(source.server.address(), true), Duration.ofSeconds(10));

        assertThat(defaultChannelValue(replica.server, "Using_Gtid")).isEqualTo("Slave_Pos");
    }

    /** The goal still names the dead source, as it does while a failover is paused. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void restartedReplicaKeepsItsBacklogWhileItsSourceIsDown(boolean applierFails) throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP SLAVE SQL_THREAD");
        source.write(2);
        source.write(3);
        String sourcePosition = source.probe().received();
        replica.await("all received", obs -> obs.received().equals(sourcePosition));
        source.server.kill9();
        replica.server.kill9();
        replica.server.awaitExit(EngineNode.TIMEOUT);
        replica.server.start();
        replica.awaitState(ServerState.RUNNING);

        FollowRequest follow = new FollowRequest(source.server.address(), true);
        try (Connection blocker = replica.server.connectAsRoot();
                Statement statement = blocker.createStatement()) {
            statement.execute("SET sql_log_bin=0");
            statement.execute(applierFails ? "RENAME TABLE app.writes TO app.away" : "LOCK TABLES app.writes READ");
            for (int attempt = 0; attempt < 3; attempt++) {
                assertThatThrownBy(() -> replica.engine.follow(follow, Duration.ofSeconds(3)))
                        .isInstanceOf(EngineException.class);
            }
            statement.execute(applierFails ? "RENAME TABLE app.away TO app.writes" : "UNLOCK TABLES");
        }
        if (applierFails) {
            replica.server.executeAsRoot("START SLAVE SQL_THREAD");
        }
        awaitRow(replica, 3);
    }

    /**
     * {@code mariadb-dump --dump-slave} stops the applier for hours. The agent may restart while the server applies the
     * backlog.
     */
    @Test
    void replicaWithStoppedApplierKeepsReceivedTransactions() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        source.server.executeAsRoot("CREATE TABLE app.log (line LONGTEXT)");
        replica.await("the table", obs -> obs.applied().equals(source.probe().received()));
        replica.server.executeAsRoot("STOP SLAVE SQL_THREAD");
        // More than the agent reads from the start of the relay log.
        for (int i = 0; i < 6; i++) {
            source.server.executeAsRoot("INSERT INTO app.log VALUES (REPEAT('x', 14000000))");
        }
        source.write(2);
        String sourcePosition = source.probe().received();
        replica.await("all received", obs -> obs.received().equals(sourcePosition));
        EngineNode<SqlServer> newAgent;
        try (Connection lockHolder = replica.server.connectAsRoot();
                Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            source.server.kill9();
            replica.engine.seal(EngineNode.TIMEOUT);
            replica.await("unchanged received position", obs -> obs.received().equals(sourcePosition));
            replica.close();
            newAgent = newNode(replica.server, TestAccount.AGENT.password());
            nodes.set(1, newAgent);
            newAgent.awaitState(ServerState.RUNNING);
            newAgent.engine.seal(EngineNode.TIMEOUT);
            newAgent.await(
                    "unchanged received position after an agent restart",
                    obs -> obs.received().equals(sourcePosition));
        }
        newAgent.engine.promote(new PromoteRequest(2, sourcePosition, 0), () -> true, EngineNode.TIMEOUT);
        assertThat(rows(newAgent)).containsExactlyInAnyOrder(1L, 2L);
    }

    /** A switchover is aborted after the drain, and the agent restarts in between. */
    @Test
    void drainBlocksRootUntilTheNextPromotion() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        try (Connection program = primary.server.connectAsRoot()) {
            primary.engine.drain(EngineNode.TIMEOUT);
            assertThat(program.isValid(0)).isFalse();
        }
        assertThatThrownBy(() -> primary.server.executeAsRoot("INSERT INTO app.writes VALUES (1)"))
                .hasMessageContaining("READ ONLY");
        primary.close();
        EngineNode<SqlServer> newAgent = newNode(primary.server, TestAccount.AGENT.password());
        nodes.set(0, newAgent);
        newAgent.awaitState(ServerState.RUNNING);
        try (Connection readOnly = DriverManager.getConnection(primary.server.url(TestAccount.APPLICATION))) {
            newAgent.engine.promote(new PromoteRequest(2, "", 1), () -> true, EngineNode.TIMEOUT);
            assertThat(readOnly.isValid(0)).isFalse();
        }
        newAgent.write(2);
        assertThat(rows(newAgent)).containsExactly(2L);
    }

    @Test
    void startOfStoppedReplicaKeepsReceivedTransactions() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP SLAVE SQL_THREAD");
        source.write(2);
        source.write(3);
        String sourcePosition = source.probe().received();
        replica.await("all received", obs -> obs.received().equals(sourcePosition));
        replica.server.executeAsRoot("STOP SLAVE");
        source.server.kill9();

        try (Connection lockHolder = replica.server.connectAsRoot();
                Statement statement = lockHolder.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ");
            // The applier is blocked for a moment.
            CompletableFuture<Void> unlocked = CompletableFuture.runAsync(
                    () -> {
                        try {
                            statement.execute("DO SLEEP(0.5)");
                            statement.execute("UNLOCK TABLES");
                        } catch (SQLException e) {
                            throw new IllegalStateException(e);
                        }
                    },
                    Thread.ofPlatform()::start);
            replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
            assertThat(unlocked).succeedsWithin(EngineNode.TIMEOUT);
        }
        assertThat(rows(replica)).containsExactlyInAnyOrder(1L, 2L, 3L);
        assertThat(defaultChannelValue(replica.server, "Using_Gtid")).isEqualTo("Slave_Pos");
    }

    /**
     * Only the third server has rows, so that the statement takes minutes there. The new primary was an asynchronous
     * replica.
     */
    @ParameterizedTest
    @CsvSource({"InnoDB, 0", "MyISAM, 2"})
    void replicaInLongAlterTableAcknowledgesForNewPrimary(String storageEngine, int workers) throws Exception {
        startNodes(3);
        EngineNode<SqlServer> old = nodes.get(0);
        EngineNode<SqlServer> primary = nodes.get(1);
        EngineNode<SqlServer> busy = nodes.get(2);
        busy.server.executeAsRoot("SET GLOBAL slave_parallel_threads=" + workers);
        old.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.follow(new FollowRequest(old.server.address(), false), EngineNode.TIMEOUT);
        busy.engine.follow(new FollowRequest(old.server.address(), true), EngineNode.TIMEOUT);
        execute(old, "CREATE TABLE app.big (id INT PRIMARY KEY) ENGINE=" + storageEngine);
        old.write(1);
        awaitRow(busy, 1);
        executeWithoutBinlog(busy.server, "INSERT INTO app.big SELECT seq FROM app.seq_1_to_50000");
        execute(old, "ALTER TABLE app.big ADD digest CHAR(128) AS (SHA2(REPEAT(id, 200000), 512)) STORED");
        old.write(2);
        awaitRow(primary, 2);
        String alterSql = "SELECT MAX(QUERY_ID) FROM information_schema.PROCESSLIST WHERE STATE='copy to tmp table'";
        busy.await("the statement", obs -> !query(busy, alterSql).isEmpty());
        String firstRun = query(busy, alterSql);

        // Neither of these needs to stop the applier.
        busy.engine.follow(new FollowRequest(old.server.address(), false), EngineNode.TIMEOUT);
        old.await("no sync replica", obs -> obs.syncReplicas() == 0);
        busy.engine.follow(new FollowRequest(old.server.address(), true), EngineNode.TIMEOUT);
        assertThat(query(busy, alterSql)).isEqualTo(firstRun);

        old.server.kill9();
        busy.engine.seal(EngineNode.TIMEOUT);
        primary.engine.seal(EngineNode.TIMEOUT);
        // Until the candidate is writable, this relay log may be the only other copy.
        FollowRequest early = new FollowRequest(primary.server.address(), true, false, false);
        assertThatThrownBy(() -> busy.engine.follow(early, EngineNode.TIMEOUT))
                .hasMessageContaining("only once the new source is writable");
        assertThat(query(busy, alterSql)).isEqualTo(firstRun);
        primary.engine.promote(new PromoteRequest(2, busy.probe().received(), 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        long start = System.nanoTime();
        busy.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        primary.write(3);
        printDuration("first write with a replica in ALTER TABLE", start, System.nanoTime());
        busy.await("the second run", obs -> !List.of("", firstRun).contains(query(busy, alterSql)));

        // Without the rows the third run is short.
        busy.server.executeAsRoot("KILL QUERY ID " + query(busy, alterSql), "STOP SLAVE SQL_THREAD");
        assertThat(query(busy, "SELECT COUNT(*) FROM app.big")).isEqualTo("50000");
        executeWithoutBinlog(busy.server, "TRUNCATE app.big");
        busy.server.executeAsRoot("START SLAVE");
        awaitRow(busy, 3);
        assertThat(rows(busy)).containsExactlyInAnyOrder(1L, 2L, 3L);
        assertThat(query(busy, "SELECT COUNT(digest) FROM app.big")).isEqualTo("0");

        busy.engine.seal(EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        CompletableFuture<Void> unacknowledged = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (4)"), Thread.ofPlatform()::start);
        awaitWaitingSession(primary);
        restart(primary);
        assertThat(unacknowledged).failsWithin(EngineNode.TIMEOUT);
        assertThat(rows(primary)).as("the rows after the crash recovery").containsExactlyInAnyOrder(1L, 2L, 3L);
    }

    /**
     * The third server stands for a consumer of the binary log, which has read a commit that the crash recovery
     * removes.
     */
    @Test
    void crashedPrimaryGetsNewServerIdSoThatConsumerCannotSkipWrites() throws Exception {
        startNodes(3);
        nodes.forEach(node -> node.engine.markAdopted());
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        EngineNode<SqlServer> consumer = nodes.get(2);
        String configuredId = primary.probe().serverId();
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        consumer.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
        primary.write(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        CompletableFuture<Void> unacknowledged = CompletableFuture.runAsync(
                () -> execute(primary, "INSERT INTO app.writes VALUES (2)"), Thread.ofPlatform()::start);
        consumer.await("the waiting commit", obs -> rows(consumer).contains(2L));
        consumer.engine.seal(EngineNode.TIMEOUT);
        primary.await("a probe of the primary", Observation::writable);
        restart(primary);
        assertThat(unacknowledged).failsWithin(EngineNode.TIMEOUT);

        // The leader may select the member on its first report.
        String newId = primary.probe().serverId();
        assertThat(newId).isNotEqualTo(configuredId);
        try (Connection earlySession = primary.server.connectAsRoot()) {
            primary.engine.seal(EngineNode.TIMEOUT);
            assertThat(earlySession.isValid(5)).isFalse();
        }

        primary.close();
        EngineNode<SqlServer> newAgent = newNode(primary.server, TestAccount.AGENT.password());
        nodes.set(0, newAgent);
        newAgent.engine.markAdopted();
        restart(newAgent);
        assertThat(newAgent.probe().serverId()).isEqualTo(newId);

        newAgent.engine.promote(new PromoteRequest(2, "", 0), () -> true, EngineNode.TIMEOUT);
        newAgent.write(3);
        newAgent.write(4);
        assertThat(query(newAgent, "SELECT @@gtid_binlog_pos")).startsWith("0-" + newId + "-");
        consumer.engine.follow(new FollowRequest(newAgent.server.address(), false), EngineNode.TIMEOUT);
        consumer.await("error 1236", obs -> obs.problems().toString().contains("error 1236"));
        replica.engine.follow(new FollowRequest(newAgent.server.address(), true), EngineNode.TIMEOUT);
        replica.await("all acknowledged rows", obs -> rows(replica).equals(Set.of(1L, 3L, 4L)));

        restart(newAgent);
        replica.engine.promote(new PromoteRequest(3, "", 0), () -> true, EngineNode.TIMEOUT);
        replica.write(5);
        newAgent.engine.follow(new FollowRequest(replica.server.address(), true), EngineNode.TIMEOUT);
        newAgent.await("the new primary's row", obs -> rows(newAgent).contains(5L));
        assertThat(newAgent.probe().serverId()).isNotIn(configuredId, newId);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 16})
    void releaseOfAppliersCommitKeepsItsChannelRunning(int workers) throws Exception {
        startNodes(2);
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> primary = nodes.get(1);
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        primary.engine.finishPromotion(EngineNode.TIMEOUT);
        primary.server.executeAsRoot("SET GLOBAL slave_parallel_threads=" + workers);
        primary.server.executeAsRoot(changeSourceSql(source.server, "feed"));
        primary.server.executeAsRoot(startChannelSql("feed"));
        for (long row = 1; row <= 2; row++) {
            source.write(row);
            awaitWaitingSession(primary);
            primary.engine.releaseCommits(source.probe().received(), EngineNode.TIMEOUT);
            awaitRow(primary, row);
        }
    }

    @Test
    void promotionRestoresLoggedServerId() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> primary = nodes.get(0);
        String loggedId = primary.probe().serverId();
        primary.server.executeAsRoot("SET GLOBAL server_id=77");
        primary.await("the other ID", obs -> obs.serverId().equals("77"));
        fence(primary);
        try (Connection session = primary.server.connectAsRoot()) {
            primary.engine.promote(new PromoteRequest(1, "", 0, loggedId), () -> true, EngineNode.TIMEOUT);
            assertThat(session.isValid(5)).isFalse();
        }
        primary.write(2);
        assertThat(query(primary, "SELECT @@gtid_binlog_pos")).startsWith("0-" + loggedId + "-");
    }

    @Test
    void newAgentClosesSessionsThatAnInterruptedChangeOfTheServerIdLeft() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> primary = nodes.get(0);
        PromoteRequest request = new PromoteRequest(1, "", 0, primary.probe().serverId());
        fence(primary);
        primary.server.executeAsRoot(
                "SET sql_log_bin=0", "SET GLOBAL server_id=77", "REVOKE CONNECTION ADMIN, SUPER ON *.* FROM ha_agent");
        primary.await("the other ID", obs -> obs.serverId().equals("77"));
        try (Connection session = primary.server.connectAsRoot()) {
            assertThatThrownBy(() -> primary.engine.promote(request, () -> true, EngineNode.TIMEOUT))
                    .hasMessageContaining("not owner of thread");
            primary.close();
            primary.server.executeAsRoot("SET sql_log_bin=0", "GRANT CONNECTION ADMIN, SUPER ON *.* TO ha_agent");

            EngineNode<SqlServer> newAgent = newNode(primary.server, TestAccount.AGENT.password());
            nodes.set(0, newAgent);
            assertThat(newAgent.probe().serverId()).isEqualTo(request.writerId());
            newAgent.engine.promote(request, () -> true, EngineNode.TIMEOUT);
            assertThat(session.isValid(5)).isFalse();
        }
    }

    @Test
    void formerPrimaryKeepsItsServerIdAfterSwitchover() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> former = nodes.get(0);
        former.engine.markAdopted();
        String configuredId =
                former.await("a probe of the primary", Observation::writable).serverId();
        former.engine.drain(EngineNode.TIMEOUT);
        nodes.get(1).engine.promote(new PromoteRequest(2, "", 0), () -> true, EngineNode.TIMEOUT);
        former.engine.follow(new FollowRequest(nodes.get(1).server.address(), true), EngineNode.TIMEOUT);
        restart(former);
        former.engine.seal(EngineNode.TIMEOUT);
        assertThat(former.probe().serverId()).isEqualTo(configuredId);
    }

    private static void restart(EngineNode<SqlServer> node) throws IOException {
        String instance = node.awaitState(ServerState.RUNNING).instance();
        node.server.restart();
        node.await(
                "its restart",
                obs -> obs.state() == ServerState.RUNNING && !obs.instance().equals(instance));
    }

    /** The second server replicates from the first and has its first row. */
    private void startReplicatingPair() throws Exception {
        startNodes(2);
        replicateFirstRow();
    }

    private void replicateFirstRow() throws Exception {
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        source.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        replica.engine.follow(new FollowRequest(source.server.address(), true), EngineNode.TIMEOUT);
        source.write(1);
        replica.await("the first row", obs -> rows(replica).contains(1L));
    }

    private static boolean isGtidStrict(EngineNode<SqlServer> replica) {
        try {
            return replica.server
                    .queryAsRoot("SELECT @@global.gtid_strict_mode")
                    .equals("1");
        } catch (SQLException e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    String changeSourceSql(SqlServer source, String channel) {
        return "CHANGE MASTER '" + channel + "' TO MASTER_HOST='"
                + source.address().host() + "', MASTER_PORT="
                + source.address().port() + ", MASTER_USER='" + TestAccount.REPLICATION.user() + "', MASTER_PASSWORD='"
                + TestAccount.REPLICATION.password()
                + "', MASTER_USE_GTID=slave_pos, MASTER_CONNECT_RETRY=60, MASTER_SSL=0";
    }

    @Override
    String defaultChannelValue(SqlServer server, String column) throws SQLException {
        try (Connection root = server.connectAsRoot();
                Statement statement = root.createStatement();
                ResultSet status = statement.executeQuery("SHOW SLAVE STATUS")) {
            return status.next() ? status.getString(column) : "";
        }
    }

    @Override
    String retryIntervalColumn() {
        return "Connect_Retry";
    }

    @Override
    String startChannelSql(String channel) {
        return "START SLAVE '" + channel + "'";
    }

    @Override
    void separateGtidDomains(SqlServer source, SqlServer member) throws SQLException {
        source.executeAsRoot("SET GLOBAL gtid_domain_id=9");
        member.executeAsRoot("SET GLOBAL gtid_ignore_duplicates=ON");
    }

    @Override
    String unreachablePosition() {
        return "0-77-5";
    }

    @Override
    boolean rebuildDropsDataFirst() {
        return false;
    }

    @Override
    void slowDownRebuild(EngineNode<SqlServer> recipient, EngineNode<SqlServer> donor) {}

    /** This state results from a kill while the server purges its relay logs, which it does when its source changes. */
    @Test
    void replicaWithMissingRelayLogsReplicatesAgain() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        SqlServer server = replica.server;
        Observation before = replica.probe();
        server.kill9();
        server.awaitExit(EngineNode.TIMEOUT);
        try (DirectoryStream<Path> logs = Files.newDirectoryStream(server.dataDir(), "relay.0*")) {
            for (Path log : logs) {
                Files.delete(log);
            }
        }
        server.start();
        replica.await("another instance", obs -> !obs.instance().equals(before.instance()));
        replica.awaitState(ServerState.RUNNING);
        assertThatThrownBy(() -> server.executeAsRoot("START SLAVE"))
                .isInstanceOf(SQLException.class)
                .hasMessageContaining("Could not initialize master info");

        replica.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);

        replica.await("receiving", Observation::receiving);
        primary.await("sync replicas", obs -> obs.syncReplicas() == 1);
        primary.server.executeAsRoot("INSERT INTO app.writes VALUES (777)");
        awaitRow(replica, 777);
    }

    @Test
    void failedRestartMarksRebuildIncompleteAndRetrySucceeds() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> donor = nodes.get(1);
        SqlServer server = nodes.get(0).server;
        nodes.get(0).close();
        try (EngineNode<SqlServer> misconfigured =
                newNode(server, engine(settings(server, TestAccount.AGENT.password(), "true")))) {
            misconfigured.awaitState(ServerState.RUNNING);
            // A short timeout ends the wait for the server, but the backup must finish within it on any machine.
            String failure = "";
            for (Duration timeout = Duration.ofSeconds(12);
                    timeout.compareTo(REBUILD_TIMEOUT) < 0 && !failure.contains("does not respond after");
                    timeout = timeout.multipliedBy(2)) {
                Duration attemptTimeout = timeout;
                failure = assertThrows(
                                EngineException.class,
                                () -> misconfigured.engine.rebuild(
                                        donor.server.address(), (stage, done, total) -> {}, attemptTimeout))
                        .toString();
            }
            assertThat(failure).contains("does not respond after starting");
            assertThat(misconfigured.probe().state()).isEqualTo(ServerState.DEAD);
            assertThat(misconfigured.probe().hasValidData()).isFalse();
        }
        rebuildAgain(server, donor);
    }

    @Test
    void rootAgentRebuildsAsServerUser() throws Exception {
        RootPrivileges.assumeRoot("run the agent and the server as different users");
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        Path data = oldPrimary.server.dataDir();
        try (Stream<Path> files = Files.walk(data)) {
            for (Path file : files.toList()) {
                Files.setAttribute(file, "unix:uid", NOBODY_UID);
            }
        }
        for (Path parent = data.getParent();
                parent != null && parent.startsWith(workDir);
                parent = parent.getParent()) {
            Files.setPosixFilePermissions(parent, PosixFilePermissions.fromString("rwxr-xr-x"));
        }
        oldPrimary.engine.rebuild(nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        oldPrimary.awaitState(ServerState.RUNNING);
        assertThat(rows(oldPrimary)).isEqualTo(rows(nodes.get(1))).doesNotContain(101L);
        assertThat(Files.getAttribute(data.resolve("ibdata1"), "unix:uid")).isEqualTo(NOBODY_UID);
    }

    /** The first transaction waits for a lock, and the later ones are prepared and wait for their turn. */
    @Test
    void rebuildRollsBackWhatTheDonorsParallelApplierHadNotCommitted() throws Exception {
        startLosslessGroup(3);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> donor = nodes.get(1);
        EngineNode<SqlServer> recipient = nodes.get(2);
        primary.write(1);
        awaitRow(donor, 1);
        donor.engine.markAdopted();
        try (Connection blocker = donor.server.connectAsRoot();
                Statement statement = blocker.createStatement()) {
            statement.execute("BEGIN");
            statement.execute("SELECT id FROM app.writes WHERE id = 1 FOR UPDATE");
            primary.server.executeAsRoot("SET sql_log_bin=1", "DELETE FROM app.writes WHERE id = 1");
            primary.server.executeAsRoot("SET sql_log_bin=1", "INSERT INTO app.writes (id) VALUES (2)");
            Polling.await("the second transaction waits", EngineNode.TIMEOUT)
                    .until(() -> !donor.server
                            .queryAsRoot("SELECT ID FROM information_schema.PROCESSLIST"
                                    + " WHERE STATE = 'Waiting for prior transaction to commit'")
                            .isEmpty());
            fence(recipient);
            recipient.engine.rebuild(donor.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        }
        recipient.awaitState(ServerState.RUNNING);
        assertThat(rows(recipient)).containsExactly(1L);

        recipient.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        awaitRow(recipient, 2);
        assertThat(rows(recipient)).containsExactly(2L);
    }

    @Test
    void rebuildKeepsThePreparedXaTransactionOfAClient() throws Exception {
        startLosslessGroup(3);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> donor = nodes.get(1);
        EngineNode<SqlServer> recipient = nodes.get(2);
        primary.server.executeAsRoot(
                "SET sql_log_bin=1",
                "XA START 'x'",
                "INSERT INTO app.writes (id) VALUES (1)",
                "XA END 'x'",
                "XA PREPARE 'x'");
        primary.write(2);
        awaitRow(donor, 2);
        donor.engine.markAdopted();

        fence(recipient);
        recipient.engine.rebuild(donor.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        recipient.awaitState(ServerState.RUNNING);
        assertThat(rows(recipient)).containsExactly(2L);

        recipient.engine.follow(new FollowRequest(primary.server.address(), true), EngineNode.TIMEOUT);
        primary.server.executeAsRoot("SET sql_log_bin=1", "XA COMMIT 'x'");
        awaitRow(recipient, 1);
    }

    @Test
    void rebuildDeletesDataFirstIfDiskIsTooSmall() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        EngineNode<SqlServer> donor = nodes.get(1);
        // Make the donor appear larger than any disk.
        Path sparseFile = donor.server.dataDir().resolve("undo-fake");
        try (RandomAccessFile file = new RandomAccessFile(sparseFile.toFile(), "rw")) {
            file.setLength(1L << 43);
        }
        assertThatThrownBy(() -> oldPrimary.engine.rebuild(
                        donor.server.address(), (stage, done, total) -> donor.server.kill9(), REBUILD_TIMEOUT))
                .isInstanceOf(EngineException.class)
                .hasMessageContaining("is incomplete: request another rebuild");
        Observation after = oldPrimary.awaitState(ServerState.DEAD);
        assertThat(after.hasValidData()).isFalse();
        assertThat(oldPrimary.server.dataDir().resolve("ibdata1")).doesNotExist();
        donor.server.awaitExit(EngineNode.TIMEOUT);
        Files.delete(sparseFile);
        donor.server.start();
        donor.server.awaitReady(EngineNode.TIMEOUT);
        donor.awaitState(ServerState.RUNNING);
        oldPrimary.close();
        rebuildAgain(oldPrimary.server, donor);
    }

    /** Rebuilds with an agent that was restarted while its server is down. */
    private void rebuildAgain(SqlServer server, EngineNode<SqlServer> donor) throws Exception {
        EngineNode<SqlServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.set(0, newAgent);
        assertThat(newAgent.probe().hasValidData()).isFalse();
        newAgent.engine.rebuild(donor.server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        Observation rebuilt = newAgent.awaitState(ServerState.RUNNING);
        assertThat(rebuilt.hasValidData()).isTrue();
        assertThat(rebuilt.writable()).isFalse();
        assertThat(rows(newAgent)).isEqualTo(rows(donor)).doesNotContain(101L);
        try (Stream<Path> files = Files.list(server.dataDir())) {
            assertThat(files.map(file -> String.valueOf(file.getFileName())))
                    .noneMatch(name -> name.startsWith(".ha-arbiter-") && !name.endsWith("canary"));
        }
    }

    /** mariadb-backup blocks the applier at the end of a backup, and may hang there. */
    @Test
    void backupDoesNotBlockPromotion() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.write(1);
        awaitRow(replica, 1);
        try (Connection backup = replica.server.connectAsRoot();
                Statement statement = backup.createStatement()) {
            for (String stage : List.of("START", "FLUSH", "BLOCK_DDL", "BLOCK_COMMIT")) {
                statement.execute("BACKUP STAGE " + stage);
            }
            primary.write(2);
            primary.server.kill9();
            long start = System.nanoTime();
            replica.engine.seal(EngineNode.TIMEOUT);
            printDuration("seal during a backup", start, System.nanoTime());
            Observation sealed = replica.probe();
            assertThat(sealed.applied()).isNotEqualTo(sealed.received());
            long promotionStart = System.nanoTime();
            replica.engine.promote(new PromoteRequest(2, sealed.received(), 0), () -> true, EngineNode.TIMEOUT);
            printDuration("promotion during a backup", promotionStart, System.nanoTime());
            long writeStart = System.nanoTime();
            replica.write(3);
            printDuration("write during a backup", writeStart, System.nanoTime());
        }
        assertThat(rows(replica)).contains(1L, 2L, 3L);
    }

    @Override
    boolean detectsUnsavedSettings() {
        return true;
    }

    @Override
    String allowRootWritesSql() {
        return "DO 0";
    }

    @Override
    String setDefaultRoleSql(String role, String account) {
        return "SET DEFAULT ROLE " + role + " FOR " + account;
    }

    @Test
    void delayedReplicaKeepsItsRelayLogAndAccountUntilAnOperatorStopsIt() throws Exception {
        List<EngineNode<SqlServer>> joined = startJoinedGroup();
        EngineNode<SqlServer> replica = joined.get(1);
        ManagedAccounts accounts = accountsOf(replica);
        FollowRequest follow = new FollowRequest(
                joined.get(0).server.address(), true, true, SourceEvidence.CURRENT, ReplicationThreads.BOTH);
        replica.server.executeAsRoot(
                "STOP SLAVE",
                "CHANGE MASTER TO MASTER_DELAY=3600, MASTER_USER='ha_repl_0000000001', MASTER_PASSWORD='first'",
                "START SLAVE");
        nodes.get(0).write(2);
        accounts.account().store(2, "second");
        accountsOf(joined.get(0)).create(accounts.account().current());
        replica.engine.follow(follow, EngineNode.TIMEOUT);
        assertThatThrownBy(accounts::channel).hasMessageContaining("STOP SLAVE");

        replica.server.executeAsRoot("STOP SLAVE");
        replica.engine.follow(follow, EngineNode.TIMEOUT);

        String written = nodes.get(0).probe().applied();
        replica.await("the backlog", obs -> obs.receiving() && obs.received().equals(written));
        assertThat(accounts.channel()).isEqualTo(ManagedAccounts.Channel.CURRENT);
        assertThat(rows(replica)).doesNotContain(2L);
    }

    @Test
    void reportsFailingReceiverAndExternalChannel() throws Exception {
        startReplicatingPair();
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("CHANGE MASTER 'ext' TO MASTER_HOST='127.0.0.1', MASTER_PORT=1");
        nodes.get(0).server.kill9();
        awaitProblem(replica, ProblemCode.REPLICATION_ERROR, "The receiver thread");
        awaitProblem(replica, ProblemCode.EXTERNAL_CHANNEL_CONFLICT, "gtid_ignore_duplicates");
        awaitProblem(replica, ProblemCode.EXTERNAL_CHANNEL_STOPPED, "Channel ext");
    }

    @Test
    void reportsBackupPortInUse() throws Exception {
        startNodes(1);
        SqlServer server = nodes.get(0).server;
        nodes.get(0).close();
        int port = defaultSettings(server, workDir).rebuild().backupPort();
        try (ServerSocket holder =
                new ServerSocket(port, 1, InetAddress.getByName(server.address().host()))) {
            nodes.set(0, newNode(server, TestAccount.AGENT.password()));
            awaitProblem(nodes.get(0), ProblemCode.BACKUP_PORT_UNAVAILABLE, ":" + holder.getLocalPort());
        }
    }
}
