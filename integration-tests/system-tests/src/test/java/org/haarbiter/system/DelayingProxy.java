package org.haarbiter.system;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A TCP proxy that makes a server slow or unreachable. Thread-safe. */
public final class DelayingProxy implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DelayingProxy.class);

    private final ServerSocket listener;
    private volatile int delayMillis;
    private volatile boolean down;

    /** Listens on the server's port at another address. */
    public DelayingProxy(String host, HostPort server) throws IOException {
        listener = new ServerSocket(server.port(), 100, InetAddress.getByName(host));
        spawn(() -> {
            while (true) {
                Socket client = listener.accept();
                spawn(() -> {
                    try (client;
                            Socket upstream = new Socket(server.host(), server.port())) {
                        spawn(() -> copy(client, upstream, false));
                        return copy(upstream, client, true);
                    }
                });
            }
        });
    }

    private static void spawn(Callable<?> task) {
        DaemonThreads.create("proxy", () -> {
                    try {
                        Object _ = task.call();
                    } catch (Exception e) {
                        LOG.debug("a socket was closed", e);
                    }
                })
                .start();
    }

    private Socket copy(Socket from, Socket to, boolean delayed) throws IOException {
        try (to) {
            to.setTcpNoDelay(true);
            byte[] buffer = new byte[65_536];
            int length;
            while ((length = from.getInputStream().read(buffer)) > 0 && !down) {
                LockSupport.parkNanos(delayed ? delayMillis * 1_000_000L : 0);
                to.getOutputStream().write(buffer, 0, length);
            }
        }
        return to;
    }

    /** Delays each response, and each 64 KiB of a long one. */
    public void delay(int millis) {
        delayMillis = millis;
    }

    /** Closes each connection as soon as it carries data. */
    public void disconnect() {
        down = true;
    }

    public void restore() {
        delayMillis = 0;
        down = false;
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
