package org.haarbiter.system.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicReference;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/** Forwards unencrypted connections to a server, and disconnects the client that sends the next {@code COMMIT}. */
final class CommitDroppingProxy implements AutoCloseable {
    /** What becomes of that statement. */
    enum Fate {
        DELIVERED,
        DROPPED,
        /** It arrives half a second after the client has lost its connection. */
        DELAYED
    }

    private final ServerSocket listener = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private final AtomicReference<@Nullable Fate> next = new AtomicReference<>();

    CommitDroppingProxy(HostPort server) throws IOException {
        start(() -> {
            while (true) {
                Socket client = listener.accept();
                Socket upstream = new Socket(server.host(), server.port());
                client.setTcpNoDelay(true);
                upstream.setTcpNoDelay(true);
                start(() -> forwardRequests(client, upstream));
                start(() -> {
                    try (client) {
                        upstream.getInputStream().transferTo(client.getOutputStream());
                    }
                });
            }
        });
    }

    HostPort address() {
        return new HostPort("127.0.0.1", listener.getLocalPort());
    }

    void disconnectAtNextCommit(Fate fate) {
        next.set(fate);
    }

    private void forwardRequests(Socket client, Socket upstream) throws IOException, InterruptedException {
        byte[] buffer = new byte[16_384];
        try {
            for (int size; (size = client.getInputStream().read(buffer)) > 0; ) {
                String text = new String(buffer, 0, size, StandardCharsets.ISO_8859_1);
                Fate fate = text.toUpperCase(Locale.ROOT).endsWith("COMMIT") ? next.getAndSet(null) : null;
                if (fate != null) {
                    client.close();
                    Thread.sleep(fate == Fate.DELAYED ? 500 : 0);
                }
                if (fate != Fate.DROPPED) {
                    upstream.getOutputStream().write(buffer, 0, size);
                }
            }
        } finally {
            upstream.shutdownOutput();
        }
    }

    private interface Task {
        void run() throws IOException, InterruptedException;
    }

    private static void start(Task task) {
        DaemonThreads.create("proxy", () -> {
                    try {
                        task.run();
                    } catch (IOException | InterruptedException e) {
                        System.out.println("a connection of the proxy has ended: " + e);
                    }
                })
                .start();
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
