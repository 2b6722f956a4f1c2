package org.haarbiter.common.net;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.model.HostPort;

/**
 * Allocates addresses for test servers. The ports are below the ephemeral range (32768 and up on Linux), so that no
 * outgoing connection takes one while its server is down. Each fork of Surefire has 1,000 ports of its own, because it
 * cannot see which ones another fork has allocated but not yet bound. They are returned in rotation.
 */
public final class FreeEndpoint {
    private static final int PORT_COUNT = 1_000;
    private static final int RANGES = 11;
    private static final int FIRST_PORT = 21_000 + (Integer.getInteger("fork", 0) % RANGES) * PORT_COUNT;
    private static final AtomicInteger NEXT =
            new AtomicInteger(ThreadLocalRandom.current().nextInt(PORT_COUNT));

    private FreeEndpoint() {}

    /** The next address at which nothing is listening. Thread-safe. */
    public static HostPort at(String host) throws IOException {
        IOException lastFailure = null;
        for (int attempt = 0; attempt < PORT_COUNT; attempt++) {
            int port = FIRST_PORT + Math.floorMod(NEXT.getAndIncrement(), PORT_COUNT);
            try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getByName(host))) {
                return new HostPort(host, socket.getLocalPort());
            } catch (IOException e) {
                lastFailure = e;
            }
        }
        throw new IOException(
                host + " has no free port from " + FIRST_PORT + " to " + (FIRST_PORT + PORT_COUNT - 1), lastFailure);
    }
}
