package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.DatabaseServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One agent process, under the unit in conf/systemd, manages several real servers. */
@Tag("packages")
class SharedAgentIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = TestCluster.EXTRA_GROUP_MEMBERS;

    @Test
    void addingHangingAndRemovingServersDoesNotAffectOthers() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-shared-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        Path directory = workDir.resolve("agent-host.d");
        Path log = workDir.resolve("systemd").resolve("log");
        try (TestCluster cluster = TestCluster.open(new TestClusterSpec(
                        TestClusterSpec.Engine.REDIS, 2, workDir, false, 1, "normal", "available", ""));
                FakeSystemd systemd =
                        new FakeSystemd("host", workDir.resolve("agent-host.yaml"), workDir.resolve("systemd"))) {
            List<? extends DatabaseServer> a = addSharedGroup(cluster, "a", 1, directory);
            List<? extends DatabaseServer> b = addSharedGroup(cluster, "b", 2, directory);
            Files.writeString(directory.resolve("broken.yaml"), "group: [");
            Files.copy(directory.resolve("a-1.yaml"), directory.resolve("twin.yaml"));
            CommandOutput result = CommandOutput.run(new ProcessBuilder(
                    Checkout.launcher("ha-agent"), "check", "--settings-only", "--config", directory.toString()));
            assertThat(result.exitCode()).isEqualTo(2);
            assertThat(result.combined())
                    .contains(
                            "b-3.yaml: no errors",
                            "broken.yaml",
                            "twin.yaml: address: ",
                            "is already used by a-1.yaml");

            systemd.start();
            cluster.api().awaitRecovered("a", MEMBERS, TIMEOUT);
            cluster.api().awaitRecovered("b", MEMBERS, TIMEOUT);
            assertThat(log)
                    .content()
                    .contains("broken.yaml was rejected, and no agent is started for it", "[a-1] agent of member a-1");

            Files.delete(directory.resolve("broken.yaml"));
            Files.delete(directory.resolve("twin.yaml"));
            addSharedGroup(cluster, "c", 3, directory);
            // Its peer port is already in use, so the new settings cannot be applied.
            String original = Files.readString(directory.resolve("a-2.yaml"));
            Files.writeString(
                    directory.resolve("a-2.yaml"),
                    original.replaceFirst(
                            "agent-address: .*", "agent-address: \"" + a.get(1).address() + "\""));
            systemd.reload();
            cluster.api().awaitRecovered("c", MEMBERS, TIMEOUT);
            awaitLogged(log, "[a-2] reverting the agent to its previous settings");
            Files.writeString(directory.resolve("a-2.yaml"), original);
            cluster.api().awaitRecovered("a", MEMBERS, TIMEOUT);
            assertThat(Files.readString(log).lines().filter(line -> line.contains("agent of member a-1 of")))
                    .as("starts of an unchanged agent")
                    .hasSize(1);

            a.get(0).freeze();
            b.get(0).kill9();
            for (String group : List.of("b", "a")) {
                cluster.api()
                        .await(
                                group,
                                "has a new primary",
                                TIMEOUT,
                                g -> g.phase().equals("steady") && !g.primary().equals(group + "-1"));
            }
            assertThat(cluster.api().group("c")).extracting(GroupView::epoch).isEqualTo(1L);

            Files.delete(directory.resolve("c-3.yaml"));
            systemd.reload();
            cluster.api()
                    .await(
                            "c",
                            "reports c-3 as unreachable",
                            TIMEOUT,
                            g -> g.members().get(2).state().equals("unreachable"));

            systemd.freeze();
            // Two of its servers are down, so the hook cannot confirm that they are fenced.
            systemd.await("hook watchdog 1");
            assertThat(Files.readString(log)
                            .lines()
                            .filter(line -> line.contains("] the stop hook fenced the server in")))
                    .as("primaries that the hook fenced")
                    .hasSizeGreaterThanOrEqualTo(3);
            systemd.await("ready");
            cluster.api()
                    .await(
                            "c",
                            "is writable",
                            TIMEOUT,
                            g -> g.members().stream()
                                    .anyMatch(m -> m.writes().writableEpoch() == g.epoch() && m.healthy()));
            systemd.stop();
        }
        WorkDirectories.delete(workDir);
    }

    private static List<? extends DatabaseServer> addSharedGroup(
            TestCluster cluster, String group, int number, Path directory) throws IOException {
        List<? extends DatabaseServer> servers = cluster.prepareGroup(group, number, TestClusterSpec.Engine.REDIS)
                .servers();
        for (DatabaseServer server : servers) {
            cluster.agents().copyConfig(server.name(), directory);
        }
        return servers;
    }

    private static void awaitLogged(Path log, String text) {
        Polling.await(log + " contains '" + text + "'", TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .until(() -> Files.readString(log), content -> content.contains(text));
    }
}
