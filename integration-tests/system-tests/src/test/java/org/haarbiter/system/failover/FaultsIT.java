package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Random;
import org.haarbiter.bench.FaultsBench;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.cluster.FaultScenarioRunner;
import org.haarbiter.testkit.cluster.FaultScenarios;
import org.haarbiter.testkit.cluster.SiteClients;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs some fault scenarios of {@code scripts/bench.sh faults}: clients on both sides of a partition, one-way
 * partitions, and a frozen agent. Needs root for its network namespaces. {@link FailoverIT} covers the full partition
 * of a MariaDB primary.
 */
@Tag("faults")
class FaultsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @ParameterizedTest
    @CsvSource({
        "MYSQL, partition-site freeze-agent",
        "MARIADB, partition-site drop-primary-outbound drop-primary-inbound",
        "REDIS, freeze-primary partition-primary kill-primary-during-resync restart-primary-empty kill-primary-and-replica kill-leader-and-primary"
    })
    void groupRecoversFromFaultsWithoutInvariantViolations(TestClusterSpec.Engine engine, String scenarios)
            throws IOException, SQLException {
        RootPrivileges.assumeNetworkNamespaces();
        Path workDir = WorkDirectories.create("ha-arbiter-faults-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(FaultsBench.clusterSpec(engine, workDir, "fast"))) {
            cluster.recover(TIMEOUT);
            long firstId = SiteClients.IDS_PER_RUN;
            for (String name : scenarios.split(" ", -1)) {
                FaultScenarioRunner.Result result =
                        FaultScenarioRunner.run(cluster, FaultScenarios.named(name), new Random(firstId), firstId);
                System.out.println(result.summary());
                assertThat(result.violations())
                        .as("failures in %s: %s", name, result)
                        .isEmpty();
                firstId += SiteClients.IDS_PER_RUN;
            }
        }
        WorkDirectories.delete(workDir);
    }
}
