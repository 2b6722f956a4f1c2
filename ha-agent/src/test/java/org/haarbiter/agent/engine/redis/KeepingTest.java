package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What is said of a restart after the agent, too, was restarted. */
class KeepingTest {
    private static final String FULL = "master_replid:a1\ndb0:keys=5,expires=0,avg_ttl=0\n";
    private static final String LOGS = "aof_enabled:1\n";

    @TempDir
    Path directory;

    private long saw(String instance, String info, String flushes) {
        return saw(instance, "master_host:h\nmaster_port:1\nmaster_link_status:up\n" + info, flushes, directory);
    }

    private static long saw(String instance, String info, String flushes, Path directory) {
        Keeping keeping = new Keeping(directory, () -> null);
        long lost = keeping.saw(
                instance,
                ServerInfo.parse("role:slave\n" + info),
                new LiveSettings(0, 10, 1, true, "", flushes, false),
                0);
        keeping.save();
        return lost;
    }

    @Test
    void anAppendOnlyFileKeepsWhatItsFlushesSay() {
        assertThat(saw("one", LOGS + FULL, "always")).isEqualTo(-1);
        assertThat(saw("two", LOGS + FULL, "everysec")).isZero();
        assertThat(saw("two", LOGS + FULL, "everysec")).isZero();
        assertThat(saw("three", LOGS + FULL, "everysec")).isEqualTo(2_000);
    }

    /** By no-appendfsync-on-rewrite: what comes meanwhile is only in the host's memory. */
    @Test
    void whatWasNotFlushedBesideASnapshotMayBeLost() {
        LiveSettings live = new LiveSettings(0, 10, 1, true, "", "always", true);
        String follows = "role:slave\nmaster_host:h\nmaster_port:1\nmaster_link_status:up\n" + LOGS + FULL;
        for (String writes : List.of("rdb_bgsave_in_progress:1\n", "aof_rewrite_in_progress:1\n")) {
            Keeping keeping = new Keeping(directory, () -> null);
            keeping.saw("one", ServerInfo.parse(follows), live, 1);
            assertThat(keeping.mustBeSaved()).isFalse();
            keeping.save();
            keeping.saw("one", ServerInfo.parse(follows + writes), live, 2);
            assertThat(keeping.mustBeSaved()).isTrue();
            assertThat(keeping.mustBeSaved()).isFalse();
            keeping.save();
            assertThat(saw("two", LOGS + FULL, "always")).as(writes).isEqualTo(-1);
        }
        saw("two", LOGS + FULL + "rdb_bgsave_in_progress:1\n", "always");
        assertThat(saw("three", LOGS + FULL, "always")).isZero();
    }

    /** The server goes on without the changes of its file that it couldn't make. */
    @Test
    void changesThatFailedWhileTheFileWasReadAreLost() {
        saw("one", LOGS + FULL, "always");
        assertThat(saw("two", LOGS + FULL + "unexpected_error_replies:1\n", "always"))
                .isEqualTo(-1);
    }

    @Test
    void oneThatWasOffWhileTheServerRanIsOld() {
        saw("one", LOGS + FULL, "always");
        saw("one", FULL, "always");
        assertThat(saw("two", LOGS + FULL, "always")).isEqualTo(-1);
    }

    @Test
    void oneThatIsBeingWrittenForTheFirstTimeIsNone() {
        saw("one", FULL, "always");
        saw("one", LOGS + "aof_rewrite_in_progress:1\n" + FULL, "always");
        assertThat(saw("two", LOGS + FULL, "always")).isEqualTo(-1);
        saw("two", LOGS + "aof_rewrite_in_progress:1\n" + FULL, "always");
        assertThat(saw("three", LOGS + FULL, "always")).isZero();
    }

    @Test
    void restartsBeforeItHasCaughtUpAddUp() {
        saw("one", LOGS + FULL, "everysec");
        assertThat(saw("two", LOGS + FULL, "everysec", directory)).isEqualTo(2_000);
        assertThat(saw("three", LOGS + FULL, "everysec", directory)).isEqualTo(4_000);
        assertThat(saw("four", LOGS, "everysec", directory)).isEqualTo(-1);
        assertThat(saw("five", LOGS + FULL, "everysec", directory)).isEqualTo(-1);
    }

    @Test
    void whoHasTakenWritesForAWhileIsAcceptedAsItIs() {
        ServerInfo primary = ServerInfo.parse("role:master\n" + LOGS + FULL);
        LiveSettings live = new LiveSettings(0, 10, 1, true, "", "everysec", false);
        Keeping keeping = new Keeping(directory, () -> null);
        assertThat(keeping.saw("one", primary, live, 1)).isEqualTo(-1);
        assertThat(keeping.saw("one", primary, live, 6_000_000_000L)).isEqualTo(-1);
        assertThat(keeping.saw("two", primary, live, 7_000_000_000L)).isEqualTo(2_000);
        assertThat(keeping.saw("two", primary, live, 8_000_000_000L)).isEqualTo(2_000);
        assertThat(keeping.saw("three", primary, live, 9_000_000_000L)).isEqualTo(4_000);
    }

    @Test
    void aRestoredFileHasLostAnUnknownAmount() {
        saw("one", LOGS + FULL + "aof_current_size:900\n", "always");
        assertThat(saw("two", LOGS + FULL + "aof_current_size:800\n", "always", directory))
                .isEqualTo(-1);
    }

    @Test
    void anEmptyServerHasKeptNothing() {
        saw("one", LOGS + FULL, "always");
        assertThat(saw("two", LOGS, "always")).isEqualTo(-1);
    }
}
