package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import redis.clients.jedis.Jedis;

/**
 * Proves from the servers' own logs that the agents of an observed group change nothing, even when its primary fails.
 */
@Tag("adoption")
class ObservationIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final Pattern GENERAL_LOG_ENTRY = Pattern.compile("\t *(\\d+) ([A-Z][A-Za-z ]+)\t(.*)");
    private static final Pattern SQL_READ =
            Pattern.compile("(?i)\\s*(/\\*.*?\\*/)?\\s*(SELECT|SHOW|SET (SESSION|NAMES)) .*|DO 0");
    private static final Pattern REDIS_READ =
            Pattern.compile("(?i)(auth|ping|info|role|config get|client (id|list)|acl (list|dryrun))\\b.*");

    /** How the agent finds denied and renamed commands. The server rejects the arguments, and no client has ID 0. */
    private static final Set<String> REDIS_PERMISSION_PROBES = Set.of(
            "BGSAVE no-such-argument",
            "CLIENT KILL ID 0",
            "CLIENT PAUSE no-number WRITE",
            "CONFIG SET no-such-setting 0",
            "REPLICAOF 127.0.0.1 no-port");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("observation");

    private static TestCluster cluster;

    @BeforeAll
    static void startMaster() throws Exception {
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                Engine.REDIS, 2, RESOURCES.workDir(), false, 1, "normal", "bounded", "adoption: manual\n")));
    }

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB", "REDIS"})
    void agentsOnlyReadWhileAnotherToolFailsOver(Engine engine) throws Exception {
        String name = "observed-" + engine.label();
        var group = cluster.prepareGroup(name, List.of(Engine.values()).indexOf(engine) + 1, engine);
        group.enableWritesManually();
        List<Callable<List<String>>> logs = new ArrayList<>();
        for (DatabaseServer server : group.servers()) {
            logs.add(server instanceof SqlServer sql ? startGeneralLog(sql) : startSlowLog((RedisServer) server));
            cluster.agent(server.name()).start();
        }
        DatabaseServer primary = group.servers().get(0);
        DatabaseServer successor = group.servers().get(1);
        cluster.api()
                .await(
                        name,
                        "is observed with three healthy members",
                        TIMEOUT,
                        view -> view.state().equals("observed")
                                && view.primary().equals(primary.name())
                                && view.members().stream()
                                                .filter(MemberView::healthy)
                                                .count()
                                        == 3);
        Polling.await("the status shows the group", TIMEOUT)
                .untilAsserted(
                        () -> assertThat(HactlRunner.capture(cluster, "status").out())
                                .containsPattern(name + " +" + engine.label() + " +observed +" + primary.name()));
        Polling.await("the health checks pass", TIMEOUT)
                .until(() -> health(primary, 1, "/primary") == 200 && health(successor, 2, "/replica") == 200);
        assertThat(health(successor, 2, "/primary")).isEqualTo(503);
        for (Callable<List<String>> log : logs) {
            Polling.await("the agent has checked the accounts", TIMEOUT)
                    .until(() -> log.call().stream()
                            .anyMatch(statement -> statement.matches("(?i).*(mysql\\.(user|global_priv)|acl list).*")));
        }
        List<String> statements = new ArrayList<>(logs.get(0).call());
        assertThat(primary.errorLog()).content().doesNotContainPattern("Aborted connection.*'ha_agent'");

        primary.kill9();
        Polling.await("the audit log has the failover", TIMEOUT)
                .until(() -> cluster.api().events().stream()
                        .anyMatch(event ->
                                event.group().equals(name) && event.message().contains("has exited")));
        assertThat(HactlRunner.capture(cluster, "log", name).out()).contains("a failover would have started");
        if (successor instanceof SqlServer sql) {
            sql.executeAsRoot("STOP REPLICA", "RESET REPLICA ALL");
        }
        successor.enableWritesManually();
        cluster.api()
                .await(
                        name,
                        "has the other tool's primary",
                        TIMEOUT,
                        view -> view.state().equals("observed")
                                && view.primary().equals(successor.name()));
        for (DatabaseServer server : group.servers()) {
            cluster.agent(server.name()).terminate();
            cluster.agent(server.name()).awaitExit(TIMEOUT);
            assertThat(server.dataDir()).isDirectoryNotContaining("glob:**/.ha-arbiter*");
        }

        statements.addAll(logs.get(1).call());
        statements.addAll(logs.get(2).call());
        statements.removeIf((engine.isSql() ? SQL_READ : REDIS_READ).asMatchPredicate());
        statements.removeAll(REDIS_PERMISSION_PROBES);
        // The slow log does not name accounts, so it also has this test's commands.
        assertThat(statements).isEqualTo(engine.isSql() ? List.of() : List.of("REPLICAOF NO ONE"));
        group.close();
    }

    /** Returns a reader of the statements that the agent has run. */
    private static Callable<List<String>> startGeneralLog(SqlServer server) throws SQLException {
        Path file = server.dataDir().resolve("general.log");
        server.executeAsRoot("SET GLOBAL general_log_file='" + file + "'", "SET GLOBAL general_log=ON");
        return () -> {
            Set<String> sessions = new HashSet<>();
            List<String> statements = new ArrayList<>();
            Matcher entry = GENERAL_LOG_ENTRY.matcher(Files.readString(file, StandardCharsets.ISO_8859_1));
            while (entry.find()) {
                if (entry.group(2).equals("Connect") && entry.group(3).startsWith(TestAccount.AGENT.user() + "@")) {
                    sessions.add(entry.group(1));
                } else if (sessions.contains(entry.group(1)) && !entry.group(2).equals("Quit")) {
                    statements.addAll(List.of(entry.group(3).split(";")));
                }
            }
            return statements;
        };
    }

    /** Returns a reader of all commands. MONITOR would omit administrative commands, which matter most here. */
    private static Callable<List<String>> startSlowLog(RedisServer server) {
        server.configSet("slowlog-max-len", "1000000");
        server.configSet("slowlog-log-slower-than", "0");
        return () -> {
            try (Jedis root = server.connect(TestAccount.ROOT)) {
                return root.slowlogGet(1_000_000).stream()
                        .map(entry -> String.join(" ", entry.getArgs()))
                        .filter(command -> !command.matches("(?i)(slowlog|config set slowlog|replconf|psync|hello).*"))
                        .toList();
            }
        };
    }

    private static int health(DatabaseServer server, int number, String path) throws IOException {
        HostPort address = cluster.agents().healthAddress(server, number);
        var connection = (HttpURLConnection)
                URI.create("http://" + address + path).toURL().openConnection();
        try {
            return connection.getResponseCode();
        } finally {
            connection.disconnect();
        }
    }
}
