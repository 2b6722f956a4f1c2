package org.haarbiter.master.sentinel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.TooLongFrameException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests the decoder against clients that send incomplete commands. */
class RespDecoderTest {
    private static final String PARTIAL_COMMAND = "*2\r\n$4\r\nPING\r\n$5\r\nag";

    private final Semaphore partialCommandSlots = new Semaphore(1);

    private EmbeddedChannel connection() {
        EmbeddedChannel connection = new EmbeddedChannel(new RespDecoder(partialCommandSlots));
        connection.freezeTime();
        return connection;
    }

    private static void send(EmbeddedChannel connection, String text) {
        connection.writeInbound(Unpooled.copiedBuffer(text, StandardCharsets.UTF_8));
    }

    @Test
    void decodesFragmentedCommand() {
        EmbeddedChannel connection = connection();
        for (char letter : "*2\r\n$4\r\nPING\r\n$5\r\nagain\r\nQUIT\r\n".toCharArray()) {
            send(connection, String.valueOf(letter));
        }
        assertThat(connection.<List<String>>readInbound()).containsExactly("PING", "again");
        assertThat(connection.<List<String>>readInbound()).containsExactly("QUIT");
        assertThat(partialCommandSlots.availablePermits()).isEqualTo(1);
        connection.advanceTimeBy(1, TimeUnit.HOURS);
        connection.runScheduledPendingTasks();
        connection.checkException();
    }

    @Test
    void partialCommandTimesOut() {
        EmbeddedChannel connection = connection();
        send(connection, PARTIAL_COMMAND);
        connection.advanceTimeBy(5, TimeUnit.SECONDS);
        connection.runScheduledPendingTasks();
        assertThatThrownBy(connection::checkException)
                .isInstanceOf(TooLongFrameException.class)
                .hasMessageContaining("still incomplete after 5000 ms");
        connection.close();
        assertThat(partialCommandSlots.availablePermits()).isEqualTo(1);
    }

    @Test
    void limitsClientsWithPartialCommands() {
        EmbeddedChannel first = connection();
        send(first, PARTIAL_COMMAND);
        EmbeddedChannel second = connection();
        assertThatThrownBy(() -> send(second, PARTIAL_COMMAND))
                .hasMessageContaining("too many clients with incomplete commands");
        EmbeddedChannel third = connection();
        send(third, "PING\r\n");
        assertThat(third.<List<String>>readInbound()).containsExactly("PING");
        first.close();
        EmbeddedChannel fourth = connection();
        send(fourth, PARTIAL_COMMAND);
        fourth.checkException();
    }
}
