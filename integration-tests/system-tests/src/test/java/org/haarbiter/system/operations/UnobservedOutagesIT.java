package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/** {@code hactl report} counts the outages of a MariaDB group while no master runs. */
@Tag("operations")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class UnobservedOutagesIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    /** An agent persists its server's last write this often. */
    private static final long RESOLUTION_MILLIS = 5_000;

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("unobserved-outages");

    private static TestCluster cluster;

    @BeforeAll
    static void start() throws Exception {
        cluster = RESOURCES.add(
                TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, RESOURCES.workDir(), false)
                        .withMembers(3)
                        .withOneMaster()));
        cluster.recover(TIMEOUT);
        // A group that has never had a write needs an operator after a power failure.
        cluster.awaitSteady(TIMEOUT).executeAsRoot("SET sql_log_bin=1", "CREATE DATABASE earlier");
    }

    @Test
    @Order(1)
    void primaryThatIsFencedWithoutMastersCounts() throws Exception {
        SqlServer primary = cluster.awaitSteady(TIMEOUT);
        stop(cluster.master("m1"));
        stop(cluster.agent(primary.name()));
        cluster.agent(primary.name()).start();
        // The fence closes connections.
        Polling.await("the primary is fenced", TIMEOUT)
                .ignoreExceptions()
                .until(() -> List.of("1", "ON").contains(primary.queryAsRoot("SELECT @@read_only")));
        long fencedMillis = System.currentTimeMillis();

        long restartedMillis = awaitClock(fencedMillis + 4_000);
        cluster.master("m1").start();
        cluster.recover(TIMEOUT);

        // The agent's probe may see the fence later than this test.
        awaitOutage(fencedMillis + 2_000, restartedMillis);
    }

    @Test
    @Order(2)
    void powerFailureCountsFromItsStart() throws Exception {
        List<SqlServer> servers = List.copyOf(cluster.servers().sqlGroup().servers());
        Path lastWrite = RESOURCES
                .workDir()
                .resolve("agent-" + cluster.awaitSteady(TIMEOUT).name() + "/state/last-write");
        long startMillis = System.currentTimeMillis();
        Polling.await("the agent has persisted a write", TIMEOUT)
                .until(() -> lastWrite.toFile().lastModified() > startMillis);
        stop(cluster.master("m1"));
        for (SqlServer server : servers) {
            stop(cluster.agent(server.name()));
        }
        servers.forEach(SqlServer::kill9);
        long failedMillis = System.currentTimeMillis();

        awaitClock(failedMillis + RESOLUTION_MILLIS + 3_000);
        for (SqlServer server : servers) {
            server.awaitExit(TIMEOUT);
            server.start();
            cluster.agent(server.name()).start();
        }
        long restartedMillis = System.currentTimeMillis();
        cluster.master("m1").start();
        cluster.recover(TIMEOUT);

        awaitOutage(failedMillis + RESOLUTION_MILLIS + 500, restartedMillis);
    }

    private static void stop(ChildProcess process) throws IOException {
        process.kill9();
        process.awaitExit(TIMEOUT);
    }

    /** The length of the outage is the fault that is injected. */
    private static long awaitClock(long millis) {
        Polling.await("the outage has lasted long enough", TIMEOUT).until(() -> System.currentTimeMillis() >= millis);
        return System.currentTimeMillis();
    }

    private static void awaitOutage(long fromMillis, long toMillis) {
        Polling.await("the report has the outage", TIMEOUT).untilAsserted(() -> {
            String json = HactlRunner.capture(cluster, "report", "-o", "json").out();
            assertThat(new ObjectMapper().readValue(json, ReportView.class).outages())
                    .anySatisfy(outage -> {
                        assertThat(outage.ended()).isTrue();
                        assertThat(outage.outage().startedAtMillis()).isLessThanOrEqualTo(fromMillis);
                        assertThat(outage.outage().totalMillis())
                                .isGreaterThanOrEqualTo(
                                        toMillis - outage.outage().startedAtMillis());
                    });
        });
    }
}
