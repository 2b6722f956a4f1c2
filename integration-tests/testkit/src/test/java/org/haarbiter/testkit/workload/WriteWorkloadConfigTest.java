package org.haarbiter.testkit.workload;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class WriteWorkloadConfigTest {

    @Test
    void rateOutOfRangeIsRejected() {
        assertThatThrownBy(() -> WriteWorkload.Config.of(4, 50_000))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("writesPerSecond: 50000 (must be 1 to 20000)");
    }

    @Test
    void zeroConnectionsAreRejected() {
        assertThatThrownBy(() -> WriteWorkload.Config.of(0, 100)).hasMessage("connections: 0 (must be 1 to 64)");
    }
}
