package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.Fault;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.workload.DataClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/**
 * A switchover and a failover under load, with the checks of {@link FailoverIT}, on the servers that its suite does not
 * use.
 */
@Tag("versions")
@ResourceLock(TestCluster.PORTS)
class NewestServersFailoverIT {
    /** Other test classes start servers meanwhile. */
    private static final String PROFILE = TestClusterSpec.LONG_LEASE_PROFILE + ", probe-timeout-millis: 8000";

    @Test
    void mariadbSwitchesOverAndFailsOver() throws IOException {
        switchOverAndFailOver(TestClusterSpec.Engine.MARIADB, ServerBinaries.newestMariadb(), 3);
    }

    @Test
    void openSearchSwitchesOverAndFailsOver() throws IOException {
        switchOverAndFailOver(TestClusterSpec.Engine.ELASTICSEARCH, ServerBinaries.opensearch(), 2);
    }

    private static void switchOverAndFailOver(
            TestClusterSpec.Engine engine, ServerBinaries.Program program, int members) throws IOException {
        Path workDir = FailoverIT.workDirectory();
        TestClusterSpec spec = TestClusterSpec.of(engine, workDir, false)
                .withMembers(members)
                .withNodes(1)
                .withOneMaster()
                .withProfile(PROFILE);
        try (TestCluster cluster = TestCluster.open(spec, program)) {
            DataClient client = cluster.servers().dataClient();
            FailoverRun.Result switchover = FailoverIT.replacePrimary(cluster, Fault.SWITCHOVER, client, 1);
            assertThat(FailoverIT.recordedSwitch(cluster, switchover).kind()).isEqualTo("switchover");
            assertThat(cluster.api()
                            .await(TestCluster.GROUP, "exists", Duration.ofMinutes(1), group -> true)
                            .members())
                    .allSatisfy(member -> assertThat(member.version()).startsWith(program.version()));

            FailoverIT.verifyLosslessFailover(
                    cluster, FailoverIT.replacePrimary(cluster, Fault.KILL, client, FailoverRun.IDS_PER_RUN));
        }
        WorkDirectories.delete(workDir);
    }
}
