package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Random;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The criterion of the endurance test, on the heap of an agent in KB. A run has about 240 samples. */
class ResourceTest {
    private static final int SAMPLES = 240;

    private static boolean levelsOff(LongUnaryOperator kilobytes) {
        Random noise = new Random(1);
        return Resource.HEAP_KB.levelsOff(
                LongStream.range(0, SAMPLES)
                        .map(i -> 5_000 + kilobytes.applyAsLong(i) + noise.nextInt(200))
                        .boxed()
                        .toList(),
                false);
    }

    @Test
    void acceptsAWarmUpThatEnds() {
        assertThat(levelsOff(i -> 0)).isTrue();
        assertThat(levelsOff(i -> 100 * Math.min(i, 70))).isTrue();
    }

    @Test
    void acceptsEverySawtoothThatDropsAfterTheWarmUp() {
        for (int period = 2; period <= 2 * SAMPLES / 3 - 5; period++) {
            for (int phase = 0; phase < period; phase++) {
                long length = period;
                long offset = phase;
                assertThat(levelsOff(i -> (i + offset) % length * 8_000 / length))
                        .as("period %d, phase %d", period, phase)
                        .isTrue();
            }
        }
    }

    @Test
    void acceptsOneStepOrSpike() {
        for (long at : List.of(100L, 159L, 161L, 239L)) {
            assertThat(levelsOff(i -> i < at ? 0 : 3_000)).isTrue();
            assertThat(levelsOff(i -> i == at ? 9_000 : 0)).isTrue();
        }
    }

    @Test
    void rejectsASlowLeak() {
        assertThat(levelsOff(i -> 10 * i)).isFalse();
        assertThat(levelsOff(i -> 600 * (i / 50))).as("in steps").isFalse();
        assertThat(levelsOff(i -> 10 * i + i % 20 * 400)).as("under a sawtooth").isFalse();
    }

    @Test
    void rejectsOneLeakedThreadInEachRoundOfEpisodes() {
        List<Long> threads = LongStream.range(0, SAMPLES)
                .map(i -> 40 + i / 7 + i % 3)
                .boxed()
                .toList();

        assertThat(Resource.THREADS.levelsOff(threads, true)).isFalse();
    }

    @Test
    void rejectsSavedTransactionsThatAreNeverRemoved() {
        assertThat(Resource.ERRANT_FILES.levelsOff(
                        LongStream.range(0, 100).map(i -> i / 6).boxed().toList(), false))
                .isFalse();
        assertThat(Resource.ERRANT_FILES.levelsOff(
                        LongStream.range(0, 100).map(i -> i / 6 % 10).boxed().toList(), false))
                .isTrue();
    }
}
