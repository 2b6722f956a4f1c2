package org.haarbiter.common.model;

/**
 * The acknowledgements that a server's commits wait for.
 *
 * @param syncReplicas replicas that acknowledge commits now; -1 where the engine has no such thing
 * @param requiredAcks how many acknowledgements a commit waits for without time limit; 0 where it doesn't wait
 * @param waitingMillis how long commits have waited for acknowledgements without one going through, in ms; 0 while none waits, -1
 *     where that isn't known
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
