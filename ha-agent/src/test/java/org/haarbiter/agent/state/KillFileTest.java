package org.haarbiter.agent.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.common.model.report.KillReason;
import org.haarbiter.common.model.report.ServerKill;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KillFileTest {
    @Test
    void keepsKillsOfConcurrentStopHookUntilRelease(@TempDir Path directory) throws IOException {
        KillFile agent = new KillFile(directory);
        agent.load();
        KillFile stopHook = new KillFile(directory);
        stopHook.record(1_000, KillReason.FENCE_TIMEOUT, "by the hook");
        stopHook.awaitWritten();
        agent.record(2_000, KillReason.FENCE_TIMEOUT, "by the agent");
        agent.awaitWritten();
        agent.load();
        assertThat(agent.kills())
                .containsExactly(
                        new ServerKill(1_000, KillReason.FENCE_TIMEOUT, "by the hook"),
                        new ServerKill(2_000, KillReason.FENCE_TIMEOUT, "by the agent"));

        agent.delete();
        agent.load();
        assertThat(agent.kills()).isEmpty();
    }

    @Test
    void nextAgentReportsLatestKillsInOrderAlthoughClockWentBack(@TempDir Path directory) {
        for (int kill = 1; kill <= 5; kill++) {
            KillFile stopHook = new KillFile(directory);
            stopHook.record(5_000 - kill, KillReason.FENCE_TIMEOUT, "kill " + kill);
            stopHook.awaitWritten();
        }
        KillFile agent = new KillFile(directory);
        agent.load();
        assertThat(agent.kills())
                .containsExactly(
                        new ServerKill(5_000, KillReason.FENCE_TIMEOUT, "kill 2"),
                        new ServerKill(5_001, KillReason.FENCE_TIMEOUT, "kill 3"),
                        new ServerKill(5_002, KillReason.FENCE_TIMEOUT, "kill 4"),
                        new ServerKill(5_003, KillReason.FENCE_TIMEOUT, "kill 5"));
    }
}
