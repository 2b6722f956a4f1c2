package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.nio.ByteOrder;
import java.nio.file.Path;

/**
 * Sets {@code TCP_DEFER_ACCEPT} (tcp(7)), for which Java has no API. The kernel then completes each handshake, but
 * passes a connection to the process only once its client has sent data. Thread-safe.
 */
public final class DeferredAccept {
    private static final int SO_ACCEPTCONN = 30;
    private static final int TCP_DEFER_ACCEPT = 9;

    /** After this time the process gets a silent connection after all, and its own timeouts apply. */
    private static final int DEFER_SECONDS = 1;

    /** The size of {@code struct sockaddr_storage}. */
    private static final int ADDRESS_BYTES = 128;

    private DeferredAccept() {}

    /**
     * Applies the option to this process's listeners on a port. Use it only if clients send first.
     *
     * @throws IOException if the process has no such listener, or the kernel rejects the option
     */
    public static void enable(int port) throws IOException {
        boolean found = false;
        // Not the socket table, which takes long to read on a host with many connections.
        for (Path file : SocketTable.descriptors(LibC.getpid()).values()) {
            int fd = Integer.parseInt(file.getFileName().toString());
            if (listensOn(fd, port)) {
                found = true;
                try (Memory seconds = new Memory(Integer.BYTES)) {
                    seconds.setInt(0, DEFER_SECONDS);
                    LibC.setsockopt(fd, LibC.IPPROTO_TCP, TCP_DEFER_ACCEPT, seconds, Integer.BYTES);
                } catch (LastErrorException e) {
                    throw new IOException("setting TCP_DEFER_ACCEPT on port " + port + ": " + LibC.describe(e), e);
                }
            }
        }
        if (!found) {
            throw new IOException("this process does not listen on port " + port);
        }
    }

    private static boolean listensOn(int fd, int port) {
        try (Memory value = new Memory(ADDRESS_BYTES);
                Memory length = new Memory(Integer.BYTES)) {
            length.setInt(0, Integer.BYTES);
            LibC.getsockopt(fd, LibC.SOL_SOCKET, SO_ACCEPTCONN, value, length);
            if (value.getInt(0) == 0) {
                return false;
            }
            length.setInt(0, ADDRESS_BYTES);
            LibC.getsockname(fd, value, length);
            short family = value.getShort(0);
            // In both families the port follows the family, in network byte order.
            return (family == LibC.AF_INET || family == LibC.AF_INET6)
                    && Short.toUnsignedInt(value.getByteBuffer(2, 2)
                                    .order(ByteOrder.BIG_ENDIAN)
                                    .getShort())
                            == port;
        } catch (LastErrorException e) {
            // Another thread has closed this descriptor since it was listed.
            return false;
        }
    }
}
