package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import org.haarbiter.agent.process.UnixSocket;
import org.jspecify.annotations.Nullable;

/** The bytes between the agent and a server. Deadlines are by {@link System#nanoTime}. */
interface MysqlTransport extends AutoCloseable {
    /**
     * Reads the bytes that are available.
     *
     * @return number of bytes, at least 1; 0 when the deadline passed before any came
     * @throws java.io.EOFException at the end
     */
    int read(byte[] buffer, int offset, int length, long deadlineNanos) throws IOException;

    /** Writes everything. */
    void write(byte[] buffer, int length, long deadlineNanos) throws IOException;

    /** True if nobody else can read what is sent, so that a password may go in clear. */
    boolean isConfidential();

    /** The size limit of one answer, in bytes. A server on another host may answer anything, and an agent that runs out of memory ends. */
    int maxResponseBytes();

    /** True if the other end may be told the password itself, in clear or encrypted, when it asks for that. */
    boolean allowsPasswordDisclosure();

    /** The reason why the account must be withheld from the other end, once encryption is settled; null if it needn't be. */
    @Nullable
    String trustFailure();

    /** True if the connection is to be encrypted when the server offers that. */
    boolean prefersTls();

    /** Encrypts all further traffic. Call it once, and only if the connection {@linkplain #prefersTls() is to be} encrypted. */
    void startTls(long deadlineNanos) throws IOException;

    /** The pid of the process at the other end. */
    int peerPid() throws IOException;

    /** Makes a wait in another thread end at once. */
    void shutdown();

    @Override
    void close();

    /** A connection to the server beside the agent. */
    record Local(UnixSocket socket) implements MysqlTransport {
        @Override
        public int read(byte[] buffer, int offset, int length, long deadlineNanos) throws IOException {
            return socket.read(buffer, offset, length, deadlineNanos);
        }

        @Override
        public void write(byte[] buffer, int length, long deadlineNanos) throws IOException {
            socket.write(buffer, length, deadlineNanos);
        }

        @Override
        public int maxResponseBytes() {
            return Integer.MAX_VALUE;
        }

        @Override
        public boolean isConfidential() {
            return true;
        }

        @Override
        public boolean allowsPasswordDisclosure() {
            return true;
        }

        @Override
        public @Nullable String trustFailure() {
            return null;
        }

        @Override
        public boolean prefersTls() {
            return false;
        }

        @Override
        public void startTls(long deadlineNanos) throws IOException {
            throw new IOException("a Unix socket isn't encrypted");
        }

        @Override
        public int peerPid() throws IOException {
            return socket.peerPid();
        }

        @Override
        public void shutdown() {
            socket.shutdown();
        }

        @Override
        public void close() {
            socket.close();
        }
    }
}
