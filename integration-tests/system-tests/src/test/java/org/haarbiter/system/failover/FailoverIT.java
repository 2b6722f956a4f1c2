package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.SwitchView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.ArbiterSystem;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Injects faults into a real primary under load. Afterwards there is one writable primary, no acknowledged write is
 * lost, there was no split brain, DNS resolves to the new primary, and the audit log has the switch. Partitions need
 * root.
 */
@Tag("failover")
class FailoverIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    /** The profile that masters and agents use unless their settings name another. */
    private static final String DEFAULT_PROFILE = "normal";

    private static final int WRITES_PER_SECOND = 200;

    @Test
    @Tag("gate")
    void mysqlSwitchesOverAndFailsOverWithDefaultProfile() throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(
                TestClusterSpec.of(TestClusterSpec.Engine.MYSQL, workDir, false).withProfile(DEFAULT_PROFILE))) {
            FailoverRun.Result switchover =
                    replacePrimary(cluster, Fault.SWITCHOVER, cluster.servers().dataClient(), 1);
            assertThat(recordedSwitch(cluster, switchover).kind()).isEqualTo("switchover");
            verifyLosslessFailover(
                    cluster,
                    replacePrimary(cluster, Fault.KILL, cluster.servers().dataClient(), FailoverRun.IDS_PER_RUN));
        }
        WorkDirectories.delete(workDir);
    }

    @Test
    @Tag("ci")
    void partitionedMariadbPrimaryIsReplaced() throws IOException, SQLException {
        failedPrimaryIsReplacedWithoutDataLoss(TestClusterSpec.Engine.MARIADB, Fault.PARTITION);
    }

    /** Needs no privileges, unlike the partition. */
    @Test
    @Tag("gate")
    void killedMariadbPrimaryIsReplaced() throws IOException, SQLException {
        failedPrimaryIsReplacedWithoutDataLoss(TestClusterSpec.Engine.MARIADB, Fault.KILL);
    }

    /** Redis replicates asynchronously, so only a client that waits for a replica is safe from loss. */
    @Test
    @Tag("gate")
    void killedRedisPrimaryIsReplacedWithDefaultProfile() throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.REDIS, workDir, false)
                .withMembers(3)
                .withProfile(DEFAULT_PROFILE))) {
            FailoverRun.Result result = replacePrimary(cluster, Fault.KILL, DataClient.redisWithWait(1, 200), 1);
            assertThat(recordedSwitch(cluster, result).kind()).isEqualTo("failover");
        }
        WorkDirectories.delete(workDir);
    }

    @Test
    void killedElasticsearchClusterIsReplaced() throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster =
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.ELASTICSEARCH, workDir, false)
                        .withNodes(1)
                        .withOneMaster())) {
            SwitchView switchView = recordedSwitch(
                    cluster,
                    replacePrimary(cluster, Fault.KILL, cluster.servers().dataClient(), 1));
            assertThat(switchView.kind()).isEqualTo("failover");
            assertThat(switchView.safety().proof()).contains("lossless");
        }
        WorkDirectories.delete(workDir);
    }

    @ParameterizedTest
    @CsvSource({"MYSQL,HANG", "MYSQL,PARTITION", "MYSQL,POWER_LOSS", "MARIADB,HANG"})
    void failedPrimaryIsReplacedWithoutDataLoss(TestClusterSpec.Engine engine, Fault fault)
            throws IOException, SQLException {
        boolean separateHosts = fault.needsSeparateHosts();
        if (separateHosts) {
            RootPrivileges.assumeNetworkNamespaces();
        }
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(engine, workDir, separateHosts)
                .withDisks(fault == Fault.POWER_LOSS)
                .withOneMaster()
                .withProfile(TestClusterSpec.LONG_LEASE_PROFILE))) {
            verifyLosslessFailover(
                    cluster, replacePrimary(cluster, fault, cluster.servers().dataClient(), 1));
        }
        WorkDirectories.delete(workDir);
    }

    @Test
    void mariadbGroupWithoutWritesRecoversAfterFailover() throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, workDir, false)
                .withMembers(2)
                .withOneMaster()
                .withProfile(DEFAULT_PROFILE))) {
            String primary = cluster.awaitPrimary(TIMEOUT).name();
            cluster.database(primary).kill9();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has failed over",
                            TIMEOUT,
                            g -> !g.primary().equals(primary));
            assertThat(cluster.recover(TIMEOUT).members())
                    .allMatch(m -> m.replication().received().isEmpty());
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has no replica that is catching up",
                            TIMEOUT,
                            g -> g.problems().stream().noneMatch(p -> p.code() == ProblemCode.REPLICA_CATCHING_UP));
        }
        WorkDirectories.delete(workDir);
    }

    /** The pause keeps the exit itself from causing the failover. */
    @Test
    void restartedPrimaryThatRejectsItsAgentIsReplaced() throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, workDir, false)
                .withMembers(3)
                .withOneMaster())) {
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
            cluster.api().command(new AdminCommand.Pause(TestCluster.GROUP, null, 0, "test", "restart the primary"));
            primary.executeAsRoot("SET sql_log_bin = 0", "ALTER USER " + TestAccount.AGENT.user() + " ACCOUNT LOCK");
            primary.restart();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "cannot probe the primary",
                            TIMEOUT,
                            g -> g.problems().stream().anyMatch(p -> p.code() == ProblemCode.SERVER_STATE_UNKNOWN));

            cluster.api().command(new AdminCommand.Resume(TestCluster.GROUP, null, "test", "restarted"));

            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has failed over",
                            TIMEOUT,
                            g -> !g.primary().equals(primary.name()));
            assertThat(cluster.awaitSteady(TIMEOUT).queryAsRoot("SELECT @@read_only"))
                    .isEqualTo("0");
            assertThat(primary.queryAsRoot("SELECT @@read_only")).isEqualTo("1");
            assertThat(cluster.api().switches(TestCluster.GROUP))
                    .filteredOn(view -> view.kind().equals("failover"))
                    .singleElement()
                    .satisfies(view -> assertThat(view.safety().proof()).contains("lossless"));
        }
        WorkDirectories.delete(workDir);
    }

    /** The agent kills it only once it is a second writer. */
    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB"})
    void restartedPrimaryThatRejectsItsAgentAndStartsWritableIsKilled(TestClusterSpec.Engine engine)
            throws IOException, SQLException {
        Path workDir = workDirectory();
        try (TestCluster cluster = TestCluster.open(
                TestClusterSpec.of(engine, workDir, false).withMembers(3).withOneMaster())) {
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            cluster.api().awaitRecovered(TestCluster.GROUP, 3, TIMEOUT);
            cluster.api().command(new AdminCommand.Pause(TestCluster.GROUP, null, 0, "test", "restart the primary"));
            primary.executeAsRoot("SET sql_log_bin = 0", "ALTER USER " + TestAccount.AGENT.user() + " ACCOUNT LOCK");
            Files.writeString(
                    primary.socket().resolveSibling("server.cnf"),
                    "\n[mysqld]\nread_only=0\nloose_super_read_only=0\nloose_offline_mode=0\n",
                    StandardOpenOption.APPEND);
            primary.restart();
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "reports the writable server",
                            TIMEOUT,
                            g -> g.problems().stream().anyMatch(p -> p.message().contains("it is writable, and")));
            assertThat(primary.queryAsRoot("SELECT @@read_only")).isEqualTo("0");

            cluster.api().command(new AdminCommand.Resume(TestCluster.GROUP, null, "test", "restarted"));

            primary.awaitExit(TIMEOUT);
            assertThat(cluster.awaitSteady(TIMEOUT).name()).isNotEqualTo(primary.name());
        }
        WorkDirectories.delete(workDir);
    }

    static Path workDirectory() throws IOException {
        Path workDir = WorkDirectories.create("ha-arbiter-it-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        return workDir;
    }

    /** Injects the fault while a client writes through the DNS name, and checks what holds for every engine. */
    static FailoverRun.Result replacePrimary(TestCluster cluster, Fault fault, DataClient client, long firstId)
            throws IOException {
        int rate = cluster.spec().engine() == TestClusterSpec.Engine.ELASTICSEARCH
                ? WRITES_PER_SECOND / 2
                : WRITES_PER_SECOND;
        FailoverRun.Result result = FailoverRun.run(
                cluster,
                new ArbiterSystem(cluster),
                new FailoverRun.Spec(fault, FailoverRun.Client.DNS, client, rate, firstId));
        System.out.println(result);
        assertThat(result.outageMillis())
                .as("the outage, which is infinite if the primary was replaced before the fault")
                .isFinite();
        assertThat(result.lost()).as("acknowledged writes lost").isZero();
        assertThat(result.twoWritersMillis()).as("time with two writers").isZero();
        assertThat(result.to()).isNotEqualTo(result.from());
        assertThat(recordedSwitch(cluster, result).outcome()).isEqualTo("completed");
        verifyOutage(recordedSwitch(cluster, result), fault);
        assertThat(cluster.dns().server().lookUp(cluster.dns().writeName()))
                .as("address of %s", cluster.dns().writeName())
                .hasValue(cluster.database(result.to()).address().host());
        verifyOldPrimaryIsFenced(cluster, result.from());
        return result;
    }

    /** A slower machine only makes an outage longer, so each bound here is a lower one. */
    private static void verifyOutage(SwitchView switchView, Fault fault) {
        OutageView outage = Objects.requireNonNull(switchView.outage(), "the switch has no outage");
        System.out.println(outage);
        assertThat(outage.failoverMillis()).isPositive();
        if (fault == Fault.SWITCHOVER) {
            assertThat(outage.detectionMillis()).isNull();
            assertThat(outage.totalMillis()).isEqualTo(outage.failoverMillis());
            return;
        }
        long detectionMillis = Objects.requireNonNull(outage.detectionMillis());
        assertThat(outage.totalMillis()).isEqualTo(detectionMillis + Objects.requireNonNull(outage.failoverMillis()));
        Timing timing = Timing.Profile.NORMAL.timing();
        if (fault != Fault.KILL) {
            assertThat(detectionMillis)
                    .as("detection of a silent failure")
                    .isGreaterThanOrEqualTo(timing.suspicionTimeoutMillis());
        }
    }

    static SwitchView recordedSwitch(TestCluster cluster, FailoverRun.Result result) {
        return cluster.api().switches(TestCluster.GROUP).stream()
                .filter(view -> view.from().equals(result.from()) && view.to().equals(result.to()))
                .findFirst()
                .orElseThrow();
    }

    static void verifyLosslessFailover(TestCluster cluster, FailoverRun.Result result) throws IOException {
        SwitchView switchView = recordedSwitch(cluster, result);
        assertThat(switchView.kind()).isEqualTo("failover");
        assertThat(switchView.safety().proof()).contains("lossless");
        assertThat(switchView.safety().targetPosition()).isNotEmpty();
        assertThat(switchView.phasesMillis())
                .containsKeys("start_committed", "sealed", "candidate_committed", "promoted", "dns");
        cluster.masters()
                .awaitAudited(
                        "m1", TIMEOUT, "switch-started", "candidate-selected", "switch-completed", "dns-published");
    }

    /** The old primary was killed or fenced, so no later report may show it as writable. */
    private static void verifyOldPrimaryIsFenced(TestCluster cluster, String oldPrimary) {
        GroupView group = cluster.api()
                .await(
                        TestCluster.GROUP,
                        "shows the old primary fenced",
                        TIMEOUT,
                        g -> g.members().stream()
                                .anyMatch(m -> m.name().equals(oldPrimary)
                                        && !m.writes().writable()
                                        && !m.role().equals("primary")
                                        && m.writes().writableEpoch() == 0));
        assertThat(group.members().stream().filter(m -> m.writes().writableEpoch() == group.epoch()))
                .hasSize(1);
    }
}
