package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two arbiter clusters form one fleet, and a group of real servers is released in one and adopted in the other. */
@Tag("restarts")
class MultiClusterIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final int WRITES = 100;

    private static final String EAST_AGENTS = "127.0.0.1:17251";
    private static final HostPort EAST_ADMIN = new HostPort("127.0.0.1", 17_351);

    private final Path workDir = WorkDirectories.create("ha-arbiter-clusters-");
    private final ArbiterApi east = new ArbiterApi(List.of(EAST_ADMIN), Host.local());

    MultiClusterIT() throws IOException {}

    @Test
    void releasedGroupIsAdoptedByAnotherCluster() throws Exception {
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(new TestClusterSpec(
                        TestClusterSpec.Engine.MARIADB,
                        MEMBERS,
                        workDir,
                        false,
                        1,
                        TestClusterSpec.LONG_LEASE_PROFILE,
                        "lossless",
                        ""));
                ChildProcess eastMaster = startEast(cluster)) {
            cluster.recover(TIMEOUT);
            SqlServer primary = cluster.awaitSteady(TIMEOUT);
            // Give the west cluster the higher term.
            cluster.master("m1").kill9();
            cluster.master("m1").awaitExit(TIMEOUT);
            cluster.master("m1").start();
            cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
            assertThat(hactl(0, "status").out())
                    .containsPattern("east +m1 +1/1 +0 +0")
                    .containsPattern("west +members +mariadb");
            assertThat(hactl(2, "master", "list").err()).contains("give --cluster with one of east, west");
            hactl(0, "group", "set", TestCluster.GROUP, "--priority", "1", "--reason", "it matters");
            verifyOtherConsoleShowsGroup();

            try (WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(),
                    WriteWorkload.Config.of(2, WRITES)
                            .withLongTimeouts()
                            .withWarmServers(cluster.servers().addresses()))) {
                load.awaitAcknowledged(WRITES, TIMEOUT);
                hactl(0, "release", TestCluster.GROUP, "--yes");
                setMasters(cluster, EAST_AGENTS);
                east.await(
                        TestCluster.GROUP,
                        "has reports from all members",
                        TIMEOUT,
                        group -> group.members().stream()
                                        .filter(MemberView::healthy)
                                        .count()
                                == MEMBERS);
                hactl(0, "group", "forget", TestCluster.GROUP, "--cluster", "west", "--reason", "moved");
                assertThat(hactl(0, "adopt", TestCluster.GROUP, "--cluster", "east", "--yes")
                                .out())
                        .contains("adopted; the primary is " + primary.name());
                east.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
                load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);

                cluster.master("m1").kill9();
                assertThat(hactl(3, "status").out())
                        .containsPattern("ARBITER_CLUSTER_UNAVAILABLE west: .*no master can be reached")
                        .containsPattern("east +members");
                long killedAt = System.nanoTime();
                primary.kill9();
                load.awaitOutageEnd(killedAt, primary.address(), TIMEOUT);
                assertThat(load.findLostWrites(cluster.database(east.awaitSteady(TestCluster.GROUP, TIMEOUT))))
                        .as("lost writes")
                        .isEmpty();
                assertThat(load.history().provenTwoWritersMillis()).isZero();
            }
            assertThat(eastMaster.isAlive()).isTrue();
        }
        WorkDirectories.delete(workDir);
    }

    private void verifyOtherConsoleShowsGroup() throws Exception {
        try (Browser browser = new Browser()) {
            browser.open("http://" + EAST_ADMIN + "/console/");
            browser.await("h1", "The group accepts writes");
            browser.await(".clusters", "1 group, leader m1");
            browser.assertUsable("the fleet of two clusters");
            browser.click(".row a");
            browser.await(".brand", "staging");
        }
    }

    private ChildProcess startEast(TestCluster cluster) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("east"));
        Path file = Files.writeString(
                directory.resolve("ha-master.yaml"),
                Files.readString(workDir.resolve("m1").resolve("ha-master.yaml"))
                                .replace("cluster-id: staging", "cluster-id: east")
                                .replace("adoption: automatic", "adoption: manual")
                                .replaceAll("(:17[1237])01", "$151")
                        + "  console: {clusters: {west: {masters: [\""
                        + cluster.masters().adminAddress("m1") + "\"]}}}\n");
        Files.writeString(
                Files.createDirectories(workDir.resolve(".config/ha-arbiter")).resolve("hactl.yaml"),
                "clusters:\n  west: {masters: [\"" + cluster.masters().adminAddress("m1")
                        + "\"]}\n  east: {masters: [\"" + EAST_ADMIN + "\"]}\n");
        ChildProcess master = new ChildProcess(
                "east",
                Host.local(),
                List.of(Checkout.launcher("ha-master"), "--config", file.toString()),
                directory.resolve("log"));
        master.start();
        return master;
    }

    /** Changes each agent's settings and restarts it. */
    private static void setMasters(TestCluster cluster, String masters) throws Exception {
        for (DatabaseServer server : cluster.servers().group().servers()) {
            Path file = cluster.agents().configFile(server.name());
            Files.writeString(
                    file, Files.readString(file).replaceFirst("masters: .*", "masters: [\"" + masters + "\"]"));
            ChildProcess agent = cluster.agent(server.name());
            agent.terminate();
            agent.awaitExit(TIMEOUT);
            agent.start();
        }
    }

    private CommandOutput hactl(int exitCode, String... arguments) throws Exception {
        List<String> args = new ArrayList<>(List.of(Checkout.launcher("hactl")));
        args.addAll(List.of(arguments));
        ProcessBuilder command = new ProcessBuilder(args);
        command.environment().put("HOME", workDir.toString());
        CommandOutput result = CommandOutput.run(command);
        assertThat(result.exitCode()).as(result.combined()).isEqualTo(exitCode);
        return result;
    }
}
