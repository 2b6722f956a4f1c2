package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.google.protobuf.Message;
import java.io.IOException;
import java.io.InputStream;
import org.haarbiter.common.protocol.EndpointsRequest;
import org.haarbiter.common.protocol.EndpointsResponse;
import org.haarbiter.common.protocol.GenerationRequest;
import org.haarbiter.common.protocol.GenerationResponse;
import org.haarbiter.common.protocol.LastIndexRequest;
import org.haarbiter.common.protocol.LastIndexResponse;
import org.haarbiter.common.protocol.LivenessRequest;
import org.haarbiter.common.protocol.LivenessResponse;
import org.haarbiter.common.protocol.ProblemsRequest;
import org.haarbiter.common.protocol.ProblemsResponse;
import org.jspecify.annotations.Nullable;

/**
 * The messages allowed between masters, each with its wire number. Nothing else is decoded: the library's
 * administrative RPCs are omitted on purpose, because they would let any peer change the membership.
 */
enum RaftMessageKind {
    PING(1, RpcRequests.PingRequest.getDefaultInstance(), null),
    VOTE(2, RpcRequests.RequestVoteRequest.getDefaultInstance(), RpcRequests.RequestVoteResponse.class),
    APPEND(3, RpcRequests.AppendEntriesRequest.getDefaultInstance(), RpcRequests.AppendEntriesResponse.class),
    INSTALL_SNAPSHOT(
            4, RpcRequests.InstallSnapshotRequest.getDefaultInstance(), RpcRequests.InstallSnapshotResponse.class),
    GET_FILE(5, RpcRequests.GetFileRequest.getDefaultInstance(), RpcRequests.GetFileResponse.class),
    TIMEOUT_NOW(6, RpcRequests.TimeoutNowRequest.getDefaultInstance(), RpcRequests.TimeoutNowResponse.class),
    READ_INDEX(7, RpcRequests.ReadIndexRequest.getDefaultInstance(), RpcRequests.ReadIndexResponse.class),
    LIVENESS(8, LivenessRequest.getDefaultInstance(), LivenessResponse.class),
    ENDPOINTS(9, EndpointsRequest.getDefaultInstance(), EndpointsResponse.class),
    PROBLEMS(10, ProblemsRequest.getDefaultInstance(), ProblemsResponse.class),
    LAST_INDEX(11, LastIndexRequest.getDefaultInstance(), LastIndexResponse.class),
    GENERATION(12, GenerationRequest.getDefaultInstance(), GenerationResponse.class),
    ERROR_RESPONSE(65, RpcRequests.ErrorResponse.getDefaultInstance(), null),
    VOTE_RESPONSE(66, RpcRequests.RequestVoteResponse.getDefaultInstance(), null),
    APPEND_RESPONSE(67, RpcRequests.AppendEntriesResponse.getDefaultInstance(), null),
    INSTALL_SNAPSHOT_RESPONSE(68, RpcRequests.InstallSnapshotResponse.getDefaultInstance(), null),
    GET_FILE_RESPONSE(69, RpcRequests.GetFileResponse.getDefaultInstance(), null),
    TIMEOUT_NOW_RESPONSE(70, RpcRequests.TimeoutNowResponse.getDefaultInstance(), null),
    READ_INDEX_RESPONSE(71, RpcRequests.ReadIndexResponse.getDefaultInstance(), null),
    LIVENESS_RESPONSE(72, LivenessResponse.getDefaultInstance(), null),
    ENDPOINTS_RESPONSE(73, EndpointsResponse.getDefaultInstance(), null),
    PROBLEMS_RESPONSE(74, ProblemsResponse.getDefaultInstance(), null),
    LAST_INDEX_RESPONSE(75, LastIndexResponse.getDefaultInstance(), null),
    GENERATION_RESPONSE(76, GenerationResponse.getDefaultInstance(), null);

    private static final int FIRST_RESPONSE = 65;
    private static final @Nullable RaftMessageKind[] BY_NUMBER = new RaftMessageKind[128];

    static {
        for (RaftMessageKind message : values()) {
            BY_NUMBER[message.number] = message;
        }
    }

    private final int number;
    private final Message prototype;
    private final @Nullable Class<? extends Message> responseType;

    RaftMessageKind(int number, Message prototype, @Nullable Class<? extends Message> responseType) {
        this.number = number;
        this.prototype = prototype;
        this.responseType = responseType;
    }

    /** The kind with this number; null when there is none. */
    static @Nullable RaftMessageKind fromNumber(int number) {
        return number >= 0 && number < BY_NUMBER.length ? BY_NUMBER[number] : null;
    }

    /** The kind of a message object; null if it is not allowed. */
    static @Nullable RaftMessageKind of(Object message) {
        for (RaftMessageKind kind : values()) {
            if (kind.prototype.getClass() == message.getClass()) {
                return kind;
            }
        }
        return null;
    }

    /** The request kind for a class name; null if requests of that class are not accepted. */
    static @Nullable RaftMessageKind requestForClass(String className) {
        for (RaftMessageKind kind : values()) {
            if (kind.isRequest() && kind.prototype.getClass().getName().equals(className)) {
                return kind;
            }
        }
        return null;
    }

    int number() {
        return number;
    }

    boolean isRequest() {
        return number < FIRST_RESPONSE;
    }

    /** True if {@code message} is a valid response to a request of this kind: its response type, or an error. */
    boolean acceptsResponse(Message message) {
        return message instanceof RpcRequests.ErrorResponse
                || (responseType != null && responseType.isInstance(message));
    }

    /** An empty message of this kind. */
    Message prototype() {
        return prototype;
    }

    /** Reads one message of this kind. */
    Message parse(InputStream body) throws IOException {
        return prototype.getParserForType().parseFrom(body);
    }
}
