package org.haarbiter.system.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.mysql.cj.jdbc.JdbcConnection;
import com.mysql.cj.jdbc.MysqlConnectionPoolDataSource;
import com.zaxxer.hikari.HikariDataSource;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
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
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import javax.net.ServerSocketFactory;
import javax.sql.DataSource;
import javax.sql.PooledConnection;
import org.assertj.core.api.SoftAssertions;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.tls.TestCa;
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
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.mariadb.jdbc.MariaDbDataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.transaction.support.TransactionTemplate;

/** {@code ha-client} with both drivers on a real group, as {@code connect-application.md} describes it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // JUnit sets the fields up.
abstract class ClientContract {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int ACCOUNTS = 1_000;
    private static final String NAME = TestCluster.GROUP + "-rw.ha.invalid";
    private static final String PASSWORD = "secret-sentinel";
    private static final String CREDENTIALS =
            "&user=" + TestAccount.APPLICATION.user() + "&password=" + TestAccount.APPLICATION.password();

    /** The lease allows a grace period of 2 s, which is enough for a transaction on an overloaded host. */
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
        String masterSettings = "sentinel-credentials-file: " + credentials + "\nswitchover-grace-millis: 2000\n";
        cluster = TestCluster.open(
                new TestClusterSpec(engine, 3, workDir, false, 1, PROFILE, "lossless", masterSettings).inOneSite(),
                MysqlServer::new,
                List.of("ssl_cert=" + certificate.certificate(), "ssl_key=" + certificate.key()));
        recover();
        BankApplication.createTables(primary, ACCOUNTS);
        primary.executeAsRoot(
                "SET sql_log_bin=1", "CREATE TABLE app.numbered (id INT AUTO_INCREMENT PRIMARY KEY, v BLOB)");
        try (Connection connection = Jdbc.connect(primary.url(TestAccount.APPLICATION))) {
            String head = "(a BIGINT, b BIGINT) BEGIN INSERT INTO writes (id) VALUES (a); COMMIT;";
            execute(connection, "CREATE PROCEDURE app.nothing() DO 1");
            execute(
                    connection,
                    "CREATE PROCEDURE app.commit_between" + head + " INSERT INTO writes (id) VALUES (b); END");
            execute(
                    connection,
                    "CREATE PROCEDURE app.commit_and_select" + head
                            + " INSERT INTO writes (id) VALUES (b); SELECT 1; END");
        }
    }

    @BeforeEach
    void recover() throws IOException {
        // HikariCP sets it for the whole process.
        DriverManager.setLoginTimeout(0);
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

    static Stream<Arguments> driversAndPools() {
        return Stream.of("mysql", "mariadb")
                .flatMap(driver -> Stream.of(TestPool.values()).map(pool -> Arguments.of(driver, pool)));
    }

    /** Each connection has state that once bound it to its server. */
    @Test
    void switchoversFailNoShortTransactionInAnyPool() throws Exception {
        List<HaDataSource> sources = new ArrayList<>();
        List<FutureTask<Void>> loads = new ArrayList<>();
        List<AtomicLong> commits = new ArrayList<>();
        AtomicBoolean running = new AtomicBoolean(true);
        try {
            for (String driver : List.of("mysql", "mariadb")) {
                for (TestPool pool : TestPool.values()) {
                    HaDataSource source = wrap(pool, url(driver) + "&haWaitMillis=60000");
                    AtomicLong count = new AtomicLong();
                    sources.add(source);
                    commits.add(count);
                    loads.add(inBackground(() -> {
                        while (running.get()) {
                            try (Connection connection = source.getConnection()) {
                                execute(connection, "CALL nothing()");
                                execute(connection, "SET @lock = GET_LOCK(SHA2(RAND(), 224), 0)");
                                connection.setAutoCommit(false);
                                insert(connection);
                                connection.commit();
                            }
                            count.incrementAndGet();
                            // Paces the load.
                            Thread.sleep(30);
                        }
                        return null;
                    }));
                }
            }
            for (int i = 0; i < 4; i++) {
                if (i > 0) {
                    switchOver();
                }
                commits.forEach(count -> count.set(0));
                Polling.await("all pools commit", TIMEOUT)
                        .until(() -> commits.stream().allMatch(count -> count.get() >= 5)
                                || loads.stream().anyMatch(FutureTask::isDone));
            }
        } finally {
            running.set(false);
        }
        for (int i = 0; i < loads.size(); i++) {
            assertThat(loads.get(i)).succeedsWithin(TIMEOUT);
            sources.get(i).close();
        }
    }

    @ParameterizedTest
    @MethodSource("driversAndPools")
    void poolDropsConnectionsToAReplacedServer(String driver, TestPool pool) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                HaDataSource source = wrap(pool, url(driver, master))) {
            source.getConnection().close();
            failOver(master);
            try (Connection held = source.getConnection();
                    Statement statement = held.createStatement()) {
                assertThat(held.getClientInfo(HaDataSource.SERVER_HOST))
                        .isEqualTo(primary.address().host());
                held.setAutoCommit(false);
                long half = insert(held.getMetaData().getConnection());
                failOver(master);
                assertThat(held.isValid(1)).isFalse();
                assertFails("08003", () -> statement.execute("DO 1"));
                assertFails("08003", held::commit);
                assertThat(isStored(half)).isFalse();
            }
            try (Connection next = source.getConnection()) {
                assertThat(isStored(insert(next))).isTrue();
            }
        }
    }

    @ParameterizedTest
    @MethodSource("driversAndPools")
    void readOnlyErrorIsAConnectionErrorAndEvicts(String driver, TestPool pool) throws Exception {
        try (FakeMaster master = fakeMaster(replica(), true);
                HaDataSource source = wrap(pool, url(driver, master))) {
            String session;
            try (Connection connection = source.getConnection()) {
                session = query(connection, "SELECT CONNECTION_ID()");
                assertFails("08S01", () -> insert(connection));
            }
            try (Connection connection = source.getConnection()) {
                assertThat(query(connection, "SELECT CONNECTION_ID()")).isNotEqualTo(session);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void switchoverWaitsForBorrowedConnectionsButNotForever(String driver) throws Exception {
        HikariDataSource pool = new HikariDataSource();
        pool.setJdbcUrl(url(driver) + CREDENTIALS);
        // The nested borrower then needs a new connection.
        pool.setMinimumIdle(0);
        try (HaDataSource source = new HaDataSource(pool);
                Connection leaked = source.getConnection()) {
            leaked.setAutoCommit(false);
            long abandoned = insert(leaked);
            long committed;
            try (Connection brief = source.getConnection()) {
                brief.setAutoCommit(false);
                committed = insert(brief);
                cluster.switchOver("", "test");
                cluster.api()
                        .await(
                                TestCluster.GROUP,
                                "is draining",
                                TIMEOUT,
                                group -> group.phase().equals("draining"));
                try (Connection nested = source.getConnection()) {
                    insert(nested);
                }
                brief.commit();
            }
            awaitSuccessor();
            assertFails("08003", () -> insert(leaked));
            assertThat(isStored(committed)).isTrue();
            assertThat(isStored(abandoned)).isFalse();
        }
    }

    @Test
    void leakedConnectionDelaysOnlyOneSwitchover() throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                HaDataSource source = wrap(TestPool.NONE, url("mariadb", master) + "&haWaitMillis=1000");
                Connection leaked = source.getConnection()) {
            master.announce(6, "draining", primary.address(), true);
            Polling.await("other threads wait", TIMEOUT)
                    .untilAsserted(() -> assertThat(inBackground(() -> {
                                source.getConnection().close();
                                return null;
                            }))
                            .failsWithin(TIMEOUT));
            assertThat(master.hasReceived("IDLE")).isFalse();
            master.announce(6, "steady", replica(), true);
            Polling.await("the connection is lost", TIMEOUT).until(() -> !leaked.isValid(1));
            master.announce(7, "draining", replica(), true);
            Polling.await("the client is idle", TIMEOUT)
                    .until(() -> master.hasReceived("IDLE " + TestCluster.GROUP + " 7"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void sessionFailsInsteadOfMoving(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                Connection bare = connect(url(driver, master));
                Connection waiting = connect(url(driver, master));
                HaDataSource source = wrap(TestPool.NONE, url(driver, master) + "&autoReconnect=true");
                Connection borrowed = source.getConnection()) {
            execute(bare, "INSERT INTO numbered () VALUES ()");
            // After an error, autoReconnect pings and reconnects before the next statement.
            assertFails("42S02", () -> execute(borrowed, "DELETE FROM no_such_table"));
            FutureTask<String> sleep = sleepOn(waiting.createStatement());
            failOver(master);
            assertFails("08", () -> query(bare, "SELECT LAST_INSERT_ID()"));
            assertFails("08", () -> query(borrowed, "SELECT LAST_INSERT_ID()"));
            assertThat(sleep).succeedsWithin(TIMEOUT).asString().startsWith("08");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void timeoutsBoundTheWaitForAPromotion(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true)) {
            String url = url(driver, master) + "&haWaitMillis=600000";
            HikariDataSource pool = new HikariDataSource();
            pool.setJdbcUrl(url + "&connectTimeout=600000" + CREDENTIALS);
            try (HaDataSource source = new HaDataSource(pool)) {
                source.getConnection().close();
                pool.setConnectionTimeout(300);
                seal(master, 6);
                master.announce(6, "promoting", replica(), true);
                assertGivesUp(source::getConnection);
                DriverManager.setLoginTimeout(0);
                assertGivesUp(() -> connect(url + "&connectTimeout=300"));
                assertGivesUp(() -> connect(url(driver, master) + "&haWaitMillis=300"));
                DriverManager.setLoginTimeout(1);
                assertGivesUp(() -> connect(url));
                DriverManager.setLoginTimeout(0);
                FutureTask<Connection> patient = inBackground(() -> connect(url));
                master.announce(7, "steady", primary.address(), true);
                patient.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS).close();
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void borrowerNeedNotWaitForTheAnnouncementOfAWritablePrimary(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                HaDataSource source = wrap(TestPool.HIKARI, url(driver, master))) {
            source.getConnection().close();
            seal(master, 6);
            master.announce(6, "promoting", primary.address(), true);
            try (Connection connection = source.getConnection()) {
                assertThat(isStored(insert(connection))).isTrue();
            }
        }
    }

    /** The driver would sleep for initialTimeout if an attempt failed. */
    @Test
    void autoReconnectNeedsNoSecondAttempt() throws Exception {
        try (FakeMaster master = fakeMaster(new HostPort("127.0.0.1", 1), true)) {
            String url = url("mysql", master) + "&autoReconnect=true&maxReconnects=1&haWaitMillis=600000";
            FutureTask<Connection> opening = inBackground(() -> connect(url));
            assertGivesUp(() -> connect(url("mysql", master) + "&haWaitMillis=1000"));
            master.announce(6, "steady", primary.address(), true);
            try (Connection connection = opening.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
                master.announce(7, "steady", replica(), true);
                Polling.await("the driver reconnects to the new primary", TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> query(connection, "SELECT @@read_only + 0").equals("1"));
            }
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
                .hasMessageContaining(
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

    /** The second time, the masters return with the route that they had before. */
    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void connectionLeavesAReplicaWhenTheMastersReturn(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true)) {
            String url = url(driver, master).replace(NAME, replica().toString()) + "&haGroup=" + TestCluster.GROUP;
            for (int i = 0; i < 2; i++) {
                master.setQuorum(false);
                Polling.await("the URL's host is used", TIMEOUT).until(() -> {
                    try (Connection connection = connect(url)) {
                        return query(connection, "SELECT @@read_only + 0").equals("1");
                    }
                });
                try (Connection onReplica = connect(url);
                        Connection onPrimary = connect(url.replace(
                                replica().toString(), primary.address().toString()))) {
                    master.setQuorum(true);
                    Polling.await("the connection is closed", TIMEOUT).until(() -> !onReplica.isValid(1));
                    try (Connection next = connect(url)) {
                        assertThat(isStored(insert(next)) && isStored(insert(onPrimary)))
                                .isTrue();
                    }
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void unclosedConnectionIsCollected(String driver) throws Exception {
        try (HaDataSource source = wrap(TestPool.NONE, url(driver) + BankApplication.COMMIT_TABLE_OPTION)) {
            String sessions = query(connect(url(driver)), "SELECT CONNECTION_ID()") + ", "
                    + query(source.getConnection(), "SELECT CONNECTION_ID()");
            Polling.await("the sessions end", TIMEOUT).until(() -> {
                System.gc();
                return primary.queryAsRoot(
                                "SELECT ID FROM information_schema.PROCESSLIST WHERE ID IN (" + sessions + ")")
                        .isEmpty();
            });
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void cancellationReachesTheStatementsServerDuringASwitch(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                Connection connection = connect(url(driver, master) + "&haWaitMillis=600000");
                Statement statement = connection.createStatement()) {
            FutureTask<String> sleep = sleepOn(statement);
            // A new session would wait, and then go to another server.
            master.announce(6, "draining", replica(), true);
            Polling.await("the client drains", TIMEOUT).until(() -> master.hasReceived("IDLE"));
            statement.cancel();
            assertThat(sleep).succeedsWithin(TIMEOUT);
            statement.setQueryTimeout(1);
            assertThat(sleepOn(statement)).succeedsWithin(TIMEOUT);
            assertThat(isStored(insert(connection))).isTrue();
        }
    }

    /** The driver's method does not check that a statement is running, like a cancellation that comes late. */
    @Test
    void lateCancellationReachesNoOtherServer() throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true)) {
            // Its connections share one configuration.
            DataSource source = new MariaDbDataSource(url("mariadb", master) + CREDENTIALS);
            try (Connection old = source.getConnection()) {
                master.announce(6, "steady", replica(), true);
                Polling.await("the connection is closed", TIMEOUT).until(() -> !old.isValid(1));
                try (Connection current = source.getConnection()) {
                    assertThatThrownBy(old.unwrap(org.mariadb.jdbc.Connection.class)::cancelCurrentQuery)
                            .hasMessageContaining("its server may have been replaced");
                    assertThat(current.isValid(1)).isTrue();
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void wrappedObjectsLeadOnlyToWrappedOnes(String driver) throws Exception {
        try (HaDataSource source = wrap(TestPool.TOMCAT, url(driver));
                Connection connection = source.getConnection();
                PreparedStatement statement = connection.prepareStatement("SELECT 1")) {
            assertThat(statement.executeQuery().getStatement()).isSameAs(statement);
            assertThat(statement.getConnection()).isSameAs(connection);
            assertThat(connection.getMetaData().getConnection()).isSameAs(connection);
            assertThat(connection.unwrap(Connection.class)).isSameAs(connection);
        }
        try (HaDataSource source = wrap(
                TestPool.HIKARI, "jdbc:" + driver + "://" + primary.address() + "/app?allowPublicKeyRetrieval=true")) {
            for (int i = 0; i < 2; i++) {
                assertThatThrownBy(source::getConnection).hasMessageContaining("needs a pool whose URL has haMasters");
            }
        }
    }

    /** The pool's only connection is the lost one. */
    @ParameterizedTest
    @MethodSource("driversAndPools")
    void lostCommitGetsATrueAnswer(String driver, TestPool pool) throws Exception {
        try (CommitDroppingProxy proxy = new CommitDroppingProxy(primary.address());
                FakeMaster master = fakeMaster(proxy.address(), true);
                HaDataSource source = wrap(pool, plaintextCommitUrl(driver, master))) {
            for (Fate fate : List.of(Fate.DROPPED, Fate.DELIVERED, Fate.DELAYED)) {
                try (Connection connection = source.getConnection()) {
                    connection.setAutoCommit(false);
                    execute(connection, "CALL commit_between(" + nextId() + ", " + nextId() + ")");
                    connection.commit();
                    long id = nextId();
                    // It is still open at the commit.
                    connection.prepareStatement(insertion(id)).executeUpdate();
                    proxy.disconnectAtNextCommit(fate);
                    if (fate == Fate.DROPPED) {
                        assertFails("40001", connection::commit);
                        connection.rollback();
                    } else {
                        connection.commit();
                        connection.setAutoCommit(true);
                    }
                    assertThat(isStored(id)).as("%s", fate).isEqualTo(fate != Fate.DROPPED);
                }
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void lostCommitStaysUnknownIfTheGroupMayLoseWrites(String driver) throws Exception {
        try (CommitDroppingProxy proxy = new CommitDroppingProxy(primary.address());
                FakeMaster master = fakeMaster(proxy.address(), false);
                HaDataSource source = wrap(TestPool.NONE, plaintextCommitUrl(driver, master));
                Connection connection = source.getConnection()) {
            connection.setAutoCommit(false);
            insert(connection);
            proxy.disconnectAtNextCommit(Fate.DROPPED);
            assertFails("08007", connection::commit);
            assertFails("08007", connection::commit);
        }
    }

    private interface Work {
        /** Writes a row with this key. */
        void write(Connection connection, long id) throws SQLException;
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void transactionIsReportedAsUndoneOnlyIfNoPartHasCommitted(String driver) throws Exception {
        Map<String, Work> partial = new LinkedHashMap<>();
        for (String sql : List.of(
                "COMMIT",
                "COMMIT AND CHAIN",
                "START TRANSACTION",
                "SET autocommit = 1",
                "DROP TABLE IF EXISTS absent")) {
            partial.put(sql, (connection, id) -> {
                execute(connection, insertion(id));
                execute(connection, sql);
                insert(connection);
            });
        }
        partial.put("a procedure", (connection, id) -> execute(connection, call("commit_between", id)));
        partial.put("a procedure with a result", (connection, id) -> query(connection, call("commit_and_select", id)));
        partial.put(
                "an open statement",
                (connection, id) -> connection.createStatement().executeQuery(call("commit_and_select", id)));
        partial.put("a failed procedure", (connection, id) -> {
            assertFails("23000", () -> execute(connection, "CALL commit_between(" + id + ", " + id + ")"));
        });
        partial.put("several statements", (connection, id) -> {
            execute(connection, insertion(id) + "; COMMIT; " + insertion(nextId()));
        });
        partial.put("a batch", (connection, id) -> {
            try (Statement batch = connection.createStatement()) {
                batch.addBatch(call("commit_between", id));
                batch.addBatch(insertion(nextId()));
                batch.executeBatch();
            }
        });
        partial.put("the driver's connection", (connection, id) -> {
            Class<? extends Connection> type =
                    driver.equals("mysql") ? JdbcConnection.class : org.mariadb.jdbc.Connection.class;
            execute(connection.unwrap(type), call("commit_between", id));
        });
        Map<String, Work> atomic = Map.of(
                "a write between reads",
                (connection, id) -> {
                    query(connection, "SELECT 1");
                    connection.prepareStatement("SELECT COUNT(*) FROM writes").executeQuery();
                    connection.prepareStatement(insertion(id)).executeUpdate();
                    connection.rollback(connection.setSavepoint());
                    query(connection, "SELECT COUNT(*) FROM writes");
                },
                "a write after a rollback",
                (connection, id) -> {
                    assertFails("42S02", () -> execute(connection, "DELETE FROM no_such_table"));
                    connection.rollback();
                    execute(connection, insertion(id));
                });
        Map<String, Work> all = new LinkedHashMap<>(partial);
        all.putAll(atomic);
        try (FakeMaster master = fakeMaster(primary.address(), true);
                HaDataSource source = wrap(
                        TestPool.NONE,
                        url(driver, master) + "&allowMultiQueries=true" + BankApplication.COMMIT_TABLE_OPTION)) {
            SoftAssertions answers = new SoftAssertions();
            for (Map.Entry<String, Work> work : all.entrySet()) {
                try (Connection connection = source.getConnection()) {
                    long id = nextId();
                    connection.setAutoCommit(false);
                    work.getValue().write(connection, id);
                    failOver(master);
                    boolean undone = atomic.containsKey(work.getKey());
                    answers.assertThat(isStored(id)).as(work.getKey()).isEqualTo(!undone);
                    for (ThrowingCallable commit :
                            List.<ThrowingCallable>of(() -> connection.setAutoCommit(true), connection::commit)) {
                        answers.assertThat(((SQLException) catchThrowable(commit)).getSQLState())
                                .as(work.getKey())
                                .startsWith(undone ? "40001" : "08");
                    }
                }
            }
            answers.assertAll();
        }
    }

    @Test
    void borrowedConnectionDoesNotReconnectAfterACrash() throws Exception {
        try (HaDataSource source = wrap(TestPool.NONE, url("mysql") + "&autoReconnect=true");
                Connection connection = source.getConnection()) {
            String session = query(connection, "SELECT CONNECTION_ID()");
            assertFails("42S02", () -> execute(connection, "DELETE FROM no_such_table"));
            primary.executeAsRoot("KILL " + session);
            assertFails("08", () -> query(connection, "SELECT LAST_INSERT_ID()"));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void returningALostConnectionAfterItsCommitDoesNotFail(String driver) throws Exception {
        try (HaDataSource source = wrap(TestPool.HIKARI, url(driver))) {
            Connection connection = source.getConnection();
            connection.setAutoCommit(false);
            String session = query(connection, "SELECT CONNECTION_ID()");
            insert(connection);
            connection.commit();
            primary.executeAsRoot("KILL " + session);
            assertThatCode(connection::close).doesNotThrowAnyException();
        }
    }

    @Test
    void implicitCommitIsSeenInASessionThatWasReset() throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true)) {
            MysqlConnectionPoolDataSource driver = new MysqlConnectionPoolDataSource();
            driver.setUrl(url("mysql", master) + BankApplication.COMMIT_TABLE_OPTION);
            PooledConnection pooled =
                    driver.getPooledConnection(TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password());
            HaDataSource source = new HaDataSource(new DelegatingDataSource(driver) {
                @Override
                public Connection getConnection() throws SQLException {
                    return pooled.getConnection();
                }
            });
            source.getConnection().close();
            try (Connection connection = source.getConnection()) {
                connection.setAutoCommit(false);
                execute(connection, call("commit_between", nextId()));
                failOver(master);
                assertFails("08007", connection::commit);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void cleanupAfterACommitIsNoReasonToRepeat(String driver) throws Exception {
        try (FakeMaster master = fakeMaster(primary.address(), true);
                HaDataSource source = wrap(TestPool.NONE, url(driver, master) + BankApplication.COMMIT_TABLE_OPTION);
                Connection connection = source.getConnection()) {
            connection.setAutoCommit(false);
            insert(connection);
            connection.commit();
            query(connection, "SELECT COUNT(*) FROM writes");
            failOver(master);
            assertFails("08003", () -> connection.setAutoCommit(true));
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void transactionThatOnlyReadsWritesNothing(String driver) throws Exception {
        try (HaDataSource source = wrap(TestPool.HIKARI, url(driver) + BankApplication.COMMIT_TABLE_OPTION);
                Connection connection = source.getConnection()) {
            String rows = "SELECT COUNT(*) FROM app.ha_commits";
            String before = primary.queryAsRoot(rows);
            connection.setAutoCommit(false);
            execute(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
            execute(connection, "SELECT COUNT(*) FROM writes");
            execute(connection, "CALL nothing()");
            connection.commit();
            assertThat(primary.queryAsRoot(rows)).isEqualTo(before);
        }
    }

    @Test
    void commitTableMustBeUsable() throws Exception {
        primary.executeAsRoot(
                "SET sql_log_bin=1",
                "CREATE TABLE app.dropped LIKE app.ha_commits",
                "CREATE TABLE app.flat LIKE app.ha_commits",
                "ALTER TABLE app.flat ENGINE=MyISAM");
        try (HaDataSource flat = wrap(TestPool.NONE, url("mysql") + "&haCommitTable=app.flat")) {
            assertThatThrownBy(flat::getConnection).hasMessageEndingWith("its engine must be InnoDB, got 'MyISAM'.");
        }
        try (HaDataSource source = wrap(TestPool.NONE, url("mysql") + "&haCommitTable=app.dropped");
                Connection connection = source.getConnection()) {
            primary.executeAsRoot("SET sql_log_bin=1", "DROP TABLE app.dropped, app.flat");
            connection.setAutoCommit(false);
            long id = insert(connection);
            assertFails("42S02", connection::commit);
            assertThat(isStored(id)).isFalse();
            assertThatThrownBy(source::getConnection)
                    .hasMessageStartingWith("Cannot use haCommitTable `app`.`dropped`");
        }
    }

    @Test
    void commitTableStaysBounded() throws Exception {
        primary.executeAsRoot(
                "SET sql_log_bin=1", "INSERT INTO app.ha_commits VALUES (x'01', 1, 0, NOW() - INTERVAL 2 DAY)");
        try (HaDataSource source = wrap(TestPool.NONE, url("mysql") + BankApplication.COMMIT_TABLE_OPTION);
                Connection connection = source.getConnection()) {
            assertThatThrownBy(connection::rollback).hasMessageContaining("autocommit");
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
    }

    @ParameterizedTest
    @ValueSource(strings = {"mysql", "mariadb"})
    void driverVerifiesTheHostOfTheUrl(String driver) throws Exception {
        String url = url(driver) + "&haGroup=" + TestCluster.GROUP + "&haWaitMillis=600000"
                + (driver.equals("mysql")
                        ? "&sslMode=VERIFY_IDENTITY&trustCertificateKeyStorePassword=changeit&trustCertificateKeyStoreUrl="
                                + trustStore().toUri()
                        : "&sslMode=verify-full&serverSslCert=" + certificate.ca());
        try (HaDataSource source = wrap(TestPool.HIKARI, url);
                Connection connection = source.getConnection()) {
            assertThat(isStored(insert(connection))).isTrue();
        }
        assertThat(inBackground(() -> connect(url.replace(NAME, "other.ha.invalid"))))
                .failsWithin(TIMEOUT)
                .withThrowableThat()
                .withStackTraceContaining("other.ha.invalid");
    }

    @Test
    void springBootsPoolCanBeWrapped() throws Exception {
        try (ConfigurableApplicationContext context = SpringApplication.run(
                DataSourceAutoConfiguration.class,
                "--spring.main.web-application-type=none",
                "--spring.datasource.url=" + url(engine.label()),
                "--spring.datasource.username=" + TestAccount.APPLICATION.user(),
                "--spring.datasource.password=" + TestAccount.APPLICATION.password())) {
            DataSource pool = new HaDataSource(context.getBean(HikariDataSource.class));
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

    private static String plaintextCommitUrl(String driver, FakeMaster master) {
        return url(driver, master)
                + BankApplication.COMMIT_TABLE_OPTION
                + (driver.equals("mysql") ? "&sslMode=DISABLED" : "");
    }

    private static HaDataSource wrap(TestPool pool, String url) throws SQLException {
        return new HaDataSource(pool.withOneConnection(url + CREDENTIALS).source());
    }

    private HostPort replica() {
        return cluster.servers().addresses().stream()
                .filter(address -> !address.equals(primary.address()))
                .findFirst()
                .orElseThrow();
    }

    /** Begins a failover, and waits until the client has closed its connections. */
    private void seal(FakeMaster master, long epoch) throws SQLException {
        try (Connection witness = connect(url("mariadb", master))) {
            master.announce(epoch, "sealing", primary.address(), true);
            Polling.await("the connections are closed", TIMEOUT).until(() -> !witness.isValid(1));
        }
    }

    /** A failover that ends on the same server. */
    private void failOver(FakeMaster master) throws SQLException {
        long epoch = nextId() + 10;
        seal(master, epoch);
        master.announce(epoch, "steady", primary.address(), true);
        connect(url("mariadb", master)).close();
    }

    /** Returns when a long statement is running or over. Its result is the SQLSTATE of its error, or empty. */
    private FutureTask<String> sleepOn(Statement statement) {
        String sql = "SELECT SLEEP(600), " + nextId();
        FutureTask<String> sleep = inBackground(() -> {
            try {
                statement.execute(sql);
                return "";
            } catch (SQLException e) {
                return String.valueOf(e.getSQLState());
            }
        });
        String count = "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO = '" + sql + "'";
        Polling.await("the statement runs", TIMEOUT)
                .until(() -> sleep.isDone() || primary.queryAsRoot(count).equals("1"));
        return sleep;
    }

    /** The limit is shorter than the default timeouts of the drivers and pools. */
    private static void assertGivesUp(Callable<Connection> connect) {
        assertThat(inBackground(connect))
                .failsWithin(Duration.ofSeconds(20))
                .withThrowableThat()
                .withMessageContaining("has had no usable primary");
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

    private synchronized long nextId() {
        return ++nextId;
    }

    private long insert(Connection connection) throws SQLException {
        long id = nextId();
        execute(connection, insertion(id));
        return id;
    }

    private static String insertion(long id) {
        return "INSERT INTO writes (id) VALUES (" + id + ")";
    }

    /** The call of a procedure that commits a row with this key, and leaves another uncommitted. */
    private String call(String procedure, long id) {
        return "CALL " + procedure + "(" + id + ", " + nextId() + ")";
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
                        e -> assertThat(e.getSQLState()).as("%s", e).startsWith(sqlState));
    }

    private static <T> FutureTask<T> inBackground(Callable<T> task) {
        FutureTask<T> future = new FutureTask<>(task);
        DaemonThreads.create("application", future).start();
        return future;
    }
}
