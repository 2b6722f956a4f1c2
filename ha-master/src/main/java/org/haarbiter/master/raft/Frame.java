package org.haarbiter.master.raft;

import com.google.protobuf.Message;

/**
 * One message between masters, as it is sent.
 *
 * @param kind the kind of message
 * @param call number that an answer repeats from its request
 * @param message the message's content
 */
record Frame(PeerMessage kind, long call, Message message) {

    /** Largest frame that is read or sent, bytes after the length field. */
    static final int MOST_BYTES = 4 << 20;

    /** The size of a frame's head: kind and call. */
    static final int HEAD_BYTES = 1 + Long.BYTES;
}
