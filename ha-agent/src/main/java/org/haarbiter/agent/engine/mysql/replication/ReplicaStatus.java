package org.haarbiter.agent.engine.mysql.replication;

import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * The replication state that the server reports. Unlike {@link ProbeResult}, reading it takes locks, so it may be
 * unavailable while the server still responds.
 *
 * @param source the configured source; null for none
 * @param receiver the state of the receiver thread
 * @param receiverErrno the error that stopped or delays the receiver thread; 0 for none
 * @param applierRunning true if the applier thread is running
 * @param applierErrno the error that stopped the applier; 0 for none
 * @param received all received or applied transactions
 * @param heartbeatMarker a value that changes whenever a heartbeat arrives from the source
 * @param eventMarker a value that changes whenever an event of a transaction arrives; may be empty between transactions
 * @param semiSync the semi-sync state
 * @param connections the server's client connections
 */
public record ReplicaStatus(
        @Nullable HostPort source,
        ReceiverState receiver,
        int receiverErrno,
        String receiverError,
        boolean applierRunning,
        int applierErrno,
        String applierError,
        Position received,
        String heartbeatMarker,
        String eventMarker,
        SemiSyncState semiSync,
        Connections connections) {
    /** An address where nothing listens. The agent points a receiver at it that must run, but receive nothing. */
    public static final HostPort PLACEHOLDER_SOURCE = new HostPort("127.0.0.1", 1);

    /**
     * The server's semi-sync state, as a replica and as a source.
     *
     * @param replicaEnabled true if a receiver that starts now sends acks
     * @param replicaActive true if the running receiver was started with acks; meaningless while it is stopped
     * @param sourceEnabled true if semi-sync is enabled for this server's commits
     * @param syncReplicas the connected semi-sync replicas; -1 if the plugin is missing
     * @param requiredAcks how many acks a commit waits for without a timeout; also 0 if {@code SemiSyncDriftDetector}
     *     reports that some commits may not have waited
     * @param waitingCommits the commits that currently wait for an ack
     * @param ackedCommits the commits acknowledged since the server started
     * @param loggedBytes the bytes written to the binary log since the server started; 0 on MySQL
     */
    public record SemiSyncState(
            boolean replicaEnabled,
            boolean replicaActive,
            boolean sourceEnabled,
            int syncReplicas,
            int requiredAcks,
            long waitingCommits,
            long ackedCommits,
            long loggedBytes) {}

    /**
     * The server's client connections.
     *
     * @param open the current connections
     * @param limit the maximum number of connections
     * @param rejected the connections rejected since the server started
     */
    public record Connections(long open, long limit, long rejected) {}

    /** The state of the receiver thread. */
    public enum ReceiverState {
        STOPPED,
        CONNECTING,
        RUNNING
    }

    /** A copy with the receiver in the state {@code CONNECTING}. */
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
                heartbeatMarker,
                eventMarker,
                semiSync,
                connections);
    }

    /** True if the receiver sends acks, or will after its next start. */
    public boolean maySendAcks() {
        return !matchesAcks(false);
    }

    /** True if the receiver thread is running or connecting. */
    public boolean isReceiverStarted() {
        return receiver != ReceiverState.STOPPED;
    }

    /**
     * True if acks are required and enough semi-sync replicas are already connected, such as the replica that is
     * repointed ahead of a switchover. The first write after a promotion then waits for no new replica.
     */
    public boolean hasEnoughSyncReplicas(int requiredAcks) {
        return requiredAcks > 0 && semiSync.syncReplicas() >= requiredAcks;
    }

    /**
     * True if both the setting and the receiver, unless it is stopped, have this value. The setting does not affect a
     * running receiver.
     */
    public boolean matchesAcks(boolean sendsAcks) {
        return semiSync.replicaEnabled() == sendsAcks
                && (receiver == ReceiverState.STOPPED || semiSync.replicaActive() == sendsAcks);
    }

    /**
     * The threads that a statement has stopped, or that were not started. One that has stopped with an error does not
     * count.
     */
    public ReplicationThreads stoppedThreads() {
        return source == null
                ? ReplicationThreads.NONE
                : ReplicationThreads.of(
                        receiver == ReceiverState.STOPPED && receiverErrno == 0, !applierRunning && applierErrno == 0);
    }

    /** True if received changes are being applied without error, or if there is no source. */
    public boolean isApplying() {
        return source == null || (applierRunning && applierErrno == 0);
    }
}
