package org.haarbiter.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.UnknownFieldSet;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import org.haarbiter.wire.ClusterNodeMessage;
import org.haarbiter.wire.HeartbeatMessage;
import org.haarbiter.wire.LinkFrame;
import org.haarbiter.wire.NodeAddressMessage;
import org.haarbiter.wire.PingMessage;
import org.haarbiter.wire.SightingMessage;
import org.haarbiter.wire.WireLimits;
import org.junit.jupiter.api.Test;

class FrameDecoderTest {
    private static final LinkFrame PING =
            LinkFrame.newBuilder().setPing(PingMessage.getDefaultInstance()).build();

    private static EmbeddedChannel read(LinkFrame frame, FrameDecoder.Toll toll) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        frame.writeDelimitedTo(bytes);
        EmbeddedChannel channel = new EmbeddedChannel(new FrameDecoder(WireLimits.FRAME_BYTES, toll));
        channel.writeInbound(Unpooled.wrappedBuffer(bytes.toByteArray()));
        return channel;
    }

    /** link.proto says why. */
    @Test
    void noMessageHasAMap() {
        assertThat(LinkFrame.getDescriptor().getFile().getMessageTypes())
                .allSatisfy(type -> assertThat(type.getFields()).noneMatch(FieldDescriptor::isMapField));
    }

    @Test
    void whatALaterVersionSaysBesidesIsDropped() throws IOException {
        LinkFrame later = PING.toBuilder()
                .setUnknownFields(UnknownFieldSet.newBuilder()
                        .addField(
                                99,
                                UnknownFieldSet.Field.newBuilder().addVarint(1).build())
                        .build())
                .build();
        assertThat(read(later, (context, bytes) -> true).<LinkFrame>readInbound())
                .isEqualTo(PING);
    }

    @Test
    void moreFieldsThanAnyAgentHasAreRefusedBeforeTheyAreKept() {
        ClusterNodeMessage.Builder node = ClusterNodeMessage.newBuilder();
        for (int i = 0; i <= WireLimits.FIELDS; i++) {
            node.addNodes(NodeAddressMessage.getDefaultInstance());
        }
        LinkFrame crowd = LinkFrame.newBuilder()
                .setHeartbeat(HeartbeatMessage.newBuilder()
                        .setSighting(SightingMessage.newBuilder().setNode(node)))
                .build();
        assertThatThrownBy(() -> read(crowd, (context, bytes) -> true))
                .hasMessageContaining("more than " + WireLimits.FIELDS + " fields");
    }

    @Test
    void whoeverSaysTooMuchIsNotParsed() throws IOException {
        int[] asked = new int[1];
        EmbeddedChannel channel = read(PING, (context, bytes) -> {
            asked[0] = bytes;
            return false;
        });
        assertThat(channel.<LinkFrame>readInbound()).isNull();
        assertThat(asked[0]).isEqualTo(PING.getSerializedSize());
    }
}
