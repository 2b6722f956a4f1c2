package org.haarbiter.agent.engine.mysql.client;

import java.io.IOException;
import org.haarbiter.agent.process.UnixSocket;
import org.haarbiter.common.time.Deadline;

/** The byte stream to a server. */
interface MysqlTransport extends AutoCloseable {
    /**
     * Reads the available bytes.
     *
     * @return the number of bytes read; 0 if the deadline passed before any arrived
     * @throws java.io.EOFException at the end of the stream
     */
    int read(byte[] buffer, int offset, int length, Deadline deadline) throws IOException;

    /** Writes everything. */
    void write(byte[] buffer, int length, Deadline deadline) throws IOException;

    /** The pid of the process at the other end. */
    int peerPid() throws IOException;

    @Override
    void close();

    /** A Unix socket connection to the local server. */
    record Local(UnixSocket socket) implements MysqlTransport {
        @Override
        public int read(byte[] buffer, int offset, int length, Deadline deadline) throws IOException {
            return socket.read(buffer, offset, length, deadline.nanos());
        }

        @Override
        public void write(byte[] buffer, int length, Deadline deadline) throws IOException {
            socket.write(buffer, length, deadline.nanos());
        }

        @Override
        public int peerPid() throws IOException {
            return socket.peerPid();
        }

        @Override
        public void close() {
            socket.close();
        }
    }
}
