package org.haarbiter.agent.engine.mysql.client;

import com.mysql.cj.protocol.a.NativeServerSession;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens a {@link MysqlConnection} to another host, so that the agent's checks can run remotely. Connector/J performs TLS and the login. */
public final class TcpSessions {
    private static final Logger LOG = LoggerFactory.getLogger(TcpSessions.class);

    /** The protocol extensions that {@link MysqlConnection} does not implement. */
    private static final int DECLINED_CAPABILITIES =
            NativeServerSession.CLIENT_DEPRECATE_EOF | NativeServerSession.CLIENT_QUERY_ATTRIBUTES;

    /** The limit for one response; enough for tens of thousands of accounts or databases. */
    private static final int MAX_RESPONSE_BYTES = 2 << 20;

    private static final byte[] COM_QUIT = {1, 0, 0, 0, 1};

    private TcpSessions() {}

    /**
     * Connects and logs in.
     *
     * @param verifier used for this connection only
     * @param deadlineNanos a {@link System#nanoTime} value; applies to the login only
     * @throws IOException if no connection can be opened
     */
    public static MysqlConnection open(
            HostPort server, SourceTlsVerifier verifier, Credentials account, long deadlineNanos)
            throws IOException, MysqlException {
        SourceSocketFactory.BoundedSocket socket = SourceSocketFactory.open(server, deadlineNanos);
        try {
            SourceLoginProtocol protocol =
                    SourceLoginProtocol.create(new SourceSocketFactory(socket, server, verifier));
            protocol.logIn(account, DECLINED_CAPABILITIES);
            return MysqlConnection.ofLoggedIn(
                    new Transport(socket, protocol.getSocketConnection().getMysqlSocket()),
                    protocol.getServerSession().getServerVersion().toString(),
                    protocol.getServerSession().getCapabilities().getThreadId());
        } catch (MysqlException | IOException e) {
            socket.close();
            throw e;
        } catch (RuntimeException e) {
            socket.close();
            throw RemoteMysqlConnection.translate(e);
        }
    }

    /** A logged-in connection; {@code stream} is the TCP socket itself, or TLS on top of it. */
    private record Transport(SourceSocketFactory.BoundedSocket tcp, Socket stream) implements MysqlTransport {
        @Override
        public int read(byte[] buffer, int offset, int length, long deadlineNanos) throws IOException {
            tcp.setDeadline(deadlineNanos);
            try {
                int count = stream.getInputStream().read(buffer, offset, length);
                if (count < 0) {
                    throw new EOFException("the server closed the connection");
                }
                return count;
            } catch (SocketTimeoutException e) {
                return 0;
            }
        }

        @Override
        public void write(byte[] buffer, int length, long deadlineNanos) throws IOException {
            tcp.setRemainingBytes(MAX_RESPONSE_BYTES);
            stream.getOutputStream().write(buffer, 0, length);
        }

        @Override
        public int peerPid() throws IOException {
            throw new IOException("a TCP connection does not identify the server's process");
        }

        @Override
        public void close() {
            try (tcp) {
                // Otherwise the server logs an aborted connection.
                stream.getOutputStream().write(COM_QUIT);
            } catch (IOException e) {
                LOG.debug("closing a session", e);
            }
        }
    }
}
