package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.Jdbc;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Adopts and releases running groups that have their vendors' default settings, while a client writes. */
abstract class SqlAdoptionContract {
    static final Duration TIMEOUT = Duration.ofSeconds(90);

    /** The lines of the testkit's configuration that prepare a server for the arbiter. */
    private static final Pattern PREPARED =
            Pattern.compile("(binlog_format|log_\\w+_updates|gtid_|enforce_gtid|sync_|innodb_flush|"
                    + "(super_)?read_only|offline_mode|skip_\\w+_start|rpl_semi|init_rpl|\\w+_net_timeout|event_sch|plugin_load|"
                    + "\\w+_parallel_|skip_ssl|max_relay_log_size|performance_schema_(error_size|instrument)).*");

    private static final Pattern POSITION = Pattern.compile("gtid_(.*_pos|binlog_state|executed|purged|owned)");
    private static final Pattern CHANNEL_OPTION = Pattern.compile(
            "(?i).*(_Host|_User|Retry|Retry_Count|_SSL_.*|Using_Gtid|Auto_Position|public_key|_Running|heartbeat_period)");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("sql-adoption");

    static TestCluster cluster;

    private final List<SqlServer> servers = new ArrayList<>();
    String group = "";
    private boolean mysql;

    /** A MariaDB server of the version to test. */
    abstract SqlServer newMariadb(ServerSpec spec);

    @BeforeAll
    static void startMaster() throws Exception {
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                Engine.REDIS, 2, RESOURCES.workDir(), false, 1, "wan", "bounded", "adoption: manual\n")));
        // Only the master is needed.
        cluster.servers()
                .group()
                .servers()
                .forEach(server -> cluster.agent(server.name()).kill9());
    }

    @AfterEach
    void stopGroup() throws IOException {
        for (SqlServer server : servers) {
            cluster.agent(server.name()).kill9();
            server.close();
        }
    }

    @Test
    void mariadbIsRestoredAfterFailover() throws Exception {
        startGroup(
                "maria",
                1,
                Engine.MARIADB,
                this::newMariadb,
                List.of("", "slave_parallel_threads=3\nsync_relay_log=1", "skip_log_bin"));
        primary()
                .executeAsRoot(
                        "SET GLOBAL event_scheduler=ON",
                        "SET GLOBAL rpl_semi_sync_master_timeout=300",
                        "SET GLOBAL rpl_semi_sync_master_enabled=ON");
        servers.get(1)
                .executeAsRoot(
                        "STOP SLAVE",
                        "SET GLOBAL rpl_semi_sync_slave_enabled=ON",
                        "CHANGE MASTER TO MASTER_USE_GTID=slave_pos",
                        "START SLAVE");
        servers.get(2).executeAsRoot("SET GLOBAL long_query_time=3");
        List<Map<String, String>> before = snapshots();
        try (StickyWriter writer = startAgentsAndWriter()) {
            transition("adopt", writer);
            SqlServer crashed = awaitSteady();
            assertThat(servers)
                    .extracting(server ->
                            server.queryAsRoot("SELECT CONCAT(@@slave_parallel_threads, ' ', @@sync_relay_log)"))
                    .as("only an applier that the operator has not tuned is changed")
                    .containsExactly("16 10000", "3 1", "16 10000");
            failOver(writer);
            transition("release", writer);
            // Its open sessions have the ID that replaced the configured one, so the release must keep that.
            String configuredId = before.get(servers.indexOf(crashed))
                    .put("server_id", crashed.queryAsRoot("SELECT @@global.server_id"));
            assertRestored(before);
            assertNothingLost(writer, primary());
            assertThat(crashed.queryAsRoot("SELECT @@global.server_id")).isNotEqualTo(configuredId);
            crashed.restart();
            crashed.awaitReady(TIMEOUT);
            assertThat(crashed.queryAsRoot("SELECT @@global.server_id")).isEqualTo(configuredId);
        }
    }

    SqlServer server(int index) {
        return servers.get(index);
    }

    SqlServer primary() {
        return servers.get(0);
    }

    /** Starts three servers that replicate by file and position, with their own account. */
    void startGroup(
            String name, int number, Engine engine, Function<ServerSpec, SqlServer> factory, List<String> settings)
            throws Exception {
        group = name;
        mysql = engine == Engine.MYSQL;
        for (int i = 1; i <= settings.size(); i++) {
            SqlServer server = factory.apply(ServerSpec.of(
                    name + "-" + i, new HostPort("127.0." + (100 + number) + "." + i, 13_306), i, RESOURCES.workDir()));
            servers.add(server);
            server.initialize();
            Path config = server.dataDir().resolveSibling("server.cnf");
            List<String> lines = new ArrayList<>(Files.readAllLines(config));
            lines.removeIf(PREPARED.asMatchPredicate());
            lines.replaceAll(line -> line.startsWith("log_bin=") ? "log_bin=orders-bin" : line);
            lines.add(settings.get(i - 1));
            lines.add("!include " + Files.writeString(arbiterConfig(server), "").toAbsolutePath());
            Files.write(config, lines);
            server.start();
            cluster.agents().configure(name, i, server, engine);
            Path agentConfig = cluster.agents().configFile(server.name());
            if (!mysql) {
                // By default, MariaDB 11.4 and newer encrypt replication and verify the source.
                Files.writeString(
                        agentConfig, Files.readString(agentConfig).replace("  replication-tls: disabled\n", ""));
            }
            Files.writeString(
                    agentConfig,
                    "  manage-events: true\n  configure-command: \"(echo '[mysqld]'; cat) > " + arbiterConfig(server)
                            + "\"\n",
                    StandardOpenOption.APPEND);
        }
        for (SqlServer server : servers) {
            server.awaitReady(TIMEOUT);
        }
        // The privileges that 'ha-agent join' grants, for the testkit's accounts.
        primary()
                .executeAsRoot(SqlAccounts.create(
                                mysql ? SqlDialect.MYSQL : SqlDialect.MARIADB,
                                primary().queryAsRoot("SELECT @@version"),
                                new Credentials(TestAccount.AGENT.user(), "unused"),
                                new Credentials(TestAccount.REPLICATION.user(), "unused"))
                        .stream()
                        .filter(sql -> sql.startsWith("GRANT") || sql.startsWith("CREATE DEFINER"))
                        .map(sql -> sql.replace("localhost", "%"))
                        .toArray(String[]::new));
        primary()
                .executeAsRoot(
                        "CREATE USER own IDENTIFIED BY 'own-secret'",
                        "GRANT REPLICATION SLAVE ON *.* TO own",
                        "CREATE TABLE app.ticks (id BIGINT AUTO_INCREMENT PRIMARY KEY)",
                        "CREATE EVENT app.dormant ON SCHEDULE EVERY 1 SECOND DISABLE DO DELETE FROM app.writes",
                        "CREATE EVENT app.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO app.ticks VALUES ()");
        for (SqlServer replica : servers.subList(1, servers.size())) {
            replica.executeAsRoot(
                    "CHANGE MASTER TO MASTER_HOST='" + primary().address().host() + "', MASTER_PORT="
                            + primary().address().port()
                            + ", MASTER_USER='own', MASTER_PASSWORD='own-secret', MASTER_LOG_FILE='orders-bin.000001', MASTER_LOG_POS=4, "
                            + (mysql ? "MASTER_SSL=1" : "MASTER_USE_GTID=no"),
                    "START REPLICA");
            Polling.await(replica + " has the events", TIMEOUT)
                    .until(() -> replica.queryAsRoot("SELECT COUNT(*) FROM information_schema.EVENTS")
                            .equals("2"));
        }
    }

    private static Path arbiterConfig(SqlServer server) {
        return server.dataDir().resolveSibling("arbiter.cnf");
    }

    void startAgents() throws IOException {
        for (SqlServer server : servers) {
            cluster.agent(server.name()).start();
        }
        cluster.api()
                .await(
                        group,
                        "is observed",
                        TIMEOUT,
                        view -> view.members().size() == 3
                                && view.primary().equals(primary().name()));
    }

    StickyWriter startAgentsAndWriter() throws IOException {
        startAgents();
        StickyWriter writer = new StickyWriter();
        writer.awaitWrite();
        return writer;
    }

    void transition(String command, StickyWriter writer, String... options) throws Exception {
        writer.maxGapMillis.set(0);
        CommandOutput output = HactlRunner.capture(
                cluster,
                Stream.concat(Stream.of(command, group, "--yes"), Stream.of(options))
                        .toArray(String[]::new));
        assertThat(output.exitCode()).as(output.toString()).isZero();
        writer.awaitWrite();
        System.out.println("longest write gap of " + command + ": " + writer.maxGapMillis + " ms");
    }

    SqlServer awaitSteady() {
        String name = cluster.api()
                .await(group, "has three healthy members", TIMEOUT, view -> ArbiterApi.isRecovered(view, 3))
                .primary();
        return servers.stream()
                .filter(server -> server.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    void failOver(StickyWriter writer) throws Exception {
        SqlServer failed = awaitSteady();
        awaitTick(failed);
        Polling.await("the checks pass", TIMEOUT)
                .untilAsserted(() -> assertThat(
                                HactlRunner.capture(cluster, "check", group).out())
                        .containsPattern(group + " +(ok|warning)")
                        // The test has a single master, which cannot survive its site.
                        .doesNotContainPattern("warning (?!SITE_LOSS_NOT_SURVIVED)[A-Z_]{4}"));
        String longQueryTime = failed.queryAsRoot("SELECT @@global.long_query_time");
        // Without a commit in flight, so that the server can rejoin without a rebuild.
        try (Connection root = failed.connectAsRoot();
                Statement statement = root.createStatement()) {
            statement.execute("LOCK TABLES app.writes READ, app.ticks READ");
            failed.kill9();
        }
        cluster.api()
                .await(
                        group,
                        "has failed over",
                        TIMEOUT,
                        view -> !view.primary().equals(failed.name()));
        failed.restart();
        SqlServer successor = awaitSteady();
        // A crash loses the operator's SET GLOBAL. Only the planned restarts must carry it over.
        failed.executeAsRoot("SET GLOBAL long_query_time=" + longQueryTime);
        writer.awaitWrite();
        awaitTick(successor);
    }

    private static void awaitTick(SqlServer server) throws SQLException {
        String query = "SELECT COUNT(*) FROM app.ticks";
        String before = server.queryAsRoot(query);
        Polling.await("the event runs on " + server, TIMEOUT)
                .until(() -> !server.queryAsRoot(query).equals(before));
    }

    void assertRestored(List<Map<String, String>> before) throws Exception {
        List<Map<String, String>> after = snapshots();
        for (int i = 0; i < servers.size(); i++) {
            Map<String, String> changed = new TreeMap<>(after.get(i));
            changed.entrySet().removeAll(before.get(i).entrySet());
            assertThat(changed).as("changes of " + servers.get(i)).isEmpty();
            assertThat(after.get(i)).hasSameSizeAs(before.get(i));
            Path data = servers.get(i).dataDir();
            Polling.await("the agent's files are gone", TIMEOUT)
                    .untilAsserted(() -> assertThat(data).isDirectoryNotContaining("glob:**/.ha-arbiter*"));
        }
        awaitTick(primary());
    }

    void assertNothingLost(StickyWriter writer, SqlServer primary) {
        assertThat(servers.get(writer.target)).isSameAs(primary);
        writer.close();
        for (SqlServer server : servers) {
            Polling.await(server + " has every write", TIMEOUT)
                    .until(() -> server.queryAsRoot("SELECT COUNT(*) FROM app.writes WHERE id IN ("
                                    + String.join(",", writer.acknowledged) + ")")
                            .equals(String.valueOf(writer.acknowledged.size())));
        }
    }

    List<Map<String, String>> snapshots() {
        return servers.stream()
                .map(server -> Polling.await(server + " is not connecting", TIMEOUT)
                        .until(
                                () -> snapshot(server),
                                values -> !values.containsValue("Connecting") && !values.containsValue("Preparing")))
                .toList();
    }

    /** The server's variables, plugins, channel options and installed configuration. */
    Map<String, String> snapshot(SqlServer server) throws SQLException, IOException {
        Map<String, String> values = new TreeMap<>();
        values.put(
                "arbiter.cnf",
                Files.readString(arbiterConfig(server)).replace("[mysqld]", "").strip());
        List<String> queries = new ArrayList<>(List.of("SHOW GLOBAL VARIABLES", "SHOW PLUGINS"));
        if (mysql) {
            queries.add(
                    "SELECT CONCAT('persisted ', VARIABLE_NAME), VARIABLE_VALUE FROM performance_schema.persisted_variables");
        }
        try (Connection root = server.connectAsRoot();
                Statement statement = root.createStatement()) {
            for (String query : queries) {
                try (ResultSet rows = statement.executeQuery(query)) {
                    while (rows.next()) {
                        values.put(rows.getString(1), rows.getString(2));
                    }
                }
            }
            try (ResultSet status = statement.executeQuery(mysql ? "SHOW REPLICA STATUS" : "SHOW ALL SLAVES STATUS")) {
                int columns = status.next() ? status.getMetaData().getColumnCount() : 0;
                for (int i = 1; i <= columns; i++) {
                    if (CHANNEL_OPTION
                            .matcher(status.getMetaData().getColumnLabel(i))
                            .matches()) {
                        values.put(status.getMetaData().getColumnLabel(i), status.getString(i));
                    }
                }
            }
        }
        values.keySet().removeIf(POSITION.asMatchPredicate());
        return values;
    }

    /**
     * Tries the next member only after an error. The testkit's workload would also write to the replicas while they are
     * writable.
     */
    final class StickyWriter implements AutoCloseable {
        final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
        final AtomicLong maxGapMillis = new AtomicLong();
        volatile int target;

        private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor();
        private long nextId = 1;
        private long lastNanos = System.nanoTime();
        private final Future<?> task = executor.scheduleWithFixedDelay(this::write, 0, 50, TimeUnit.MILLISECONDS);

        private void write() {
            String id = String.valueOf(nextId++);
            try (Connection connection = Jdbc.connect(servers.get(target).url(TestAccount.APPLICATION));
                    Statement statement = connection.createStatement()) {
                statement.execute("INSERT INTO app.writes VALUES (" + id + ")");
                long now = System.nanoTime();
                maxGapMillis.accumulateAndGet((now - lastNanos) / 1_000_000, Math::max);
                lastNanos = now;
                acknowledged.add(id);
            } catch (SQLException e) {
                target = (target + 1) % servers.size();
            }
        }

        void awaitWrite() {
            int before = acknowledged.size();
            Polling.await("a write is acknowledged", TIMEOUT).until(() -> acknowledged.size() > before);
        }

        @Override
        public void close() {
            task.cancel(false);
            executor.shutdown();
            Polling.await("the writer has stopped", TIMEOUT).until(executor::isTerminated);
        }
    }
}
