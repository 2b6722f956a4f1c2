package org.haarbiter.agent.engine.mysql.rebuild;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CloneBandwidthRecordTest {
    @Test
    void nextAgentKnowsOwnLimitWhileOverrideIsInEffect(@TempDir Path directory) throws IOException {
        new CloneBandwidthRecord(directory).write(300, 50);

        CloneBandwidthRecord afterCrash = new CloneBandwidthRecord(directory);
        assertThat(afterCrash.ownLimit(50)).isEqualTo(300);
        assertThat(afterCrash.ownLimit(80)).as("changed by an operator").isEqualTo(80);
        afterCrash.remove();
        assertThat(afterCrash.ownLimit(50)).isEqualTo(50);
    }
}
