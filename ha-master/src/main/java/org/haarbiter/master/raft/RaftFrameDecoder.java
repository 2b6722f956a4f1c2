package org.haarbiter.master.raft;

import com.google.protobuf.InvalidProtocolBufferException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufInputStream;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.handler.codec.TooLongFrameException;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.protocol.FormatVersion;
import org.jspecify.annotations.Nullable;

/**
 * Decodes frames: a four-byte length, the number of a {@link RaftMessageKind}, the call ID, and the protobuf message.
 * The accepting side first reads a greeting: a length, {@code HARAFT} with the format version, and the cluster's group
 * ID. Invalid input closes the connection before it is processed: a length is checked before bytes are buffered for it,
 * and a kind before its body is parsed.
 */
final class RaftFrameDecoder extends LengthFieldBasedFrameDecoder {
    static final String GREETING = "HARAFT" + FormatVersion.CURRENT + " ";
    private static final Pattern ANY_GREETING = Pattern.compile("HARAFT([0-9]{1,9}) (.*)", Pattern.DOTALL);
    private static final int MAX_GREETING_BYTES = 128;

    private final String groupId;
    private final boolean expectsRequests;
    private boolean greeted;
    private boolean discarding;

    /** The peer greeted with an incompatible format version. The decoder discards all further input. */
    static final class VersionMismatchException extends CorruptedFrameException {
        private static final long serialVersionUID = 1L;

        VersionMismatchException(int found) {
            super(FormatVersion.peerMismatch("the other master", found));
        }
    }

    private RaftFrameDecoder(String groupId, boolean expectsRequests, boolean greeted) {
        super(Integer.BYTES + RaftFrame.MAX_BYTES, 0, Integer.BYTES, 0, Integer.BYTES);
        this.groupId = groupId;
        this.expectsRequests = expectsRequests;
        this.greeted = greeted;
    }

    /** A decoder for an accepted connection: it reads a greeting of this group, then requests. */
    static RaftFrameDecoder forRequests(String groupId) {
        return new RaftFrameDecoder(groupId, true, false);
    }

    /** A decoder for an outbound connection: it reads only responses. */
    static RaftFrameDecoder forResponses(String groupId) {
        return new RaftFrameDecoder(groupId, false, true);
    }

    boolean greeted() {
        return greeted;
    }

    @Override
    protected @Nullable Object decode(ChannelHandlerContext context, ByteBuf in) throws Exception {
        if (discarding) {
            in.skipBytes(in.readableBytes());
        }
        ByteBuf body = (ByteBuf) super.decode(context, in);
        if (body == null) {
            return null;
        }
        try {
            if (greeted) {
                return decodeFrame(body);
            }
            checkGreeting(body.toString(StandardCharsets.UTF_8));
            return null;
        } finally {
            body.release();
        }
    }

    /** Checks the length here, because the limits change after the greeting and Netty's limit is fixed. */
    @Override
    protected long getUnadjustedFrameLength(ByteBuf in, int offset, int fieldLength, ByteOrder order) {
        long length = super.getUnadjustedFrameLength(in, offset, fieldLength, order);
        int maxLength = greeted ? RaftFrame.MAX_BYTES : MAX_GREETING_BYTES;
        int minLength = greeted ? RaftFrame.HEADER_BYTES : 1;
        if (length < minLength || length > maxLength) {
            throw new TooLongFrameException(
                    "a frame declares " + length + " bytes (must be " + minLength + " to " + maxLength + ")");
        }
        return length;
    }

    private void checkGreeting(String text) {
        Matcher greeting = ANY_GREETING.matcher(text);
        if (!greeting.matches()) {
            throw new CorruptedFrameException("the greeting is not that of a master");
        }
        int version = Integer.parseInt(greeting.group(1));
        if (!FormatVersion.isCompatiblePeer(version)) {
            discarding = true;
            throw new VersionMismatchException(version);
        }
        String peerGroupId = greeting.group(2);
        if (!peerGroupId.equals(groupId)) {
            throw new CorruptedFrameException(
                    "the peer belongs to cluster '" + peerGroupId + "' (must be '" + groupId + "')");
        }
        greeted = true;
    }

    private RaftFrame decodeFrame(ByteBuf body) throws IOException {
        int number = body.readUnsignedByte();
        RaftMessageKind kind = RaftMessageKind.fromNumber(number);
        if (kind == null || kind.isRequest() != expectsRequests) {
            throw new CorruptedFrameException("message kind " + number + " is not allowed on this connection");
        }
        long callId = body.readLong();
        try (ByteBufInputStream stream = new ByteBufInputStream(body)) {
            return new RaftFrame(kind, callId, kind.parse(stream));
        } catch (InvalidProtocolBufferException e) {
            throw new CorruptedFrameException("cannot parse a message of kind " + kind, e);
        }
    }
}
