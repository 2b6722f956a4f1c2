package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.TestCluster.GROUP;

import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.ReadinessView;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Switches of a SQL group whose replicas have a backlog. Its statements sleep on the replicas, so their duration
 * does not depend on the CPU.
 */
@Tag("operations")
class ApplyBacklogIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB"})
    void switchesAllowForTheBacklog(TestClusterSpec.Engine engine) throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-backlog-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        // The leader waits one lease for an unreachable primary, and TCP may retransmit only seconds after the heal.
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, true)
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE)
                .withOneMaster()
                .withMembers(3)
                .inOneSite();
        try (TestCluster cluster = TestCluster.open(spec)) {
            cluster.recover(TIMEOUT);
            cluster.awaitSteady(TIMEOUT)
                    .executeAsRoot(
                            "SET sql_log_bin=1",
                            "CREATE TABLE app.slow (id INT PRIMARY KEY, n INT)",
                            "INSERT INTO app.slow VALUES (1, 0)");
            switchoverWaitsForAGainingCandidate(cluster);
            cluster.recover(TIMEOUT);
            primaryStaysDuringALongStatement(cluster);
        }
        WorkDirectories.delete(workDir);
    }

    private static void switchoverWaitsForAGainingCandidate(TestCluster cluster) throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        occupyReplicas(primary, 100, 0.2);
        GroupView view = cluster.api()
                .await(
                        GROUP,
                        "has measured the rate",
                        TIMEOUT,
                        group -> group.members().stream()
                                .anyMatch(member -> Objects.requireNonNullElse(
                                                member.replication().lagMillis(), 0L)
                                        > 3_000));
        long remainingMillis = 200
                * view.members().stream()
                        .mapToLong(member ->
                                Objects.requireNonNullElse(member.replication().transactionsToApply(), 0L))
                        .max()
                        .orElseThrow();
        System.out.println("estimated " + estimateMillis(view) + " ms for a backlog of " + remainingMillis + " ms");
        assertThat(estimateMillis(view)).isBetween(remainingMillis / 2, remainingMillis * 2);

        assertThat(HactlRunner.capture(cluster, "switchover", GROUP, "--reason=test")
                        .combined())
                .contains("catches up", "is writable");
    }

    private static void primaryStaysDuringALongStatement(TestCluster cluster) throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        WriteWorkload.Config config =
                WriteWorkload.Config.of(2, 20).withHost(cluster.topology().clientHost());
        try (WriteWorkload load = WriteWorkload.start(cluster.dns().writeTarget(), config)) {
            load.awaitAcknowledged(10, TIMEOUT);
            occupyReplicas(primary, 1, 30);
            long epoch = cluster.api()
                    .await(GROUP, "has stalled replicas", TIMEOUT, group -> estimateMillis(group) > 3_500)
                    .epoch();
            assertThat(HactlRunner.capture(cluster, "switchover", GROUP, "--reason=test")
                            .err())
                    .contains("is not expected to catch up", "a long statement");

            cluster.topology().network().cut(cluster.topology().node(primary.name()));
            cluster.api()
                    .await(
                            GROUP,
                            "has sealed the replicas",
                            TIMEOUT,
                            group -> group.phaseDetail().contains("backlog"));
            cluster.topology().network().healAll();
            long healedNanos = System.nanoTime();
            load.awaitAcknowledged(load.history().ids().size() + 5, TIMEOUT);
            System.out.println("writes resumed after " + (System.nanoTime() - healedNanos) / 1_000_000 + " ms");

            for (SqlServer server : cluster.servers().sqlGroup().servers()) {
                assertThat(server.queryAsRoot("SELECT n FROM app.slow"))
                        .as("only the primary has finished the statement")
                        .isEqualTo(server.equals(primary) ? "101" : "100");
            }
            GroupView view = cluster.recover(TIMEOUT);
            assertThat(view.primary()).isEqualTo(primary.name());
            assertThat(view.epoch()).isEqualTo(epoch + 1);
        }
    }

    /** The statements update one row, so a parallel applier is no faster. */
    private static void occupyReplicas(SqlServer primary, int statements, double secondsEach) throws SQLException {
        List<String> sql = new ArrayList<>(List.of("SET sql_log_bin=1", "SET binlog_format=STATEMENT"));
        sql.addAll(Collections.nCopies(
                statements,
                "UPDATE app.slow SET n = n + 1 + SLEEP(IF(@@global.server_id = "
                        + primary.queryAsRoot("SELECT @@server_id") + ", 0, " + secondsEach + "))"));
        primary.executeAsRoot(sql.toArray(String[]::new));
    }

    private static long estimateMillis(GroupView group) {
        ReadinessView readiness = group.readiness();
        return readiness == null ? 0 : Objects.requireNonNullElse(readiness.failoverMillis(), 0L);
    }
}
