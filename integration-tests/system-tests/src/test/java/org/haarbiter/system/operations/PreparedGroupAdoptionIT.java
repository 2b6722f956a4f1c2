package org.haarbiter.system.operations;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.haarbiter.common.api.MemberView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.HactlRunner;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Adopts and releases groups whose servers an operator has configured to start fenced. */
@Tag("adoption")
class PreparedGroupAdoptionIT {

    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("prepared-adoption");

    private static TestCluster cluster;

    @BeforeAll
    static void startMaster() throws Exception {
        cluster = RESOURCES.add(TestCluster.open(new TestClusterSpec(
                Engine.REDIS,
                2,
                RESOURCES.workDir(),
                false,
                1,
                TestClusterSpec.LONG_LEASE_PROFILE,
                "bounded",
                "adoption: manual\n")));
    }

    @Test
    void adoptsAGroupThatIsStillFenced() throws Exception {
        awaitAgents(TestCluster.GROUP, 2);
        hactl(0, "adopt", TestCluster.GROUP, "--yes");
        cluster.awaitPrimary(TIMEOUT);
    }

    @ParameterizedTest
    @EnumSource(names = {"MYSQL", "MARIADB", "REDIS"})
    void needsEveryAgentAndLeavesNothingThatFences(Engine engine) throws Exception {
        String name = "prepared-" + engine.label();
        var group = cluster.prepareGroup(name, List.of(Engine.values()).indexOf(engine) + 1, engine);
        group.enableWritesManually();
        List<ChildProcess> agents = group.servers().stream()
                .map(server -> cluster.agent(server.name()))
                .toList();
        String primary = group.servers().get(0).name();
        agents.get(0).start();
        agents.get(1).start();
        awaitAgents(name, 2);
        assertThat(hactl(1, "adopt", name, "--yes")).contains("agents report for only 1");

        agents.get(2).start();
        awaitAgents(name, 3);
        assertThat(hactl(0, "adopt", name, "--yes")).contains("adopted; the primary is " + primary);
        hactl(0, "switchover", name, "--reason", "test");
        cluster.api().awaitRecovered(name, 3, TIMEOUT);
        assertThat(hactl(0, "release", name, "--yes")).contains("released; the primary is " + primary);
        cluster.api()
                .await(
                        name,
                        "is observed and healthy",
                        TIMEOUT,
                        view -> view.state().equals("observed")
                                && view.primary().equals(primary)
                                && view.members().stream().allMatch(MemberView::healthy));

        for (ChildProcess agent : agents) {
            agent.kill9();
        }
        ProcessBuilder stopHook = new ProcessBuilder(
                Checkout.launcher("ha-agent"),
                "fence-after-stop",
                "--config",
                cluster.agents().configFile(primary).toString());
        stopHook.environment().put("SERVICE_RESULT", "signal");
        assertThat(CommandOutput.run(stopHook).combined())
                .contains("leaving the server unchanged: its member was never adopted");
        group.close();
    }

    private static void awaitAgents(String group, int count) {
        cluster.api()
                .await(
                        group,
                        "has " + count + " connected agents",
                        TIMEOUT,
                        view -> view.members().size() == count
                                && view.problems().stream()
                                        .noneMatch(problem -> problem.code() == ProblemCode.AGENT_NOT_CONNECTED));
    }

    private static String hactl(int expectedExitCode, String... arguments) throws Exception {
        CommandOutput output = HactlRunner.capture(cluster, arguments);
        assertThat(output.exitCode()).as(output.combined()).isEqualTo(expectedExitCode);
        return output.combined();
    }
}
