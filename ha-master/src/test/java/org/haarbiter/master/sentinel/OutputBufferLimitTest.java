package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class OutputBufferLimitTest {
    private final OutputBufferLimit outputLimit = new OutputBufferLimit(1_000);

    /** A client that reads only when the test tells it to. As in Netty, pending writes fail when the socket closes. */
    private final class FakeClient extends ChannelOutboundHandlerAdapter {
        final EmbeddedChannel channel = new EmbeddedChannel(this);
        final List<ChannelPromise> pendingWrites = new ArrayList<>();

        FakeClient enqueue(int bytes) {
            ChannelPromise sent = channel.newPromise();
            pendingWrites.add(sent);
            channel.closeFuture().addListener(closed -> sent.tryFailure(new IllegalStateException("closed")));
            outputLimit.add(channel, bytes, sent);
            return this;
        }

        void readAll() {
            pendingWrites.forEach(ChannelPromise::trySuccess);
            pendingWrites.clear();
        }

        @Override
        public void close(ChannelHandlerContext context, ChannelPromise promise) {
            // Like the TLS handler, which waits until the client has read its close_notify.
        }
    }

    @Test
    void closesLongestStalledClientAboveLimit() {
        FakeClient first = new FakeClient().enqueue(400);
        FakeClient second = new FakeClient().enqueue(400);
        first.readAll();
        first.enqueue(400);
        FakeClient third = new FakeClient().enqueue(300);
        assertThat(second.channel.isOpen()).isFalse();
        assertThat(first.channel.isOpen()).isTrue();
        assertThat(third.channel.isOpen()).isTrue();
        // 700 bytes are still queued.
        third.enqueue(300);
        assertThat(first.channel.isOpen()).isTrue();
        third.enqueue(1);
        assertThat(first.channel.isOpen()).isFalse();
        assertThat(third.channel.isOpen()).isTrue();
    }
}
