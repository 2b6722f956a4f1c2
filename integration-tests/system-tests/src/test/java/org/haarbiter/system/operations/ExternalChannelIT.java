package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A group's primary replicates from another cluster, to which a client writes throughout. */
@Tag("rebuilds")
class ExternalChannelIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;

    @ParameterizedTest
    @EnumSource(
            value = TestClusterSpec.Engine.class,
            names = {"MARIADB", "MYSQL"})
    void channelIsReportedUntilItMovesWithPrimary(TestClusterSpec.Engine engine) throws Exception {
        boolean mysql = engine == TestClusterSpec.Engine.MYSQL;
        Path workDir = WorkDirectories.create("ha-arbiter-channel-");
        System.out.println(engine + ": logs are kept in " + workDir + " if this fails");
        ServerSpec spec = ServerSpec.of("other", new HostPort("127.0.1.99", 13_306), 99, workDir);
        try (SqlServer other = mysql
                        ? new MysqlServer(spec)
                        : new MariadbServer(spec.withSettings(List.of("gtid_domain_id=9")));
                TestCluster cluster = TestCluster.open(new TestClusterSpec(
                        engine, MEMBERS, workDir, false, 1, "wan", "lossless", "drain-timeout-millis: 30000\n"))) {
            other.start();
            other.awaitReady(TIMEOUT);
            other.enableWritesManually();
            cluster.recover(TIMEOUT);
            SqlServer first = cluster.awaitSteady(TIMEOUT);
            first.executeAsRoot(
                    "INSERT INTO app.writes VALUES (-1)",
                    mysql
                            ? "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.1.99' FOR CHANNEL 'ext'"
                            : "CHANGE MASTER 'ext' TO MASTER_HOST='127.0.1.99'");
            awaitProblem(cluster, ProblemCode.EXTERNAL_CHANNEL_ON_PRIMARY);
            assertThat(HactlRunner.capture(cluster, "plan", TestCluster.GROUP).out())
                    .contains("Warning:   Channel ext from");

            List<SqlServer> members = cluster.servers().sqlGroup().servers();
            for (SqlServer member : members) {
                Files.writeString(
                        cluster.agents().configFile(member.name()),
                        "  external-channel: {name: ext, source: '" + other.address()
                                + "', credentials-file: replication.yaml, replication-tls: disabled}\n",
                        StandardOpenOption.APPEND);
                cluster.agents().restart(member.name(), List.of());
                if (member.name().equals(first.name())) {
                    awaitProblem(cluster, ProblemCode.CONFIGURATION_DRIFT);
                }
            }
            cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has the setting on all members",
                            TIMEOUT,
                            g -> ArbiterApi.isRecovered(g, MEMBERS) && !hasProblem(g, ProblemCode.CONFIGURATION_DRIFT));
            try (WriteWorkload load = WriteWorkload.start(
                    new WriteWorkload.AnyMember(List.of(other.address())),
                    WriteWorkload.Config.of(1, 20).withLongTimeouts())) {
                awaitChannelOnlyOnPrimary(cluster, load);
                cluster.switchOver("", "move the channel");
                awaitReplaced(cluster, first);
                SqlServer second = awaitChannelOnlyOnPrimary(cluster, load);
                second.executeAsRoot("INSERT INTO app.writes VALUES (-2)");
                second.kill9();
                awaitReplaced(cluster, second);
                second.restart();
                second.awaitReady(TIMEOUT);
                awaitChannelOnlyOnPrimary(cluster, load);
            }
        }
        WorkDirectories.delete(workDir);
    }

    private static boolean hasProblem(GroupView group, ProblemCode code) {
        return group.problems().stream().anyMatch(problem -> problem.code() == code);
    }

    private static void awaitProblem(TestCluster cluster, ProblemCode code) {
        cluster.api().await(TestCluster.GROUP, "reports " + code, TIMEOUT, g -> hasProblem(g, code));
    }

    private static void awaitReplaced(TestCluster cluster, SqlServer primary) {
        cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has a new primary",
                        TIMEOUT,
                        g -> !g.primary().equals(primary.name()));
    }

    /** Waits until all members are in sync, without a rebuild, and have every write so far. Returns the primary. */
    private static SqlServer awaitChannelOnlyOnPrimary(TestCluster cluster, WriteWorkload load) throws Exception {
        cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        long newId = load.nextId();
        load.awaitAcknowledged(load.history().ids().size() + 5, TIMEOUT);
        for (SqlServer member : cluster.servers().sqlGroup().servers()) {
            Polling.await(member + " has the other cluster's writes", TIMEOUT)
                    .until(() -> load.findLostWrites(member).headSet(newId + 1).isEmpty());
            assertThat(member.hasChannel("ext"))
                    .as("%s has the channel", member)
                    .isEqualTo(member.name().equals(primary.name()));
        }
        return primary;
    }
}
