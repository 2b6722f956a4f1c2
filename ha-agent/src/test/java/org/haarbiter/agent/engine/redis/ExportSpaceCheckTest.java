package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.junit.jupiter.api.Test;

class ExportSpaceCheckTest {
    private static final String PRIMARY = "role:master\n";

    private final ExportSpaceCheck check = new ExportSpaceCheck();

    /** Checks a server with 100 bytes of data. */
    private boolean warns(String fields, long serverFree, long agentFree, boolean sameDisk) {
        check.update(
                ServerInfo.parse(fields + "used_memory:100\n"),
                Path.of("/data"),
                serverFree,
                new ErrantDirectory(Path.of("errant"), 0, 0, agentFree),
                sameDisk);
        return check.problem() != null;
    }

    @Test
    void eitherDiskMayKeepTheSnapshot() {
        assertThat(warns(PRIMARY, 300, 0, false)).isFalse();
        assertThat(warns(PRIMARY, 100, 200, false)).isFalse();
        assertThat(warns(PRIMARY, 299, 199, false)).isTrue();
        assertThat(warns(PRIMARY, 99, 1_000, false)).isTrue();
        assertThat(warns("role:slave\n", 0, 0, false)).isFalse();
    }

    @Test
    void doesNotFlap() {
        assertThat(warns(PRIMARY + "rdb_bgsave_in_progress:1\n", 250, 250, true))
                .isFalse();
        assertThat(warns(PRIMARY, 299, 299, true)).isTrue();
        assertThat(warns(PRIMARY, 320, 320, true)).isTrue();
        assertThat(warns(PRIMARY, 375, 375, true)).isFalse();
    }
}
