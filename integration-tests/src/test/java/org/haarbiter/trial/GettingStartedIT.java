package org.haarbiter.trial;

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
import org.haarbiter.lab.Account;
import org.haarbiter.lab.DatabaseServer;
import org.haarbiter.lab.ElasticsearchCluster;
import org.haarbiter.lab.ElasticsearchNode;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.MariadbServer;
import org.haarbiter.lab.MysqlServer;
import org.haarbiter.lab.RedisServer;
import org.haarbiter.lab.RocketMq;
import org.haarbiter.lab.ServerPlan;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.stream.RocketStream;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ProblemCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Who follows docs/getting-started.md to the letter has a group that takes writes within seconds. Statements are those of the page, settings
 * those of conf/: only names, places and passwords are filled in.
 */
@Tag("servers")
class GettingStartedIT {
    private static final Duration LIMIT = Duration.ofSeconds(60);

    /** From the adoption to the first acknowledged write. A replica that waits for its next try costs a minute. */
    private static final long FIRST_WRITE_MILLIS = 45_000;

    private static final int PORT = 21_890;
    private static final int MEMBERS = 3;
    private static final String GROUP = "shard-0001";
    private static final String NEW_GROUP = "a new group";
    private static final Endpoint ADMIN = new Endpoint("127.0.64.9", 7301);

    /** What belongs to this machine, and to three servers on it. */
    private static final String SMALL_MYSQL =
            "mysqlx=OFF\nsecure_file_priv=NULL\ninnodb_buffer_pool_size=32M\ninnodb_redo_log_capacity=64M\n";

    private static String page() throws IOException {
        return Files.readString(Arena.home().resolve("docs/getting-started.md"));
    }

    private static String conf(String name) throws IOException {
        return Files.readString(Arena.home().resolve("conf").resolve(name));
    }

    @Test
    void mysqlAsThePageSaysIt() throws Exception {
        Map<String, String> none = Map.of();
        play("mysql", conf("ha-agent.yaml"), none, (work, plans) -> {
            List<SqlServer> servers = new ArrayList<>();
            for (ServerPlan plan : plans) {
                servers.add(sql(new MysqlServer(plan), plan, conf("mysql-fenced.cnf") + SMALL_MYSQL));
            }
            return replicated(servers, section("On MySQL", "On MariaDB"));
        });
    }

    @Test
    void mariadbAsThePageSaysIt() throws Exception {
        play("mariadb", conf("ha-agent.yaml"), Map.of("engine", "mariadb"), (work, plans) -> {
            List<SqlServer> servers = new ArrayList<>();
            for (ServerPlan plan : plans) {
                servers.add(sql(
                        new MariadbServer(plan),
                        plan,
                        conf("mariadb-fenced.cnf") + "innodb_buffer_pool_size=32M\ninnodb_log_file_size=64M\n"));
            }
            return replicated(servers, section("On MariaDB", "4. **DNS.**"));
        });
    }

    @Test
    void redisAsThePageSaysIt() throws Exception {
        play("redis", conf("ha-agent-redis.yaml"), Map.of("group", GROUP), (work, plans) -> {
            String page = page().substring(page().indexOf("\n## Redis"));
            StringBuilder settings = new StringBuilder();
            Matcher lines =
                    Pattern.compile("(?m)^ {7}((?!hactl)(?:#|[a-z-]+) .+)$").matcher(page);
            while (lines.find()) {
                settings.append(lines.group(1)).append('\n');
            }
            Matcher accounts = Pattern.compile("ACL SETUSER (\\w+) on >PASSWORD ([^`\\n]+(?:\\n +\\+[^`\\n]+)*)")
                    .matcher(page);
            while (accounts.find()) {
                settings.append("user ").append(accounts.group(1)).append(" on >");
                settings.append(passwordOf(accounts.group(1))).append(' ');
                settings.append(accounts.group(2).replaceAll("\\s+", " ")).append('\n');
            }
            assertThat(settings).contains("replicaof 127.0.0.1 1", "user ha_agent", "user repl", "user app");
            List<DatabaseServer> servers = new ArrayList<>();
            for (ServerPlan plan : plans) {
                RedisServer server = new RedisServer(plan);
                Path file = Files.createDirectories(plan.work().resolve(plan.name()))
                        .resolve("server.cnf");
                Files.createDirectories(server.dataDir());
                Files.writeString(
                        file,
                        settings.toString().replace("masterauth ...", "masterauth " + Account.REPLICATION.password())
                                + "user root on >" + Account.ROOT.password() + " ~* &* +@all\nbind "
                                + server.address().host() + "\nport " + PORT + "\nunixsocket " + server.socket()
                                + "\ndir " + server.dataDir() + "\nlogfile " + server.errorLog() + "\n");
                server.start();
                server.awaitReady(LIMIT);
                servers.add(server);
            }
            return servers;
        });
    }

    /** Two clusters of a node each; between them the stream, and `member feed` as its consumer. */
    @Test
    void elasticsearchAsItsPageSaysIt() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-start-");
        System.out.println("evidence is kept in " + work + " if this fails");
        String page = Files.readString(Arena.home().resolve("docs/elasticsearch.md"));
        List<AutoCloseable> running = new ArrayList<>();
        try {
            List<String> lines = Pattern.compile("(?m)^ {7}((?:cluster|action)\\.[a-z_.]+: \\w+)$")
                    .matcher(page)
                    .results()
                    .map(line -> line.group(1))
                    .toList();
            assertThat(lines).hasSize(2);
            List<ElasticsearchCluster> clusters =
                    List.of(cluster(work, "north", 1, lines), cluster(work, "south", 2, lines));
            running.addAll(clusters);
            for (ElasticsearchCluster cluster : clusters) {
                cluster.start();
            }
            RocketMq brokers = new RocketMq(work.resolve("rocketmq"), Host.here());
            running.add(brokers);
            brokers.start();
            assertThat(page).contains("mqadmin updateTopic -n 10.0.1.21:9876 -c CLUSTER -t orders");
            brokers.createTopic("orders");
            for (ElasticsearchCluster cluster : clusters) {
                makeIndex(cluster, page);
            }
            running.add(feed(work, brokers, clusters));
            running.add(started("ha-master", work.resolve("m1"), masterSettings()));
            for (ElasticsearchCluster cluster : clusters) {
                String host = cluster.address().host();
                running.add(started(
                        "ha-agent",
                        work.resolve("agent-" + cluster.name()),
                        with(
                                conf("ha-agent-elasticsearch.yaml"),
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
            assertThat(page).contains("hactl promote orders north --reason \"" + NEW_GROUP + "\"");
            act("promote", "orders", "north", "--reason", NEW_GROUP, "--no-wait");
            ArbiterApi api = new ArbiterApi(List.of(ADMIN), Host.here());
            awaitWell(api, "orders", clusters);
            try (RocketStream queue =
                    new RocketStream(new MemberSettings.Stream(List.of(brokers.nameServer()), "orders"))) {
                order(queue, clusters.get(0), 1);
                awaitWell(api, "orders", clusters);
                act("switchover", "orders", "--to", "south", "--reason", "to try it");
                awaitWell(api, "orders", clusters);
                order(queue, clusters.get(1), 2);
            }
            for (ElasticsearchCluster cluster : clusters) {
                awaitOrders(cluster, 2);
            }
        } finally {
            for (int i = running.size() - 1; i >= 0; i--) {
                running.get(i).close();
            }
        }
        Secrets.mustNotBeSaid(work);
        Arena.deleteWorkDirectory(work);
    }

    private static ElasticsearchCluster cluster(Path work, String name, int number, List<String> lines) {
        return new ElasticsearchCluster(
                ServerPlan.of(name, new Endpoint("127.0.64." + number, PORT), number, work)
                        .with(lines),
                1);
    }

    private static void makeIndex(ElasticsearchCluster cluster, String page) throws IOException {
        cluster.awaitReady(LIMIT);
        Matcher index = Pattern.compile("curl -X PUT 'http://[\\d.:]+([^']+)'[^']*'[^']*' -d '([^']+)'")
                .matcher(page);
        assertThat(index.find()).as("the page makes an index").isTrue();
        ElasticsearchNode.Answer made = cluster.nodes().get(0).ask("PUT", index.group(1), index.group(2));
        assertThat(made.yes()).as("%s", made).isTrue();
    }

    /** The settings of docs/member.md, without a password. */
    private static ServerProcess feed(Path work, RocketMq brokers, List<ElasticsearchCluster> clusters)
            throws IOException {
        String page = Files.readString(Arena.home().resolve("docs/member.md"));
        int begin = page.indexOf("    stream: {name-servers: ");
        String settings = page.substring(begin, page.indexOf("\n\n", begin))
                .replaceAll("(?m)^ {4}", "")
                .replace("10.0.1.21:9876", brokers.nameServer().toString())
                .replace("10.0.1.31:9200", clusters.get(0).address().toString())
                .replace("10.0.2.31:9200", clusters.get(1).address().toString())
                .replace(", credentials-file: es.yaml, ca-file: es-ca.pem", "");
        Path file = Files.writeString(work.resolve("feed.yaml"), settings);
        ServerProcess process = new ServerProcess(
                "feed",
                Host.here(),
                List.of(Arena.launcher("member"), "--config", file.toString(), "feed"),
                work.resolve("feed.log"));
        process.start();
        return process;
    }

    /** As the page wants it of clients: into the topic, and to the cluster that takes the writes. */
    private static void order(RocketStream queue, ElasticsearchCluster cluster, int number) throws Exception {
        String body = "{\"order\":" + number + "}";
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!taken(queue, new Entry("order-" + number, 1, body))) {
            assertThat(System.nanoTime() - end)
                    .as("ns until the topic takes it")
                    .isNegative();
        }
        String path = "/orders/_doc/order-" + number + "?version=1&version_type=external_gte";
        ElasticsearchNode node = cluster.nodes().get(0);
        for (ElasticsearchNode.Answer said = node.ask("PUT", path, body);
                !said.yes();
                said = node.ask("PUT", path, body)) {
            assertThat(System.nanoTime() - end).as("%s", said).isNegative();
            LockSupport.parkNanos(100_000_000);
        }
    }

    private static boolean taken(RocketStream queue, Entry order) {
        try {
            queue.put(List.of(order));
            return true;
        } catch (CopyException e) {
            System.out.println("once more: " + e.getMessage());
            return false;
        }
    }

    private static void awaitOrders(ElasticsearchCluster cluster, int count) throws IOException {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (true) {
            String said = cluster.nodes()
                    .get(0)
                    .ask("GET", "/orders-000001/_count", "")
                    .body()
                    .path("count")
                    .asText();
            if (said.equals(Integer.toString(count))) {
                return;
            }
            assertThat(System.nanoTime() - end)
                    .as("%s has %s orders", cluster, said)
                    .isNegative();
            LockSupport.parkNanos(100_000_000);
        }
    }

    /** A server that its agent has killed is started, as a service manager does. */
    private static void awaitWell(ArbiterApi api, String group, List<? extends DatabaseServer> servers) {
        api.await(group, "is well", LIMIT, now -> {
            servers.stream().filter(server -> !server.isAlive()).forEach(GettingStartedIT::restart);
            return now.state().equals("ok")
                    && now.problems().stream().allMatch(problem -> problem.code() == ProblemCode.FAILOVER_COOLDOWN)
                    && now.members().size() == servers.size();
        });
    }

    private static void restart(DatabaseServer server) {
        try {
            server.restart();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** What the page says between these two. */
    private static String section(String from, String to) throws IOException {
        String page = page();
        int begin = page.indexOf(from);
        return page.substring(begin, page.indexOf(to, begin));
    }

    private static String passwordOf(String user) {
        for (Account account : Account.values()) {
            if (account.user().equals(user)) {
                return account.password();
            }
        }
        throw new AssertionError("the page has an account '" + user + "' that the lab doesn't know");
    }

    /** The lab makes the data; then the server starts with the configuration that the page names. */
    private static SqlServer sql(SqlServer server, ServerPlan plan, String conf) throws IOException, SQLException {
        server.start();
        server.awaitReady(LIMIT);
        server.asRoot(
                "SET GLOBAL read_only=0",
                "SET sql_log_bin=0",
                "DROP USER '" + Account.AGENT.user() + "'@'%'",
                "DROP USER '" + Account.REPLICATION.user() + "'@'%'");
        server.terminate();
        server.awaitEnd(LIMIT);
        Path directory = plan.work().resolve(plan.name());
        Files.writeString(
                directory.resolve("server.cnf"),
                // The server's own settings come first, so that the shipped file would override them.
                "[mysqld]\nloose_replica_parallel_workers=3\nloose_binlog_group_commit_sync_delay=7\nsecure_file_priv="
                        + server.dataDir().resolveSibling("files")
                        + "\nuser=root\nskip_name_resolve=ON\nlog_bin=binlog\nserver_id=" + plan.serverId()
                        + "\nbind_address=" + plan.address().host() + "\nport=" + PORT + "\ndatadir="
                        + server.dataDir() + "\nsocket=" + server.socket() + "\npid_file=" + directory.resolve("pid")
                        + "\nlog_error=" + server.errorLog() + "\n" + conf);
        Files.createDirectories(server.dataDir().resolveSibling("files"));
        server.start();
        server.awaitReady(LIMIT);
        assertThat(server.askRoot("SELECT @@log_bin_basename")).endsWith("/binlog");
        if (server.askRoot("SELECT @@version").contains("MariaDB")) {
            assertThat(server.askRoot("SELECT @@secure_file_priv")).endsWith("/files/");
        } else {
            assertThat(server.askRoot(
                            "SELECT CONCAT(@@replica_parallel_workers, ' ', @@binlog_group_commit_sync_delay)"))
                    .isEqualTo("3 7");
        }
        return server;
    }

    /** Runs the statements of the page: accounts on every server, and on all but the first whom it follows. */
    private static List<SqlServer> replicated(List<SqlServer> servers, String section) throws SQLException {
        List<String> statements = new ArrayList<>();
        Matcher each =
                Pattern.compile("(?m)^ {7}((?:SET|CREATE|GRANT|CHANGE) [^;]+);").matcher(section);
        while (each.find()) {
            String statement = each.group(1).replaceAll("\\s+", " ");
            Matcher user = Pattern.compile("'(\\w+)'(?:@'[^']*' IDENTIFIED BY|, \\w+_PASSWORD=) ?'\\.\\.\\.'")
                    .matcher(statement);
            statements.add(user.find() ? statement.replace("'...'", "'" + passwordOf(user.group(1)) + "'") : statement);
        }
        assertThat(statements).anyMatch(s -> s.startsWith("CHANGE")).anyMatch(s -> s.startsWith("GRANT"));
        for (SqlServer server : servers) {
            boolean first = server == servers.get(0);
            server.asRoot(statements.stream()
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
    private interface Setup {
        List<? extends DatabaseServer> servers(Path work, List<ServerPlan> plans) throws Exception;
    }

    private static void play(String engine, String agentSettings, Map<String, String> more, Setup setup)
            throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-start-");
        System.out.println("evidence is kept in " + work + " if this fails");
        List<AutoCloseable> running = new ArrayList<>();
        try {
            List<ServerPlan> plans = IntStream.rangeClosed(1, MEMBERS)
                    .mapToObj(i -> ServerPlan.of(engine + "-" + i, new Endpoint("127.0.64." + i, PORT), i, work))
                    .toList();
            List<? extends DatabaseServer> servers = setup.servers(work, plans);
            running.addAll(servers);
            running.add(started("ha-master", work.resolve("m1"), masterSettings()));
            for (DatabaseServer server : servers) {
                Path directory = work.resolve("agent-" + server.name());
                TreeMap<String, String> own = new TreeMap<>(Map.of(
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
                own.putAll(more);
                secret(directory, "credentials.yaml", Account.AGENT);
                secret(directory, "replication.yaml", Account.REPLICATION);
                running.add(started("ha-agent", directory, with(agentSettings, own)));
            }
            ArbiterApi api = new ArbiterApi(List.of(ADMIN), Host.here());
            if (engine.equals("redis")) {
                sayWhoIsThePrimary(servers.get(0).name());
            }
            api.await(GROUP, "is adopted", LIMIT, group -> group.epoch() > 0);
            long adopted = System.nanoTime();
            while (!servers.stream().anyMatch(GettingStartedIT::writes)) {
                assertThat((System.nanoTime() - adopted) / 1_000_000)
                        .as("ms without a first write; %s", api.group(GROUP))
                        .isLessThan(FIRST_WRITE_MILLIS);
                LockSupport.parkNanos(50_000_000);
            }
            awaitWell(api, GROUP, servers);
        } finally {
            for (int i = running.size() - 1; i >= 0; i--) {
                running.get(i).close();
            }
        }
        Secrets.mustNotBeSaid(work);
        Arena.deleteWorkDirectory(work);
    }

    /** By the command of the page: new Redis servers all follow nobody. */
    private static void sayWhoIsThePrimary(String member) throws Exception {
        assertThat(page()).contains("hactl promote cache-0001 cache-0001-a --reason \"" + NEW_GROUP + "\"");
        act("promote", GROUP, member, "--reason", NEW_GROUP, "--no-wait");
    }

    /** Until the masters can do it. */
    private static void act(String... arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(Arena.launcher("hactl")));
        command.addAll(List.of(arguments));
        ProcessBuilder act = new ProcessBuilder(command);
        act.environment().put("HA_MASTERS", ADMIN.toString());
        long end = System.nanoTime() + LIMIT.toNanos();
        for (Ended ended = Ended.of(act); ended.code() != 0; ended = Ended.of(act)) {
            assertThat(System.nanoTime() - end).as("%s", ended).isNegative();
            LockSupport.parkNanos(500_000_000);
        }
    }

    private static boolean writes(DatabaseServer server) {
        if (server instanceof RedisServer redis) {
            try (Jedis application = redis.connect(Account.APPLICATION)) {
                return application.set("first", "write").equals("OK");
            } catch (JedisException e) {
                return false;
            }
        }
        try (Connection application = DriverManager.getConnection(((SqlServer) server).url(Account.APPLICATION));
                Statement statement = application.createStatement()) {
            // Another row each time: one may be there that the client never heard of.
            return statement.executeUpdate("INSERT INTO app.writes VALUES (" + System.nanoTime() + ")") == 1;
        } catch (SQLException e) {
            return false;
        }
    }

    /** The sample of a master for one, without a zone. */
    private static String masterSettings() throws IOException {
        String sample = conf("ha-master.yaml");
        String one = "  m1: {raft: \"127.0.64.9:7101\", agents: \"127.0.64.9:7201\", admin: \"" + ADMIN + "\"}";
        String without = sample.replaceAll("(?m)^  m[23]: .*\\n", "")
                .replaceFirst("(?m)^  m1: .*$", Matcher.quoteReplacement(one))
                .replaceFirst("(?ms)^dns:.*?\\n\\n", "\n");
        return with(without, Map.of("data-directory", "raft", "audit-file", "switches.jsonl"));
    }

    /** A sample with other values for these keys, whether they stood there as a comment or not. */
    private static String with(String sample, Map<String, String> values) {
        String settings = sample;
        for (Map.Entry<String, String> each : values.entrySet()) {
            Matcher line = Pattern.compile("(?m)^( *)(?:# )?" + each.getKey() + ": .*$")
                    .matcher(settings);
            assertThat(line.find()).as("the sample has '%s'", each.getKey()).isTrue();
            settings =
                    line.replaceFirst(Matcher.quoteReplacement(line.group(1) + each.getKey() + ": " + each.getValue()));
        }
        return settings;
    }

    private static void secret(Path directory, String name, Account account) throws IOException {
        Path file = Files.createDirectories(directory).resolve(name);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, "user: " + account.user() + "\npassword: " + account.password() + "\n");
    }

    private static ServerProcess started(String program, Path directory, String settings) throws IOException {
        Path file = Files.createDirectories(directory).resolve(program + ".yaml");
        Files.writeString(file, settings);
        ServerProcess process = new ServerProcess(
                directory.getFileName().toString(),
                Host.here(),
                List.of(Arena.launcher(program), "--config", file.toString()),
                directory.resolve("log"));
        process.start();
        return process;
    }
}
