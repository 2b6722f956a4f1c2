package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.google.protobuf.Message;
import java.util.OptionalInt;

/**
 * One message between masters, as it is sent.
 *
 * @param kind the kind of message
 * @param callId matches a response to its request
 * @param message the message's content
 */
record RaftFrame(RaftMessageKind kind, long callId, Message message) {

    /** The maximum frame size, in bytes after the length field. */
    static final int MAX_BYTES = 4 << 20;

    /** The size of a frame's header: kind and call ID. */
    static final int HEADER_BYTES = 1 + Long.BYTES;

    /** The call number of the reply to a greeting of an incompatible format version. Real calls are numbered from 1. */
    private static final long VERSION_REPLY = 0;

    /** The reply to a greeting of an incompatible format version: an error whose code is the sender's version. */
    static RaftFrame versionReply(int version) {
        return new RaftFrame(
                RaftMessageKind.ERROR_RESPONSE,
                VERSION_REPLY,
                RpcRequests.ErrorResponse.newBuilder().setErrorCode(version).build());
    }

    /** The sender's format version if this is a {@link #versionReply}; empty otherwise. */
    OptionalInt repliedVersion() {
        return callId == VERSION_REPLY && message instanceof RpcRequests.ErrorResponse error
                ? OptionalInt.of(error.getErrorCode())
                : OptionalInt.empty();
    }
}
