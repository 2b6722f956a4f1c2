package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Agents do not raise {@code Aborted_clients}, on which DBAs alert. */
@Tag("operations")
class QuietAgentIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** What the agent of an idle replica sends in about 40 s. */
    private static final int STATEMENTS = 500;

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB"})
    void agentsOfIdleGroupAbortNoSession(Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-quiet-agent-");
        try (TestCluster cluster =
                TestCluster.open(new TestClusterSpec(engine, 3, workDir, false, 1, "normal", "lossless", ""))) {
            cluster.recover(TIMEOUT);
            List<Counters> before = read(cluster);
            Polling.await("each server has run the statements", TIMEOUT)
                    .pollInterval(Duration.ofSeconds(5))
                    .untilAsserted(() -> {
                        List<Counters> now = read(cluster);
                        for (int i = 0; i < now.size(); i++) {
                            assertThat(now.get(i).statements() - before.get(i).statements())
                                    .isGreaterThan(STATEMENTS);
                        }
                    });
            assertThat(read(cluster))
                    .usingRecursiveFieldByFieldElementComparatorIgnoringFields("statements")
                    .isEqualTo(before);
        }
        WorkDirectories.delete(workDir);
    }

    private record Counters(String server, long statements, long abortedClients) {}

    private static List<Counters> read(TestCluster cluster) throws SQLException {
        List<Counters> all = new ArrayList<>();
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            try (Connection connection = server.connectAsRoot()) {
                all.add(new Counters(
                        server.name(), status(connection, "Questions"), status(connection, "Aborted_clients")));
            }
        }
        return all;
    }

    private static long status(Connection connection, String name) throws SQLException {
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SHOW GLOBAL STATUS LIKE '" + name + "'")) {
            row.next();
            return row.getLong(2);
        }
    }
}
