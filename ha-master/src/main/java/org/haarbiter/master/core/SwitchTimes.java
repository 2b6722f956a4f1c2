package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Phase;

/**
 * The durations of the steps of a group's present switch, for the log. A new leader doesn't know when a step of an earlier leader
 * began, and leaves that step out. Confined to the arbiter's thread.
 */
final class SwitchTimes {
    private final TreeMap<String, String> durations = new TreeMap<>();
    private long decidedNanos;
    private long startedNanos;
    private long selectedNanos;

    /** True if the present switch is a switchover. */
    private boolean switchover;

    /** Forgets the times, since another master led meanwhile. */
    void clear() {
        durations.clear();
    }

    /** An entry is proposed. */
    void onProposed(long nowNanos) {
        decidedNanos = nowNanos;
    }

    /** The group entered a phase: the entry that was decided on is committed. */
    void onPhaseEntered(Phase phase, long nowNanos) {
        if (phase instanceof Phase.Preparing) {
            startedNanos = nowNanos;
            durations.clear();
        } else if (phase instanceof Phase.Sealing) {
            startedNanos = nowNanos;
            switchover = false;
            durations.clear();
            recordDuration("start_committed_micros", decidedNanos, nowNanos);
        } else if (phase instanceof Phase.Draining) {
            recordDuration("prepared_micros", startedNanos, decidedNanos);
            recordDuration("start_committed_micros", decidedNanos, nowNanos);
            startedNanos = nowNanos;
            switchover = true;
        } else if (phase instanceof Phase.Promoting) {
            selectedNanos = nowNanos;
            recordDuration(switchover ? "drained_micros" : "sealed_micros", startedNanos, decidedNanos);
            recordDuration("candidate_committed_micros", decidedNanos, nowNanos);
        }
    }

    private void recordDuration(String name, long fromNanos, long toNanos) {
        if (fromNanos != 0 && toNanos >= fromNanos) {
            durations.put(name, Long.toString((toNanos - fromNanos) / 1_000));
        }
    }

    /** The time since the newest choice of a candidate, in microseconds; 0 if this master didn't see that choice. */
    long microsSinceSelection(long nowNanos) {
        return selectedNanos == 0 ? 0 : (nowNanos - selectedNanos) / 1_000;
    }

    /** The durations of the steps so far. */
    SortedMap<String, String> durations() {
        return new TreeMap<>(durations);
    }

    /** The durations of the steps so far, plus the time that the candidate took until it was open, or until now. */
    SortedMap<String, String> durationsUntil(long writableNanos) {
        SortedMap<String, String> result = durations();
        if (selectedNanos != 0) {
            result.put("promoted_micros", Long.toString((writableNanos - selectedNanos) / 1_000));
        }
        return result;
    }
}
