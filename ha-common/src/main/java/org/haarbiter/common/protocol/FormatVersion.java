package org.haarbiter.common.protocol;

/**
 * The version of the Raft log, the snapshots, the backups and the protocols between masters and agents.
 *
 * <p>A build supports its own version and the previous one. An arbiter cluster has one <i>active</i> version, which is
 * in its log and never decreases. The invariant is that every master supports the active version, and writes and sends
 * nothing newer, apart from optional protobuf fields. So the builds of two adjacent versions can run side by side, and
 * replace each other until the newer one is activated.
 *
 * <p>The places that carry the number must stay readable in every version: the first line of the data directory's
 * identity file, the field {@code formatVersion} of a state and a backup, the handshakes of the Raft and backup ports,
 * and a link's ping and pong.
 */
public final class FormatVersion {
    /**
     * The newest version that this build supports. docs/contributing/development.md says when and how to increase it.
     */
    public static final int CURRENT = 1;

    /** The oldest version that this build supports. */
    public static final int OLDEST = Math.max(1, CURRENT - 1);

    /** The version of data or a peer that states none. */
    public static final int NONE = 0;

    private FormatVersion() {}

    /** Whether a build whose {@link #CURRENT} is {@code build} supports this version. */
    public static boolean supports(int build, long version) {
        return version > NONE && (version == build || version == build - 1);
    }

    /** Whether this build reads data of this version. */
    public static boolean isReadable(int version) {
        return supports(CURRENT, version);
    }

    /** Whether this build has a version in common with a peer whose {@link #CURRENT} is {@code peer}. */
    public static boolean isCompatiblePeer(int peer) {
        return supports(CURRENT, peer) || supports(peer, CURRENT);
    }

    /**
     * The error message for an incompatible peer.
     *
     * @param peer the subject of the sentence, such as {@code "the master"}
     */
    public static String peerMismatch(String peer, int found) {
        return mismatch(peer, found) + "; masters and agents may differ by only one (docs/how-to/install.md#upgrading)";
    }

    /**
     * The error message for unreadable data.
     *
     * @param data the subject of the sentence, such as {@code "the snapshot"}
     */
    public static String dataMismatch(String data, int found) {
        String remedy;
        if (found > CURRENT) {
            remedy = "install a release that supports it, because an activated format cannot be rolled back";
        } else if (found > NONE) {
            remedy = "first upgrade to a release with format version " + (found + 1) + ", and activate that";
        } else {
            remedy = "run the release that wrote it";
        }
        return mismatch(data, found) + "; " + remedy;
    }

    /** The mismatch message without a remedy or a final period. */
    public static String mismatch(String subject, int found) {
        return subject + (found == NONE ? " has no format version" : " has format version " + found)
                + ", but this build has format version " + CURRENT;
    }
}
