package org.haarbiter.agent.core.kill;

import org.haarbiter.common.model.report.KillReason;

/** An engine's request to kill its server, with the evidence that {@link KillPolicy} needs. */
public sealed interface KillRequest {
    KillReason reason();

    /** Why, as a clause for the audit log. */
    String detail();

    /**
     * A command that must keep the server from writing has not finished by the time that the lease allows.
     *
     * @param lastSeenFenced the server was seen read-only, and no command to enable writes has started since
     * @param mayHaveClients false if the server has no client's connection and accepts none, as late in a shutdown
     * @param commitsStalled commits waited for acks at the last probe
     */
    record FenceTimeout(String detail, boolean lastSeenFenced, boolean mayHaveClients, boolean commitsStalled)
            implements KillRequest {
        /** For an engine whose commits never wait, and that does not know its clients. */
        public FenceTimeout(String detail, boolean lastSeenFenced) {
            this(detail, lastSeenFenced, true, false);
        }

        @Override
        public KillReason reason() {
            return KillReason.FENCE_TIMEOUT;
        }
    }

    /** The server was replaced or is shutting down, and its commits wait for acks that cannot come. */
    record UnacknowledgedCommits(String detail) implements KillRequest {
        @Override
        public KillReason reason() {
            return KillReason.UNACKNOWLEDGED_COMMITS;
        }
    }

    /** Commits have waited for the busy timeout with too few replicas, and no login completes. */
    record Deadlock(String detail) implements KillRequest {
        @Override
        public KillReason reason() {
            return KillReason.DEADLOCK;
        }
    }

    /** The leader has sent the goal of a drill. */
    record Drill() implements KillRequest {
        @Override
        public KillReason reason() {
            return KillReason.DRILL;
        }

        @Override
        public String detail() {
            return "a drill";
        }
    }
}
