package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.DataLoss;
import org.haarbiter.sim.MutantRunner;
import org.haarbiter.system.MutatedCheckout;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * All hosts of a group lose their power while an acknowledged write is only in the replicas' relay logs. The disks lose
 * their unflushed pages. The boot ID stays the same, so the agents must notice the restart of the storage.
 */
@Tag("failover")
class PowerLossIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final int MEMBERS = 3;

    private Path workDir = Path.of("");

    @BeforeEach
    void createWorkDirectory() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        workDir = WorkDirectories.create("ha-arbiter-power-loss-");
        System.out.println("logs are kept in " + workDir + " if this fails");
    }

    @ParameterizedTest
    @EnumSource(names = {"MARIADB", "MYSQL"})
    void groupWaitsForItsPrimaryUnlessReplicasFlushEveryEvent(Engine engine) throws Exception {
        try (TestCluster cluster = open(engine)) {
            SqlServer primary = writeAndCutPower(cluster, 10);
            awaitBlockedFailover(cluster, primary);
            powerOn(cluster, primary);
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            assertThat(hasRow(cluster.awaitSteady(TIMEOUT), 10)).isTrue();
            assertThat(lastLoss(cluster)).isEqualTo(DataLoss.UNKNOWN);

            verifyFailoverWithSyncedRelayLogs(cluster);
        }
        WorkDirectories.delete(workDir);
    }

    private static void verifyFailoverWithSyncedRelayLogs(TestCluster cluster) throws Exception {
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            // The restart reverts it, so only the agent knows the value that the server had.
            server.executeAsRoot("SET GLOBAL sync_relay_log=1");
            Path state = cluster.agents().configFile(server.name()).resolveSibling("state/relay-log");
            Polling.await("the agent has stored it", TIMEOUT)
                    .until(() -> Files.readString(state).contains("synced=true"));
        }
        // Without a failover, the replicas that return are told to follow the dead primary.
        assertThat(HactlRunner.run(cluster, "pause", TestCluster.GROUP, "--reason", "a test"))
                .isZero();
        SqlServer primary = writeAndCutPower(cluster, 20);
        for (SqlServer replica : others(cluster, primary)) {
            powerOn(cluster, replica);
        }
        Polling.await("the replica that sent the ack has applied its relay log", TIMEOUT)
                .until(() -> hasRow(others(cluster, primary).get(0), 20)
                        || hasRow(others(cluster, primary).get(1), 20));
        assertThat(HactlRunner.run(cluster, "resume", TestCluster.GROUP, "--reason", "a test"))
                .isZero();
        assertThat(hasRow(awaitSuccessor(cluster, primary), 20)).isTrue();
        assertThat(lastLoss(cluster)).isEqualTo(DataLoss.NONE);
    }

    @ParameterizedTest
    @EnumSource(names = {"MARIADB", "MYSQL"})
    void forcedFailoverWithoutThePrimarysDiskIsNotCalledLossless(Engine engine) throws Exception {
        try (TestCluster cluster = open(engine)) {
            SqlServer primary = writeAndCutPower(cluster, 10);
            awaitBlockedFailover(cluster, primary);
            assertThat(HactlRunner.run(
                            cluster, "failover", TestCluster.GROUP, "--accept-data-loss", "--yes", "--reason=a test"))
                    .isZero();
            assertThat(hasRow(awaitSuccessor(cluster, primary), 10)).isFalse();
            assertThat(lastLoss(cluster).mayLoseWrites()).isTrue();
        }
        WorkDirectories.delete(workDir);
    }

    /** Powers on the replicas only. */
    private static void awaitBlockedFailover(TestCluster cluster, SqlServer primary) throws Exception {
        for (SqlServer replica : others(cluster, primary)) {
            powerOn(cluster, replica);
        }
        Polling.await("the failover is blocked", TIMEOUT)
                .untilAsserted(() -> assertThat(HactlRunner.capture(cluster, "why", TestCluster.GROUP)
                                .out()
                                .replaceAll("\\s+", " "))
                        .containsPattern("may have lost some, \\S+ may have lost some")
                        .contains("any write that only " + primary.name() + " has"));
    }

    @ParameterizedTest
    @EnumSource(names = {"MARIADB", "MYSQL"})
    void mutantThatTrustsARebootedReplicaLosesTheWrite(Engine engine, @TempDir Path mutant) throws Exception {
        MutatedCheckout.create(
                mutant, MutantRunner.classesOf("a new agent trusts the relay log of a replica that has lost power"));
        try (TestCluster cluster = open(engine)) {
            SqlServer primary = writeAndCutPower(cluster, 10);
            for (SqlServer replica : others(cluster, primary)) {
                cluster.disks().powerOn(replica.name());
                replica.restart();
                cluster.agents().upgrade(replica.name(), mutant.resolve("scripts/bin/ha-agent"));
            }
            assertThat(hasRow(awaitSuccessor(cluster, primary), 10)).isFalse();
        }
        WorkDirectories.delete(workDir);
    }

    private TestCluster open(Engine engine) throws Exception {
        return TestCluster.open(new TestClusterSpec(engine, MEMBERS, workDir, false, 1, "normal", "lossless", "")
                .inOneSite()
                .withDisks(true));
    }

    /** Returns the primary. No agent has flushed or reported the row, and no replica has applied it. */
    private static SqlServer writeAndCutPower(TestCluster cluster, int id) throws Exception {
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        insert(primary, id - 1);
        cluster.api().awaitStable();
        List<SqlServer> servers = cluster.servers().sqlGroup().servers();
        servers.forEach(server -> cluster.agent(server.name()).kill9());
        for (SqlServer replica : others(cluster, primary)) {
            Polling.await(replica + " is not empty", TIMEOUT).until(() -> hasRow(replica, id - 1));
            replica.executeAsRoot("STOP REPLICA SQL_THREAD");
        }
        insert(primary, id);
        for (SqlServer server : servers) {
            server.kill9();
            cluster.disks().powerOff(server.name());
        }
        return primary;
    }

    private static void powerOn(TestCluster cluster, SqlServer server) throws Exception {
        cluster.disks().powerOn(server.name());
        server.restart();
        cluster.agent(server.name()).start();
        server.awaitReady(TIMEOUT);
    }

    private static SqlServer awaitSuccessor(TestCluster cluster, SqlServer primary) {
        return cluster.server(cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        group -> group.phase().equals("steady")
                                && !primary.name().equals(group.primary()))
                .primary());
    }

    private static DataLoss lastLoss(TestCluster cluster) {
        return Objects.requireNonNull(
                Collections.max(cluster.api().switches(TestCluster.GROUP), Comparator.comparingLong(SwitchView::epoch))
                        .safety()
                        .loss());
    }

    private static List<SqlServer> others(TestCluster cluster, SqlServer primary) {
        return cluster.servers().sqlGroup().servers().stream()
                .filter(server -> !server.equals(primary))
                .toList();
    }

    private static void insert(SqlServer primary, int id) throws SQLException {
        primary.executeAsRoot("SET sql_log_bin=1", "INSERT INTO app.writes (id) VALUES (" + id + ")");
    }

    private static boolean hasRow(SqlServer server, int id) throws SQLException {
        return server.queryAsRoot("SELECT COUNT(*) FROM app.writes WHERE id=" + id)
                .equals("1");
    }
}
