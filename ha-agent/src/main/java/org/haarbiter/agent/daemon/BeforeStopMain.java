package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonCommandLine;

/**
 * The entry point of {@code ha-agent before-stop}, which waits while the agent hands the primary role over. It also
 * runs before each stop of a replica, so it loads neither the settings nor a library. Exits with 0 if the agent has
 * responded, 1 if it has not, and 2 for invalid arguments.
 */
public final class BeforeStopMain {
    /** The agent's timeout. It includes the pre-switch hook, and must leave 15 s of both units' TimeoutStopSec. */
    static final Duration SWITCHOVER_TIMEOUT = Duration.ofSeconds(60);

    private static final Duration RESPONSE_TIMEOUT = SWITCHOVER_TIMEOUT.plusSeconds(5);
    private static final int MAX_RESPONSE_BYTES = 1024;

    private BeforeStopMain() {}

    /** The only argument is the agent's state directory. */
    public static void main(String[] arguments) {
        if (arguments.length != 1 || !Files.isDirectory(Path.of(arguments[0]))) {
            System.err.println("ha-agent before-stop: expected the agent's state directory, got '"
                    + String.join(" ", arguments) + "'");
            System.exit(DaemonCommandLine.EXIT_USAGE);
        }
        Path socket = socketIn(Path.of(arguments[0]));
        try {
            System.out.println(request(socket, RESPONSE_TIMEOUT));
        } catch (IOException e) {
            System.err.println("ha-agent before-stop: no switchover, because no agent responds at " + socket + ": "
                    + ErrorText.of(e));
            System.exit(1);
        }
    }

    static Path socketIn(Path stateDirectory) {
        return stateDirectory.resolve("before-stop.sock");
    }

    /** Announces the stop, and returns the agent's response. */
    static String request(Path socket, Duration timeout) throws IOException {
        try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
                Selector selector = Selector.open()) {
            channel.configureBlocking(false).register(selector, SelectionKey.OP_READ);
            if (selector.select(timeout.toMillis()) == 0) {
                throw new IOException("timed out after " + timeout.toMillis() + " ms");
            }
            ByteBuffer response = ByteBuffer.allocate(MAX_RESPONSE_BYTES);
            if (channel.read(response) < 0) {
                throw new IOException("the agent has exited");
            }
            return StandardCharsets.UTF_8.decode(response.flip()).toString().strip();
        }
    }
}
