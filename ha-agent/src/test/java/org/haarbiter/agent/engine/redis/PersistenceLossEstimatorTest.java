package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the loss estimate for a server restart when the agent has restarted too. */
class PersistenceLossEstimatorTest {
    private static final String HAS_KEYS = "master_replid:a1\ndb0:keys=5,expires=0,avg_ttl=0\n";
    private static final String AOF_ON = "aof_enabled:1\n";

    @TempDir
    Path directory;

    private long probe(String instance, String info, String appendFsync) {
        return probe(instance, "master_host:h\nmaster_port:1\nmaster_link_status:up\n" + info, appendFsync, directory);
    }

    private static long probe(String instance, String info, String appendFsync, Path directory) {
        PersistenceLossEstimator estimator = new PersistenceLossEstimator(directory, () -> null);
        long lost = estimator.update(
                instance,
                ServerInfo.parse("role:slave\n" + info),
                new LiveSettings(0, 10, 1, true, "", appendFsync, false),
                0);
        estimator.save();
        return lost;
    }

    @Test
    void lossDependsOnFsyncPolicy() {
        assertThat(probe("one", AOF_ON + HAS_KEYS, "always")).isEqualTo(-1);
        assertThat(probe("two", AOF_ON + HAS_KEYS, "everysec")).isZero();
        assertThat(probe("two", AOF_ON + HAS_KEYS, "everysec")).isZero();
        assertThat(probe("three", AOF_ON + HAS_KEYS, "everysec")).isEqualTo(2_000);
    }

    /** With no-appendfsync-on-rewrite, writes during a rewrite are only in the page cache. */
    @Test
    void lossIsUnknownWhenFsyncIsSkippedDuringRewrite() {
        LiveSettings config = new LiveSettings(0, 10, 1, true, "", "always", true);
        String replicaInfo = "role:slave\nmaster_host:h\nmaster_port:1\nmaster_link_status:up\n" + AOF_ON + HAS_KEYS;
        for (String backgroundSave : List.of("rdb_bgsave_in_progress:1\n", "aof_rewrite_in_progress:1\n")) {
            PersistenceLossEstimator estimator = new PersistenceLossEstimator(directory, () -> null);
            estimator.update("one", ServerInfo.parse(replicaInfo), config, 1);
            assertThat(estimator.pollSaveUrgent()).isFalse();
            estimator.save();
            estimator.update("one", ServerInfo.parse(replicaInfo + backgroundSave), config, 2);
            assertThat(estimator.pollSaveUrgent()).isTrue();
            assertThat(estimator.pollSaveUrgent()).isFalse();
            estimator.save();
            assertThat(probe("two", AOF_ON + HAS_KEYS, "always"))
                    .as(backgroundSave)
                    .isEqualTo(-1);
        }
        probe("two", AOF_ON + HAS_KEYS + "rdb_bgsave_in_progress:1\n", "always");
        assertThat(probe("three", AOF_ON + HAS_KEYS, "always")).isZero();
    }

    /** The server starts without the AOF commands that it failed to replay. */
    @Test
    void lossIsUnknownAfterAofReplayErrors() {
        probe("one", AOF_ON + HAS_KEYS, "always");
        assertThat(probe("two", AOF_ON + HAS_KEYS + "unexpected_error_replies:1\n", "always"))
                .isEqualTo(-1);
    }

    @Test
    void lossIsUnknownIfAofWasDisabled() {
        probe("one", AOF_ON + HAS_KEYS, "always");
        probe("one", HAS_KEYS, "always");
        assertThat(probe("two", AOF_ON + HAS_KEYS, "always")).isEqualTo(-1);
    }

    @Test
    void lossIsUnknownDuringInitialAofRewrite() {
        probe("one", HAS_KEYS, "always");
        probe("one", AOF_ON + "aof_rewrite_in_progress:1\n" + HAS_KEYS, "always");
        assertThat(probe("two", AOF_ON + HAS_KEYS, "always")).isEqualTo(-1);
        probe("two", AOF_ON + "aof_rewrite_in_progress:1\n" + HAS_KEYS, "always");
        assertThat(probe("three", AOF_ON + HAS_KEYS, "always")).isZero();
    }

    @Test
    void lossAccumulatesUntilCaughtUp() {
        probe("one", AOF_ON + HAS_KEYS, "everysec");
        assertThat(probe("two", AOF_ON + HAS_KEYS, "everysec", directory)).isEqualTo(2_000);
        assertThat(probe("three", AOF_ON + HAS_KEYS, "everysec", directory)).isEqualTo(4_000);
        assertThat(probe("four", AOF_ON, "everysec", directory)).isEqualTo(-1);
        assertThat(probe("five", AOF_ON + HAS_KEYS, "everysec", directory)).isEqualTo(-1);
    }

    @Test
    void lossResetsAfterServerStaysWritable() {
        ServerInfo primary = ServerInfo.parse("role:master\n" + AOF_ON + HAS_KEYS);
        LiveSettings config = new LiveSettings(0, 10, 1, true, "", "everysec", false);
        PersistenceLossEstimator estimator = new PersistenceLossEstimator(directory, () -> null);
        assertThat(estimator.update("one", primary, config, 1)).isEqualTo(-1);
        assertThat(estimator.update("one", primary, config, 6_000_000_000L)).isEqualTo(-1);
        assertThat(estimator.update("two", primary, config, 7_000_000_000L)).isEqualTo(2_000);
        assertThat(estimator.update("two", primary, config, 8_000_000_000L)).isEqualTo(2_000);
        assertThat(estimator.update("three", primary, config, 9_000_000_000L)).isEqualTo(4_000);
    }

    @Test
    void lossIsUnknownAfterAofRestore() {
        probe("one", AOF_ON + HAS_KEYS + "aof_current_size:900\n", "always");
        assertThat(probe("two", AOF_ON + HAS_KEYS + "aof_current_size:800\n", "always", directory))
                .isEqualTo(-1);
    }

    @Test
    void lossIsUnknownForEmptyServer() {
        probe("one", AOF_ON + HAS_KEYS, "always");
        assertThat(probe("two", AOF_ON, "always")).isEqualTo(-1);
    }
}
