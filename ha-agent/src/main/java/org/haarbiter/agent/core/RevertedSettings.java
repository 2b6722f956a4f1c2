package org.haarbiter.agent.core;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;

/** Tracks external changes to server settings, and reports them to operators for a while after they were reverted. */
final class RevertedSettings {
    private static final long RETENTION_NANOS = AgentTimeouts.nanos(600_000);

    private record Drift(Problem problem, long nanos) {}

    private final TreeMap<String, Drift> drifts = new TreeMap<>();

    /** A gap in the probes that may have let the acks {@linkplain AgentCore#ackExpiryMillis expire}. */
    private final long expiryGapNanos;

    private long respondedNanos = Long.MAX_VALUE;

    /** Until then, acks that are off may have expired. The server may notice a pause of its host after the agent. */
    private long expiryPossibleNanos = Long.MIN_VALUE;

    RevertedSettings(int leaseMillis) {
        this.expiryGapNanos = AgentTimeouts.nanos(leaseMillis) / 3;
    }

    /** Records that the server has fully responded to a probe that started at this time. */
    void onFullResponse(long startNanos) {
        if (startNanos - expiryGapNanos > respondedNanos) {
            expiryPossibleNanos = startNanos + expiryGapNanos;
        }
        respondedNanos = startNanos;
    }

    /**
     * Records an external change to a setting.
     *
     * @param setting a one-word name for the setting
     * @param message the observed and the required value, in complete sentences
     */
    void recordDrift(String setting, String message, long nowNanos) {
        Problem problem = Problem.warning(
                ProblemCode.SERVER_CHANGED_EXTERNALLY, message, "Find out which user or tool made the change.");
        drifts.put(setting, new Drift(problem, nowNanos));
    }

    /** Detects external changes to a replica in steady state. Called only while no step is running. */
    void detectReplicaDrift(Observation before, Observation current, Goal goal, long startNanos) {
        if (!(goal.target() instanceof RoleGoal.Replica replica) || !Reconciler.replicatesFromSource(before, goal)) {
            return;
        }
        if (before.sendsAcks() == replica.sendsAcks()
                && current.sendsAcks() != replica.sendsAcks()
                && (current.sendsAcks() || startNanos > expiryPossibleNanos)) {
            recordDrift(
                    "acks-sent",
                    "Acknowledgements were turned " + (current.sendsAcks() ? "on" : "off")
                            + " on this replica outside the arbiter.",
                    startNanos);
        }
        if (!before.writable() && current.writable()) {
            recordDrift(
                    "writable",
                    "This replica was made writable outside the arbiter. It must be read-only.",
                    startNanos);
        }
    }

    /** Records that a primary became read-only while no step was running. The agent enables writes again shortly. */
    void recordReadOnlyDrift(long startNanos) {
        recordDrift(
                "read-only",
                "This primary was made read-only outside the arbiter. The agent enables writes again.",
                startNanos);
    }

    /**
     * Records that a step overrides an external stop of replication.
     *
     * @param kept the threads that stay stopped
     */
    void recordStopEnded(ReplicationThreads kept, long nowNanos) {
        Problem problem = Problem.info(
                ProblemCode.SERVER_CHANGED_EXTERNALLY,
                "Replication was stopped outside the arbiter. The agent starts "
                        + (kept.hasApplier() ? "the receiver thread" : "it")
                        + " again, because the group needs this replica.",
                "Repeat any backup that relied on the stop.");
        drifts.put("replication-stopped", new Drift(problem, nowNanos));
    }

    /** The changes of the last ten minutes. */
    List<Problem> problems(long nowNanos) {
        drifts.values().removeIf(drift -> nowNanos - drift.nanos() > RETENTION_NANOS);
        return drifts.values().stream().map(Drift::problem).toList();
    }
}
