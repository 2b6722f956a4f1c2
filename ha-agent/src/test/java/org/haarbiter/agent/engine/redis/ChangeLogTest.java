package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ChangeLogTest {
    @Test
    void changesAreShownWithoutPasswords() {
        assertThat(ChangeLog.describe(Orders.STOP_FOLLOWING)).isEqualTo("REPLICAOF 127.0.0.1 1");
        assertThat(ChangeLog.describe(new String[] {"BGSAVE"})).isEqualTo("BGSAVE");
        assertThat(ChangeLog.describe(new String[] {"CONFIG", "SET", "masteruser", "repl", "masterauth", "secret"}))
                .isEqualTo("CONFIG SET masteruser repl masterauth (hidden)");
    }

    @Test
    void loginsAndProbesAreNotChanges() {
        assertThat(ChangeLog.describe(new String[] {"AUTH", "agent", "secret"})).isNull();
        assertThat(Looks.LOOK).allMatch(command -> ChangeLog.describe(command) == null);
    }
}
