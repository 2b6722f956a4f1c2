package org.haarbiter.system.engine;

import java.io.IOException;
import java.nio.file.Path;

/**
 * A process that forwards one Unix socket to another, so that {@code SO_PEERCRED} names it instead of the server. Needs
 * python3.
 */
final class SocketProxy implements AutoCloseable {
    private static final String SCRIPT = """
            import socket, sys, threading
            def forward(source, target):
                try:
                    while data := source.recv(65536):
                        target.sendall(data)
                finally:
                    target.shutdown(socket.SHUT_RDWR)
            listener = socket.create_server(sys.argv[1], family=socket.AF_UNIX)
            print('listening', flush=True)
            while True:
                client, server = listener.accept()[0], socket.socket(socket.AF_UNIX)
                if server.connect_ex(sys.argv[2]):
                    client.close()
                    continue
                threading.Thread(target=forward, args=(client, server)).start()
                threading.Thread(target=forward, args=(server, client)).start()
            """;

    private final Process process;

    /** Returns once {@code listenSocket} accepts connections. */
    SocketProxy(Path listenSocket, Path server) throws IOException {
        process = new ProcessBuilder("python3", "-c", SCRIPT, listenSocket.toString(), server.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        if (process.inputReader().readLine() == null) {
            throw new IOException("the proxy cannot listen at " + listenSocket);
        }
    }

    boolean isAlive() {
        return process.isAlive();
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
