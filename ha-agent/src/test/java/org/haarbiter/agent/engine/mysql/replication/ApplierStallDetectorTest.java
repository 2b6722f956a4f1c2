package org.haarbiter.agent.engine.mysql.replication;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ApplierStallDetectorTest {

    @Test
    void firesAfterOneSecondThenEveryTenSeconds() {
        ApplierStallDetector detector = new ApplierStallDetector();
        long second = ApplierStallDetector.STALL_TIMEOUT.toNanos();
        long start = Long.MAX_VALUE - second;
        assertThat(detector.isStalled("1-5", start)).isFalse();
        assertThat(detector.isStalled("1-6", start + second)).isFalse();
        assertThat(detector.isStalled("1-6", start + 2 * second - 1)).isFalse();
        assertThat(detector.isStalled("1-6", start + 2 * second)).isTrue();
        assertThat(detector.isStalled("1-6", start + 12 * second - 1)).isFalse();
        assertThat(detector.isStalled("1-6", start + 12 * second)).isTrue();
        assertThat(detector.isStalled("1-7", start + 12 * second + 1)).isFalse();
    }
}
