package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * {@code ha-agent watchdog} beside the agent of a real server. Failover is paused, so that the primary stays the same.
 */
@Tag("packages")
class WatchdogIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @Test
    void fencesServerOfKilledOrHungAgentAndReportsItsOwnAbsence() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-guard-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                2,
                workDir,
                false,
                1,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "available",
                "");
        try (TestCluster cluster = TestCluster.open(spec)) {
            SqlServer server = cluster.server(cluster.awaitPrimary(TIMEOUT).name());
            HactlRunner.capture(cluster, "pause", TestCluster.GROUP, "--reason", "watchdog test");
            cluster.api().await(TestCluster.GROUP, "is paused", TIMEOUT, group -> group.pause() != null);
            ChildProcess agent = cluster.agent(server.name());
            Path log = workDir.resolve("watchdog.log");
            List<String> command = List.of(
                    Checkout.launcher("ha-agent"),
                    "watchdog",
                    "--config",
                    cluster.agents().configFile(server.name()).toString());
            try (ChildProcess watchdog =
                    new ChildProcess("watchdog", cluster.topology().clientHost(), command, log)) {
                watchdog.start();
                awaitGuarded(cluster);

                for (Runnable fault : List.<Runnable>of(agent::kill9, agent::freeze)) {
                    awaitWritable(server, true);
                    fault.run();
                    awaitWritable(server, false);
                    agent.awaitExit(TIMEOUT);
                    agent.start();
                    awaitWritable(server, true);
                    awaitGuarded(cluster);
                }
                assertThat(Files.readString(log)).contains("exited abnormally", "and was killed", "fenced the server");

                watchdog.freeze();
                awaitWarning(cluster, "does not respond");
                watchdog.thaw();
                awaitGuarded(cluster);
                watchdog.kill9();
                awaitWarning(cluster, "is not reachable");
                assertThat(check(cluster)).contains("AGENT_NOT_GUARDED", "watchdog container");
                watchdog.awaitExit(TIMEOUT);
                watchdog.start();
                awaitGuarded(cluster);

                agent.terminate();
                agent.awaitExit(TIMEOUT);
                Polling.await("the watchdog sees the stop", TIMEOUT)
                        .until(() -> Files.readString(log).contains("stopped gracefully"));
                assertThat(isWritable(server)).isTrue();
                watchdog.terminate();
                watchdog.awaitExit(TIMEOUT);
            }
        }
        WorkDirectories.delete(workDir);
    }

    private static String check(TestCluster cluster) throws Exception {
        return HactlRunner.capture(cluster, "check").out();
    }

    private static void awaitGuarded(TestCluster cluster) {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "is guarded",
                        TIMEOUT,
                        group -> group.guarantees().agentLossProtection().startsWith("not lossless, but fenced in time")
                                && group.problems().stream()
                                        .noneMatch(problem -> problem.code() == ProblemCode.AGENT_NOT_GUARDED));
    }

    private static void awaitWarning(TestCluster cluster, String cause) {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "reports that the watchdog " + cause,
                        TIMEOUT,
                        group -> group.guarantees().agentLossProtection().contains("not fenced in time")
                                && group.problems().stream()
                                        .anyMatch(problem -> problem.severity() == Severity.WARNING
                                                && problem.message().contains(cause)));
    }

    private static void awaitWritable(SqlServer server, boolean writable) {
        // A fence also closes this connection.
        Polling.await(writable ? "the server is writable" : "the server is fenced", TIMEOUT)
                .ignoreExceptionsInstanceOf(SQLException.class)
                .until(() -> isWritable(server) == writable);
    }

    private static boolean isWritable(SqlServer server) throws SQLException {
        try (Connection connection = DriverManager.getConnection(server.url(TestAccount.AGENT));
                Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT @@read_only")) {
            return row.next() && !row.getBoolean(1);
        }
    }
}
