package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Phase;

/**
 * The durations of the steps of a group's present switch, for the log. A new leader doesn't know when a step of an earlier leader
 * began, and leaves that step out. Confined to the arbiter's thread.
 */
final class SwitchTimes {
    private final TreeMap<String, String> times = new TreeMap<>();
    private long decidedNanos;
    private long startedNanos;
    private long chosenNanos;

    /** True if the present switch is a switchover. */
    private boolean draining;

    /** Forgets the times, since another master led meanwhile. */
    void forget() {
        times.clear();
    }

    /** An entry is proposed. */
    void decided(long nowNanos) {
        decidedNanos = nowNanos;
    }

    /** The group entered a phase: the entry that was decided on is committed. */
    void entered(Phase phase, long nowNanos) {
        if (phase instanceof Phase.Preparing) {
            startedNanos = nowNanos;
            times.clear();
        } else if (phase instanceof Phase.Sealing) {
            startedNanos = nowNanos;
            draining = false;
            times.clear();
            time("start_committed_micros", decidedNanos, nowNanos);
        } else if (phase instanceof Phase.Draining) {
            time("prepared_micros", startedNanos, decidedNanos);
            time("start_committed_micros", decidedNanos, nowNanos);
            startedNanos = nowNanos;
            draining = true;
        } else if (phase instanceof Phase.Promoting) {
            chosenNanos = nowNanos;
            time(draining ? "drained_micros" : "sealed_micros", startedNanos, decidedNanos);
            time("choice_committed_micros", decidedNanos, nowNanos);
        }
    }

    private void time(String name, long from, long to) {
        if (from != 0 && to >= from) {
            times.put(name, Long.toString((to - from) / 1_000));
        }
    }

    /** The time since the newest choice of a candidate, in microseconds; 0 if this master didn't see that choice. */
    long sinceChoiceMicros(long nowNanos) {
        return chosenNanos == 0 ? 0 : (nowNanos - chosenNanos) / 1_000;
    }

    /** The durations of the steps so far. */
    SortedMap<String, String> soFar() {
        return new TreeMap<>(times);
    }

    /** The durations of the steps so far, plus the time that the candidate took until it was open, or until now. */
    SortedMap<String, String> until(long openNanos) {
        SortedMap<String, String> all = soFar();
        if (chosenNanos != 0) {
            all.put("promoted_micros", Long.toString((openNanos - chosenNanos) / 1_000));
        }
        return all;
    }
}
