package org.haarbiter.agent.engine.mysql;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * The server's replication state, as the server reports it. Unlike {@link ProbeResult}, reading it takes locks: it may be missing while
 * the server still answers.
 *
 * @param source the source that the server is configured to follow; null for none
 * @param receiver the state of the receiving thread: running, trying, or stopped
 * @param receiverErrno the error that stopped or delays the receiving thread; 0 for none
 * @param applierRunning true if the applier thread runs
 * @param applierErrno the error that stopped the applier; 0 for none
 * @param received everything held, received or applied
 * @param activityMarker a value that changes whenever something was heard from the source
 * @param semiSync the acknowledgements that the server gives and waits for
 * @param connections the server's client connections
 */
record ReplicaStatus(
        @Nullable HostPort source,
        ReceiverState receiver,
        int receiverErrno,
        String receiverError,
        boolean applierRunning,
        int applierErrno,
        String applierError,
        Position received,
        String activityMarker,
        SemiSyncState semiSync,
        Connections connections) {
    /**
     * The acknowledgements that the server gives and waits for.
     *
     * @param replicaEnabled true if this server acknowledges what it receives, once its input runs
     * @param sourceEnabled true if commits here wait for acknowledgements, or would
     * @param syncReplicas replicas that acknowledge now; -1 if the plugin is missing
     * @param requiredAcks how many acknowledgements a commit waits for without limit; also 0 if {@link SemiSyncDriftDetector} says that
     *     some commits may not have waited
     * @param waitingCommits commits that wait for an acknowledgement now
     * @param ackedCommits commits that have been acknowledged since the start
     */
    record SemiSyncState(
            boolean replicaEnabled,
            boolean sourceEnabled,
            int syncReplicas,
            int requiredAcks,
            long waitingCommits,
            long ackedCommits) {}

    /**
     * The server's client connections.
     *
     * @param open clients connected now
     * @param limit the most connections allowed
     * @param rejected connections that have been turned away since the start
     */
    record Connections(long open, long limit, long rejected) {}

    /** The state of the receiving thread. */
    enum ReceiverState {
        STOPPED,
        CONNECTING,
        RUNNING
    }

    /** A copy in which the input isn't known to work. */
    ReplicaStatus asConnecting() {
        return new ReplicaStatus(
                source,
                ReceiverState.CONNECTING,
                receiverErrno,
                receiverError,
                applierRunning,
                applierErrno,
                applierError,
                received,
                activityMarker,
                semiSync,
                connections);
    }

    /** True if received changes are being applied without error, or if there is no source. */
    boolean isApplying() {
        return source == null || (applierRunning && applierErrno == 0);
    }
}
