package org.haarbiter.testkit.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class DistributionTest {
    @Test
    void medianOfEvenCountIsMeanOfMiddleTwo() {
        assertThat(Distribution.of(7).median()).isEqualTo(7);
        assertThat(Distribution.of(9, 1, 2).median()).isEqualTo(2);
        assertThat(Distribution.of(90, 4, 1, 2).median()).isEqualTo(3);
    }

    @Test
    void p99IsMaxOfFewerThanHundredSamples() {
        double[] samples = new double[100];
        for (int i = 0; i < samples.length; i++) {
            samples[i] = i + 1;
        }
        assertThat(Distribution.of(samples)).isEqualTo(new Distribution(1, 50.5, 99, 100));
        assertThat(Distribution.of(1, 2, 90).p99()).isEqualTo(90);
    }
}
