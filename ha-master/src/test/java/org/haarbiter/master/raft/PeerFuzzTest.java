package org.haarbiter.master.raft;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.fuzz.Fuzz;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fuzzes the port that masters use to communicate with each other. */
@Tag("full-only")
class PeerFuzzTest {
    private static final String CLUSTER = "c";

    @Test
    void arbitraryInputIsDecodedOrRejected() throws Exception {
        List<byte[]> samples = new ArrayList<>();
        for (RaftMessageKind kind : RaftMessageKind.values()) {
            if (kind.isRequest()) {
                EmbeddedChannel writer = new EmbeddedChannel(RaftFrameEncoder.INSTANCE);
                writer.writeOutbound(new RaftFrame(kind, 7, populate(kind.prototype(), 3)));
                ByteBuf frame = writer.readOutbound();
                samples.add(bytes(frame));
            }
        }
        Fuzz.run("raft streams", samples, 16 << 20, PeerFuzzTest::read);
        Fuzz.run("raft messages", samples, 16 << 20, input -> read(withCorrectLength(input)));
    }

    private static byte[] withCorrectLength(byte[] frame) {
        return frame.length < Integer.BYTES
                ? frame
                : ByteBuffer.wrap(frame.clone())
                        .putInt(0, frame.length - Integer.BYTES)
                        .array();
    }

    private static byte[] bytes(ByteBuf buffer) {
        byte[] bytes = new byte[buffer.readableBytes()];
        buffer.readBytes(bytes).release();
        return bytes;
    }

    /** Sets every field, so that the fuzzer can mutate them all. */
    private static Message populate(Message message, int depth) {
        Message.Builder builder = message.toBuilder();
        for (FieldDescriptor field : message.getDescriptorForType().getFields()) {
            Object value = switch (field.getJavaType()) {
                case INT -> 5;
                case LONG -> 300L;
                case FLOAT -> 1f;
                case DOUBLE -> 1d;
                case BOOLEAN -> true;
                case STRING -> "10.0.0.1:7101";
                case BYTE_STRING -> ByteString.copyFromUtf8("data");
                case ENUM -> field.getEnumType().getValues().get(0);
                case MESSAGE ->
                    depth == 0
                            ? null
                            : populate(builder.newBuilderForField(field).buildPartial(), depth - 1);
            };
            if (value != null && field.isRepeated()) {
                builder.addRepeatedField(field, value);
            } else if (value != null) {
                builder.setField(field, value);
            }
        }
        return builder.buildPartial();
    }

    private static String read(byte[] input) {
        EmbeddedChannel channel = new EmbeddedChannel(RaftFrameDecoder.forRequests(CLUSTER));
        String greeting = RaftFrameDecoder.GREETING + CLUSTER;
        try {
            channel.writeInbound(
                    Unpooled.buffer().writeInt(greeting.length()),
                    Unpooled.copiedBuffer(greeting, StandardCharsets.UTF_8));
            channel.writeInbound(Unpooled.wrappedBuffer(input));
            return channel.readInbound() == null ? "incomplete" : "accepted";
        } catch (DecoderException e) {
            return String.valueOf(e.getMessage());
        }
    }
}
