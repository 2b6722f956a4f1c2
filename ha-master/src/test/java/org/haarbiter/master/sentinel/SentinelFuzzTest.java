package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.DecoderException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.haarbiter.common.fuzz.Fuzz;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Fuzzes the Sentinel port, which any host on the network can reach. */
@Tag("full-only")
class SentinelFuzzTest {
    private static final List<String> COMMANDS = List.of(
            "PING",
            "HELLO 3 AUTH default secret SETNAME app",
            "AUTH secret",
            "SENTINEL get-master-addr-by-name cart",
            "SENTINEL masters",
            "SENTINEL replicas cart",
            "SENTINEL sentinels stock",
            "SENTINEL is-master-down-by-addr 10.0.0.1 6379 0 *",
            "SENTINEL CKQUORUM cart",
            "SUBSCRIBE +switch-master +sdown",
            "PSUBSCRIBE *",
            "UNSUBSCRIBE",
            "PUNSUBSCRIBE *",
            "INFO",
            "ROLE",
            "CLIENT SETINFO LIB-NAME x",
            "COMMAND DOCS",
            "QUIT");

    @Test
    void arbitraryInputIsHandledOrRejected() {
        List<byte[]> samples = new ArrayList<>();
        for (String command : COMMANDS) {
            String[] args = command.split(" ", -1);
            StringBuilder text = new StringBuilder("*" + args.length + "\r\n");
            for (String arg : args) {
                text.append('$').append(arg.length()).append("\r\n").append(arg).append("\r\n");
            }
            samples.add(text.toString().getBytes(StandardCharsets.US_ASCII));
            samples.add((command + "\r\n").getBytes(StandardCharsets.US_ASCII));
        }
        Fuzz.run(
                "sentinel",
                samples,
                2 << 20,
                input -> read(input, input.length % 2 == 0 ? null : new Credentials("app", "secret")));
    }

    private static String read(byte[] input, @Nullable Credentials credentials) {
        EmbeddedChannel channel = new EmbeddedChannel();
        channel.pipeline().addLast(new RespDecoder(new Semaphore(1)));
        List<Throwable> errors = new ArrayList<>();
        channel.pipeline().addLast(new ChannelInboundHandlerAdapter() {
            @Override
            public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
                errors.add(cause);
            }
        });
        SentinelCommandHandler handler = SentinelCommandHandlerTest.newHandler(credentials);
        int responses = 0;
        channel.writeInbound(Unpooled.wrappedBuffer(input));
        for (List<String> request = channel.readInbound(); request != null; request = channel.readInbound()) {
            responses++;
            SentinelCommandHandler.Response response = handler.handle(request);
            ByteBuf written = Unpooled.buffer();
            response.replies().forEach(reply -> RespEncoder.write(reply, handler.version(), written));
            if (response.closeAfter()) {
                break;
            }
        }
        assertThat(errors).allMatch(DecoderException.class::isInstance);
        String outcome = !errors.isEmpty()
                ? String.valueOf(errors.get(0).getMessage())
                : responses == 0 ? "incomplete" : "accepted";
        // Releases the remainder of an incomplete command.
        boolean unusedRest = channel.finishAndReleaseAll();
        return outcome;
    }
}
