package org.haarbiter.system.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import javax.net.ServerSocketFactory;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.haarbiter.client.HaDriver;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.system.client.CommitDroppingProxy.Fate;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.BankApplication;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** {@code ha-client} with both drivers on a real group, as {@code connect-application.md} describes it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // JUnit sets the fields up.
abstract class ClientContract {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int ACCOUNTS = 1_000;
    private static final String NAME = TestCluster.GROUP + "-rw.ha.invalid";
    private static final String PASSWORD = "secret-sentinel";

    /** A switchover waits for one heartbeat interval, which must be enough for a transaction on an overloaded host. */
    private static final String PROFILE =
            "normal, heartbeat-interval-millis: 2000, heartbeat-timeout-millis: 6000, lease-millis: 15000";

    private final Engine engine;
    private Path workDir;
    private TestCa ca;
    private TlsSettings certificate;
    private TestCluster cluster;
    private SqlServer primary;
    private long nextId;

    ClientContract(Engine engine) {
        this.engine = engine;
    }

    @BeforeAll
    void start() throws Exception {
        workDir = WorkDirectories.createTemporary("ha-arbiter-client-");
        ca = new TestCa(workDir, "ca");
        certificate = ca.issue("db", "RSA", "dns:" + NAME);
        Path credentials = workDir.resolve("sentinel.yaml");
        WorkDirectories.writeSecret(credentials, "user: clients\npassword: " + PASSWORD + "\n");
        String masterSettings = "sentinel-credentials-file: " + credentials + "\n";
        cluster = TestCluster.open(
                new TestClusterSpec(engine, 3, workDir, false, 1, PROFILE, "lossless", masterSettings).inOneSite(),
                MysqlServer::new,
                List.of("ssl_cert=" + certificate.certificate(), "ssl_key=" + certificate.key()));
        recover();
        BankApplication.createTables(primary, ACCOUNTS);
        primary.executeAsRoot(
                "SET sql_log_bin=1", "CREATE TABLE app.numbered (id INT AUTO_INCREMENT PRIMARY KEY, v BLOB)");
    }

    @BeforeEach
    void recover() throws IOException {
        cluster.recover(TIMEOUT);
        primary = cluster.awaitSteady(TIMEOUT);
    }

    @AfterAll
    void stop() throws IOException {
        cluster.close();
    }

    @Test
    void switchoversFailNoStatement() throws Exception {
        try (BankApplication first = bank(url("mysql") + "&useServerPrepStmts=true");
                BankApplication second = bank(url("mariadb"))) {
            for (int i = 0; i < 3; i++) {
                first.awaitCommits(20, TIMEOUT);
                second.awaitCommits(20, TIMEOUT);
                switchOver();
            }
            for (BankApplication bank : List.of(first, second)) {
                bank.awaitCommits(20, TIMEOUT);
                assertThat(bank.failures()).as("failures: %s", bank.errors()).isZero();
                assertThat(bank.verify(primary)).isEmpty();
            }
        }
    }

    @Test
    void failoversFreeWaitingThreadsAndResolveTheirCommits() throws Exception {
        String options = BankApplication.COMMIT_TABLE_OPTION + "&haWaitMillis=60000";
        try (BankApplication first = bank(url("mysql") + options);
                BankApplication second = bank(url("mariadb") + options)) {
            for (boolean hang : List.of(false, true)) {
                first.awaitCommits(20, TIMEOUT);
                second.awaitCommits(20, TIMEOUT);
                if (hang) {
                    primary.freeze();
                } else {
                    primary.kill9();
                }
                first.awaitCommits(20, TIMEOUT);
                second.awaitCommits(20, TIMEOUT);
                primary.kill9();
                recover();
            }
            for (BankApplication bank : List.of(first, second)) {
                assertThat(bank.attempts()).noneMatch(attempt -> attempt.outcome() == BankApplication.Outcome.UNKNOWN);
                assertThat(bank.verify(primary)).isEmpty();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void switchoverWaitsForAnOpenTransactionButNotForever(String driver) throws Exception {
        try (Connection brief = connect(url(driver));
                Connection nested = connect(url(driver));
                Connection endless = connect(url(driver))) {
            brief.setAutoCommit(false);
            endless.setAutoCommit(false);
            long committed = insert(brief);
            long abandoned = insert(endless);
            cluster.switchOver("", "test");
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "is draining",
                            TIMEOUT,
                            group -> group.phase().equals("draining"));
            // A transaction that is nested in another does not wait.
            insert(nested);
            brief.commit();
            awaitSuccessor();
            assertThat(query(brief, "SELECT @@server_id")).isEqualTo(String.valueOf(primary.serverId()));
            assertFails("08003", () -> insert(endless));
            endless.rollback();
            assertThat(query(
                            endless,
                            "SELECT GROUP_CONCAT(id) FROM writes WHERE id IN (" + committed + ", " + abandoned + ")"))
                    .isEqualTo(String.valueOf(committed));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void sessionMovesWithItsSettingsOrFails(String driver) throws Exception {
        try (Connection moved = connect(url(driver));
                Connection pinned = connect(url(driver));
                PreparedStatement batch = moved.prepareStatement("INSERT INTO numbered (v) VALUES (?)")) {
            moved.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
            execute(moved, "SET time_zone = '+03:00'");
            execute(moved, "INSERT INTO numbered () VALUES ()");
            byte[] reused = {'a'};
            batch.setBytes(1, reused);
            batch.addBatch();
            reused[0] = 'b';
            batch.setBytes(1, reused);
            batch.addBatch();
            execute(pinned, "SET @mine = 1");
            ResultSet open = moved.createStatement().executeQuery("SELECT 7");

            switchOver();

            assertThat(query(moved, "SELECT @@time_zone")).isEqualTo("+03:00");
            assertThat(moved.getTransactionIsolation()).isEqualTo(Connection.TRANSACTION_SERIALIZABLE);
            assertThat(moved.getClientInfo(HaDriver.SERVER_HOST))
                    .isEqualTo(primary.address().host());
            assertThat(open.next() ? open.getInt(1) : 0).isEqualTo(7);
            assertFails("08003", () -> query(moved, "SELECT LAST_INSERT_ID()"));
            assertThat(batch.executeBatch()).hasSize(2);
            assertThat(query(moved, "SELECT LAST_INSERT_ID()")).isNotEqualTo("0");
            assertThat(query(moved, "SELECT GROUP_CONCAT(v ORDER BY id) FROM numbered"))
                    .endsWith("a,b");
            assertThat(pinned.isValid(1)).isFalse();
            assertFails("08003", () -> query(pinned, "SELECT @mine"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void rejectedStatementIsRepeatedAndOlderEpochIsIgnored(String driver) throws Exception {
        HostPort replica = cluster.servers().addresses().stream()
                .filter(address -> !address.equals(primary.address()))
                .findFirst()
                .orElseThrow();
        try (FakeMaster master = fakeMaster(replica, true);
                Connection connection = connect(url(driver, master) + "&haWaitMillis=60000");
                Connection impatient = connect(url(driver, master) + "&haWaitMillis=1000")) {
            FutureTask<Long> write = inBackground(() -> insert(connection));
            assertThatThrownBy(() -> insert(impatient))
                    .isInstanceOfSatisfying(
                            SQLException.class,
                            e -> assertThat(e.getErrorCode()).isEqualTo(1290));
            assertThat(query(impatient, "SELECT @@read_only"))
                    .as("reads continue")
                    .isIn("1", "ON");
            assertThat(write).isNotDone();
            master.announce(6, "steady", primary.address(), true);
            assertThat(write).succeedsWithin(TIMEOUT);
            assertThat(isStored(write.get())).isTrue();

            master.announce(5, "steady", replica, true);
            for (int i = 0; i < 20; i++) {
                try (Connection another = connect(url(driver, master))) {
                    assertThat(query(another, "SELECT @@server_id")).isEqualTo(String.valueOf(primary.serverId()));
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void batchThatTimedOutIsGoneAndAStreamIsSentOnce(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                Connection connection = connect(url(driver, master) + "&haWaitMillis=1000");
                PreparedStatement statement = connection.prepareStatement("INSERT INTO numbered (v) VALUES (?)")) {
            statement.setString(1, "timed out");
            statement.addBatch();
            master.announce(6, "draining", primary.address(), true);
            Polling.await("statements wait", TIMEOUT)
                    .untilAsserted(() -> assertFails("08001", () -> query(connection, "SELECT 1")));
            assertFails("08001", statement::executeBatch);
            master.announce(6, "steady", primary.address(), true);
            Polling.await("statements run", TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> query(connection, "SELECT 1").equals("1"));
            statement.setBinaryStream(1, new ByteArrayInputStream(driver.getBytes(StandardCharsets.UTF_8)));
            statement.addBatch();
            master.announce(7, "draining", primary.address(), true);
            assertThat(statement.executeBatch()).hasSize(1);
            assertThat(primary.queryAsRoot(
                            "SELECT COUNT(*) FROM app.numbered WHERE v IN ('timed out', '" + driver + "')"))
                    .isEqualTo("1");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void worksWithoutMasters(String driver) throws Exception {
        String named = url(driver).replace(NAME, primary.address().toString()).replace(PASSWORD, "wrong");
        try (Connection connection = connect(named + "&haGroup=" + TestCluster.GROUP)) {
            assertThat(isStored(insert(connection))).isTrue();
        }
        assertThatThrownBy(() -> connect(url(driver).replace(NAME, "other-rw.ha.invalid")))
                .hasMessageStartingWith(
                        "No master reports the primary of group other, and the host other-rw.ha.invalid is unknown. ");
        FakeMaster master = fakeMaster(primary.address(), true);
        try (Connection before = connect(url(driver, master))) {
            master.close();
            for (int i = 0; i < 10; i++) {
                try (Connection after = connect(url(driver, master))) {
                    assertThat(isStored(insert(after)) && isStored(insert(before)))
                            .isTrue();
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void lostCommitGetsATrueAnswer(String driver) throws Exception {
        String options = BankApplication.COMMIT_TABLE_OPTION + (driver.equals("mysql") ? "&sslMode=DISABLED" : "");
        try (CommitDroppingProxy proxy = new CommitDroppingProxy(primary.address());
                FakeMaster lossless = fakeMaster(proxy.address(), true);
                FakeMaster bounded = fakeMaster(proxy.address(), false);
                Connection connection = connect(url(driver, lossless) + options);
                Connection inBounded = connect(url(driver, bounded) + options)) {
            connection.setAutoCommit(false);
            for (Fate fate : List.of(Fate.DROPPED, Fate.DELIVERED, Fate.DELAYED, Fate.DROPPED)) {
                long id = insert(connection);
                proxy.disconnectAtNextCommit(fate);
                if (fate == Fate.DROPPED) {
                    assertFails("40001", connection::commit);
                } else {
                    connection.commit();
                }
                assertThat(isStored(id)).as("%s", fate).isEqualTo(fate != Fate.DROPPED);
            }

            connection.setReadOnly(true);
            query(connection, "WITH one AS (SELECT 1) SELECT * FROM one");
            connection.commit();
            connection.setReadOnly(false);

            // The statement after the write has committed it.
            insert(connection);
            execute(connection, "DROP TABLE IF EXISTS no_such_table");
            proxy.disconnectAtNextCommit(Fate.DROPPED);
            assertFails("08007", connection::commit);

            execute(inBounded, "BEGIN");
            insert(inBounded);
            proxy.disconnectAtNextCommit(Fate.DROPPED);
            assertFails("08007", () -> execute(inBounded, "COMMIT"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void transactionThatMayHaveCommittedIsNeverReportedAsUndone(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                Connection split = connect(url(driver, master) + BankApplication.COMMIT_TABLE_OPTION);
                Connection quoted = connect(url(driver, master) + BankApplication.COMMIT_TABLE_OPTION);
                Connection defined = connect(url(driver, master))) {
            Map<Connection, String> commits = Map.of(
                    split, "START TRANSACTION", quoted, "SET `autocommit` = 1", defined, "DROP TABLE IF EXISTS none");
            for (Connection connection : List.of(split, quoted, defined)) {
                connection.setAutoCommit(false);
                long id = insert(connection);
                execute(connection, commits.getOrDefault(connection, ""));
                insert(connection);
                assertThat(isStored(id)).isTrue();
            }

            seal(master);
            master.announce(6, "steady", primary.address(), true);

            assertFails("08007", split::commit);
            assertFails("08007", quoted::commit);
            assertFails("08003", defined::rollback);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void moveLosesNothingSilently(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                Connection keyed = connect(url(driver, master));
                Connection halfSet = connect(url(driver, master));
                Connection waiting = connect(url(driver, master) + "&haWaitMillis=600000");
                PreparedStatement insert =
                        keyed.prepareStatement("INSERT INTO numbered () VALUES ()", Statement.RETURN_GENERATED_KEYS);
                Statement batch = halfSet.createStatement();
                Statement cancelled = waiting.createStatement()) {
            insert.executeUpdate();
            batch.addBatch("SET time_zone = '+03:00'");
            batch.addBatch("DELETE FROM no_such_table");
            assertThatThrownBy(batch::executeBatch).isInstanceOf(SQLException.class);

            seal(master);
            long id = ++nextId;
            FutureTask<Boolean> write =
                    new FutureTask<>(() -> cancelled.execute("INSERT INTO writes (id) VALUES (" + id + ")"));
            Thread writer = DaemonThreads.create("application", write);
            writer.start();
            Polling.await("the write waits", TIMEOUT).until(() -> writer.getState() == Thread.State.TIMED_WAITING);
            cancelled.cancel();
            master.announce(6, "steady", primary.address(), true);

            assertThat(write).failsWithin(TIMEOUT).withThrowableThat().withMessageContaining("cancelled");
            assertThat(isStored(id)).isFalse();
            insert.clearParameters();
            assertThat(insert.getGeneratedKeys().next()).isTrue();
            assertFails("08003", () -> query(halfSet, "SELECT @@time_zone"));
            assertFails("08003", () -> query(keyed, "DO 1; SELECT LAST_INSERT_ID()"));
        }
    }

    @Test
    void driversOwnErrorKeepsTheSession() throws Exception {
        try (Connection connection = connect(url("mysql"))) {
            execute(connection, "SET @mine = 1");
            assertThatThrownBy(connection::rollback).hasMessageContaining("autocommit");
            assertThat(query(connection, "SELECT @mine")).isEqualTo("1");
        }
    }

    @Test
    void commitTableThatBecomesUnusableIsNoReasonToRepeat() throws Exception {
        primary.executeAsRoot("SET sql_log_bin=1", "CREATE TABLE app.dropped LIKE app.ha_commits");
        try (Connection connection = connect(url("mysql") + "&haCommitTable=app.dropped")) {
            primary.executeAsRoot("SET sql_log_bin=1", "DROP TABLE app.dropped");
            connection.setAutoCommit(false);
            long id = insert(connection);
            assertFails("42S02", connection::commit);
            assertThat(isStored(id)).isFalse();
        }
    }

    @Test
    void commitTableStaysBounded() throws Exception {
        primary.executeAsRoot(
                "SET sql_log_bin=1", "INSERT INTO app.ha_commits VALUES (x'01', 1, 0, NOW() - INTERVAL 2 DAY)");
        try (Connection connection = connect(url("mysql") + BankApplication.COMMIT_TABLE_OPTION)) {
            execute(connection, "SET @pinned = 1");
            connection.setAutoCommit(false);
            insert(connection);
            connection.commit();
            execute(connection, "LOCK TABLES writes WRITE");
            long id = insert(connection);
            connection.commit();
            execute(connection, "UNLOCK TABLES");
            assertThat(isStored(id)).isTrue();
            assertThat(query(connection, "SELECT COUNT(*) FROM ha_commits WHERE used < NOW() - INTERVAL 1 DAY"))
                    .isEqualTo("0");
        }
        assertThatThrownBy(() -> connect(url("mysql") + "&haCommitTable=app.missing"))
                .hasMessageStartingWith("Cannot use haCommitTable `app`.`missing`");
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void cancellationReachesThePrimary(String driver) throws Exception {
        try (Connection connection = connect(url(driver));
                Statement statement = connection.createStatement()) {
            FutureTask<Boolean> sleep = inBackground(() -> statement.execute("DO SLEEP(600)"));
            String count = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = 'DO SLEEP(600)'";
            Polling.await("the statement runs", TIMEOUT)
                    .until(() -> primary.queryAsRoot(count).equals("1"));
            statement.cancel();
            Polling.await("the statement ends", TIMEOUT).until(sleep::isDone);
            assertThat(isStored(insert(connection))).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void driverVerifiesTheHostOfTheUrl(String driver) throws Exception {
        String url = url(driver) + "&haGroup=" + TestCluster.GROUP + "&haWaitMillis=600000"
                + (driver.equals("mysql")
                        ? "&sslMode=VERIFY_IDENTITY&trustCertificateKeyStorePassword=changeit&trustCertificateKeyStoreUrl="
                                + trustStore().toUri()
                        : "&sslMode=verify-full&serverSslCert=" + certificate.ca());
        try (Connection connection = connect(url)) {
            assertThat(isStored(insert(connection))).isTrue();
        }
        assertThat(inBackground(() -> connect(url.replace(NAME, "other.ha.invalid"))))
                .failsWithin(TIMEOUT)
                .withThrowableThat()
                .withStackTraceContaining("other.ha.invalid");
    }

    @Test
    void masterMustHaveACertificateForItsAddress() throws Exception {
        for (String host : List.of("127.0.0.1", "127.0.0.9")) {
            TlsContext tls = TlsContext.load(ca.issue("m" + host, "EC", "ip:" + host));
            try (FakeMaster master = new FakeMaster(tls.serverContext().getServerSocketFactory())) {
                master.announce(1, "steady", primary.address(), true);
                String url = url("mysql", master) + "&haCaFile=" + certificate.ca();
                if (host.equals(master.address().host())) {
                    Polling.await("a connection", TIMEOUT)
                            .ignoreExceptions()
                            .untilAsserted(() -> connect(url).close());
                } else {
                    assertThatThrownBy(() -> connect(url)).hasMessageStartingWith("No master reports the primary");
                }
            }
        }
    }

    @Test
    void springBootNeedsOnlyTheUrl() throws Exception {
        try (ConfigurableApplicationContext context = SpringApplication.run(
                DataSourceAutoConfiguration.class,
                "--spring.main.web-application-type=none",
                "--spring.datasource.url=" + url(engine.label()),
                "--spring.datasource.username=" + TestAccount.APPLICATION.user(),
                "--spring.datasource.password=" + TestAccount.APPLICATION.password())) {
            HikariDataSource pool = context.getBean(HikariDataSource.class);
            TransactionTemplate transaction = new TransactionTemplate(new DataSourceTransactionManager(pool));
            for (int i = 0; i < 2; i++) {
                if (i > 0) {
                    switchOver();
                }
                long id = ++nextId;
                transaction.executeWithoutResult(
                        status -> new JdbcTemplate(pool).update("INSERT INTO writes (id) VALUES (?)", id));
                assertThat(isStored(id)).isTrue();
            }
        }
    }

    @Test
    void timeoutsFreeOtherClientsFromAHungPrimary() throws Exception {
        // PyMySQL needs a further package unless MySQL has cached the login.
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            Polling.await("a login", TIMEOUT)
                    .ignoreExceptions()
                    .untilAsserted(() ->
                            Jdbc.connect(server.url(TestAccount.APPLICATION)).close());
        }
        try (ScriptedSqlClient python = new ScriptedSqlClient("/usr/bin/python3", "py_mysql.py", 5);
                ScriptedSqlClient node = new ScriptedSqlClient("node", "node_mysql2.cjs", 5)) {
            List<ScriptedSqlClient> clients = List.of(python, node);
            for (ScriptedSqlClient client : clients) {
                assertThat(client.write(primary.address(), ++nextId)).isZero();
            }
            // Without its agent, nothing kills the server or resets its connections.
            ChildProcess agent = cluster.agent(primary.name());
            agent.kill9();
            primary.freeze();
            try {
                for (ScriptedSqlClient client : clients) {
                    long id = ++nextId;
                    assertThat(inBackground(() -> client.write(primary.address(), id)))
                            .succeedsWithin(TIMEOUT)
                            .isEqualTo(-1);
                }
            } finally {
                primary.kill9();
                agent.start();
            }
            awaitSuccessor();
            for (ScriptedSqlClient client : clients) {
                assertThat(client.write(primary.address(), ++nextId)).isZero();
            }
        }
    }

    private Path trustStore() throws Exception {
        Path file = workDir.resolve("trust.p12");
        KeyStore store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        try (InputStream pem = Files.newInputStream(certificate.ca());
                OutputStream output = Files.newOutputStream(file)) {
            store.setCertificateEntry(
                    "ca", CertificateFactory.getInstance("X.509").generateCertificate(pem));
            store.store(output, "changeit".toCharArray());
        }
        return file;
    }

    private String url(String driver) {
        return BankApplication.clientUrl(
                        driver, TestCluster.GROUP, cluster.masters().sentinelAddresses()) + "&haPassword=" + PASSWORD;
    }

    private static String url(String driver, FakeMaster master) {
        return BankApplication.clientUrl(driver, TestCluster.GROUP, List.of(master.address()));
    }

    private static FakeMaster fakeMaster(HostPort primary, boolean lossless) throws IOException {
        FakeMaster master = new FakeMaster(ServerSocketFactory.getDefault());
        master.announce(5, "steady", primary, lossless);
        return master;
    }

    /** Begins the failover to epoch 6, and waits until the client has closed its connections. */
    private void seal(FakeMaster master) throws SQLException {
        try (Connection pinned = connect(url("mariadb", master))) {
            execute(pinned, "SET @pinned = 1");
            master.announce(6, "sealing", primary.address(), true);
            Polling.await("the connections are closed", TIMEOUT).until(pinned::isClosed);
        }
    }

    private static BankApplication bank(String url) {
        return new BankApplication(url, Host.local(), 100, ACCOUNTS);
    }

    private static Connection connect(String url) throws SQLException {
        return DriverManager.getConnection(url, TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password());
    }

    private void switchOver() throws IOException {
        cluster.switchOver("", "test");
        awaitSuccessor();
    }

    private void awaitSuccessor() throws IOException {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has switched",
                        TIMEOUT,
                        group -> !group.primary().equals(primary.name()));
        recover();
    }

    private long insert(Connection connection) throws SQLException {
        long id;
        synchronized (this) {
            id = ++nextId;
        }
        execute(connection, "INSERT INTO writes (id) VALUES (" + id + ")");
        return id;
    }

    private boolean isStored(long id) throws SQLException {
        return !primary.queryAsRoot("SELECT id FROM app.writes WHERE id = " + id)
                .isEmpty();
    }

    private static void execute(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    private static String query(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery(sql)) {
            return rows.next() ? rows.getString(1) : "";
        }
    }

    private static void assertFails(String sqlState, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        SQLException.class,
                        e -> assertThat(e.getSQLState()).as("%s", e).isEqualTo(sqlState));
    }

    private static <T> FutureTask<T> inBackground(Callable<T> task) {
        FutureTask<T> future = new FutureTask<>(task);
        DaemonThreads.create("application", future).start();
        return future;
    }
}
