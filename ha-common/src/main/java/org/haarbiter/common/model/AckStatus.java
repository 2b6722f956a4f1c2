package org.haarbiter.common.model;

/**
 * The acks that a server's commits wait for.
 *
 * @param syncReplicas the number of replicas that currently acknowledge commits; -1 if the engine has no sync replicas
 * @param requiredAcks the number of acks that a commit waits for without a timeout; 0 if it does not wait
 * @param waitingMillis how long commits have waited for acks without any completing, in ms; 0 if none is waiting, -1 if
 *     unknown
 * @param replicas the connections that may acknowledge
 */
public record AckStatus(int syncReplicas, int requiredAcks, long waitingMillis, ReplicaConnections replicas) {
    /** Nothing is known. */
    public static final AckStatus UNKNOWN = new AckStatus(-1, 0, -1);

    /** Creates a value whose connections are unknown. */
    public AckStatus(int syncReplicas, int requiredAcks, long waitingMillis) {
        this(syncReplicas, requiredAcks, waitingMillis, ReplicaConnections.UNKNOWN);
    }
}
