package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.settings.ClientSecurity;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.stream.RocketMqTopic;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.SecretLeakScanner;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.ElasticsearchNode;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.RocketMq;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Following a tutorial of docs/without-join yields a writable group. Statements come from the page and settings from
 * conf/; the test fills in only names, paths and passwords.
 */
@Tag("adoption")
class GettingStartedIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /**
     * The maximum time from adoption to the first acknowledged write. A replica that waits for its reconnect interval
     * would take a minute.
     */
    private static final long FIRST_WRITE_MILLIS = 45_000;

    private static final int PORT = 21_890;
    private static final int MEMBERS = 3;
    private static final String GROUP = "shard-0001";
    private static final String REASON = "a new group";
    private static final HostPort ADMIN = new HostPort("127.0.64.9", 7301);

    /** Settings that let three servers run on this machine. */
    private static final String SMALL_MYSQL_CONFIG =
            "mysqlx=OFF\nsecure_file_priv=NULL\ninnodb_buffer_pool_size=32M\ninnodb_redo_log_capacity=64M\n";

    private static String tutorial(String engine) throws IOException {
        return Files.readString(Checkout.root().resolve("docs/without-join/first-" + engine + "-group.md"));
    }

    private static String conf(String name) throws IOException {
        return Files.readString(Checkout.root().resolve("conf").resolve(name));
    }

    @Test
    void mysqlTutorialWorks() throws Exception {
        Map<String, String> noOverrides = Map.of();
        runTutorial("mysql", conf("agent/ha-agent.yaml"), noOverrides, (workDir, specs) -> {
            List<SqlServer> servers = new ArrayList<>();
            for (ServerSpec spec : specs) {
                servers.add(startSqlServer(
                        new MysqlServer(spec), spec, conf("servers/mysql-fenced.cnf") + SMALL_MYSQL_CONFIG));
            }
            return setUpReplication(servers, section("On MySQL", "On MariaDB"));
        });
    }

    @Test
    void mariadbTutorialWorks() throws Exception {
        runTutorial("mariadb", conf("agent/ha-agent.yaml"), Map.of("engine", "mariadb"), (workDir, specs) -> {
            List<SqlServer> servers = new ArrayList<>();
            for (ServerSpec spec : specs) {
                servers.add(startSqlServer(
                        new MariadbServer(spec),
                        spec,
                        conf("servers/mariadb-fenced.cnf")
                                + "innodb_buffer_pool_size=32M\ninnodb_log_file_size=64M\n"));
            }
            return setUpReplication(servers, section("On MariaDB", "3. **Start the master.**"));
        });
    }

    @Test
    void redisTutorialWorks() throws Exception {
        runTutorial("redis", conf("agent/ha-agent-redis.yaml"), Map.of("group", GROUP), (workDir, specs) -> {
            StringBuilder settings = new StringBuilder();
            String page = tutorial("redis");
            for (String line : page.substring(0, page.indexOf("3. **Start the master.**"))
                    .lines()
                    .toList()) {
                if (line.startsWith(" ".repeat(7))) {
                    settings.append(Pattern.compile("user (\\w+) on >PASSWORD")
                            .matcher(line.strip())
                            .replaceFirst(user -> Matcher.quoteReplacement(
                                    "user " + user.group(1) + " on >" + passwordOf(user.group(1)))));
                    settings.append('\n');
                }
            }
            assertThat(settings).contains("replicaof 127.0.0.1 1", "user ha_agent", "user repl", "user app");
            List<DatabaseServer> servers = new ArrayList<>();
            for (ServerSpec spec : specs) {
                RedisServer server = new RedisServer(spec);
                Path file = Files.createDirectories(spec.workDir().resolve(spec.name()))
                        .resolve("server.cnf");
                Files.createDirectories(server.dataDir());
                Files.writeString(
                        file,
                        settings.toString()
                                        .replace("masterauth ...", "masterauth " + TestAccount.REPLICATION.password())
                                + "user root on >" + TestAccount.ROOT.password() + " ~* &* +@all\nbind "
                                + server.address().host() + "\nport " + PORT + "\nunixsocket " + server.socket()
                                + "\ndir " + server.dataDir() + "\nlogfile " + server.errorLog() + "\n");
                server.start();
                server.awaitReady(TIMEOUT);
                servers.add(server);
            }
            return servers;
        });
    }

    /** Two single-node clusters, connected by the stream and `member consume`. */
    @Test
    void elasticsearchTutorialWorks() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-start-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        String page = Files.readString(Checkout.root().resolve("docs/how-to/elasticsearch.md"));
        List<AutoCloseable> running = new ArrayList<>();
        try {
            List<String> lines = Pattern.compile("(?m)^ {7}((?:cluster|action)\\.[a-z_.]+: \\w+)$")
                    .matcher(page)
                    .results()
                    .map(line -> line.group(1))
                    .toList();
            assertThat(lines).hasSize(2);
            List<ElasticsearchCluster> clusters =
                    List.of(cluster(workDir, "north", 1, lines), cluster(workDir, "south", 2, lines));
            running.addAll(clusters);
            for (ElasticsearchCluster cluster : clusters) {
                cluster.start();
            }
            RocketMq brokers = new RocketMq(workDir.resolve("rocketmq"), Host.local());
            running.add(brokers);
            brokers.start();
            assertThat(page).contains("mqadmin updateTopic -n 10.0.1.21:9876 -c CLUSTER -t orders");
            brokers.createTopic("orders");
            for (ElasticsearchCluster cluster : clusters) {
                createIndex(cluster, page);
            }
            running.add(startConsumer(workDir, brokers, clusters));
            running.add(startDaemon("ha-master", workDir.resolve("m1"), masterSettings()));
            for (ElasticsearchCluster cluster : clusters) {
                String host = cluster.address().host();
                running.add(startDaemon(
                        "ha-agent",
                        workDir.resolve("agent-" + cluster.name()),
                        withValues(
                                conf("agent/ha-agent-elasticsearch.yaml"),
                                Map.of(
                                        "member",
                                        cluster.name(),
                                        "site",
                                        cluster.name(),
                                        "address",
                                        "\"" + cluster.address() + "\"",
                                        "agent-address",
                                        "\"" + host + ":7401\"",
                                        "metrics",
                                        "\"" + host + ":9101\"",
                                        "masters",
                                        "[\"127.0.64.9:7201\"]",
                                        "state-directory",
                                        "state"))));
            }
            assertThat(page).contains("hactl promote orders north --reason \"" + REASON + "\"");
            hactl("promote", "orders", "north", "--reason", REASON, "--no-wait");
            ArbiterApi api = new ArbiterApi(List.of(ADMIN), Host.local());
            awaitHealthy(api, "orders", clusters);
            try (RocketMqTopic topic = new RocketMqTopic(new MemberSettings.Stream(
                    MemberSettings.STREAM, List.of(brokers.nameServer()), "orders", ClientSecurity.NONE))) {
                writeOrder(topic, clusters.get(0), 1);
                awaitHealthy(api, "orders", clusters);
                hactl("switchover", "orders", "--to", "south", "--reason", "to try it");
                awaitHealthy(api, "orders", clusters);
                writeOrder(topic, clusters.get(1), 2);
            }
            for (ElasticsearchCluster cluster : clusters) {
                awaitOrders(cluster, 2);
            }
        } finally {
            for (int i = running.size() - 1; i >= 0; i--) {
                running.get(i).close();
            }
        }
        SecretLeakScanner.assertNoLeaks(workDir);
        WorkDirectories.delete(workDir);
    }

    private static ElasticsearchCluster cluster(Path workDir, String name, int number, List<String> lines) {
        return new ElasticsearchCluster(
                ServerSpec.of(name, new HostPort("127.0.64." + number, PORT), number, workDir)
                        .withSettings(lines),
                1);
    }

    private static void createIndex(ElasticsearchCluster cluster, String page) throws IOException {
        cluster.awaitReady(TIMEOUT);
        Matcher index = Pattern.compile("curl -X PUT 'http://[\\d.:]+([^']+)'[^']*'[^']*' -d '([^']+)'")
                .matcher(page);
        assertThat(index.find()).as("the page creates an index").isTrue();
        ElasticsearchNode.Response response = cluster.nodes().get(0).request("PUT", index.group(1), index.group(2));
        assertThat(response.isSuccess()).as("%s", response).isTrue();
    }

    /** The settings of docs/member-service/elasticsearch-consumer.md, without a password. */
    private static ChildProcess startConsumer(Path workDir, RocketMq brokers, List<ElasticsearchCluster> clusters)
            throws IOException {
        String page = Files.readString(Checkout.root().resolve("docs/member-service/elasticsearch-consumer.md"));
        int start = page.indexOf("    stream: {name-servers: ");
        String settings = page.substring(start, page.indexOf("\n\n", start))
                .replaceAll("(?m)^ {4}", "")
                .replace("10.0.1.21:9876", brokers.nameServer().toString())
                .replace("10.0.1.31:9200", clusters.get(0).address().toString())
                .replace("10.0.2.31:9200", clusters.get(1).address().toString())
                .replace(", credentials-file: es.yaml, ca-file: es-ca.pem", "");
        Path file = Files.writeString(workDir.resolve("consumer.yaml"), settings);
        ChildProcess process = new ChildProcess(
                "consumer",
                Host.local(),
                List.of(Checkout.launcher("member"), "--config", file.toString(), "consume"),
                workDir.resolve("consumer.log"));
        process.start();
        return process;
    }

    /** Writes to the topic and to the primary cluster, as the page requires of clients. */
    private static void writeOrder(RocketMqTopic topic, ElasticsearchCluster cluster, int number) throws Exception {
        String body = "{\"order\":" + number + "}";
        Polling.await("the topic accepts order " + number, TIMEOUT)
                .until(() -> trySend(topic, new MemberDocument("order-" + number, 1, body)));
        String path = "/orders/_doc/order-" + number + "?version=1&version_type=external_gte";
        ElasticsearchNode node = cluster.nodes().get(0);
        Polling.await(cluster + " indexes order " + number, TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(() -> node.request("PUT", path, body), ElasticsearchNode.Response::isSuccess);
    }

    private static boolean trySend(RocketMqTopic topic, MemberDocument order) {
        try {
            topic.put(List.of(order));
            return true;
        } catch (DerivedStoreException e) {
            System.out.println("retrying: " + e.getMessage());
            return false;
        }
    }

    private static void awaitOrders(ElasticsearchCluster cluster, int count) throws IOException {
        Polling.await(cluster + " has " + count + " orders", TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(
                        () -> cluster.nodes()
                                .get(0)
                                .request("GET", "/orders-000001/_count", "")
                                .body()
                                .path("count")
                                .asText(),
                        Integer.toString(count)::equals);
    }

    /** Restarts any server that its agent has killed, as a service manager would. */
    private static void awaitHealthy(ArbiterApi api, String group, List<? extends DatabaseServer> servers) {
        api.await(group, "is healthy", TIMEOUT, view -> {
            servers.stream().filter(server -> !server.isAlive()).forEach(GettingStartedIT::restart);
            return view.state().equals("ok")
                    && view.problems().stream().allMatch(problem -> problem.code() == ProblemCode.FAILOVER_COOLDOWN)
                    && view.members().size() == servers.size();
        });
    }

    private static void restart(DatabaseServer server) {
        try {
            server.restart();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The page's text between these two markers. */
    private static String section(String from, String to) throws IOException {
        String page = tutorial("mysql");
        int start = page.indexOf(from);
        return page.substring(start, page.indexOf(to, start));
    }

    private static String passwordOf(String user) {
        for (TestAccount account : TestAccount.values()) {
            if (account.user().equals(user)) {
                return account.password();
            }
        }
        throw new AssertionError("the page has an account '" + user + "' that the testkit does not define");
    }

    /**
     * The testkit initializes the data directory, and the server then starts with the configuration file that the page
     * names.
     */
    private static SqlServer startSqlServer(SqlServer server, ServerSpec spec, String conf)
            throws IOException, SQLException {
        server.start();
        server.awaitReady(TIMEOUT);
        server.executeAsRoot(
                "SET GLOBAL read_only=0",
                "SET sql_log_bin=0",
                "DROP USER '" + TestAccount.AGENT.user() + "'@'%'",
                "DROP USER '" + TestAccount.REPLICATION.user() + "'@'%'");
        server.terminate();
        server.awaitExit(TIMEOUT);
        Path directory = spec.workDir().resolve(spec.name());
        Files.writeString(
                directory.resolve("server.cnf"),
                // The server's own settings come first, so that the shipped file would override them.
                "[mysqld]\nloose_replica_parallel_workers=3\nloose_binlog_group_commit_sync_delay=7\nsecure_file_priv="
                        + server.dataDir().resolveSibling("files")
                        + "\nuser=root\nskip_name_resolve=ON\nlog_bin=binlog\nserver_id=" + spec.serverId()
                        + "\nbind_address=" + spec.address().host() + "\nport=" + PORT + "\ndatadir="
                        + server.dataDir() + "\nsocket=" + server.socket() + "\npid_file=" + directory.resolve("pid")
                        + "\nlog_error=" + server.errorLog() + "\n" + conf);
        Files.createDirectories(server.dataDir().resolveSibling("files"));
        server.start();
        server.awaitReady(TIMEOUT);
        assertThat(server.queryAsRoot("SELECT @@log_bin_basename")).endsWith("/binlog");
        if (server.queryAsRoot("SELECT @@version").contains("MariaDB")) {
            assertThat(server.queryAsRoot("SELECT @@secure_file_priv")).endsWith("/files/");
        } else {
            assertThat(server.queryAsRoot(
                            "SELECT CONCAT(@@replica_parallel_workers, ' ', @@binlog_group_commit_sync_delay)"))
                    .isEqualTo("3 7");
        }
        return server;
    }

    /** Runs the page's statements: creates the accounts on every server, and sets the source on all but the first. */
    private static List<SqlServer> setUpReplication(List<SqlServer> servers, String section) throws SQLException {
        List<String> statements = new ArrayList<>();
        Matcher matcher =
                Pattern.compile("(?m)^ {7}((?:SET|CREATE|GRANT|CHANGE) [^;]+);").matcher(section);
        while (matcher.find()) {
            String statement = matcher.group(1).replaceAll("\\s+", " ");
            Matcher user = Pattern.compile("'(\\w+)'(?:@'[^']*' IDENTIFIED BY|, \\w+_PASSWORD=) ?'\\.\\.\\.'")
                    .matcher(statement);
            statements.add(user.find() ? statement.replace("'...'", "'" + passwordOf(user.group(1)) + "'") : statement);
        }
        assertThat(statements).anyMatch(s -> s.startsWith("CHANGE")).anyMatch(s -> s.startsWith("GRANT"));
        for (SqlServer server : servers) {
            boolean first = server.equals(servers.get(0));
            server.executeAsRoot(statements.stream()
                    .filter(statement -> !first || !statement.startsWith("CHANGE"))
                    .map(statement -> statement
                            .replace(
                                    "'10.0.1.21'",
                                    "'" + servers.get(0).address().host() + "'")
                            .replace("3306", Integer.toString(PORT)))
                    .toArray(String[]::new));
        }
        return servers;
    }

    @FunctionalInterface
    private interface ServerFactory {
        List<? extends DatabaseServer> create(Path workDir, List<ServerSpec> specs) throws Exception;
    }

    private static void runTutorial(
            String engine, String agentSettings, Map<String, String> overrides, ServerFactory factory)
            throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-start-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        List<AutoCloseable> running = new ArrayList<>();
        try {
            List<ServerSpec> specs = IntStream.rangeClosed(1, MEMBERS)
                    .mapToObj(i -> ServerSpec.of(engine + "-" + i, new HostPort("127.0.64." + i, PORT), i, workDir))
                    .toList();
            List<? extends DatabaseServer> servers = factory.create(workDir, specs);
            running.addAll(servers);
            running.add(startDaemon("ha-master", workDir.resolve("m1"), masterSettings()));
            for (DatabaseServer server : servers) {
                Path directory = workDir.resolve("agent-" + server.name());
                TreeMap<String, String> values = new TreeMap<>(Map.of(
                        "member",
                        server.name(),
                        "address",
                        "\"" + server.address() + "\"",
                        "agent-address",
                        "\"" + server.address().host() + ":7401\"",
                        "metrics",
                        "\"" + server.address().host() + ":9101\"",
                        "masters",
                        "[\"127.0.64.9:7201\"]",
                        "state-directory",
                        "state",
                        "socket",
                        server.socket().toString(),
                        "data-directory",
                        server.dataDir().toString(),
                        "credentials-file",
                        "credentials.yaml",
                        "replication-credentials-file",
                        "replication.yaml"));
                values.putAll(overrides);
                writeCredentials(directory, "credentials.yaml", TestAccount.AGENT);
                writeCredentials(directory, "replication.yaml", TestAccount.REPLICATION);
                running.add(startDaemon("ha-agent", directory, withValues(agentSettings, values)));
            }
            ArbiterApi api = new ArbiterApi(List.of(ADMIN), Host.local());
            if (engine.equals("redis")) {
                promoteFirstPrimary(servers.get(0).name());
            }
            api.await(GROUP, "is adopted", TIMEOUT, group -> group.epoch() > 0);
            long adoptedAt = System.nanoTime();
            while (!servers.stream().anyMatch(GettingStartedIT::tryWrite)) {
                assertThat((System.nanoTime() - adoptedAt) / 1_000_000)
                        .as("ms from adoption to the first write; %s", api.group(GROUP))
                        .isLessThan(FIRST_WRITE_MILLIS);
                LockSupport.parkNanos(50_000_000);
            }
            awaitHealthy(api, GROUP, servers);
        } finally {
            for (int i = running.size() - 1; i >= 0; i--) {
                running.get(i).close();
            }
        }
        SecretLeakScanner.assertNoLeaks(workDir);
        WorkDirectories.delete(workDir);
    }

    /** Uses the page's command, because new Redis servers all start without a source. */
    private static void promoteFirstPrimary(String member) throws Exception {
        assertThat(tutorial("redis")).contains("hactl promote cache-0001 cache-0001-a --reason \"" + REASON + "\"");
        hactl("promote", GROUP, member, "--reason", REASON, "--no-wait");
    }

    /** Retries until the masters accept the command. */
    private static void hactl(String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(Checkout.launcher("hactl")));
        command.addAll(List.of(arguments));
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("HA_MASTERS", ADMIN.toString());
        Polling.await(command + " succeeds", TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(() -> CommandOutput.run(builder), result -> result.exitCode() == 0);
    }

    private static boolean tryWrite(DatabaseServer server) {
        if (server instanceof RedisServer redis) {
            try (Jedis application = redis.connect(TestAccount.APPLICATION)) {
                return application.set("first", "write").equals("OK");
            } catch (JedisException e) {
                return false;
            }
        }
        try (Connection application = DriverManager.getConnection(((SqlServer) server).url(TestAccount.APPLICATION));
                Statement statement = application.createStatement()) {
            // Use a new row each time, because an earlier attempt may have committed without an acknowledgement.
            return statement.executeUpdate("INSERT INTO app.writes VALUES (" + System.nanoTime() + ")") == 1;
        } catch (SQLException e) {
            return false;
        }
    }

    /** The master sample, adapted to a single master without a DNS zone. */
    private static String masterSettings() throws IOException {
        String sample = conf("master/ha-master.yaml");
        String masterLine = "  m1: {raft: \"127.0.64.9:7101\", agents: \"127.0.64.9:7201\", admin: \"" + ADMIN + "\"}";
        String trimmed = sample.replaceAll("(?m)^  m[23]: .*\\n", "")
                .replaceFirst("(?m)^  m1: .*$", Matcher.quoteReplacement(masterLine))
                .replaceFirst("(?ms)^dns:.*?\\n\\n", "\n");
        return withValues(
                trimmed, Map.of("data-directory", "raft", "audit-file", "audit.jsonl", "adoption", "automatic"));
    }

    /** Sets these keys in a sample, uncommenting them if necessary. */
    private static String withValues(String sample, Map<String, String> values) {
        String settings = sample;
        for (Map.Entry<String, String> entry : values.entrySet()) {
            Matcher line = Pattern.compile("(?m)^( *)(?:# )?" + entry.getKey() + ": .*$")
                    .matcher(settings);
            assertThat(line.find()).as("the sample has '%s'", entry.getKey()).isTrue();
            settings = line.replaceFirst(
                    Matcher.quoteReplacement(line.group(1) + entry.getKey() + ": " + entry.getValue()));
        }
        return settings;
    }

    private static void writeCredentials(Path directory, String name, TestAccount account) throws IOException {
        Path file = Files.createDirectories(directory).resolve(name);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, "user: " + account.user() + "\npassword: " + account.password() + "\n");
    }

    private static ChildProcess startDaemon(String program, Path directory, String settings) throws IOException {
        Path file = Files.createDirectories(directory).resolve(program + ".yaml");
        // As the tutorials say: the sample's sections for TLS are replaced.
        Files.writeString(
                file,
                withValues(settings.replaceAll("(?ms)^(tls|access):.*?\\n\\n", ""), Map.of("allow-plaintext", "true")));
        ChildProcess process = new ChildProcess(
                directory.getFileName().toString(),
                Host.local(),
                List.of(Checkout.launcher(program), "--config", file.toString()),
                directory.resolve("log"));
        process.start();
        return process;
    }
}
