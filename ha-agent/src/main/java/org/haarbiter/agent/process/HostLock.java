package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * A named lock among the processes of one network namespace. It is an abstract Unix socket, so it needs no directory
 * that they all may write, and the kernel releases it when its process exits. {@code ss -xap} shows the holder.
 * Thread-safe.
 */
public final class HostLock implements AutoCloseable {
    private static final int AF_UNIX = 1;
    private static final int EADDRINUSE = 98;

    private final int fd;
    private boolean closed;

    private HostLock(int fd) {
        this.fd = fd;
    }

    /**
     * Takes the lock without waiting.
     *
     * @return null if this or another process holds it
     * @throws IOException if no socket can be created
     */
    public static @Nullable HostLock tryAcquire(String name) throws IOException {
        byte[] path = ("\0ha-arbiter-" + UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8)))
                .getBytes(StandardCharsets.UTF_8);
        int fd = -1;
        try (Memory address = new Memory(2L + path.length)) {
            address.setShort(0, (short) AF_UNIX);
            address.write(2, path, 0, path.length);
            fd = LibC.socket(AF_UNIX, LibC.SOCK_STREAM | LibC.SOCK_CLOEXEC, 0);
            LibC.bind(fd, address, (int) address.size());
            return new HostLock(fd);
        } catch (LastErrorException e) {
            if (fd >= 0) {
                LibC.close(fd);
            }
            if (e.getErrorCode() == EADDRINUSE) {
                return null;
            }
            throw new IOException("cannot take the lock for " + name + ": " + LibC.describe(e), e);
        }
    }

    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            LibC.close(fd);
        }
    }
}
