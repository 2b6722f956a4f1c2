package org.haarbiter.agent.core;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Role;

/** Settings of the server that somebody else has changed: told to operators for a while after they were put back. */
final class Drifts {
    private static final long TOLD_NANOS = AgentLimits.nanos(600_000);

    private record Drift(Problem problem, long nanos) {}

    private final TreeMap<String, Drift> drifts = new TreeMap<>();

    /**
     * Records that somebody else has changed a setting.
     *
     * @param setting a one-word name for the setting
     * @param message what was found, and what the setting must be, in complete sentences
     */
    void found(String setting, String message, long nowNanos) {
        Problem problem = Problem.warning(
                ProblemCode.SERVER_CHANGED_EXTERNALLY, message, "Find out which user or tool made the change.");
        drifts.put(setting, new Drift(problem, nowNanos));
    }

    /** Notices whether a replica at rest no longer is as the arbiter had set it, though no step is under way. */
    void compare(Observation before, Observation now, Goal wish, long began) {
        if (wish.role() != Role.REPLICA || !Steps.follows(before, wish)) {
            return;
        }
        if (before.acknowledging() == wish.acknowledges() && now.acknowledging() != wish.acknowledges()) {
            found(
                    "acknowledging",
                    "Acknowledgements were turned " + (now.acknowledging() ? "on" : "off")
                            + " on this replica outside the arbiter.",
                    began);
        }
        if (!before.writable() && now.writable()) {
            found("writable", "This replica was made writable outside the arbiter. It must be read-only.", began);
        }
    }

    /** Records that a primary which the arbiter has opened refuses writes, though no step is under way. It is opened again in a moment. */
    void closed(long began) {
        found("closed", "This primary was made read-only outside the arbiter. The agent enables writes again.", began);
    }

    /** The changes of the last ten minutes. */
    List<Problem> problems(long nowNanos) {
        drifts.values().removeIf(drift -> nowNanos - drift.nanos() > TOLD_NANOS);
        return drifts.values().stream().map(Drift::problem).toList();
    }
}
