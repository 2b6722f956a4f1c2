package org.haarbiter.words;

/**
 * The acknowledgements that a server's commits wait for.
 *
 * @param acknowledgers replicas that acknowledge commits now; -1 where the engine has no such thing
 * @param acknowledgersRequired how many acknowledgements a commit waits for without time limit; 0 where it doesn't wait
 * @param waitingMillis how long commits have waited for acknowledgements without one going through, in ms; 0 while none waits, -1
 *     where that isn't known
 * @param replicas the connections that may acknowledge
 */
public record Acknowledgements(
        int acknowledgers, int acknowledgersRequired, long waitingMillis, ReplicaConnections replicas) {
    /** Nothing is known. */
    public static final Acknowledgements UNKNOWN = new Acknowledgements(-1, 0, -1);

    /** Creates a value whose connections are unknown. */
    public Acknowledgements(int acknowledgers, int acknowledgersRequired, long waitingMillis) {
        this(acknowledgers, acknowledgersRequired, waitingMillis, ReplicaConnections.UNKNOWN);
    }
}
