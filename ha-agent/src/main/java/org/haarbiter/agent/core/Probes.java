package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.jspecify.annotations.Nullable;

/**
 * Knows how old the agent's knowledge of its server is. A probe without an answer repeats an older answer, and a slow server answers
 * the question of an earlier probe. Neither shows what a step has done meanwhile. One thread.
 */
final class Probes {
    private long beganNanos = Long.MIN_VALUE;
    private long answeredNanos = Long.MIN_VALUE;
    private long toldNanos = Long.MIN_VALUE;

    /** The end of the newest step that probed the server itself. A question that was sent earlier counts as older, however late its answer is. */
    private long shownNanos = Long.MIN_VALUE;

    /** When the server was asked for this observation; the start of the probe if no answer came. */
    static long askedNanos(Observation observation, long began) {
        return observation.answered() ? began - observation.lateNanos() : began;
    }

    /**
     * What a probe adds to the last observation; null if it is older.
     *
     * @param last the observation that counts so far; null before the first
     */
    @Nullable
    Observation news(Observation observation, long began, @Nullable Observation last) {
        if (askedNanos(observation, began) < shownNanos) {
            return null;
        }
        // The engine repeats the answer to its last probe, and a step has seen more since.
        boolean repeatsOlder = !observation.answered()
                && answeredNanos <= shownNanos
                && last != null
                && last.instance().equals(observation.instance())
                && last.rebuilding() == observation.rebuilding();
        return last != null && repeatsOlder
                ? last.inState(observation.state(), observation.detail(), observation.sourceHeardMillis())
                : observation;
    }

    /** Records that a step has ended which probed the server after its work. */
    void shown(long nowNanos) {
        shownNanos = nowNanos;
    }

    /** Records an observation that counts, and the start of its probe. */
    void took(Observation observation, long began) {
        beganNanos = began;
        if (observation.answered()) {
            answeredNanos = askedNanos(observation, began);
        }
        if (observation.told()) {
            toldNanos = answeredNanos;
        }
    }

    /** The start of the newest probe, with or without an answer. */
    long beganNanos() {
        return beganNanos;
    }

    /** When the server was asked for its newest answer. It said then whether it takes writes. */
    long answeredNanos() {
        return answeredNanos;
    }

    /** When the server was asked for its newest whole answer. It said then what it holds, and what its commits wait for. */
    long toldNanos() {
        return toldNanos;
    }
}
