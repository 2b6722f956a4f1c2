package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.formats.ReleasedFormats;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.GenerationRequest;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the framing between masters against that of the released format versions. */
class RaftFrameFormatTest {
    @ParameterizedTest
    @MethodSource(ReleasedFormats.VERSIONS)
    void keepsReleasedMessageNumbersAndFraming(int version) throws Exception {
        List<String> current = new ArrayList<>(List.of("frame " + ByteBufUtil.hexDump(frame())));
        for (RaftMessageKind kind : RaftMessageKind.values()) {
            current.add(kind.number() + " " + kind);
        }
        assertThat(ReleasedFormats.readLines(version, "raft-frames.txt", current))
                .as(ReleasedFormats.ADVICE)
                .isSubsetOf(current);
    }

    @ParameterizedTest
    @ValueSource(ints = {FormatVersion.CURRENT, FormatVersion.CURRENT + 1})
    void acceptsGreetingOfCompatibleVersion(int version) {
        EmbeddedChannel channel = new EmbeddedChannel(RaftFrameDecoder.forRequests("one"));
        byte[] greeting = ("HARAFT" + version + " one").getBytes(UTF_8);
        channel.writeInbound(
                Unpooled.buffer().writeInt(greeting.length).writeBytes(greeting).writeBytes(frame()));
        assertThat(channel.<RaftFrame>readInbound().kind()).isEqualTo(RaftMessageKind.GENERATION);
    }

    private static byte[] frame() {
        EmbeddedChannel channel = new EmbeddedChannel(RaftFrameEncoder.INSTANCE);
        channel.writeOutbound(new RaftFrame(
                RaftMessageKind.GENERATION,
                5,
                GenerationRequest.newBuilder().setGeneration(9).build()));
        ByteBuf encoded = channel.readOutbound();
        try {
            return ByteBufUtil.getBytes(encoded);
        } finally {
            encoded.release();
        }
    }
}
