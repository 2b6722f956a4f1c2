package org.haarbiter.agent.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WriteLeaseTest {
    private static final long MILLI = 1_000_000;

    private final WriteLease lease =
            new WriteLease(new AgentTimeouts(500, 100, 250, 30_000, 1_500, 1_750, 3_000, 10, 0, 2_250, 250));

    @Test
    void requestsTheFullLeaseWhileRenewalsAreLate() {
        assertThat(renewAt(5_000)).isEqualTo(2_250);
        assertThat(renewAt(5_250)).isEqualTo(2_250);
        assertThat(renewAt(6_100)).isZero();
        long requested = 0;
        for (long millis = 6_350; millis < 70_000; millis += 250) {
            requested = renewAt(millis);
        }
        assertThat(requested).isEqualTo(2_250);
    }

    @Test
    void requestsTheLeaseThatIsEnforcedWithoutTheAgent() {
        assertThat(lease.desiredMillis(1_250, 0)).isEqualTo(1_250);
        assertThat(lease.desiredMillis(2_750, 0)).isEqualTo(2_750);
        assertThat(lease.desiredMillis(3_250, 0)).isZero();
    }

    private long renewAt(long millis) {
        lease.recordRenewal(millis * MILLI);
        lease.extend(1, (millis + 2_250) * MILLI);
        return lease.desiredMillis(2_250, millis * MILLI);
    }
}
