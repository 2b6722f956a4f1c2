package org.haarbiter.agent.core;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Role;

/** Settings of the server that somebody else has changed: told to operators for a while after they were put back. */
final class Drifts {
    private static final long TOLD_NANOS = AgentLimits.nanos(600_000);

    private record Drift(String sentence, long nanos) {}

    private final TreeMap<String, Drift> drifts = new TreeMap<>();

    /**
     * Records that somebody else has changed a setting.
     *
     * @param setting a one-word name for the setting
     * @param sentence what was found, and what the setting must be
     */
    void found(String setting, String sentence, long nowNanos) {
        drifts.put(setting, new Drift(sentence, nowNanos));
    }

    /** Notices whether a replica at rest no longer is as the arbiter had set it, though no step is under way. */
    void compare(Observation before, Observation now, Goal wish, long began) {
        if (wish.role() != Role.REPLICA || !Steps.follows(before, wish)) {
            return;
        }
        if (before.acknowledging() == wish.acknowledges() && now.acknowledging() != wish.acknowledges()) {
            found(
                    "acknowledging",
                    "somebody made this replica " + (now.acknowledging() ? "acknowledge" : "stop acknowledging")
                            + " (the arbiter wants the opposite)",
                    began);
        }
        if (!before.writable() && now.writable()) {
            found("writable", "somebody opened this replica for writes (it must be read-only)", began);
        }
    }

    /** Records that a primary which the arbiter has opened refuses writes, though no step is under way. It is opened again in a moment. */
    void closed(long began) {
        found("closed", "somebody made this primary refuse writes (the arbiter opens it again)", began);
    }

    /** The sentences of the last ten minutes. */
    List<String> sentences(long nowNanos) {
        drifts.values().removeIf(drift -> nowNanos - drift.nanos() > TOLD_NANOS);
        List<String> sentences = new ArrayList<>();
        drifts.values().forEach(drift -> sentences.add(drift.sentence() + " (find out who did it)"));
        return sentences;
    }
}
