package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the failover cooldown, and an operator clearing it, on real servers. */
@Tag("failover")
class RepeatedFailoverIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final int MEMBERS = 4;

    @Test
    void cooldownBlocksNextFailoverUntilAcknowledged() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-repeated-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        TestClusterSpec spec = new TestClusterSpec(
                TestClusterSpec.Engine.MARIADB,
                MEMBERS,
                workDir,
                false,
                1,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "lossless",
                "failover-cooldown: {initial-millis: 600000}\n");
        try (TestCluster cluster = TestCluster.open(spec)) {
            cluster.recover(TIMEOUT);
            CommandOutput earlyAck = ack(cluster);
            while (earlyAck.exitCode() == 0) {
                // Starting this many processes at once can itself cause a failover.
                earlyAck = ack(cluster);
            }
            assertThat(earlyAck.exitCode()).isEqualTo(1);
            assertThat(earlyAck.combined()).contains("no cooldown to clear");

            SqlServer firstPrimary = cluster.awaitSteady(TIMEOUT);
            firstPrimary.kill9();
            GroupView afterFailover = awaitOtherPrimary(cluster, firstPrimary.name());
            assertThat(HactlRunner.capture(cluster, "why", TestCluster.GROUP).out())
                    .contains("FAILOVER_COOLDOWN");

            SqlServer secondPrimary = cluster.servers().sqlGroup().servers().stream()
                    .filter(server -> server.name().equals(afterFailover.primary()))
                    .findFirst()
                    .orElseThrow();
            secondPrimary.kill9();
            GroupView waiting = cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "reports the failover cooldown",
                            TIMEOUT,
                            g -> g.problems().stream()
                                    .anyMatch(p -> p.code() == ProblemCode.FAILOVER_BLOCKED
                                            && p.command().equals("clear-cooldown " + TestCluster.GROUP)));
            assertThat(waiting.epoch()).isEqualTo(afterFailover.epoch());
            assertThat(waiting.state()).isEqualTo("down");

            CommandOutput result = ack(cluster);
            assertThat(result.exitCode()).as(result.combined()).isZero();
            assertThat(awaitOtherPrimary(cluster, secondPrimary.name()).primary())
                    .isNotEqualTo(firstPrimary.name());
        }
        WorkDirectories.delete(workDir);
    }

    private static GroupView awaitOtherPrimary(TestCluster cluster, String oldPrimary) {
        return cluster.api()
                .await(
                        TestCluster.GROUP,
                        "has failed over",
                        TIMEOUT,
                        g -> g.phase().equals("steady") && !g.primary().equals(oldPrimary));
    }

    private static CommandOutput ack(TestCluster cluster) throws Exception {
        return HactlRunner.capture(
                cluster, "clear-cooldown", TestCluster.GROUP, "--reason", "the hosts are being checked");
    }
}
