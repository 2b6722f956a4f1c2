package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.EventView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.MysqlVersions;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.StartHook;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A primary is cut off while it lives, and has commits that no replica receives. The lease is long, so that they begin
 * before the fence.
 */
@Tag("pauses")
class ReplacedPrimaryIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final String ROWS_SQL = "SELECT GROUP_CONCAT(id ORDER BY id) FROM app.writes";

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path workDir = Path.of("");

    @BeforeEach
    void requireNamespaces() {
        RootPrivileges.assumeNetworkNamespaces();
        System.out.println("logs are kept in " + workDir + " if this fails");
    }

    @ParameterizedTest
    @CsvSource({"MARIADB,log_bin_compress=ON;log_bin_compress_min_len=10", "MYSQL,binlog_transaction_compression=ON"})
    void waitingCommitsCostRestartOnlyIfReplacedAndNeverCopy(Engine engine, String settings) throws Exception {
        try (TestCluster cluster = open(engine, MysqlServer::new, List.of(settings.split(";", -1)))) {
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            assertThat(insert(cluster, primary, 1).get()).isTrue();

            cluster.api().command(new AdminCommand.Pause(TestCluster.GROUP, null, 0, "test", "no failover"));
            long pid = primary.pid();
            cutOffUntilFenced(cluster, primary, 2);
            cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
            awaitRows(cluster, "1,2");
            assertThat(primary.pid()).isEqualTo(pid);
            cluster.api().command(new AdminCommand.Resume(TestCluster.GROUP, null, "test", "done"));

            rejoinWithoutWaitingCommit(cluster, 3);
            assertThat(insert(cluster, cluster.awaitSteady(TIMEOUT), 4).get()).isTrue();
            awaitRows(cluster, "1,2,4");
        }
    }

    @Test
    void mariadbWithEncryptedLogsRejoinsAndIsRebuilt() throws Exception {
        Path keys = Files.writeString(workDir.resolve("keys"), "1;" + "ab".repeat(32) + "\n");
        List<String> settings = List.of(
                "plugin_load_add=file_key_management", "file_key_management_filename=" + keys, "encrypt_binlog=ON");
        try (TestCluster cluster = open(Engine.MARIADB, MysqlServer::new, settings)) {
            assertThat(insert(cluster, cluster.awaitSteady(TIMEOUT), 1).get()).isTrue();
            rejoinWithoutWaitingCommit(cluster, 2);
            rebuildWithErrantTransactions(cluster);
        }
    }

    /** MySQL 8.0 has a keyring that needs no file beside the server's program. */
    @Test
    void mysqlWithEncryptedLogsIsReportedAndRebuilt() throws Exception {
        ServerBinaries.Program mysql80 = MysqlVersions.assume80();
        Function<ServerSpec, SqlServer> servers = spec -> new MysqlServer(
                spec.withSettings(List.of(
                        "early_plugin_load=keyring_file.so",
                        "keyring_file_data=" + workDir.resolve("keyring-" + spec.name()),
                        "binlog_encryption=ON")),
                mysql80);
        try (TestCluster cluster = open(Engine.MYSQL, servers, List.of())) {
            assertThat(insert(cluster, cluster.awaitSteady(TIMEOUT), 1).get()).isTrue();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "reports that no log can be truncated",
                            TIMEOUT,
                            group -> group.members().stream()
                                    .allMatch(member -> member.problems().stream()
                                            .anyMatch(
                                                    problem -> problem.code() == ProblemCode.TRUNCATION_UNAVAILABLE)));
            rebuildWithErrantTransactions(cluster);
        }
    }

    /** The same cluster has a failover, and a restart without one. */
    @ParameterizedTest
    @ValueSource(strings = {"8.0", "newest"})
    void accountStatementWithoutReplicasNeedsNoOperator(String version) throws Exception {
        ServerBinaries.Program program = version.equals("8.0") ? MysqlVersions.assume80() : ServerBinaries.mysql();
        try (TestCluster cluster = open(Engine.MYSQL, spec -> new MysqlServer(spec, program), List.of())) {
            SqlServer primary = awaitRecovered(cluster);
            assertThat(insert(cluster, primary, 1).get()).isTrue();

            cluster.api().command(new AdminCommand.Pause(TestCluster.GROUP, null, 0, "test", "no failover"));
            outlastSlowReplicas(cluster, primary);
            deadlockUntilKilled(cluster, primary, "kept");
            StartHook.run(primary);
            primary.start();
            assertThat(awaitRecovered(cluster)).isEqualTo(primary);
            assertThat(insert(cluster, primary, 2).get()).isTrue();
            cluster.api().command(new AdminCommand.Resume(TestCluster.GROUP, null, "test", "done"));
            awaitRecovered(cluster);

            deadlockUntilKilled(cluster, primary, "removed");
            StartHook.run(primary);
            primary.start();
            SqlServer successor = awaitRecovered(cluster);
            assertThat(successor).isNotEqualTo(primary);
            assertThat(insert(cluster, successor, 3).get()).isTrue();
            awaitRows(cluster, "1,2,3");
            assertThat(primary.queryAsRoot("SELECT COUNT(*) FROM mysql.user WHERE User='removed'"))
                    .isEqualTo("0");
            assertThat(cluster.api().events()).extracting(EventView::kind).doesNotContain("rebuild-started");
        }
    }

    /** CREATE USER blocks the server for twice the busy timeout, but its replicas are connected. */
    private static void outlastSlowReplicas(TestCluster cluster, SqlServer primary) throws Exception {
        List<SqlServer> replicas = new ArrayList<>(cluster.servers().sqlGroup().servers());
        replicas.remove(primary);
        Connection dba = primary.connectAsRoot();
        dba.setNetworkTimeout(Runnable::run, (int) TIMEOUT.toMillis());
        replicas.forEach(SqlServer::freeze);
        CompletableFuture<Boolean> statement = execute(dba, "CREATE USER slow");
        try {
            assertThatThrownBy(() -> statement.get(20, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
        } finally {
            replicas.forEach(SqlServer::thaw);
        }
        assertThat(statement).succeedsWithin(TIMEOUT).isEqualTo(true);
        for (SqlServer replica : replicas) {
            Polling.await(replica.name() + " has the account", TIMEOUT)
                    .until(() -> replica.queryAsRoot("SELECT COUNT(*) FROM mysql.user WHERE User='slow'"), "1"::equals);
        }
    }

    /** Runs CREATE USER during a pause of the links to the replicas, which ends as soon as the statement waits. */
    private static void deadlockUntilKilled(TestCluster cluster, SqlServer primary, String user) throws Exception {
        List<SqlServer> replicas = new ArrayList<>(cluster.servers().sqlGroup().servers());
        replicas.remove(primary);
        for (SqlServer replica : replicas) {
            cluster.topology()
                    .network()
                    .cut(
                            cluster.topology().node(primary.name()),
                            cluster.topology().node(replica.name()));
        }
        for (SqlServer replica : replicas) {
            Polling.await(replica.name() + " has lost its connection", TIMEOUT)
                    .until(
                            () -> replica.queryAsRoot(
                                    "SELECT SERVICE_STATE FROM performance_schema.replication_connection_status"),
                            "CONNECTING"::equals);
        }
        try (Connection dba = primary.connectAsRoot();
                Connection observer = primary.connectAsRoot()) {
            // The agent's own account changes are not logged, and so wait for no ack.
            primary.executeAsRoot("SET sql_log_bin=0", "CREATE USER unlogged", "DROP USER unlogged");
            CompletableFuture<Boolean> statement = execute(dba, "CREATE USER " + user);
            Polling.await("the statement waits", TIMEOUT).until(() -> {
                try (ResultSet owned = observer.createStatement().executeQuery("SELECT @@global.gtid_owned")) {
                    return owned.next() && !owned.getString(1).isEmpty();
                }
            });
            cluster.topology().network().healAll();
            primary.awaitExit(TIMEOUT);
            assertThat(statement).succeedsWithin(TIMEOUT).isEqualTo(false);
        }
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "says why the server is down",
                        TIMEOUT,
                        group -> group.members().stream()
                                .flatMap(member -> member.problems().stream())
                                .anyMatch(problem -> problem.code() == ProblemCode.SERVER_DOWN
                                        && problem.message().contains("was killed by its agent: it is deadlocked")));
    }

    private TestCluster open(Engine engine, Function<ServerSpec, SqlServer> mysqlFactory, List<String> settings)
            throws IOException, SQLException {
        TestClusterSpec spec = new TestClusterSpec(
                        engine,
                        3,
                        workDir,
                        true,
                        1,
                        TestClusterSpec.LONG_LEASE_PROFILE,
                        "lossless",
                        "failover-cooldown: {initial-millis: 0}\nrebuild: {policy: manual}\n")
                .inOneSite();
        return TestCluster.open(spec, mysqlFactory, settings);
    }

    private static SqlServer awaitRecovered(TestCluster cluster) {
        cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
        return cluster.awaitSteady(TIMEOUT);
    }

    private static void rejoinWithoutWaitingCommit(TestCluster cluster, long id) throws Exception {
        SqlServer primary = awaitRecovered(cluster);
        cutOffUntilFenced(cluster, primary, id);
        primary.awaitExit(TIMEOUT);
        StartHook.run(primary);
        primary.start();
        assertThat(awaitRecovered(cluster)).isNotEqualTo(primary);
        assertThat(cluster.api().events()).extracting(EventView::kind).doesNotContain("rebuild-started");
    }

    /** The lease expires before the agent can learn whether the server has been replaced. */
    private static void cutOffUntilFenced(TestCluster cluster, SqlServer primary, long id) throws Exception {
        Path log = cluster.agents().configFile(primary.name()).resolveSibling("log");
        int logged = Files.readString(log).length();
        cluster.servers().setIsolated(primary.name(), true);
        CompletableFuture<Boolean> write = insert(cluster, primary, id);
        Polling.await("the fence", TIMEOUT).until(() -> Files.readString(log).indexOf("step fence done", logged) >= 0);
        assertThat(write).succeedsWithin(TIMEOUT).isEqualTo(false);
        assertThat(primary.isAlive()).isTrue();
        assertThat(primary.queryAsRoot("SELECT COUNT(*) FROM app.writes WHERE id=" + id))
                .isEqualTo("0");
        cluster.servers().setIsolated(primary.name(), false);
    }

    /** The errant transactions are in two logs. The group has only row 1. */
    private static void rebuildWithErrantTransactions(TestCluster cluster) throws Exception {
        SqlServer primary = awaitRecovered(cluster);
        // Like the anonymous account of a default installation, this one intercepts the replication account's local
        // logins.
        primary.executeAsRoot(
                "SET sql_log_bin=0",
                "CREATE USER repl@'" + primary.address().host() + "'",
                "GRANT REPLICATION SLAVE ON *.* TO ha_agent");
        cluster.servers().setIsolated(primary.name(), true);
        primary.executeAsRoot(
                cluster.spec().engine() == Engine.MYSQL
                        ? "SET GLOBAL rpl_semi_sync_source_enabled=0"
                        : "SET GLOBAL rpl_semi_sync_master_enabled=0",
                "INSERT INTO app.writes VALUES (101)",
                "FLUSH BINARY LOGS",
                "INSERT INTO app.writes VALUES (102)");
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> group.phase().equals("steady")
                                && !primary.name().equals(group.primary()));
        cluster.servers().setIsolated(primary.name(), false);

        cluster.recover(TIMEOUT);

        awaitRows(cluster, "1");
        Path saved = cluster.agents().configFile(primary.name()).resolveSibling("state/errant-transactions");
        try (Stream<Path> files = Files.list(saved)) {
            assertThat(files.toList())
                    .singleElement()
                    .satisfies(file -> assertThat(Files.readString(file))
                            .contains("@1=101 ", "@1=102 ")
                            .doesNotContain("@1=1 "));
        }
    }

    /**
     * Writes from the server's own host, which no partition separates from it. Completes with true if the client saw a
     * success.
     */
    private static CompletableFuture<Boolean> insert(TestCluster cluster, SqlServer server, long id) throws Exception {
        Connection session = cluster.topology()
                .node(server.name())
                .call(() -> Jdbc.connect(Jdbc.url(server.address(), TestAccount.APPLICATION, 10_000, 120_000)));
        return execute(session, "INSERT INTO app.writes VALUES (" + id + ")");
    }

    /** Completes with true if the statement succeeded, and closes the session. */
    private static CompletableFuture<Boolean> execute(Connection session, String sql) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try (session) {
                        session.createStatement().execute(sql);
                        return true;
                    } catch (SQLException e) {
                        System.out.println(sql + ": " + e.getMessage());
                        return false;
                    }
                },
                Thread.ofPlatform()::start);
    }

    private static void awaitRows(TestCluster cluster, String ids) {
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            Polling.await(server.name() + " has the rows " + ids, TIMEOUT)
                    .until(() -> server.queryAsRoot(ROWS_SQL), ids::equals);
        }
    }
}
