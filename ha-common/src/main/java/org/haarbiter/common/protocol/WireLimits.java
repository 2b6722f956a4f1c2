package org.haarbiter.common.protocol;

/** Size limits for the parts of a message. Lengths are in UTF-16 characters. */
public final class WireLimits {
    /** The maximum frame size in bytes, excluding the length prefix. */
    public static final int MAX_FRAME_BYTES = 1 << 20;
    /** The maximum size of a frame between a group's agents, which holds a name, some numbers and a reason. */
    public static final int MAX_PEER_FRAME_BYTES = 8 << 10;
    /**
     * The maximum number of fields in a frame, including nested ones. With all lists at their limits there are about
     * 3,900.
     */
    public static final int MAX_FIELDS = 5_000;
    /** The maximum length of a group, member, site or engine name, an identity or a version. */
    public static final int MAX_NAME = 255;
    /** The maximum length of human-readable text. The sender truncates longer text. */
    public static final int MAX_TEXT = 2000;
    /** The maximum length of a problem's message, and of its remedy. The sender truncates longer text. */
    public static final int MAX_PROBLEM_TEXT = MAX_TEXT / 2;
    /** The maximum number of messages or problems in a list. The sender omits the rest. */
    public static final int MAX_LIST_SIZE = 32;
    /** The maximum length of a position. Two positions and all text fit into a frame. */
    public static final int MAX_POSITION = 200_000;
    /**
     * The maximum number of ranges in a position; with typical transaction numbers, no more fit into
     * {@link #MAX_POSITION}.
     */
    public static final int MAX_RANGES = 10_000;

    /** The maximum number of members that a primary may need for a peer lease. */
    public static final int MAX_PEERS = 64;
    /** The maximum lease duration in a request, in ms; the same as in the settings. */
    public static final int MAX_LEASE_MILLIS = 600_000;

    /** The maximum number of nodes in a cluster. */
    public static final int MAX_NODES = 256;

    private WireLimits() {}
}
