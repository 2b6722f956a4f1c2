package org.haarbiter.common.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.RandomMessages;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.protocol.WireLimits;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fuzzes the masters' agent port and the agents' peer port. */
@Tag("full-only")
class LinkFuzzTest {
    @Test
    void arbitraryInputIsDecodedOrRejected() {
        RandomMessages generator = new RandomMessages(1);
        List<byte[]> samples = new ArrayList<>();
        List<byte[]> messages = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            for (LinkFrame frame : List.of(
                    MessageEncoder.frame(generator.heartbeat()),
                    MessageEncoder.frame(generator.response()),
                    MessageEncoder.frame(generator.request()),
                    MessageEncoder.frame(generator.peerLeaseResponse()),
                    MessageEncoder.ping())) {
                EmbeddedChannel writer = new EmbeddedChannel(FrameEncoder.INSTANCE);
                writer.writeOutbound(frame);
                ByteBuf bytes = writer.readOutbound();
                byte[] sample = new byte[bytes.readableBytes()];
                bytes.readBytes(sample).release();
                samples.add(sample);
                messages.add(frame.toByteArray());
            }
        }
        Fuzz.run("link streams", samples, 4 << 20, LinkFuzzTest::read);
        Fuzz.run("link messages", messages, 4 << 20, input -> read(framed(input)));
    }

    /** Adds the length prefix. */
    private static byte[] framed(byte[] message) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        int remaining = message.length;
        while (remaining > 0x7f) {
            out.write(0x80 | (remaining & 0x7f));
            remaining >>= 7;
        }
        out.write(remaining);
        out.writeBytes(message);
        return out.toByteArray();
    }

    private static String read(byte[] input) {
        EmbeddedChannel channel =
                new EmbeddedChannel(new FrameDecoder(WireLimits.MAX_FRAME_BYTES, (context, bytes) -> true));
        MessageDecoder decoder = new MessageDecoder();
        int frames = 0;
        try {
            channel.writeInbound(Unpooled.wrappedBuffer(input));
            for (LinkFrame frame = channel.readInbound(); frame != null; frame = channel.readInbound()) {
                frames++;
                switch (frame.getBodyCase()) {
                    case HEARTBEAT -> decoder.heartbeat(frame.getHeartbeat());
                    case RESPONSE -> MessageDecoder.response(frame.getResponse());
                    case PEER_LEASE_REQUEST -> MessageDecoder.request(frame.getPeerLeaseRequest());
                    case PEER_LEASE_RESPONSE -> MessageDecoder.response(frame.getPeerLeaseResponse());
                    default -> {
                        // There is nothing to release.
                    }
                }
            }
            return frames == 0 ? "incomplete" : "accepted";
        } catch (WireException e) {
            return String.valueOf(e.getMessage());
        } catch (DecoderException e) {
            if (!(Frames.unwrap(e) instanceof WireException)) {
                throw e;
            }
            return String.valueOf(e.getMessage());
        }
    }
}
