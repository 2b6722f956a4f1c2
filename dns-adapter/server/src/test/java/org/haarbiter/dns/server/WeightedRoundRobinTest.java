package org.haarbiter.dns.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class WeightedRoundRobinTest {
    @Test
    void equalWeightsAlternate() {
        assertThat(WeightedRoundRobin.of(List.of(7, 7, 7))).containsExactly(0, 1, 2);
        assertThat(WeightedRoundRobin.of(List.of(1))).containsExactly(0);
    }

    @Test
    void unequalWeightsAreInterleaved() {
        assertThat(WeightedRoundRobin.of(List.of(3, 1))).containsExactly(0, 0, 1, 0);
        assertThat(WeightedRoundRobin.of(List.of(20, 20, 40))).containsExactly(2, 0, 1, 2);
    }

    @Test
    void slotsAreProportionalToWeightAndAtLeastOne() {
        Random random = new Random(7);
        for (int run = 0; run < 500; run++) {
            List<Integer> weights = new ArrayList<>();
            for (int remaining = 1 + random.nextInt(64); remaining > 0; remaining--) {
                weights.add(1 + random.nextInt(random.nextBoolean() ? 10 : ZoneContents.MAX_WEIGHT));
            }
            int[] counts = new int[weights.size()];
            int[] round = WeightedRoundRobin.of(weights).toArray();
            for (int index : round) {
                counts[index]++;
            }
            double sum = weights.stream().mapToLong(Integer::longValue).sum();
            assertThat(round.length).isLessThanOrEqualTo(200);
            assertThat(Arrays.stream(counts).min().orElse(0)).as("%s", weights).isPositive();
            for (int i = 0; i < counts.length; i++) {
                // Each of at most 64 entries is rounded up to 1%, so the other shares shrink by at most a third.
                assertThat((double) counts[i] / round.length)
                        .as("%s of %s", weights.get(i), weights)
                        .isBetween(weights.get(i) / sum * 0.6 - 0.01, weights.get(i) / sum + 0.011);
            }
        }
    }
}
