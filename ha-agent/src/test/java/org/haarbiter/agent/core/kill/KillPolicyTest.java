package org.haarbiter.agent.core.kill;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KillPolicyTest {
    @ParameterizedTest
    @CsvSource({
        "false, true, false, true",
        "false, false, true, true",
        "false, false, false, false",
        "true, true, true, false"
    })
    void slowFenceKillsOnlyServerThatMayCompleteWrites(
            boolean fenced, boolean clients, boolean stalled, boolean kills) {
        KillRequest request = new KillRequest.FenceTimeout("a test", fenced, clients, stalled);

        assertThat(KillPolicy.objection(request) == null).isEqualTo(kills);
    }
}
