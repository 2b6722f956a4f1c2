package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ResyncSpaceCheckTest {
    private static final long MB = 1 << 20;
    private static final Map<String, String> TO_DISK = Map.of("dir", "/data", "repl-diskless-load", "disabled");

    private final ResyncSpaceCheck check = new ResyncSpaceCheck();

    private ServerInfo probe(String linkStatus, long inputMegabytes, String extraFields) {
        ServerInfo info = ServerInfo.parse("role:slave\nmaster_host:db1\nmaster_port:6379\nmaster_link_status:"
                + linkStatus + "\ntotal_net_repl_input_bytes:" + inputMegabytes * MB + "\n" + extraFields);
        check.update(info);
        return info;
    }

    @Test
    void reportsAttemptThatFillsDiskUntilLinkIsUp() {
        probe("down", 500, "");
        ServerInfo failed = probe("down", 520, "");
        assertThat(check.problem(failed, TO_DISK, 20 * MB)).asString().contains("/data", "20 MB", "DISK_FULL");
        assertThat(check.problem(failed, Map.of("repl-diskless-load", "swapdb"), 20 * MB))
                .isNull();
        probe("up", 600, "");
        assertThat(check.isPending()).isFalse();
    }

    @Test
    void interruptedAttemptsDoNotAccumulate() {
        for (int input = 0; input < 100; input += 5) {
            assertThat(check.problem(probe("down", input, ""), TO_DISK, 20 * MB))
                    .isNull();
        }
    }

    @Test
    void ignoresBytesReceivedBeforeDisconnect() {
        probe("up", 0, "");
        assertThat(check.problem(probe("down", 500, ""), TO_DISK, MB)).isNull();
    }

    @Test
    void comparesAnnouncedSizeWithFreeSpacePlusPartialFile() {
        probe("down", 0, "");
        ServerInfo syncing = probe(
                "down",
                10,
                "master_sync_in_progress:1\nmaster_sync_total_bytes:" + 30 * MB + "\nmaster_sync_read_bytes:"
                        + 10 * MB);
        assertThat(check.problem(syncing, TO_DISK, 20 * MB)).isNull();
        assertThat(check.problem(syncing, TO_DISK, 19 * MB)).asString().contains("29 MB", "30 MB");
    }
}
