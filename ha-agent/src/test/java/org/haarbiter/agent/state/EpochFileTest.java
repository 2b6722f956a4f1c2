package org.haarbiter.agent.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.haarbiter.common.model.EpochStamp;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EpochFileTest {

    @Test
    void releaseSurvivesRestartUntilNextAdoption(@TempDir Path directory) throws IOException {
        EpochStamp managed = new EpochStamp(-7, 3, 5, 9, "db-1");
        new EpochFile(directory).write(managed);
        new EpochFile(directory).writeRelease(managed.releasedAt(4, "4".repeat(32)));

        assertThat(EpochFile.exists(directory)).isFalse();
        assertThat(new EpochFile(directory).read()).isEqualTo(new EpochStamp(-7, 0, 0, 0, "", 4, "4".repeat(32)));

        EpochStamp adoptedAgain = new EpochStamp(-7, 5, 1, 2, "db-2").withSignature("5".repeat(32));
        new EpochFile(directory).write(adoptedAgain);
        assertThat(new EpochFile(directory).read()).isEqualTo(adoptedAgain);
    }
}
