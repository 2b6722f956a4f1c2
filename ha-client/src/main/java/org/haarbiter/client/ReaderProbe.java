package org.haarbiter.client;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * Finds out whether a server that the masters no longer offer to readers still responds. They also exclude a replica
 * that only lags, or whose agent restarts, and its running queries must continue.
 */
final class ReaderProbe extends Thread {
    private static final System.Logger LOG = System.getLogger(ReaderProbe.class.getName());

    /** For the connection, and again for the greeting. It allows for one lost SYN, which Linux repeats after 1 s. */
    private static final int TIMEOUT_MILLIS = 1_500;

    private final InetSocketAddress server;
    private final Runnable onLost;

    /**
     * Creates a daemon thread that is not started yet.
     *
     * @param onLost runs on this thread if the server sends no greeting
     */
    ReaderProbe(InetSocketAddress server, Runnable onLost) {
        super("ha-client probe " + server);
        this.server = server;
        this.onLost = onLost;
        setDaemon(true);
    }

    @Override
    public void run() {
        try (Socket socket = new Socket()) {
            socket.connect(server, TIMEOUT_MILLIS);
            socket.setSoTimeout(TIMEOUT_MILLIS);
            if (socket.getInputStream().read() >= 0) {
                return;
            }
        } catch (IOException e) {
            LOG.log(Level.INFO, "Closing the readers' connections to " + server + ": " + e.getMessage() + ".");
        }
        onLost.run();
    }
}
