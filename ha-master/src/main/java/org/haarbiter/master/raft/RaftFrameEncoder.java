package org.haarbiter.master.raft;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufOutputStream;
import io.netty.channel.ChannelHandler.Sharable;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.MessageToByteEncoder;

/** Writes frames as {@link RaftFrameDecoder} reads them. */
@Sharable
final class RaftFrameEncoder extends MessageToByteEncoder<RaftFrame> {
    static final RaftFrameEncoder INSTANCE = new RaftFrameEncoder();

    private RaftFrameEncoder() {
        super(RaftFrame.class);
    }

    @Override
    protected ByteBuf allocateBuffer(ChannelHandlerContext context, RaftFrame frame, boolean preferDirect) {
        int size = Integer.BYTES + RaftFrame.HEADER_BYTES + frame.message().getSerializedSize();
        return preferDirect
                ? context.alloc().directBuffer(size)
                : context.alloc().heapBuffer(size);
    }

    @Override
    protected void encode(ChannelHandlerContext context, RaftFrame frame, ByteBuf out) throws Exception {
        out.writeInt(RaftFrame.HEADER_BYTES + frame.message().getSerializedSize());
        out.writeByte(frame.kind().number());
        out.writeLong(frame.callId());
        try (ByteBufOutputStream stream = new ByteBufOutputStream(out)) {
            frame.message().writeTo(stream);
        }
    }
}
