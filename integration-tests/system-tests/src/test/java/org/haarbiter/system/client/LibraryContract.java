package org.haarbiter.system.client;

import static org.assertj.core.api.Assertions.assertThat;

import com.alibaba.druid.pool.DruidDataSource;
import com.mysql.cj.jdbc.MysqlXADataSource;
import com.mysql.cj.jdbc.MysqlXid;
import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.sql.DataSource;
import javax.sql.XAConnection;
import javax.sql.XADataSource;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;
import liquibase.Liquibase;
import liquibase.database.jvm.JdbcConnection;
import liquibase.resource.DirectoryResourceAccessor;
import org.apache.ibatis.annotations.Insert;
import org.apache.ibatis.mapping.Environment;
import org.apache.ibatis.session.Configuration;
import org.apache.ibatis.session.SqlSession;
import org.apache.ibatis.session.SqlSessionFactory;
import org.apache.ibatis.session.SqlSessionFactoryBuilder;
import org.apache.ibatis.transaction.jdbc.JdbcTransactionFactory;
import org.flywaydb.core.Flyway;
import org.haarbiter.client.HaDataSource;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.BankApplication;
import org.hibernate.SessionFactory;
import org.hibernate.cfg.JdbcSettings;
import org.jooq.SQLDialect;
import org.jooq.impl.DSL;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.mariadb.jdbc.MariaDbDataSource;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The libraries that {@code connect-application.md} lists, and Java 11, on a real group with its own driver. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // JUnit sets the fields up.
abstract class LibraryContract {
    /** A field, because a logger that is collected loses its level. */
    private static final Logger HIBERNATE_POOL_LOG = Logger.getLogger("org.hibernate.orm.connections.pooling");

    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Path TESTS = Checkout.root().resolve("integration-tests/system-tests/src/test");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("libraries");

    /** Stores an ID in {@code app.writes} through a library. */
    private interface Writer {
        void write(long id) throws Exception;
    }

    @Entity
    @Table(name = "writes")
    static class Write {
        @Id
        long id;
    }

    interface WriteMapper {
        @Insert("INSERT INTO writes (id) VALUES (#{id})")
        void insert(long id);
    }

    private final Engine engine;
    private TestCluster cluster;
    private SqlServer primary;
    private String url;
    private long nextId;

    LibraryContract(Engine engine) {
        this.engine = engine;
    }

    @BeforeAll
    void start() throws Exception {
        cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(engine, RESOURCES.workDir().resolve("cluster"), false)
                        .withMembers(3)
                        .withOneMaster()
                        .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)));
        cluster.recover(TIMEOUT);
        primary = cluster.awaitSteady(TIMEOUT);
        BankApplication.createTables(primary, 0);
        url = url(engine.label());
    }

    private String url(String driver) {
        return BankApplication.clientUrl(
                        driver, TestCluster.GROUP, cluster.masters().sentinelAddresses())
                + "&user=" + TestAccount.APPLICATION.user() + "&password=" + TestAccount.APPLICATION.password();
    }

    /** Each library keeps its objects and its pool across the switchover, and must see no error. */
    @TestFactory
    Stream<DynamicTest> librariesWriteBeforeAndAfterASwitchover() throws Exception {
        Map<String, Writer> writers = new LinkedHashMap<>();
        writers.put("Flyway", this::migrateWithFlyway);
        writers.put("Liquibase", liquibase());
        writers.put("XADataSource", xa());
        for (TestPool pool : List.of(TestPool.HIKARI, TestPool.TOMCAT, TestPool.DBCP2)) {
            writers.put(pool.name(), transactional(wrapped(pool)));
        }
        DruidDataSource druid = RESOURCES.add(druid(url + BankApplication.COMMIT_TABLE_OPTION));
        druid.setFilters("stat,wall");
        writers.put("Druid", transactional(new HaDataSource(druid)));
        writers.put("jOOQ", jooq());
        writers.put("Hibernate", hibernate());
        writers.put("MyBatis", mybatis());
        ConfigurableApplicationContext boot = RESOURCES.add(startGuideApplication());
        for (String bean : List.of("dataSource", "second")) {
            writers.put("Spring Boot's " + bean, transactional(boot.getBean(bean, HaDataSource.class)));
        }
        return Stream.of(
                        writeWithEach(writers, "before"),
                        Stream.of(DynamicTest.dynamicTest("switchover", this::switchOver)),
                        writeWithEach(writers, "after"))
                .flatMap(tests -> tests);
    }

    private Stream<DynamicTest> writeWithEach(Map<String, Writer> writers, String when) {
        return writers.entrySet().stream()
                .map(writer -> DynamicTest.dynamicTest(writer.getKey() + " " + when, () -> {
                    writer.getValue().write(++nextId);
                    assertStored(nextId);
                }));
    }

    @Test
    void druidValidatesAnIdleConnection() throws Exception {
        // Without a validationQuery, Druid validates only connections of a driver that it recognizes as Connector/J.
        try (DruidDataSource pool = druid(url("mysql") + "&sessionVariables=wait_timeout=1")) {
            pool.setTimeBetweenEvictionRunsMillis(500);
            JdbcTemplate sql = new JdbcTemplate(new HaDataSource(pool));
            Long session = sql.queryForObject("SELECT CONNECTION_ID()", Long.class);
            Polling.await("the server closes the idle connection", TIMEOUT)
                    .until(() -> primary.queryAsRoot(
                                    "SELECT 1 FROM information_schema.PROCESSLIST WHERE id = " + session)
                            .isEmpty());
            assertThat(sql.queryForObject("SELECT CONNECTION_ID()", Long.class)).isNotEqualTo(session);
        }
    }

    @Test
    void runsOnJava11WithOnlyADriver() throws Exception {
        Optional<Path> java = ServerBinaries.java11();
        Assumptions.assumeTrue(java.isPresent(), "needs micromamba, to install Java 11");
        Path log = RESOURCES.workDir().resolve("java-11.log");
        List<String> command = List.of(
                java.orElseThrow().toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                location(HaDataSource.class)
                        + File.pathSeparator
                        + location(DriverManager.getDriver(url).getClass()),
                TESTS.resolve("clients/Java11Application.java").toString(),
                xaDataSource().getClass().getName(),
                url + BankApplication.COMMIT_TABLE_OPTION);
        try (ChildProcess application = new ChildProcess("java-11", Host.local(), command, log)) {
            application.start();
            awaitWriteOnPrimary(log);
            switchOver();
            awaitWriteOnPrimary(log);
        }
        assertThat(log).content().doesNotContain("Exception");
    }

    private void awaitWriteOnPrimary(Path log) {
        Polling.await("a commit on " + primary.name(), TIMEOUT)
                .untilAsserted(() -> assertThat(log)
                        .content()
                        .contains("Java 11 has committed on "
                                + primary.address().host() + ", server " + primary.serverId()));
    }

    private static Path location(Class<?> type) throws Exception {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    private ConfigurableApplicationContext startGuideApplication() throws IOException {
        String guide = Files.readString(Checkout.root().resolve("docs/how-to/connect-application.md"));
        Matcher bean = Pattern.compile("(?s)```java\n(@Bean.*?)```").matcher(guide);
        assertThat(bean.find()).as("the guide has a bean").isTrue();
        assertThat(Files.readString(TESTS.resolve("java/org/haarbiter/system/client/GuideApplication.java")))
                .containsIgnoringWhitespaces(bean.group(1));
        return SpringApplication.run(
                GuideApplication.class,
                "--spring.main.web-application-type=none",
                "--spring.datasource.url=" + url,
                "--spring.flyway.baseline-on-migrate=true",
                "--spring.flyway.table=boot_history",
                "--second.url=" + url);
    }

    /** With the URL alone, as Flyway's command line and build plugins use it. */
    private void migrateWithFlyway(long id) throws IOException {
        Path scripts = Files.createDirectories(RESOURCES.workDir().resolve("flyway"));
        Files.writeString(scripts.resolve("V" + id + "__write.sql"), insert(id));
        Flyway.configure()
                .dataSource(url, null, null)
                .locations("filesystem:" + scripts)
                .baselineOnMigrate(true)
                .baselineVersion("0")
                .load()
                .migrate();
    }

    private Writer liquibase() throws SQLException {
        DataSource source = wrapped(TestPool.HIKARI);
        return id -> {
            String file = "change-" + id + ".sql";
            Files.writeString(
                    RESOURCES.workDir().resolve(file),
                    "--liquibase formatted sql\n--changeset test:" + id + "\n" + insert(id));
            try (Liquibase liquibase = new Liquibase(
                    file,
                    new DirectoryResourceAccessor(RESOURCES.workDir()),
                    new JdbcConnection(source.getConnection()))) {
                assertThat(liquibase.getDatabase().getShortName()).isEqualTo(engine.label());
                liquibase.update("");
            }
        };
    }

    private XADataSource xaDataSource() throws SQLException {
        if (engine == Engine.MARIADB) {
            return new MariaDbDataSource(url);
        }
        MysqlXADataSource source = new MysqlXADataSource();
        source.setUrl(url);
        return source;
    }

    private Writer xa() throws SQLException {
        XADataSource source = xaDataSource();
        return id -> {
            XAConnection connection = source.getXAConnection();
            try {
                Xid xid = new MysqlXid(Long.toString(id).getBytes(StandardCharsets.UTF_8), new byte[] {1}, 1);
                XAResource resource = connection.getXAResource();
                Connection session = connection.getConnection();
                resource.start(xid, XAResource.TMNOFLAGS);
                JdbcStep.execute(session, insert(id));
                resource.end(xid, XAResource.TMSUCCESS);
                resource.prepare(xid);
                resource.commit(xid, false);
            } finally {
                connection.close();
            }
        };
    }

    private Writer jooq() {
        HikariDataSource pool = RESOURCES.add(new HikariDataSource());
        pool.setJdbcUrl(url + "&allowMultiQueries=true");
        pool.setMaximumPoolSize(1);
        var sql = DSL.using(new HaDataSource(pool), SQLDialect.valueOf(engine.name()));
        return id -> {
            sql.transaction(transaction -> transaction.dsl().execute(insert(id)));
            // This saves and restores a setting through a user variable.
            assertThat(sql.select(DSL.groupConcat(DSL.field("id")))
                            .from("writes")
                            .where(DSL.field("id").eq(id))
                            .fetchSingle()
                            .value1())
                    .isEqualTo(Long.toString(id));
        };
    }

    private Writer hibernate() throws SQLException {
        var configuration = new org.hibernate.cfg.Configuration().addAnnotatedClass(Write.class);
        configuration.getProperties().put(JdbcSettings.JAKARTA_NON_JTA_DATASOURCE, wrapped(TestPool.HIKARI));
        // Hibernate would log the URL, which has the password.
        HIBERNATE_POOL_LOG.setLevel(Level.WARNING);
        SessionFactory sessions = RESOURCES.add(configuration.buildSessionFactory());
        return id -> sessions.inTransaction(session -> {
            Write write = new Write();
            write.id = id;
            session.persist(write);
        });
    }

    private Writer mybatis() throws SQLException {
        Configuration configuration =
                new Configuration(new Environment("test", new JdbcTransactionFactory(), wrapped(TestPool.HIKARI)));
        configuration.addMapper(WriteMapper.class);
        SqlSessionFactory sessions = new SqlSessionFactoryBuilder().build(configuration);
        return id -> {
            try (SqlSession session = sessions.openSession()) {
                session.getMapper(WriteMapper.class).insert(id);
                session.commit();
            }
        };
    }

    private DataSource wrapped(TestPool pool) throws SQLException {
        return new HaDataSource(RESOURCES
                .add(pool.withOneConnection(url + BankApplication.COMMIT_TABLE_OPTION))
                .source());
    }

    private static DruidDataSource druid(String url) {
        DruidDataSource pool = new DruidDataSource();
        pool.setUrl(url);
        pool.setMaxWait(TIMEOUT.toMillis());
        return pool;
    }

    private static Writer transactional(DataSource source) {
        return id -> new TransactionTemplate(new DataSourceTransactionManager(source))
                .executeWithoutResult(status -> new JdbcTemplate(source).update(insert(id)));
    }

    private static String insert(long id) {
        return "INSERT INTO writes (id) VALUES (" + id + ")";
    }

    private void assertStored(long id) throws SQLException {
        assertThat(primary.queryAsRoot("SELECT id FROM app.writes WHERE id = " + id))
                .isEqualTo(Long.toString(id));
    }

    private void switchOver() throws IOException {
        cluster.switchOver("", "test");
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has switched",
                        TIMEOUT,
                        group -> !group.primary().equals(primary.name()));
        cluster.recover(TIMEOUT);
        primary = cluster.awaitSteady(TIMEOUT);
    }
}
