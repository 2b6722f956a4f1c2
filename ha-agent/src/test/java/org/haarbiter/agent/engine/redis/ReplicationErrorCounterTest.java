package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReplicationErrorCounterTest {
    private static final String OWN = "aa".repeat(20);
    private static final String OTHER = "bb".repeat(20);

    private final ReplicationErrorCounter counter = new ReplicationErrorCounter();

    private long unresolved(String replicationId, String previousId, int failed) {
        ServerInfo info =
                ServerInfo.parse("role:slave\nmaster_replid:" + replicationId + "\nmaster_replid2:" + previousId
                        + "\nmaster_repl_offset:9\nsecond_repl_offset:9\nunexpected_error_replies:" + failed + "\n");
        counter.update(info);
        return counter.unresolved(info);
    }

    @Test
    void onlyFullResyncClearsErrors() {
        assertThat(unresolved(OWN, "", 3)).isEqualTo(3);
        // Partial resync from a new primary.
        assertThat(unresolved(OTHER, OWN, 3)).isEqualTo(3);
        assertThat(unresolved(OWN, "", 3)).isZero();
        assertThat(unresolved(OWN, "", 4)).isEqualTo(1);
        counter.onFullResync();
        assertThat(unresolved(OWN, "", 4)).isZero();
        // CONFIG RESETSTAT.
        assertThat(unresolved(OWN, "", 0)).isZero();
        assertThat(unresolved(OWN, "", 1)).isEqualTo(1);
    }
}
