package org.haarbiter.agent.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LastWriteFileTest {
    @TempDir
    Path directory;

    private long reportedAfterRestart(long nowMillis) {
        return new LastWriteFile(directory, nowMillis).update(false, false, nowMillis);
    }

    @Test
    void nextAgentKnowsWhenWritesStopped() throws IOException {
        LastWriteFile file = new LastWriteFile(directory, 0);
        assertThat(file.update(true, false, 10_000)).isZero();
        file.persist(5_000);
        assertThat(reportedAfterRestart(90_000)).as("after a power failure").isEqualTo(15_000);
        assertThat(reportedAfterRestart(11_000)).as("never in the future").isEqualTo(11_000);

        assertThat(file.update(false, false, 10_100)).isEqualTo(10_000);
        file.persist(5_000);
        assertThat(reportedAfterRestart(90_000)).isEqualTo(10_000);
    }

    @Test
    void replicaForgetsItsTimeAsPrimary() throws IOException {
        LastWriteFile file = new LastWriteFile(directory, 0);
        assertThat(file.update(true, false, 10_000)).isZero();
        file.persist(5_000);

        assertThat(file.update(false, true, 20_000)).isZero();
        file.persist(5_000);

        assertThat(reportedAfterRestart(90_000)).isZero();
    }
}
