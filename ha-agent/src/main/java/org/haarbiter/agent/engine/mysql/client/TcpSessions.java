package org.haarbiter.agent.engine.mysql.client;

import com.mysql.cj.exceptions.CJException;
import com.mysql.cj.protocol.a.NativeServerSession;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.time.Deadline;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens a {@link MysqlConnection} over TCP, as a replica would. Connector/J performs TLS and the login, through its
 * protocol layer, because JDBC does not offer the anonymous login of {@link SourceLoginProtocol}.
 *
 * <p>The first connection loads the driver: about 540 classes, 8 MB of resident memory and 210 ms of CPU time
 * (Connector/J 26.10, the agent's JVM flags, no CDS archive of the application). A later connectivity check takes 4 ms.
 */
public final class TcpSessions {
    private static final Logger LOG = LoggerFactory.getLogger(TcpSessions.class);

    /** The protocol extensions that {@link MysqlConnection} does not implement. */
    private static final int DECLINED_CAPABILITIES =
            NativeServerSession.CLIENT_DEPRECATE_EOF | NativeServerSession.CLIENT_QUERY_ATTRIBUTES;

    /** The limit for one response of an inspected server; enough for tens of thousands of accounts or databases. */
    private static final int MAX_RESPONSE_BYTES = 2 << 20;

    private TcpSessions() {}

    /**
     * Connects and logs in. The whole session may receive {@link SourceSocketFactory#MAX_RECEIVED_BYTES}.
     *
     * @param verifier used for this connection only
     * @param deadline applies to the login only
     * @throws IOException if no connection can be opened
     */
    public static MysqlConnection open(
            HostPort server, SourceTlsVerifier verifier, Credentials account, Deadline deadline)
            throws IOException, MysqlException {
        return open(server, verifier, account, deadline, false);
    }

    /** As {@link #open}, for {@code hactl inspect}, which reads far more: each response has a limit of its own. */
    public static MysqlConnection openForInspection(
            HostPort server, SourceTlsVerifier verifier, Credentials account, Deadline deadline)
            throws IOException, MysqlException {
        return open(server, verifier, account, deadline, true);
    }

    private static MysqlConnection open(
            HostPort server,
            SourceTlsVerifier verifier,
            Credentials account,
            Deadline deadline,
            boolean limitPerResponse)
            throws IOException, MysqlException {
        SourceSocketFactory.BoundedSocket socket = SourceSocketFactory.open(server, deadline);
        try {
            SourceLoginProtocol protocol = logIn(new SourceSocketFactory(socket, server, verifier), account);
            return MysqlConnection.ofLoggedIn(
                    new Transport(socket, protocol.getSocketConnection().getMysqlSocket(), limitPerResponse),
                    protocol.getServerSession().getServerVersion().toString(),
                    protocol.getServerSession().getCapabilities().getThreadId());
        } catch (MysqlException | IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    static SourceLoginProtocol logIn(SourceSocketFactory factory, Credentials account) throws MysqlException {
        try {
            SourceLoginProtocol protocol = SourceLoginProtocol.create(factory);
            protocol.logIn(account, DECLINED_CAPABILITIES);
            return protocol;
        } catch (RuntimeException e) {
            throw translate(e);
        }
    }

    /** Classifies a failure of the driver, which throws arbitrary runtime exceptions on malformed packets. */
    private static MysqlException translate(RuntimeException e) {
        if (e instanceof CJException error && error.getVendorCode() != 0) {
            return MysqlException.rejected(error.getVendorCode(), ErrorText.of(e));
        }
        Throwable cause = e.getCause();
        if (cause instanceof SocketTimeoutException) {
            return MysqlException.timeout();
        }
        if (cause instanceof EOFException) {
            return MysqlException.connectionLost("the server closed the connection");
        }
        return MysqlException.connectionLost(
                cause instanceof IOException
                        ? (cause instanceof SSLException ? "TLS: " : "") + ErrorText.of(cause)
                        : "malformed response from the server: " + ErrorText.of(e));
    }

    /** A logged-in connection; {@code stream} is the TCP socket itself, or TLS on top of it. */
    private record Transport(SourceSocketFactory.BoundedSocket tcp, Socket stream, boolean limitPerResponse)
            implements MysqlTransport {
        @Override
        public int read(byte[] buffer, int offset, int length, Deadline deadline) throws IOException {
            tcp.setDeadline(deadline);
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
        public void write(byte[] buffer, int length, Deadline deadline) throws IOException {
            if (limitPerResponse) {
                tcp.setRemainingBytes(MAX_RESPONSE_BYTES);
            }
            stream.getOutputStream().write(buffer, 0, length);
        }

        @Override
        public int peerPid() throws IOException {
            throw new IOException("a TCP connection does not identify the server's process");
        }

        @Override
        public void close() {
            try {
                tcp.close();
            } catch (IOException e) {
                LOG.debug("closing a session", e);
            }
        }
    }
}
