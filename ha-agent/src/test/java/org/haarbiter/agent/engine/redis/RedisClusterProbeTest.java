package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class RedisClusterProbeTest {
    @Test
    void snapshotsDoNotReplaceTheAppendOnlyFile() {
        assertThat(RedisClusterProbe.persistenceBlocker(Map.of("appendonly", "no", "save", "3600 1")))
                .isNotNull();
        assertThat(RedisClusterProbe.persistenceBlocker(Map.of("appendonly", "yes", "save", "")))
                .isNull();
    }

    @Test
    void failedWriteToTheAppendOnlyFileIsReported() {
        assertThat(RedisClusterProbe.diskProblem(new ServerInfo.Persistence(false, false, true, false, true, 0, 0)))
                .isNotNull();
        assertThat(RedisClusterProbe.diskProblem(new ServerInfo.Persistence(false, false, true, false, false, 0, 0)))
                .isNull();
    }
}
