package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import org.haarbiter.agent.process.UnixSocket;

/** The bytes between the agent and the local server. Deadlines are by {@link System#nanoTime}. */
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
