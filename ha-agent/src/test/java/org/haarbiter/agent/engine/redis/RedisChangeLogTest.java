package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RedisChangeLogTest {
    @Test
    void changesAreShownWithoutPasswords() {
        assertThat(RedisChangeLog.describe(RedisOperations.STOP_REPLICATION)).isEqualTo("REPLICAOF 127.0.0.1 1");
        assertThat(RedisChangeLog.describe(new String[] {"BGSAVE"})).isEqualTo("BGSAVE");
        assertThat(RedisChangeLog.describe(
                        new String[] {"CONFIG", "SET", "masteruser", "repl", "masterauth", "secret"}))
                .isEqualTo("CONFIG SET masteruser repl masterauth (hidden)");
    }

    @Test
    void loginsAndProbesAreNotChanges() {
        assertThat(RedisChangeLog.describe(new String[] {"AUTH", "agent", "secret"}))
                .isNull();
        assertThat(RedisChangeLog.describe(new String[] {"ROLE"})).isNull();
        assertThat(RedisProbe.PROBE_COMMANDS).allMatch(command -> RedisChangeLog.describe(command) == null);
    }
}
