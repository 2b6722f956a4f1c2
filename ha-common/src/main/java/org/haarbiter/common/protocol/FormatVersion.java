package org.haarbiter.common.protocol;

/**
 * The single version of the Raft log, the snapshots, and the protocols between masters and agents. A process reads only
 * its own version.
 *
 * <p>The places that carry the number must stay readable in every version: the first line of the data directory's
 * identity file, the snapshot header, the handshakes of the Raft and backup ports, and a link's ping and pong.
 */
public final class FormatVersion {
    /** The version of this build. Increase it when a change makes any of the formats of the last release unreadable, in either direction. */
    public static final int CURRENT = 1;

    /** The version of data or a peer that states none. */
    public static final int NONE = 0;

    private FormatVersion() {}

    /**
     * The error message for a peer of another version.
     *
     * @param peer the subject of the sentence, such as {@code "the master"}
     */
    public static String peerMismatch(String peer, int found) {
        return mismatch(peer, found) + "; install the same release on all masters and agents";
    }

    /**
     * The error message for a master's stored data of another version.
     *
     * @param data the subject of the sentence, such as {@code "the snapshot FILE"}
     */
    public static String dataMismatch(String data, int found) {
        return mismatch(data, found)
                + "; run the release that wrote it, or remove this master from the cluster and add it again with an empty data directory";
    }

    /** The mismatch message without a remedy or a final period. */
    public static String mismatch(String subject, int found) {
        return subject + (found == NONE ? " has no format version" : " has format version " + found)
                + ", but this process requires format version " + CURRENT;
    }
}
