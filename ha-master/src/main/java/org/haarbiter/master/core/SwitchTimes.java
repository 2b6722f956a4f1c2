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
    private long noticedNanos;
    private long decidedNanos;
    private long startedNanos;
    private long chosenNanos;

    /** The time since which writes are stopped for a planned switch; 0 if they aren't, or the time isn't known. */
    private long frozenSinceNanos;

    /** Forgets the times, since another master led meanwhile. */
    void forget() {
        times.clear();
        frozenSinceNanos = 0;
    }

    /** An entry is proposed. */
    void decided(long nowNanos) {
        decidedNanos = nowNanos;
    }

    /** Records when this master first learned of the switch's trigger, or last heard of a primary that fell silent. */
    void noticed(long nanos) {
        noticedNanos = nanos;
    }

    /** The group entered a phase: the entry that was decided on is committed. */
    void entered(Phase phase, long nowNanos) {
        if (phase instanceof Phase.Preparing) {
            startedNanos = nowNanos;
            times.clear();
        } else if (phase instanceof Phase.Sealing) {
            startedNanos = nowNanos;
            frozenSinceNanos = 0;
            times.clear();
            time("notice_to_decision_micros", noticedNanos, decidedNanos);
            time("start_committed_micros", decidedNanos, nowNanos);
        } else if (phase instanceof Phase.Draining) {
            time("prepared_micros", startedNanos, decidedNanos);
            time("start_committed_micros", decidedNanos, nowNanos);
            startedNanos = nowNanos;
            frozenSinceNanos = nowNanos;
        } else if (phase instanceof Phase.Promoting) {
            chosenNanos = nowNanos;
            time(frozenSinceNanos == 0 ? "sealed_micros" : "drained_micros", startedNanos, decidedNanos);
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
            if (frozenSinceNanos != 0) {
                all.put("frozen_micros", Long.toString((openNanos - frozenSinceNanos) / 1_000));
            }
        }
        return all;
    }
}
