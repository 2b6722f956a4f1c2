package org.haarbiter.system.client;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;

/**
 * An address for a SQL server, at which the server can go silent in the middle of a request. Two proxies of one server
 * are a group with instant replication. Thread-safe.
 */
final class InterruptingProxy implements AutoCloseable {
    private final HostPort server;
    private final ServerSocket listener = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private final ExecutorService threads = Executors.newCachedThreadPool(DaemonThreads.factory("proxy"));

    /** The sessions that the server has not closed yet. Guarded by this, as are all mutable fields. */
    private final Set<Session> sessions = new HashSet<>();

    private @Nullable Runnable onSilence;
    private int answered;
    private boolean delivered;

    private static final class Session {
        final Socket client;
        final Socket server;
        boolean awaitsResponse;
        boolean silent;

        /** Runs when the server responds to a request that was delivered. */
        @Nullable
        Runnable onResponse;

        Session(Socket client, Socket server) {
            this.client = client;
            this.server = server;
        }
    }

    InterruptingProxy(HostPort server) throws IOException {
        this.server = server;
        threads.execute(this::accept);
    }

    HostPort address() {
        return new HostPort("127.0.0.1", listener.getLocalPort());
    }

    /**
     * Answers this many further requests, and then stays silent on that connection.
     *
     * @param delivered whether the server executes the first unanswered request before the action runs
     */
    synchronized void goSilentAfter(int answered, boolean delivered, Runnable action) {
        this.answered = answered;
        this.delivered = delivered;
        this.onSilence = action;
    }

    /** Cancels {@link #goSilentAfter}, unless it has happened. */
    synchronized void keepAnswering() {
        onSilence = null;
    }

    synchronized boolean hasSessions() {
        return !sessions.isEmpty();
    }

    /** Waits until the clients have closed their connections, and the server its sessions. False after the timeout. */
    synchronized boolean awaitNoSessions(Duration timeout) throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (hasSessions() && deadline - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
        return !hasSessions();
    }

    synchronized void disconnectClients() throws IOException {
        for (Session session : List.copyOf(sessions)) {
            // A thread that is blocked in a read may still receive a request after close().
            session.silent = true;
            session.client.close();
        }
    }

    private void accept() {
        try {
            while (true) {
                Session session = new Session(listener.accept(), new Socket(server.host(), server.port()));
                session.client.setTcpNoDelay(true);
                session.server.setTcpNoDelay(true);
                synchronized (this) {
                    sessions.add(session);
                }
                threads.execute(() -> forwardRequests(session));
                threads.execute(() -> forwardResponses(session));
            }
        } catch (IOException e) {
            if (!listener.isClosed()) {
                throw new IllegalStateException("the proxy cannot connect to " + server, e);
            }
        }
    }

    private void forwardRequests(Session session) {
        byte[] buffer = new byte[8_192];
        for (int length = read(session.client, buffer); length > 0; length = read(session.client, buffer)) {
            if (admitsRequest(session)) {
                write(session.server, buffer, length);
            }
        }
        attempt(session.server::shutdownOutput);
    }

    private synchronized boolean admitsRequest(Session session) {
        // A driver may send several packets before it reads.
        boolean begins = !session.awaitsResponse;
        session.awaitsResponse = true;
        Runnable action = onSilence;
        if (action != null && begins && answered-- == 0) {
            onSilence = null;
            session.silent = true;
            if (delivered) {
                session.onResponse = action;
            } else {
                action.run();
            }
        }
        return !session.silent || session.onResponse != null;
    }

    private void forwardResponses(Session session) {
        byte[] buffer = new byte[8_192];
        for (int length = read(session.server, buffer); length > 0; length = read(session.server, buffer)) {
            if (admitsResponse(session)) {
                write(session.client, buffer, length);
            }
        }
        attempt(session.server::close);
        attempt(session.client::close);
        synchronized (this) {
            sessions.remove(session);
            notifyAll();
        }
    }

    private synchronized boolean admitsResponse(Session session) {
        session.awaitsResponse = false;
        Runnable action = session.onResponse;
        session.onResponse = null;
        if (action != null) {
            action.run();
        }
        return !session.silent;
    }

    /** Returns -1 also if the connection has been reset or closed. */
    private static int read(Socket socket, byte[] buffer) {
        try {
            return socket.getInputStream().read(buffer);
        } catch (IOException e) {
            return -1;
        }
    }

    private static void write(Socket socket, byte[] buffer, int length) {
        attempt(() -> socket.getOutputStream().write(buffer, 0, length));
    }

    private interface SocketCall {
        void run() throws IOException;
    }

    private static void attempt(SocketCall call) {
        try {
            call.run();
        } catch (IOException e) {
            // The peer has gone. The thread that reads from this socket ends the session.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        disconnectClients();
        threads.shutdown();
    }
}
