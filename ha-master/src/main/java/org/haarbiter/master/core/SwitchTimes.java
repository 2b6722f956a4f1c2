package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Phase;

/**
 * The step durations of a group's current switch, for the audit log. A new leader omits steps that started under an
 * earlier leader. Confined to the arbiter's thread.
 */
final class SwitchTimes {
    private final TreeMap<String, Long> durations = new TreeMap<>();
    private long decidedNanos;
    private long startedNanos;
    private long selectedNanos;

    /** True if the current switch is a switchover. */
    private boolean switchover;

    /** Discards the durations after a leader change. */
    void clear() {
        durations.clear();
    }

    /** Records that an entry was proposed. */
    void onProposed(long nowNanos) {
        decidedNanos = nowNanos;
    }

    /** Records that the proposed entry was committed and the group entered a new phase. */
    void onPhaseEntered(Phase phase, long nowNanos) {
        switch (phase.kind()) {
            case PREPARING -> {
                startedNanos = nowNanos;
                durations.clear();
            }
            case SEALING -> {
                startedNanos = nowNanos;
                switchover = false;
                durations.clear();
                recordDuration("start_committed", decidedNanos, nowNanos);
            }
            case DRAINING -> {
                recordDuration("prepared", startedNanos, decidedNanos);
                recordDuration("start_committed", decidedNanos, nowNanos);
                startedNanos = nowNanos;
                switchover = true;
            }
            case PROMOTING -> {
                selectedNanos = nowNanos;
                recordDuration(switchover ? "drained" : "sealed", startedNanos, decidedNanos);
                recordDuration("candidate_committed", decidedNanos, nowNanos);
            }
            case STEADY, DRILLING, ELECTING -> {}
        }
    }

    private void recordDuration(String name, long fromNanos, long toNanos) {
        if (fromNanos != 0 && toNanos >= fromNanos) {
            durations.put(name, (toNanos - fromNanos) / 1_000);
        }
    }

    /** Microseconds since the latest candidate selection; 0 if this master did not observe it. */
    long microsSinceSelection(long nowNanos) {
        return selectedNanos == 0 ? 0 : (nowNanos - selectedNanos) / 1_000;
    }

    /** The durations of the steps so far. */
    SortedMap<String, Long> durations() {
        return new TreeMap<>(durations);
    }

    /** The step durations so far, plus the time from candidate selection until the given time. */
    SortedMap<String, Long> durationsUntil(long writableNanos) {
        SortedMap<String, Long> result = durations();
        if (selectedNanos != 0) {
            result.put("promoted", (writableNanos - selectedNanos) / 1_000);
        }
        return result;
    }
}
