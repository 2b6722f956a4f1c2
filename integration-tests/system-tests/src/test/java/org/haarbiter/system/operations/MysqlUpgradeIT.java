package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.model.Severity;
import org.haarbiter.system.MysqlVersions;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Follows docs/how-to/upgrade-mysql.md with a group that starts on MySQL 8.0, with both generations of plugins. */
@Tag("rebuilds")
class MysqlUpgradeIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(8);
    private static final int MEMBERS = 3;

    @Test
    void groupFailsOverIsRebuiltAndUpgradedWithoutLosingWrites() throws Exception {
        ServerBinaries.Program oldest = MysqlVersions.assume80();
        List<ServerBinaries.Program> upgrades = List.of(MysqlVersions.assume84(), ServerBinaries.mysql());
        Path workDir = WorkDirectories.create("ha-arbiter-upgrade-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MYSQL,
                MEMBERS,
                workDir,
                false,
                1,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                "drain-timeout-millis: 30000\n");
        try (TestCluster cluster = TestCluster.open(spec.inOneSite(), server -> {
            MysqlServer mysql = new MysqlServer(server, oldest);
            return server.serverId() == 2 ? mysql : mysql.withLegacyPlugins();
        })) {
            cluster.recover(TIMEOUT);
            WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(), WriteWorkload.Config.of(1, 10).withLongTimeouts());
            try (load) {
                load.awaitAcknowledged(20, TIMEOUT);
                SqlServer failed = cluster.awaitSteady(TIMEOUT);
                RebuildIT.divergeOldPrimary(cluster, failed, TestClusterSpec.Engine.MYSQL);
                cluster.recover(TIMEOUT);
                assertThat(RebuildIT.savedErrantTransactions(workDir, failed)).contains("an errant row");
                awaitNoWarning(cluster);
                for (ServerBinaries.Program version : upgrades) {
                    upgradeGroup(cluster, version, load);
                }
            }
            for (SqlServer server : cluster.servers().sqlGroup().servers()) {
                Polling.await(server + " has every acknowledged write", TIMEOUT)
                        .until(() -> load.findLostWrites(server).isEmpty());
            }
        }
        WorkDirectories.delete(workDir);
    }

    private static void upgradeGroup(TestCluster cluster, ServerBinaries.Program version, WriteWorkload load)
            throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        for (SqlServer server : cluster.servers().sqlGroup().servers()) {
            if (!server.name().equals(primary.name())) {
                upgrade(cluster, server, version);
                load.awaitAcknowledgedBy(primary.address(), TIMEOUT);
            }
        }
        cluster.switchOver("", "upgrade");
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a new primary",
                        TIMEOUT,
                        g -> !g.primary().equals(primary.name()));
        load.awaitAcknowledgedBy(cluster.awaitSteady(TIMEOUT).address(), TIMEOUT);
        // MySQL 8.0.33 was seen to hang in a shutdown that began during START REPLICA.
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
        upgrade(cluster, primary, version);
        awaitNoWarning(cluster);
    }

    private static void upgrade(TestCluster cluster, SqlServer server, ServerBinaries.Program version)
            throws Exception {
        ((MysqlServer) server).upgradeTo(version);
        server.awaitReady(TIMEOUT);
        assertThat(server.queryAsRoot("SELECT @@version")).startsWith(version.version());
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
    }

    private static void awaitNoWarning(TestCluster cluster) {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has no warning",
                        TIMEOUT,
                        g -> g.problems().stream().allMatch(problem -> problem.severity() == Severity.INFO));
    }
}
