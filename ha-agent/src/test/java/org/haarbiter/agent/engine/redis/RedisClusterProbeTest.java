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
}
