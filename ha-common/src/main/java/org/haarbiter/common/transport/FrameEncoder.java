package org.haarbiter.common.transport;

import com.google.protobuf.CodedOutputStream;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.MessageToByteEncoder;
import java.io.IOException;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.protocol.WireLimits;

/** Encodes a frame as a varint length followed by the message. */
@ChannelHandler.Sharable
final class FrameEncoder extends MessageToByteEncoder<LinkFrame> {
    static final FrameEncoder INSTANCE = new FrameEncoder();

    private FrameEncoder() {
        super(LinkFrame.class);
    }

    @Override
    protected ByteBuf allocateBuffer(ChannelHandlerContext context, LinkFrame frame, boolean preferDirect)
            throws WireException {
        int length = frame.getSerializedSize();
        if (length > WireLimits.MAX_FRAME_BYTES) {
            throw new WireException(
                    "frame length: " + length + " (must be at most " + WireLimits.MAX_FRAME_BYTES + ")");
        }
        int size = CodedOutputStream.computeUInt32SizeNoTag(length) + length;
        return preferDirect ? context.alloc().ioBuffer(size) : context.alloc().heapBuffer(size);
    }

    @Override
    protected void encode(ChannelHandlerContext context, LinkFrame frame, ByteBuf out) throws IOException {
        int length = frame.getSerializedSize();
        byte[] bytes = new byte[CodedOutputStream.computeUInt32SizeNoTag(length) + length];
        CodedOutputStream.newInstance(bytes).writeMessageNoTag(frame);
        out.writeBytes(bytes);
    }
}
