package org.haarbiter.system.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.mysqld.MysqlEngine;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("engines")
@Order(1)
class MysqlEngineIT extends SqlContract {

    @Override
    ReplicatedGroup<SqlServer> startGroup(Path directory, List<HostPort> addresses) throws IOException, SQLException {
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.mysql(directory, addresses);
        for (SqlServer server : group.servers()) {
            // Without it the agent cannot kill an applier that waits for the rest of a transaction.
            server.executeAsRoot(
                    "SET SESSION sql_log_bin=0",
                    "SET GLOBAL super_read_only=0",
                    "GRANT SYSTEM_USER ON *.* TO '" + TestAccount.AGENT.user() + "'@'%'",
                    "SET GLOBAL super_read_only=1");
        }
        return group;
    }

    /** The masters rely on this when a replica stops counting, and when the required acks are raised. */
    @Test
    void reportsEveryWaitingCommitAndNoKillCompletesOne() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> primary = nodes.get(0);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        String applied = primary.probe().applied();
        List<CompletableFuture<Void>> writes = new ArrayList<>();
        for (int id = 1; id <= 5; id++) {
            String insert = "INSERT INTO app.writes VALUES (" + id + ")";
            writes.add(CompletableFuture.runAsync(() -> execute(primary, insert), task -> new Thread(task).start()));
            primary.await(
                    id + " waiting commits",
                    obs -> position(primary, obs.ackStatus().waitingCommits()).transactions() == writes.size());
        }
        primary.server.executeAsRoot("KILL QUERY "
                + query(primary, "SELECT ID FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%(1)'"));
        long cancelledMillis = primary.probe().waitingMillis();
        Observation later = primary.await("a further second", obs -> obs.waitingMillis() > cancelledMillis + 1_000);
        assertThat(later.applied()).isEqualTo(applied);
        assertThat(writes).noneMatch(CompletableFuture::isDone);
    }

    /** An applier owns another server's GTID in the same way. */
    @Test
    void reportsWaitingCommitBesideForeignGtids() throws Exception {
        startNodes(1);
        EngineNode<SqlServer> primary = nodes.get(0);
        primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
        try (Connection first = primary.server.connectAsRoot();
                Connection last = primary.server.connectAsRoot()) {
            first.createStatement().execute("SET gtid_next='00000000-0000-0000-0000-000000000001:1'");
            last.createStatement().execute("SET gtid_next='ffffffff-ffff-ffff-ffff-ffffffffffff:1'");
            startWaitingCommit(primary);
            assertThat(primary.probe().ackStatus().waitingCommits()).startsWith(query(primary, "SELECT @@server_uuid"));
        }
    }

    private static void startWaitingCommit(EngineNode<SqlServer> primary) {
        executeInBackground(primary, "INSERT INTO app.writes VALUES (1)");
        primary.await(
                "a waiting commit", obs -> !obs.ackStatus().waitingCommits().isEmpty());
    }

    private static void executeInBackground(EngineNode<SqlServer> node, String sql) {
        var _ = CompletableFuture.runAsync(() -> execute(node, sql), task -> new Thread(task).start());
    }

    /** Such a rotation, for example by logrotate, blocks every statement that reads the log's position. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void rotationBehindWaitingCommitBlocksNeitherPromotionNorSeal(boolean promoted) throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.engine.seal(EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        startWaitingCommit(primary);
        executeInBackground(primary, "FLUSH NO_WRITE_TO_BINLOG BINARY LOGS");
        String rotations = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'FLUSH%'";
        primary.await("the rotation waits", obs -> query(primary, rotations).equals("1"));
        fence(primary);
        primary.await("fenced", obs -> !obs.writable());
        if (promoted) {
            primary.engine.promote(new PromoteRequest(1, "", 1), () -> true, EngineNode.TIMEOUT);
            awaitReplicating(replica, primary);
            primary.write(2);
        } else {
            assertThatThrownBy(() -> primary.engine.seal(EngineNode.TIMEOUT)).hasMessageContaining("killed");
            primary.awaitState(ServerState.DEAD);
        }
    }

    /** MySQL rejects STOP REPLICA during a backup, and the applier keeps the locks of an incomplete transaction. */
    @Test
    void promotionDuringBackupReleasesLocksOfPartialTransaction() throws Exception {
        startNodes(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.engine.promote(new PromoteRequest(1, "", 0), () -> true, EngineNode.TIMEOUT);
        // The receiver fails at the transaction's large row.
        replica.server.executeAsRoot("SET GLOBAL replica_max_allowed_packet=65536");
        replica.engine.follow(new FollowRequest(primary.server.address(), false), EngineNode.TIMEOUT);
        primary.server.executeAsRoot("CREATE TABLE app.large (payload LONGBLOB)", "INSERT INTO app.writes VALUES (1)");
        awaitRow(replica, 1);
        primary.server.executeAsRoot(
                "BEGIN",
                "INSERT INTO app.writes VALUES (2)",
                "INSERT INTO app.large VALUES (REPEAT('x', 1000000))",
                "COMMIT");
        String locks = "SELECT COUNT(*) FROM performance_schema.data_locks WHERE OBJECT_NAME='writes'";
        replica.await("the applier holds a lock", obs -> !query(replica, locks).equals("0"));
        try (Connection backup = replica.server.connectAsRoot()) {
            lockForBackup(backup);
            primary.server.kill9();
            replica.engine.seal(EngineNode.TIMEOUT);
            replica.engine.promote(
                    new PromoteRequest(2, replica.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
            replica.engine.finishPromotion(EngineNode.TIMEOUT);
            replica.write(2);
            assertThat(backup.isValid(0)).as("the backup continues").isTrue();
        }
    }

    /** The delay can be removed only once the applier has stopped, and its worker waits for the backup. */
    @Test
    void backupThatBlocksDelayedApplierDoesNotBlockPromotion() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot(setDelaySql(1).toArray(new String[0]));
        try (Connection backup = replica.server.connectAsRoot()) {
            lockForBackup(backup);
            primary.server.executeAsRoot("CREATE TABLE app.blocked (id INT PRIMARY KEY)");
            primary.write(1);
            String waiting =
                    "SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE LIKE '%backup lock'";
            replica.await("a worker waits", obs -> query(replica, waiting).equals("1"));
            primary.server.kill9();
            replica.engine.seal(EngineNode.TIMEOUT);
            replica.engine.promote(
                    new PromoteRequest(2, replica.probe().received(), 0), () -> true, EngineNode.TIMEOUT);
            assertThat(rows(replica)).contains(1L);
        }
    }

    /** An agent leaves this state if it crashes while it removes a delay during a backup. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void killedApplierIsStartedAgain(boolean bySeal) throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("KILL "
                + query(
                        replica,
                        "SELECT PROCESSLIST_ID FROM performance_schema.threads WHERE NAME LIKE '%/replica_sql'"));
        replica.await("the applier has stopped", obs -> !obs.applying());
        nodes.get(0).write(1);
        String position = nodes.get(0).probe().applied();
        if (bySeal) {
            replica.engine.seal(EngineNode.TIMEOUT);
        } else {
            replica.server.executeAsRoot("STOP REPLICA IO_THREAD");
            replica.engine.promote(new PromoteRequest(2, position, 0), () -> true, EngineNode.TIMEOUT);
        }
        awaitRow(replica, 1);
    }

    /** A prepared XA transaction locks its tables, which the clone must drop. */
    @Test
    void preparedXaTransactionDoesNotBlockRebuild() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        try (Connection root = oldPrimary.server.connectAsRoot();
                Statement statement = root.createStatement()) {
            for (String sql : List.of(
                    "SET GLOBAL super_read_only=0",
                    "XA START 'order','branch',7",
                    "INSERT INTO app.writes (id) VALUES (4711)",
                    "XA END 'order','branch',7",
                    "XA PREPARE 'order','branch',7")) {
                statement.execute(sql);
            }
        }
        String instance = oldPrimary.probe().instance();
        oldPrimary.server.restart();
        oldPrimary.await(
                "it has recovered",
                now -> now.state() == ServerState.RUNNING && !now.instance().equals(instance));
        String unlogged = "SET SESSION sql_log_bin=0";
        String writable = "SET GLOBAL super_read_only=0";
        oldPrimary.server.executeAsRoot(unlogged, writable, "REVOKE XA_RECOVER_ADMIN ON *.* FROM ha_agent");
        fence(oldPrimary);
        assertThatThrownBy(() -> oldPrimary.engine.rebuild(
                        nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT))
                .hasMessageContaining("grant XA_RECOVER_ADMIN to ha_agent");
        oldPrimary.await("its data is not marked as incomplete", now -> now.hasValidData());

        oldPrimary.server.executeAsRoot(unlogged, writable, "GRANT XA_RECOVER_ADMIN ON *.* TO ha_agent");
        fence(oldPrimary);
        oldPrimary.engine.rebuild(nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        oldPrimary.awaitState(ServerState.RUNNING);
        assertThat(rows(oldPrimary)).isEqualTo(rows(nodes.get(1)));
    }

    /**
     * A rotation does not wait for an XA COMMIT, whose GTID is then missing from the Previous_gtids event of the next
     * log.
     */
    @ParameterizedTest
    @CsvSource({"1, false", "2, false", "1, true"})
    void xaCommitThatWasOvertakenByRotationsIsExported(int rotations, boolean restart) throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        primary.server.executeAsRoot(
                "XA START 'order'",
                "INSERT INTO app.writes (id) VALUES (4711)",
                "XA END 'order'",
                "XA PREPARE 'order'");
        replica.engine.seal(EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        FutureTask<Boolean> commit = new FutureTask<>(() -> {
            primary.server.executeAsRoot("XA COMMIT 'order'");
            return true;
        });
        new Thread(commit).start();
        primary.await("a waiting commit", obs -> obs.waitingMillis() > 0);
        for (int i = 0; i < rotations; i++) {
            primary.server.executeAsRoot("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS");
        }
        primary.server.executeAsRoot("SET GLOBAL rpl_semi_sync_source_enabled=0");
        commit.get();
        fence(primary);
        if (restart) {
            // A start adds the GTID to gtid_purged, although its log still exists.
            primary.server.executeAsRoot("DO SLEEP(1)");
            primary.server.restart();
            primary.server.awaitReady(REBUILD_TIMEOUT);
            primary.awaitState(ServerState.RUNNING);
        }

        ErrantTransactions errant = Objects.requireNonNull(primary.engine.exportErrantTransactions(
                replica.probe().received(), workDir.resolve("errant-transactions"), EngineNode.TIMEOUT));
        assertThat(errant.transactions()).isOne();
        assertThat(Files.readString(errant.file(), StandardCharsets.ISO_8859_1)).contains("XA COMMIT");
    }

    @Test
    void exportOfPurgedErrantTransactionsFails() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        oldPrimary.server.executeAsRoot("FLUSH NO_WRITE_TO_BINLOG BINARY LOGS");
        oldPrimary.server.executeAsRoot("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY");
        String primaryPosition = nodes.get(1).probe().received();
        assertThatThrownBy(() -> oldPrimary.engine.exportErrantTransactions(
                        primaryPosition, workDir.resolve("errant-transactions"), EngineNode.TIMEOUT))
                .hasMessageContaining("were purged from the binary logs");
    }

    /** Crash recovery would copy such a page into the cloned data. */
    @Test
    void rebuildLeavesNoOldPageInDoublewriteFiles() throws Exception {
        startDivergedGroup();
        EngineNode<SqlServer> oldPrimary = nodes.get(0);
        Path file = oldPrimary.server.dataDir().resolve("#ib_16384_1.dblwr");
        String oldPage = "a page from before the clone";
        try (RandomAccessFile pages = new RandomAccessFile(file.toFile(), "rw")) {
            pages.seek(pages.length() - 1_000);
            pages.writeBytes(oldPage);
        }
        oldPrimary.engine.rebuild(nodes.get(1).server.address(), (stage, done, total) -> {}, REBUILD_TIMEOUT);
        assertThat(Files.readString(file, StandardCharsets.ISO_8859_1).indexOf(oldPage))
                .isEqualTo(-1);
    }

    /** The recovery of a second start reads the old doublewrite files, which the failed agent has not erased. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void newAgentRepeatsCompletedCloneOnlyAfterSecondStart(boolean secondStart) throws Exception {
        startDivergedGroup();
        SqlServer server = nodes.get(0).server;
        HostPort donor = nodes.get(1).server.address();
        ProgressListener agentFailure = (stage, done, total) -> {
            if (stage.equals("RESTART")) {
                throw new CancellationException("the agent has failed");
            }
        };
        assertThatThrownBy(() -> nodes.get(0).engine.rebuild(donor, agentFailure, REBUILD_TIMEOUT))
                .hasMessageContaining("the agent has failed");
        nodes.get(0).close();
        server.awaitExit(EngineNode.TIMEOUT);
        server.start();
        server.awaitReady(REBUILD_TIMEOUT);
        String cloneSql = "SELECT BEGIN_TIME FROM performance_schema.clone_status";
        String firstClone = server.queryAsRoot(cloneSql);
        if (secondStart) {
            // The server's start time has a resolution of one second.
            server.executeAsRoot("DO SLEEP(1)");
            server.restart();
            server.awaitReady(REBUILD_TIMEOUT);
        }

        EngineNode<SqlServer> newAgent = newNode(server, TestAccount.AGENT.password());
        nodes.set(0, newAgent);
        assertThat(newAgent.awaitState(ServerState.RUNNING).hasValidData()).isFalse();
        newAgent.engine.rebuild(donor, (stage, done, total) -> {}, REBUILD_TIMEOUT);
        assertThat(!server.queryAsRoot(cloneSql).equals(firstClone))
                .as("the clone was repeated")
                .isEqualTo(secondStart);
        assertThat(rows(newAgent)).isEqualTo(rows(nodes.get(1)));
    }

    /**
     * On shutdown the server acknowledges all waiting commits, unless conf/servers/mysql-stop.conf intervenes first.
     */
    @Test
    void stoppingPrimaryAcknowledgesNoUnreplicatedWrite() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        nodes.get(1).engine.seal(EngineNode.TIMEOUT);
        primary.await("no sync replica", obs -> obs.syncReplicas() == 0);
        String unit = Files.readString(Path.of("../../conf/servers/mysql-stop.conf"));
        Matcher statement = Pattern.compile("(?m)^ExecStop=.* -e \"(.*)\"$").matcher(unit);
        assertThat(statement.find()).isTrue();
        try (ConcurrentWriters<SqlServer> writers = new ConcurrentWriters<>(primary, 4, 1)) {
            primary.await("waiting commits", obs -> obs.waitingMillis() > 0);
            primary.server.executeAsRoot(statement.group(1));
            primary.server.terminate();
            primary.server.awaitExit(EngineNode.TIMEOUT);
            assertThat(writers.acknowledged).isEmpty();
        }
    }

    @Test
    void sealAndRepointingDoNotWaitForConnectionAttempt() throws Exception {
        RootPrivileges.assumeRoot("reset the server's connections");
        startNodes(1);
        EngineNode<SqlServer> replica = nodes.get(0);
        replica.server.executeAsRoot("SET GLOBAL replica_net_timeout=3600");
        try (ServerSocket hungSource = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                ServerSocket nextSource = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            nextSource.setSoTimeout((int) EngineNode.TIMEOUT.toMillis());
            hungSource.setSoTimeout((int) EngineNode.TIMEOUT.toMillis());
            replica.server.executeAsRoot(
                    "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_USER='repl', SOURCE_PORT="
                            + hungSource.getLocalPort(),
                    "START REPLICA");
            try (Socket attempt = hungSource.accept()) {
                replica.await("the source", obs -> obs.source() != null);
                HostPort next = new HostPort("127.0.0.1", nextSource.getLocalPort());
                replica.engine.follow(new FollowRequest(next, true), EngineNode.TIMEOUT);
                assertThatThrownBy(attempt.getInputStream()::read).hasMessageContaining("reset");
            }
            try (Socket attempt = nextSource.accept()) {
                replica.await(
                        "the next source",
                        obs -> String.valueOf(obs.source()).endsWith(":" + nextSource.getLocalPort()));
                replica.engine.seal(EngineNode.TIMEOUT);
                assertThatThrownBy(attempt.getInputStream()::read).hasMessageContaining("reset");
            }
        }
    }

    @Override
    Severity fenceBypassSeverity() {
        return Severity.INFO;
    }

    @Override
    List<String> makeSchemaReadOnly(SqlServer replica) throws SQLException {
        replica.executeAsRoot(
                "SET GLOBAL super_read_only=0",
                "CREATE SCHEMA old",
                "ALTER SCHEMA old READ ONLY=1",
                "SET GLOBAL super_read_only=1");
        return List.of("Run: SET sql_log_bin=0; SET GLOBAL super_read_only=0;"
                + " ALTER SCHEMA old READ ONLY=0; SET GLOBAL super_read_only=1");
    }

    @Override
    String unclonedTables() {
        return "app.old";
    }

    @Override
    SqlServer newServer(ServerSpec spec) {
        return new MysqlServer(spec);
    }

    @Override
    Engine engine(MysqlSettings settings) {
        return new MysqlEngine(settings);
    }

    /** The server is configured as a permanent replica. The test runs the reported remedy verbatim. */
    @Test
    void replicaIsPromotableOnceSemiSyncSourcePluginIsLoaded() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> primary = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot(
                "SET GLOBAL super_read_only=0",
                "UNINSTALL PLUGIN rpl_semi_sync_source",
                "SET GLOBAL super_read_only=1");
        applyRemedy(
                replica.server, awaitBlocker(replica, ProblemCode.SEMI_SYNC_PLUGIN_MISSING, "rpl_semi_sync_source"));
        replica.await("no promotion blocker", obs -> obs.checks().blockers().isEmpty());
        primary.server.kill9();
        replica.engine.seal(EngineNode.TIMEOUT);
        replica.engine.promote(new PromoteRequest(2, replica.probe().received(), 1), () -> true, EngineNode.TIMEOUT);
        assertThat(replica.probe().requiredAcks()).isEqualTo(1);
    }

    /** Applying each remedy clears its problem. */
    @Test
    void reportsManualChangesOnReplica() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("SET GLOBAL event_scheduler=OFF");
        nodes.get(0).server.executeAsRoot("CREATE EVENT app.tick ON SCHEDULE EVERY 1 HOUR DO DELETE FROM app.writes");
        replica.server.executeAsRoot("SET GLOBAL offline_mode=1", "ALTER INSTANCE DISABLE INNODB REDO_LOG");
        replica.await("reads are rejected", obs -> obs.checks().rejectsReads());
        applyRemedy(replica.server, awaitProblem(replica, ProblemCode.EVENTS_NOT_RUNNING, "event_scheduler is OFF"));
        applyRemedy(replica.server, awaitProblem(replica, ProblemCode.OFFLINE_MODE_ENABLED, "root"));
        applyRemedy(replica.server, awaitProblem(replica, ProblemCode.UNSAFE_SERVER_SETTING, "redo log"));
        replica.await(
                "no problem",
                obs -> obs.problems().stream()
                                .allMatch(problem -> problem.message().contains("would stay disabled"))
                        && !obs.checks().rejectsReads());
    }

    @Override
    List<Misconfiguration> misconfigurations() {
        String stop = "STOP REPLICA SQL_THREAD";
        String start = startApplierSql();
        return List.of(
                new Misconfiguration(
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=('audit.%')", start),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_wild_ignore_table=audit.%",
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=()", start)),
                new Misconfiguration(
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_DO_DB=(app)", start),
                        ProblemCode.REPLICATION_FILTER,
                        "replicate_do_db=app",
                        List.of(stop, "CHANGE REPLICATION FILTER REPLICATE_DO_DB=()", start)),
                new Misconfiguration(
                        List.of(stop, "SET GLOBAL binlog_format=MIXED", start),
                        ProblemCode.BINLOG_FORMAT_NOT_ROW,
                        "binlog_format is MIXED",
                        List.of(stop, "SET GLOBAL binlog_format=ROW", start)),
                new Misconfiguration(
                        List.of("SET GLOBAL replica_exec_mode=IDEMPOTENT"),
                        ProblemCode.REPLICATION_SKIPS_ERRORS,
                        "replica_exec_mode is IDEMPOTENT",
                        List.of("SET GLOBAL replica_exec_mode=STRICT")));
    }

    @Override
    void lockForBackup(Connection session) throws SQLException {
        session.createStatement().execute("LOCK INSTANCE FOR BACKUP");
    }

    @Override
    List<String> setDelaySql(int seconds) {
        return List.of(
                "STOP REPLICA SQL_THREAD", "CHANGE REPLICATION SOURCE TO SOURCE_DELAY=" + seconds, startApplierSql());
    }

    @Override
    String plugin() {
        return "auth_socket=auth_socket.so";
    }

    @Override
    String startApplierSql() {
        return "START REPLICA SQL_THREAD";
    }

    @Override
    void executeWithoutBinlog(SqlServer replica, String statement) throws SQLException {
        replica.executeAsRoot(
                "SET GLOBAL super_read_only=0", "SET SESSION sql_log_bin=0", statement, "SET GLOBAL super_read_only=1");
    }

    @Override
    String semiSyncSetting() {
        return "rpl_semi_sync_source_enabled";
    }

    @Override
    String changeSourceSql(SqlServer source, String channel) {
        return "CHANGE REPLICATION SOURCE TO SOURCE_HOST='" + source.address().host() + "', SOURCE_PORT="
                + source.address().port() + ", SOURCE_USER='" + TestAccount.REPLICATION.user() + "', SOURCE_PASSWORD='"
                + TestAccount.REPLICATION.password()
                + "', SOURCE_SSL=0, GET_SOURCE_PUBLIC_KEY=1, SOURCE_AUTO_POSITION=1, SOURCE_CONNECT_RETRY=60 FOR CHANNEL '"
                + channel + "'";
    }

    @Override
    String defaultChannelValue(SqlServer server, String column) throws SQLException {
        return server.queryAsRoot("SELECT " + column
                + " FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME=''");
    }

    @Override
    String retryIntervalColumn() {
        return "CONNECTION_RETRY_INTERVAL";
    }

    @Override
    String startChannelSql(String channel) {
        return "START REPLICA FOR CHANNEL '" + channel + "'";
    }

    @Override
    void separateGtidDomains(SqlServer source, SqlServer member) {}

    @Override
    String addressPrefix() {
        return "127.0.213.";
    }

    @Override
    String unreachablePosition() {
        return "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5";
    }

    @Override
    boolean rebuildDropsDataFirst() {
        return true;
    }

    @Override
    void slowDownRebuild(EngineNode<SqlServer> recipient, EngineNode<SqlServer> donor) throws SQLException {
        recipient.server.executeAsRoot("SET GLOBAL clone_max_data_bandwidth=12");
    }

    /**
     * The applier's stored position lags behind its parallel workers, and the source is gone, so nothing can be fetched
     * again.
     */
    @Test
    void replicaKilledWhileApplyingKeepsReceivedTransactions() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> source = nodes.get(0);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP REPLICA SQL_THREAD");
        source.server.executeAsRoot(IntStream.rangeClosed(1, 1_500)
                .mapToObj(id -> "INSERT INTO app.writes VALUES (" + id + ")")
                .toArray(String[]::new));
        String written = source.probe().applied();
        source.server.kill9();
        for (int i = 0; i < 2; i++) {
            int applied = rows(replica).size();
            replica.engine.seal(EngineNode.TIMEOUT);
            replica.await("progress", obs -> rows(replica).size() > Math.min(applied, 1_499));
            replica.server.restart();
            replica.server.awaitReady(EngineNode.TIMEOUT);
            replica.await(
                    "the relay log",
                    obs -> obs.state() == ServerState.RUNNING && obs.received().equals(written));
        }
        replica.engine.promote(new PromoteRequest(2, written, 0), () -> true, EngineNode.TIMEOUT);
        assertThat(rows(replica)).hasSize(1_500);
    }

    /** This setting is common. After a restart, such a replica may be missing transactions that it acknowledged. */
    @Test
    void detectsRelayLogRecovery() throws Exception {
        ServerSpec spec = ServerSpec.of("recovers", new HostPort(addressPrefix() + 1, 24_316), 1, workDir)
                .withSettings(List.of("relay_log_recovery=ON"));
        ReplicatedGroup<SqlServer> group = ReplicatedGroup.start(List.of(spec), this::newServer);
        resources.add(group);
        EngineNode<SqlServer> node = newNode(group.servers().get(0), TestAccount.AGENT.password());
        nodes.add(node);
        String before = node.awaitState(ServerState.RUNNING).relayLogGeneration();
        node.server.restart();
        node.await(
                "a new generation",
                obs -> obs.fullResponse() && !obs.relayLogGeneration().equals(before));
    }

    @Test
    void reportsReplicaWithoutAutoPosition() throws Exception {
        startLosslessGroup(2);
        EngineNode<SqlServer> replica = nodes.get(1);
        replica.server.executeAsRoot("STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=0");
        applyRemedy(replica.server, awaitProblem(replica, ProblemCode.GTID_DISABLED, "SOURCE_AUTO_POSITION"));
        replica.await("no problem", obs -> !hasProblem(obs, ProblemCode.GTID_DISABLED));
    }

    @Override
    boolean detectsUnsavedSettings() {
        return false;
    }

    @Override
    String allowRootWritesSql() {
        return "SET GLOBAL super_read_only=0";
    }

    @Override
    String setDefaultRoleSql(String role, String account) {
        return "SET DEFAULT ROLE " + role + " TO " + account;
    }
}
