package org.haarbiter.common.transport;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Parser;
import com.google.protobuf.WireFormat;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.protobuf.ProtobufVarint32FrameDecoder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.protocol.WireLimits;

/**
 * Decodes bytes to frames. Checks a frame's length before allocating memory for it, and the sender's throttle before
 * parsing it.
 */
final class FrameDecoder extends ProtobufVarint32FrameDecoder {
    /** Decides whether a frame is read or dropped. */
    interface FrameFilter {
        /**
         * Whether the frame should be parsed. Called once per frame.
         *
         * @param bytes the frame's length
         */
        boolean admit(ChannelHandlerContext context, int bytes);
    }

    /** The frame length below which fields aren't counted: a shorter frame can't have enough fields to matter. */
    private static final int FIELD_COUNT_THRESHOLD_BYTES = 2 << 10;

    /** A parser that drops unknown fields. If they were kept, a hostile peer could use them to exhaust the heap. */
    private static final Parser<LinkFrame> PARSER = DiscardUnknownFieldsParser.wrap(LinkFrame.parser());

    private final FrameFilter filter;

    /**
     * Creates the decoder of one connection.
     *
     * @param maxBytes the maximum frame size
     */
    FrameDecoder(int maxBytes, FrameFilter filter) {
        super(maxBytes);
        this.filter = filter;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws Exception {
        List<Object> bodies = new ArrayList<>(1);
        try {
            super.decode(context, in, bodies);
        } catch (DecoderException e) {
            throw new WireException(
                    "frame length: " + e.getMessage() + "; is this an agent's or a master's link port?");
        }
        if (bodies.isEmpty()) {
            return;
        }
        ByteBuf body = (ByteBuf) bodies.get(0);
        try {
            if (filter.admit(context, body.readableBytes())) {
                out.add(parse(body.nioBuffer()));
            }
        } finally {
            body.release();
        }
    }

    static LinkFrame parse(ByteBuffer message) throws WireException {
        try {
            if (message.remaining() > FIELD_COUNT_THRESHOLD_BYTES) {
                countFields(CodedInputStream.newInstance(message.duplicate()), LinkFrame.getDescriptor(), 0);
            }
            return PARSER.parseFrom(CodedInputStream.newInstance(message));
        } catch (IOException e) {
            throw new WireException("frame: " + ErrorText.of(e) + " (must be a LinkFrame message)");
        }
    }

    /**
     * Counts and limits a frame's fields, because a list of empty items needs several hundred times its encoded size in
     * memory.
     */
    private static int countFields(CodedInputStream in, Descriptors.Descriptor type, int initialCount)
            throws IOException, WireException {
        int count = initialCount;
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            count++;
            if (count > WireLimits.MAX_FIELDS) {
                throw new WireException("frame: more than " + WireLimits.MAX_FIELDS + " fields");
            }
            Descriptors.FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
            if (field != null
                    && field.getJavaType() == Descriptors.FieldDescriptor.JavaType.MESSAGE
                    && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
                int limit = in.pushLimit(in.readRawVarint32());
                count = countFields(in, field.getMessageType(), count);
                in.popLimit(limit);
            } else if (!in.skipField(tag)) {
                return count;
            }
        }
        return count;
    }
}
