package org.haarbiter.sim;

/**
 * A seeded random number generator (SplitMix64). Each simulated component has its own generator, so that an extra draw
 * in one does not affect the others.
 */
final class SeededRandom {
    private static final long GAMMA = 0x9E3779B97F4A7C15L;
    private long state;

    SeededRandom(long seed) {
        state = mix(seed + GAMMA);
    }

    /**
     * Derives a generator. The name is part of its seed: renaming it changes every run, and invalidates the mutants'
     * seeds.
     */
    SeededRandom split(String name) {
        long h = 1_125_899_906_842_597L;
        for (int i = 0; i < name.length(); i++) {
            h = 31 * h + name.charAt(i);
        }
        return new SeededRandom(mix(state ^ mix(h)));
    }

    private static long mix(long z) {
        long a = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
        long b = (a ^ (a >>> 27)) * 0x94D049BB133111EBL;
        return b ^ (b >>> 31);
    }

    long next() {
        state += GAMMA;
        return mix(state);
    }

    int nextInt(int bound) {
        return (int) Long.remainderUnsigned(next(), bound);
    }

    boolean percent(int probability) {
        return nextInt(100) < probability;
    }

    /**
     * Returns a random duration in nanoseconds, from {@code from} (inclusive) to {@code to} (exclusive) milliseconds.
     */
    long millis(int from, int to) {
        return from * 1_000_000L + Long.remainderUnsigned(next(), Math.max(1, (to - from) * 1_000_000L));
    }
}
