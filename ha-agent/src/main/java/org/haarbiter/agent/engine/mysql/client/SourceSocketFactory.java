package org.haarbiter.agent.engine.mysql.client;

import com.mysql.cj.conf.PropertySet;
import com.mysql.cj.protocol.ServerSession;
import com.mysql.cj.protocol.SocketConnection;
import com.mysql.cj.protocol.SocketFactory;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.time.Deadline;

/** Gives Connector/J a connected socket, and upgrades it to TLS as a {@link SourceTlsVerifier} specifies. */
@SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // the signatures are the driver's
record SourceSocketFactory(Socket socket, HostPort server, SourceTlsVerifier verifier) implements SocketFactory {
    /**
     * The most bytes that one connection may receive. The peer may be malicious, and an agent that runs out of memory
     * exits.
     */
    static final int MAX_RECEIVED_BYTES = 256 << 10;

    /**
     * Opens a socket whose reads, including those of the TLS handshake, share one deadline and
     * {@link #MAX_RECEIVED_BYTES}.
     */
    static BoundedSocket open(HostPort server, Deadline deadline) throws IOException {
        BoundedSocket socket = new BoundedSocket(deadline);
        try {
            socket.setTcpNoDelay(true);
            socket.connect(new InetSocketAddress(server.host(), server.port()), socket.remainingMillis());
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    @Override
    public <T extends Closeable> T connect(String host, int port, PropertySet properties, int loginTimeout) {
        return (T) socket;
    }

    @Override
    public <T extends Closeable> T performTlsHandshake(SocketConnection connection, ServerSession session)
            throws IOException {
        return (T) verifier.startTls(socket, server);
    }

    static final class BoundedSocket extends Socket {
        private Deadline deadline;
        private int remainingBytes = MAX_RECEIVED_BYTES;

        BoundedSocket(Deadline deadline) {
            this.deadline = deadline;
        }

        void setDeadline(Deadline next) {
            deadline = next;
        }

        void setRemainingBytes(int bytes) {
            remainingBytes = bytes;
        }

        int remainingMillis() throws SocketTimeoutException {
            long remainingNanos = deadline.remaining().toNanos();
            if (remainingNanos <= 0) {
                throw new SocketTimeoutException();
            }
            return (int) Math.min(Integer.MAX_VALUE, remainingNanos / 1_000_000 + 1);
        }

        @Override
        public InputStream getInputStream() throws IOException {
            InputStream in = super.getInputStream();
            return new InputStream() {
                @Override
                public int read() throws IOException {
                    byte[] one = new byte[1];
                    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
                }

                @Override
                public int read(byte[] buffer, int offset, int length) throws IOException {
                    if (remainingBytes < 0) {
                        throw new IOException("the response is too large (is it a database server?)");
                    }
                    setSoTimeout(remainingMillis());
                    int count = in.read(buffer, offset, length);
                    remainingBytes -= Math.max(0, count);
                    return count;
                }
            };
        }
    }
}
