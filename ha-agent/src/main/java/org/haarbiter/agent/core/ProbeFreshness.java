package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.jspecify.annotations.Nullable;

/**
 * Knows how old the agent's knowledge of its server is. A probe without an answer repeats an older answer, and a slow server answers
 * the question of an earlier probe. Neither shows what a step has done meanwhile. One thread.
 */
final class ProbeFreshness {
    private long probeStartNanos = Long.MIN_VALUE;
    private long respondedNanos = Long.MIN_VALUE;
    private long fullResponseNanos = Long.MIN_VALUE;

    /** The end of the newest step that probed the server itself. A question that was sent earlier counts as older, however late its answer is. */
    private long stepProbeNanos = Long.MIN_VALUE;

    /** When the server was asked for this observation; the start of the probe if no answer came. */
    static long requestedNanos(Observation observation, long startNanos) {
        return observation.responded() ? startNanos - observation.ageNanos() : startNanos;
    }

    /**
     * What a probe adds to the last observation; null if it is older.
     *
     * @param last the observation that counts so far; null before the first
     */
    @Nullable
    Observation merge(Observation observation, long startNanos, @Nullable Observation last) {
        if (requestedNanos(observation, startNanos) < stepProbeNanos) {
            return null;
        }
        // The engine repeats the answer to its last probe, and a step has seen more since.
        boolean repeatsOlder = !observation.responded()
                && respondedNanos <= stepProbeNanos
                && last != null
                && last.instance().equals(observation.instance())
                && last.rebuilding() == observation.rebuilding();
        return last != null && repeatsOlder
                ? last.withState(observation.state(), observation.detail(), observation.sourceLastSeenMillis())
                : observation;
    }

    /** Records that a step has ended which probed the server after its work. */
    void recordStepProbe(long nowNanos) {
        stepProbeNanos = nowNanos;
    }

    /** Records an observation that counts, and the start of its probe. */
    void recordProbe(Observation observation, long startNanos) {
        probeStartNanos = startNanos;
        if (observation.responded()) {
            respondedNanos = requestedNanos(observation, startNanos);
        }
        if (observation.fullResponse()) {
            fullResponseNanos = respondedNanos;
        }
    }

    /** The start of the newest probe, with or without an answer. */
    long probeStartNanos() {
        return probeStartNanos;
    }

    /** When the server was asked for its newest answer. It said then whether it takes writes. */
    long respondedNanos() {
        return respondedNanos;
    }

    /** When the server was asked for its newest whole answer. It said then what it holds, and what its commits wait for. */
    long fullResponseNanos() {
        return fullResponseNanos;
    }
}
