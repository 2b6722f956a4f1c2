package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The agent's side of {@link BeforeStopMain}: a Unix socket in the state directory, which only the agent's user and
 * root can open. A connection announces a stop of the server. The agent responds with one line once the server may
 * stop.
 */
final class BeforeStopListener implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BeforeStopListener.class);
    private static final long RETRY_NANOS = 1_000_000_000;

    private @Nullable ServerSocketChannel channel;

    /**
     * Starts listening. A failure is not fatal, because the server needs its agent more than this socket.
     *
     * @param handler blocks until the server may stop, and returns the response
     * @return the failure; null if there is none
     */
    @Nullable
    String start(Path stateDirectory, Supplier<String> handler) {
        Path socket = BeforeStopMain.socketIn(stateDirectory);
        try {
            Files.deleteIfExists(socket);
            ServerSocketChannel opened = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
            channel = opened;
            opened.bind(UnixDomainSocketAddress.of(socket));
            Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
            DaemonThreads.create("before-stop", () -> serve(opened, handler)).start();
            return null;
        } catch (IOException e) {
            close();
            LOG.warn("cannot listen on {}, so a stop of the server causes a failover: {}", socket, ErrorText.of(e));
            return "the agent cannot listen on " + socket + ": " + ErrorText.of(e);
        }
    }

    private static void serve(ServerSocketChannel channel, Supplier<String> handler) {
        while (true) {
            try (SocketChannel client = channel.accept()) {
                client.write(StandardCharsets.UTF_8.encode(handler.get() + "\n"));
            } catch (ClosedChannelException e) {
                return;
            } catch (IOException e) {
                LOG.warn("cannot respond to 'ha-agent before-stop': {}", ErrorText.of(e));
                LockSupport.parkNanos(RETRY_NANOS);
            }
        }
    }

    /** Leaves the socket's file, which the next agent may already have replaced. */
    @Override
    public void close() {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException e) {
            LOG.warn("cannot close the socket of 'ha-agent before-stop': {}", ErrorText.of(e));
        }
    }
}
