package org.haarbiter.words;

import java.util.List;

/**
 * The acknowledgements that a server's commits wait for.
 *
 * @param acknowledgers replicas that acknowledge commits now; -1 where the engine has no such thing
 * @param acknowledgersRequired how many acknowledgements a commit waits for without time limit; 0 where it doesn't wait
 * @param waitingMillis how long commits have waited for acknowledgements without one going through, in ms; 0 while none waits, -1
 *     where that isn't known
 * @param replicaHosts the client host of each connection that reads the server's binary log, sorted, at most {@value #MAX_HOSTS}; empty
 *     if unknown. It is some seconds old and only for display: the server doesn't say which of them acknowledge
 */
public record Acknowledgements(
        int acknowledgers, int acknowledgersRequired, long waitingMillis, List<String> replicaHosts) {
    /** The maximum size of {@link #replicaHosts}. */
    public static final int MAX_HOSTS = 16;

    /** Nothing is known. */
    public static final Acknowledgements UNKNOWN = new Acknowledgements(-1, 0, -1);

    /** Copies the list. */
    public Acknowledgements {
        replicaHosts = List.copyOf(replicaHosts);
    }

    /** Creates a value without replica hosts. */
    public Acknowledgements(int acknowledgers, int acknowledgersRequired, long waitingMillis) {
        this(acknowledgers, acknowledgersRequired, waitingMillis, List.of());
    }
}
