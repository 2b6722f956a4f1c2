package org.haarbiter.common.protocol;

/** How large the parts of a message may be. Lengths are in UTF-16 characters. */
public final class WireLimits {
    /** The longest frame, not counting its length prefix, in bytes. */
    public static final int MAX_FRAME_BYTES = 1 << 20;
    /** The longest frame between the agents of a group. It holds a name, some numbers and a sentence. */
    public static final int MAX_PEER_FRAME_BYTES = 8 << 10;
    /** The most fields in a frame, nested fields included. The longest lists that are allowed make some 2,800. */
    public static final int MAX_FIELDS = 5_000;
    /** The longest name of a group, member, site or engine, and the longest identity or version. */
    public static final int MAX_NAME = 255;
    /** The longest sentence for people. Longer ones are cut by the sender. */
    public static final int MAX_TEXT = 2000;
    /** The longest message of a problem, and the longest remedy. Longer ones are cut by the sender. */
    public static final int MAX_PROBLEM_TEXT = MAX_TEXT / 2;
    /** The most sentences or problems in a list. Further ones are left out by the sender. */
    public static final int MAX_LIST_SIZE = 32;
    /** The longest position. Two positions and all sentences fit into a frame. */
    public static final int MAX_POSITION = 200_000;
    /** The most ranges in a position. With a server's usual numbers, no more fit into the longest position. */
    public static final int MAX_RANGES = 10_000;

    /** The most members of a group whose agreement a primary may need for a lease. */
    public static final int MAX_PEERS = 64;
    /** The longest lease that may be asked for, in ms; as the settings allow. */
    public static final int MAX_LEASE_MILLIS = 600_000;

    /** The most nodes of a cluster. */
    public static final int MAX_NODES = 256;

    private WireLimits() {}
}
