package org.haarbiter.common.transport;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.haarbiter.common.model.HostPort;

/** A TCP proxy that, once cut, drops all data but keeps both connections open, like a host that has vanished. */
final class BlackholeProxy implements AutoCloseable {
    private final ServerSocket serverSocket;
    private final HostPort target;
    private final List<Socket> sockets = new CopyOnWriteArrayList<>();
    private volatile boolean dropping;

    BlackholeProxy(HostPort target) throws IOException {
        this.target = target;
        serverSocket = new ServerSocket(0, 50, InetAddress.getByName(RecordingLinkListener.HOST));
        startDaemon(this::accept);
    }

    HostPort endpoint() {
        return new HostPort(RecordingLinkListener.HOST, serverSocket.getLocalPort());
    }

    void blackhole() {
        dropping = true;
    }

    private void accept() throws IOException {
        while (true) {
            Socket client = serverSocket.accept();
            sockets.add(client);
            if (!dropping) {
                Socket upstream = new Socket(target.host(), target.port());
                sockets.add(upstream);
                startDaemon(() -> copy(client.getInputStream(), upstream.getOutputStream()));
                startDaemon(() -> copy(upstream.getInputStream(), client.getOutputStream()));
            }
        }
    }

    private void copy(InputStream in, OutputStream out) throws IOException {
        byte[] buffer = new byte[4096];
        for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
            if (!dropping) {
                out.write(buffer, 0, read);
            }
        }
    }

    @Override
    public void close() throws IOException {
        serverSocket.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    private interface IoTask {
        void run() throws IOException;
    }

    private static void startDaemon(IoTask task) {
        Thread thread = new Thread(
                () -> {
                    try {
                        task.run();
                    } catch (IOException e) {
                        // The test has closed the sockets, which is how these threads stop.
                        Thread.currentThread().interrupt();
                    }
                },
                "relay");
        thread.setDaemon(true);
        thread.start();
    }
}
