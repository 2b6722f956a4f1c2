package org.haarbiter.common.transport;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors;
import com.google.protobuf.DiscardUnknownFieldsParser;
import com.google.protobuf.Parser;
import com.google.protobuf.WireFormat;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.protocol.WireLimits;

/**
 * Decodes bytes to frames. A frame's length is checked before anything is allocated for it. Its sender's allowance is checked before
 * anything is parsed.
 */
final class FrameDecoder extends ByteToMessageDecoder {
    /** Decides whether a frame is read or dropped. */
    interface FrameFilter {
        /**
         * True if the frame is to be read. Asked once for each frame.
         *
         * @param bytes the frame's length
         */
        boolean admit(ChannelHandlerContext context, int bytes);
    }

    private static final int LENGTH_BYTES = 3;

    /** The frame length below which fields aren't counted: a shorter frame can't have enough fields to matter. */
    private static final int FIELD_COUNT_THRESHOLD_BYTES = 2 << 10;

    /** A parser that drops unknown fields. If they were kept, a hostile peer could use them to exhaust the heap. */
    private static final Parser<LinkFrame> PARSER = DiscardUnknownFieldsParser.wrap(LinkFrame.parser());

    private final int maxBytes;
    private final FrameFilter filter;

    /**
     * Creates the decoder of one connection.
     *
     * @param maxBytes the longest frame
     */
    FrameDecoder(int maxBytes, FrameFilter filter) {
        this.maxBytes = maxBytes;
        this.filter = filter;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) throws WireException {
        int start = in.readerIndex();
        int length = 0;
        for (int i = 0; ; i++) {
            if (i == LENGTH_BYTES) {
                throw new WireException("frame length: more than " + LENGTH_BYTES + " bytes long (must be at most "
                        + WireLimits.MAX_FRAME_BYTES + "); is this an agent's or a master's link port?");
            }
            if (!in.isReadable()) {
                in.readerIndex(start);
                return;
            }
            byte next = in.readByte();
            length |= (next & 0x7f) << (7 * i);
            if (next >= 0) {
                break;
            }
        }
        if (length > maxBytes) {
            throw new WireException("frame length: " + length + " (must be at most " + maxBytes + ")");
        }
        if (in.readableBytes() < length) {
            in.readerIndex(start);
            return;
        }
        if (filter.admit(context, length)) {
            try {
                ByteBuffer message = in.nioBuffer(in.readerIndex(), length);
                if (length > FIELD_COUNT_THRESHOLD_BYTES) {
                    countFields(CodedInputStream.newInstance(message.duplicate()), LinkFrame.getDescriptor(), 0);
                }
                out.add(PARSER.parseFrom(CodedInputStream.newInstance(message)));
            } catch (IOException e) {
                throw new WireException("frame: " + e.getMessage() + " (must be a LinkFrame message)");
            }
        }
        in.skipBytes(length);
    }

    /** Counts a frame's fields, to limit them: a list of empty items takes some hundred times its length in memory. */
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
