package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.EOFException;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/**
 * A Unix socket connection to the local server, with a timeout on every wait and access to the peer's pid. The JDK's
 * socket has neither. Not thread-safe.
 *
 * <p>This class uses JNA, which the agent needs anyway for pidfds and netlink. junixsocket 2.10.1 also provides the
 * peer's pid, but its first connection loads a second native library, 270 classes and 3.6 MB of resident memory, and
 * takes 135 ms of CPU time (measured with the agent's JVM flags). That would delay fencing after the agent's exit.
 */
public final class UnixSocket implements AutoCloseable {
    private static final int AF_UNIX = 1;
    private static final int PATH_BYTES = 108;
    private static final int SO_PEERCRED = 17;
    private static final int BUFFER_BYTES = 16 * 1024;

    private final int fd;
    private final Memory buffer = new Memory(BUFFER_BYTES);
    private final Memory pollFd = new Memory(8);
    private boolean closed;

    private UnixSocket(int fd) {
        this.fd = fd;
        pollFd.setInt(0, fd);
    }

    /**
     * Connects without blocking.
     *
     * @throws NoSuchFileException if there is no such socket
     * @throws ConnectException if no process listens on it
     * @throws IOException for other failures, including a full listen queue
     */
    public static UnixSocket connect(Path path) throws IOException {
        byte[] name = path.toString().getBytes(StandardCharsets.UTF_8);
        if (name.length >= PATH_BYTES) {
            throw new IOException("socket " + path + ": " + name.length + " bytes (must be fewer than 108)");
        }
        int fd = -1;
        try (Memory address = new Memory(2L + PATH_BYTES)) {
            address.clear();
            address.setShort(0, (short) AF_UNIX);
            address.write(2, name, 0, name.length);
            fd = LibC.socket(AF_UNIX, LibC.SOCK_STREAM | LibC.SOCK_CLOEXEC | LibC.SOCK_NONBLOCK, 0);
            LibC.connect(fd, address, (int) address.size());
            return new UnixSocket(fd);
        } catch (LastErrorException e) {
            if (fd >= 0) {
                LibC.close(fd);
            }
            IOException error = switch (e.getErrorCode()) {
                case LibC.ENOENT -> new NoSuchFileException(path.toString());
                case LibC.ECONNREFUSED -> new ConnectException("no process listens on " + path);
                case LibC.EAGAIN -> new IOException("the listen queue of " + path + " is full");
                default -> new IOException("cannot connect to " + path + ": " + LibC.describe(e));
            };
            error.initCause(e);
            throw error;
        }
    }

    /**
     * The pid of the process that created the listening socket, which need not be the server; 0 if it is in another pid
     * namespace.
     */
    public int peerPid() throws IOException {
        try (Memory credentials = new Memory(12);
                Memory length = new Memory(4)) {
            length.setInt(0, 12);
            LibC.getsockopt(fd, LibC.SOL_SOCKET, SO_PEERCRED, credentials, length);
            return credentials.getInt(0);
        } catch (LastErrorException e) {
            throw new IOException("cannot read the socket's peer credentials: " + LibC.describe(e), e);
        }
    }

    /**
     * Reads the available bytes.
     *
     * @return the number of bytes read; 0 if the deadline ({@link System#nanoTime}) passed before any arrived
     * @throws EOFException at the end of the stream
     */
    public int read(byte[] destination, int offset, int length, long deadlineNanos) throws IOException {
        try {
            if (!await(LibC.POLLIN, deadlineNanos)) {
                return 0;
            }
            int count = (int) LibC.recv(fd, buffer, Math.min(length, BUFFER_BYTES), LibC.MSG_DONTWAIT);
            if (count <= 0) {
                throw new EOFException("the server closed the connection");
            }
            buffer.read(0, destination, offset, count);
            return count;
        } catch (LastErrorException e) {
            if (e.getErrorCode() == LibC.EAGAIN || e.getErrorCode() == LibC.EINTR) {
                return 0;
            }
            throw new IOException("lost the connection to the server: " + LibC.describe(e), e);
        }
    }

    /**
     * Writes all the bytes.
     *
     * @throws IOException also if the deadline passes first, which leaves the stream unusable
     */
    public void write(byte[] source, int length, long deadlineNanos) throws IOException {
        int sent = 0;
        try {
            while (sent < length) {
                if (!await(LibC.POLLOUT, deadlineNanos)) {
                    throw new IOException("write timed out: the server is not reading from its socket");
                }
                int count = Math.min(length - sent, BUFFER_BYTES);
                buffer.write(0, source, sent, count);
                sent += (int) LibC.send(fd, buffer, count, LibC.MSG_NOSIGNAL | LibC.MSG_DONTWAIT);
            }
        } catch (LastErrorException e) {
            throw new IOException("lost the connection to the server: " + LibC.describe(e), e);
        }
    }

    private boolean await(int events, long deadlineNanos) {
        pollFd.setShort(4, (short) events);
        while (true) {
            pollFd.setShort(6, (short) 0);
            long remainingNanos = deadlineNanos - System.nanoTime();
            int millis = remainingNanos <= 0 ? 0 : (int) Math.min(60_000, (remainingNanos + 999_999) / 1_000_000);
            try {
                if (LibC.poll(pollFd, 1, millis) > 0) {
                    return true;
                }
            } catch (LastErrorException e) {
                if (e.getErrorCode() != LibC.EINTR) {
                    throw e;
                }
            }
            if (deadlineNanos - System.nanoTime() <= 0) {
                return false;
            }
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
