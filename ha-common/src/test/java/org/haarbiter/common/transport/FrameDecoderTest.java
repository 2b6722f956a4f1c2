package org.haarbiter.common.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnknownFieldSet;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import org.haarbiter.common.protocol.ClusterNodeMessage;
import org.haarbiter.common.protocol.HeartbeatMessage;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MemberReportMessage;
import org.haarbiter.common.protocol.NodeAddressMessage;
import org.haarbiter.common.protocol.PingMessage;
import org.haarbiter.common.protocol.WireLimits;
import org.junit.jupiter.api.Test;

class FrameDecoderTest {
    private static final LinkFrame PING =
            LinkFrame.newBuilder().setPing(PingMessage.getDefaultInstance()).build();

    private static EmbeddedChannel read(LinkFrame frame, FrameDecoder.FrameFilter filter) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        frame.writeDelimitedTo(bytes);
        EmbeddedChannel channel = new EmbeddedChannel(new FrameDecoder(WireLimits.MAX_FRAME_BYTES, filter));
        channel.writeInbound(Unpooled.wrappedBuffer(bytes.toByteArray()));
        return channel;
    }

    /** See link.proto for the reason. */
    @Test
    void noMessageUsesMapFields() {
        assertThat(LinkFrame.getDescriptor().getFile().getMessageTypes())
                .allSatisfy(type -> assertThat(type.getFields()).noneMatch(FieldDescriptor::isMapField));
    }

    @Test
    void discardsUnknownFields() throws IOException {
        LinkFrame newerFrame = PING.toBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder()
                        .addField(
                                99,
                                UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                        .build())
                .build();
        assertThat(read(newerFrame, (context, bytes) -> true).<LinkFrame>readInbound())
                .isEqualTo(PING);
    }

    @Test
    void rejectsTooManyFieldsBeforeParsing() {
        ClusterNodeMessage.Builder node = ClusterNodeMessage.newBuilder();
        for (int i = 0; i <= WireLimits.MAX_FIELDS; i++) {
            node.addNodes(NodeAddressMessage.getDefaultInstance());
        }
        LinkFrame oversized = LinkFrame.newBuilder()
                .setHeartbeat(HeartbeatMessage.newBuilder()
                        .setReport(MemberReportMessage.newBuilder().setNode(node)))
                .build();
        assertThatThrownBy(() -> read(oversized, (context, bytes) -> true))
                .hasMessageContaining("more than " + WireLimits.MAX_FIELDS + " fields");
    }

    @Test
    void throttledFrameIsNotParsed() throws IOException {
        int[] filteredBytes = new int[1];
        EmbeddedChannel channel = read(PING, (context, bytes) -> {
            filteredBytes[0] = bytes;
            return false;
        });
        assertThat(channel.<LinkFrame>readInbound()).isNull();
        assertThat(filteredBytes[0]).isEqualTo(PING.getSerializedSize());
    }
}
