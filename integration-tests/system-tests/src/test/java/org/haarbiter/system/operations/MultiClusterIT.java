package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.GroupRegistration;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.DatabaseServer;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.SqlServer;
import org.haarbiter.testkit.WriteWorkload;
import org.haarbiter.testkit.cluster.ArbiterApi;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Two arbiter clusters form one fleet, and a group of real servers moves between them while clients write. */
@Tag("restarts")
class MultiClusterIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final int WRITES = 100;

    /** Long enough for an agent's reload on a busy machine. */
    private static final int LEASE_SECONDS = 6;

    private static final String EAST_AGENTS = "127.0.0.1:17251";
    private static final HostPort EAST_ADMIN = new HostPort("127.0.0.1", 17_351);
    private static final String[] MOVE = {
        "group", "move", TestCluster.GROUP, "--to", "east", "--reason", "the west is full", "--timeout", "60"
    };

    private final Path workDir = WorkDirectories.create("ha-arbiter-clusters-");
    private final ArbiterApi east = new ArbiterApi(List.of(EAST_ADMIN), Host.local());

    MultiClusterIT() throws IOException {}

    @Test
    void groupMovesWithoutFailedWritesAndNewClusterManagesIt() throws Exception {
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (TestCluster cluster = TestCluster.open(new TestClusterSpec(
                        TestClusterSpec.Engine.MARIADB,
                        MEMBERS,
                        workDir,
                        false,
                        1,
                        "normal, lease-millis: " + LEASE_SECONDS + "000",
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
            hactl(
                    0,
                    "traffic-class",
                    "set",
                    TestCluster.GROUP,
                    "reports",
                    "--follow",
                    "replicas",
                    "--reason",
                    "for reports");
            verifyOtherConsoleShowsGroup();

            try (WriteWorkload load = WriteWorkload.start(
                    cluster.dns().writeTarget(),
                    WriteWorkload.Config.of(2, WRITES)
                            .withLongTimeouts()
                            .withWarmServers(cluster.servers().addresses()))) {
                // An agent that enabled writes less than a lease ago would fence its server before reloading.
                load.awaitAcknowledged(LEASE_SECONDS * WRITES, TIMEOUT);
                Map<String, Long> failures = Map.copyOf(load.failures());
                assertThat(hactl(6, MOVE).err()).contains("Add " + EAST_AGENTS + " to 'masters'");
                // Cancel the move, then start it again.
                assertThat(hactl(0, "group", "forget", TestCluster.GROUP, "--cluster", "east", "--reason", "not today")
                                .out())
                        .contains("is cancelled: it remains managed by cluster west");
                hactl(6, MOVE);
                setMasters(cluster, cluster.masters().agentListenerAddresses().get(0) + "\", \"" + EAST_AGENTS);
                east.await(
                        TestCluster.GROUP,
                        "has reports from all members",
                        TIMEOUT,
                        g -> g.registration() != null
                                && g.registration().pendingMembers().isEmpty());
                cluster.api().awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
                assertThat(hactl(
                                        1,
                                        "promote",
                                        TestCluster.GROUP,
                                        primary.name(),
                                        "--cluster",
                                        "east",
                                        "--yes",
                                        "--reason",
                                        "too early")
                                .err())
                        .contains("it is managed by cluster west");

                assertThat(hactl(0, MOVE).out())
                        .contains("Cluster east manages group members: primary " + primary.name() + ", epoch 3");
                assertThat(hactl(0, "group", "show", TestCluster.GROUP, "-o", "json")
                                .out())
                        .contains("\"priority\":1", "\"name\":\"reports\"");
                verifyInterruptedMoveResumes(load);
                hactl(0, MOVE);
                long movedAt = System.nanoTime();
                setMasters(cluster, EAST_AGENTS);
                east.awaitRecovered(TestCluster.GROUP, MEMBERS, TIMEOUT);
                load.awaitAcknowledged(load.history().ids().size() + WRITES, TIMEOUT);
                assertThat(load.failures()).as("writes that failed").isEqualTo(failures);
                System.out.printf(
                        "three moves: longest write outage %.0f ms%n",
                        load.history().maxGapMillis());

                while (!hactl(0, "group", "list", "--cluster", "west").out().contains("No groups")) {
                    assertThat(System.nanoTime() - movedAt)
                            .as("time until the west cluster no longer lists the group")
                            .isLessThan(TIMEOUT.toNanos());
                }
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

    /**
     * The first run stops after the release. The primary survives longer than a lease without masters, and the second
     * run completes the move.
     */
    private void verifyInterruptedMoveResumes(WriteWorkload load) throws Exception {
        String[] moveBack = {
            "group", "move", TestCluster.GROUP, "--to", "west", "--reason", "capacity restored", "--timeout", "60"
        };
        GroupView view = east.await(
                TestCluster.GROUP,
                "has its peers",
                TIMEOUT,
                g -> g.guarantees().peers().size() == MEMBERS - 1);
        ArbiterApi west = new ArbiterApi(List.of(new HostPort("127.0.0.1", 17_301)), Host.local());
        List<String> addresses =
                view.members().stream().map(member -> member.address()).toList();
        assertThat(List.of(
                        west.command(
                                new AdminCommand.ReserveGroup(TestCluster.GROUP, "east", view.epoch(), "ann", "back")),
                        west.command(new AdminCommand.RegisterGroup(
                                TestCluster.GROUP,
                                new GroupRegistration(
                                        view.engine(), view.guarantees().protocol(), addresses),
                                null,
                                "ann",
                                "back")),
                        east.command(new AdminCommand.HandOverGroup(
                                TestCluster.GROUP, "west", view.epoch(), "ann", "back"))))
                .allMatch(CommandResult::accepted);
        load.awaitAcknowledged(load.history().ids().size() + (LEASE_SECONDS + 2) * WRITES, TIMEOUT);
        assertThat(hactl(0, moveBack).out()).contains("Cluster west manages group members");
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

    /** Changes each agent's settings and reloads them. */
    private static void setMasters(TestCluster cluster, String masters) throws Exception {
        for (DatabaseServer server : cluster.servers().group().servers()) {
            Path file = cluster.agents().configFile(server.name());
            Files.writeString(
                    file, Files.readString(file).replaceFirst("masters: .*", "masters: [\"" + masters + "\"]"));
            CommandOutput.run(new ProcessBuilder(
                    "sh", "-c", "kill -HUP " + cluster.agent(server.name()).pid()));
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
