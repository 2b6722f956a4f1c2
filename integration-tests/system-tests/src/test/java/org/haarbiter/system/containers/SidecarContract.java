package org.haarbiter.system.containers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.testkit.cluster.ComposeStack.TIMEOUT;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.ComposeStack;
import org.haarbiter.testkit.cluster.ContainerFailover;
import org.haarbiter.testkit.cluster.ContainerFailover.ContainerFault;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.TestClusterSpec.Engine;
import org.haarbiter.testkit.workload.DataClient;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a group of {@code compose.yaml} must survive with every engine. The tests of a class share one stack. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class SidecarContract {
    private static final int WRITES_PER_SECOND = 200;

    private final Engine engine;
    private final SharedResources resources;
    private @Nullable ComposeStack stack;
    private long runs;

    SidecarContract(Engine engine, SharedResources resources) {
        this.engine = engine;
        this.resources = resources;
    }

    @BeforeEach
    void startStack() throws IOException {
        Map<String, String> environment = System.getenv();
        assumeTrue(
                environment.containsKey("HA_IMAGE_PREFIX") && !environment.containsKey("HA_NO_CONTAINERS"),
                "needs a container engine: "
                        + environment.getOrDefault("HA_NO_CONTAINERS", "run scripts/test.sh --suite containers"));
        if (stack == null) {
            stack = resources.add(ComposeStack.start(resources.workDir(), engine));
        }
    }

    ComposeStack stack() {
        return Objects.requireNonNull(stack);
    }

    @Order(0)
    @Test
    void newGroupHasNoWarnings() {
        Polling.await("hactl check succeeds", TIMEOUT).untilAsserted(() -> {
            CommandOutput check = stack().tryCompose("run", "--rm", "hactl", "check");
            assertThat(check.exitCode()).as(check.combined()).isZero();
        });
    }

    @Order(10)
    @ParameterizedTest
    @EnumSource(names = {"KILL", "HANG", "PARTITION"})
    void failsOver(ContainerFault fault) throws IOException {
        failOver(fault);
    }

    /** Fails over under load, checks the history, and restores the group. */
    void failOver(ContainerFault fault) throws IOException {
        ContainerFailover failover = new ContainerFailover(stack(), fault);
        // A Redis client that waits for a replica loses nothing, but would hide an unfenced primary without replicas.
        boolean lossless = engine.isSql() || fault == ContainerFault.KILL || fault == ContainerFault.HANG;
        DataClient client =
                engine.isSql() ? DataClient.jdbc() : lossless ? DataClient.redisWithWait(1, 500) : DataClient.redis();

        FailoverRun.Result result = failover.run(client, WRITES_PER_SECOND, ++runs * FailoverRun.IDS_PER_RUN, true);

        System.out.println(result);
        assertThat(result.to()).isNotEqualTo(result.from());
        assertThat(result.twoWritersMillis()).as("split brain, ms").isZero();
        if (lossless) {
            assertThat(result.lost()).as("lost writes").isZero();
        }
        endCooldown();
        failover.heal();
        if (!stack().api().awaitRecoveredOrDiverged(stack().group(), ComposeStack.MEMBERS, TIMEOUT)) {
            replaceData(result.from());
        }
    }

    /** The command is rejected if there is no cooldown, as after a hang or a partition. */
    void endCooldown() throws IOException {
        stack().api().tryCommand(new AdminCommand.ClearCooldown(stack().group(), "test", "before the next fault"));
    }

    /** The steps of "Replace a member's data" in docs/how-to/containers.md. */
    void replaceData(String member) throws IOException {
        stack().compose("rm", "--stop", "--force", member, member + "-agent", member + "-watchdog");
        ComposeStack.docker("volume", "rm", stack().volume(member));
        stack().compose("up", "--detach", member, member + "-agent");
        stack().awaitRecovered();
    }
}
