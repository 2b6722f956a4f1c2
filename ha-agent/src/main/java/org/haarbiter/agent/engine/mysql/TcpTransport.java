package org.haarbiter.agent.engine.mysql;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A connection to a server elsewhere, made as its replicas make it. */
final class TcpTransport implements MysqlTransport {
    private static final Logger LOG = LoggerFactory.getLogger(TcpTransport.class);

    /** The size limit of an answer. Grants are the longest answer that is asked for. */
    private static final int MAX_RESPONSE_BYTES = 256 << 10;

    private final HostPort server;
    private final SourceTlsVerifier verifier;
    private Socket socket;
    private boolean encrypted;

    private TcpTransport(HostPort server, Socket socket, SourceTlsVerifier verifier) {
        this.server = server;
        this.socket = socket;
        this.verifier = verifier;
    }

    /**
     * Connects to the server.
     *
     * @param verifier the proof that the server must give; for this connection only
     */
    static TcpTransport connect(HostPort server, SourceTlsVerifier verifier, long deadlineNanos) throws IOException {
        Socket socket = new Socket();
        try {
            socket.setTcpNoDelay(true);
            socket.connect(new InetSocketAddress(server.host(), server.port()), remainingMillis(deadlineNanos));
            return new TcpTransport(server, socket, verifier);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private static int remainingMillis(long deadlineNanos) {
        return (int) Math.max(1, Math.min(60_000, (deadlineNanos - System.nanoTime()) / 1_000_000));
    }

    @Override
    public int read(byte[] buffer, int offset, int length, long deadlineNanos) throws IOException {
        socket.setSoTimeout(remainingMillis(deadlineNanos));
        try {
            int count = socket.getInputStream().read(buffer, offset, length);
            if (count < 0) {
                throw new EOFException("the server ended the connection");
            }
            return count;
        } catch (SocketTimeoutException e) {
            return 0;
        }
    }

    /** Writes without waiting: the data fits into the socket's buffer. */
    @Override
    public void write(byte[] buffer, int length, long deadlineNanos) throws IOException {
        socket.getOutputStream().write(buffer, 0, length);
        socket.getOutputStream().flush();
    }

    @Override
    public boolean isConfidential() {
        return encrypted;
    }

    @Override
    public int maxResponseBytes() {
        return MAX_RESPONSE_BYTES;
    }

    @Override
    public boolean allowsPasswordDisclosure() {
        return verifier.allowsPasswordDisclosure();
    }

    @Override
    public @Nullable String trustFailure() {
        return verifier.trustFailure(encrypted);
    }

    @Override
    public boolean prefersTls() {
        return verifier.context() != null;
    }

    @Override
    public void startTls(long deadlineNanos) throws IOException {
        SSLContext tls = verifier.context();
        if (tls == null || encrypted) {
            throw new IllegalStateException("not to be encrypted, or already");
        }
        socket.setSoTimeout(remainingMillis(deadlineNanos));
        SSLSocket sslSocket =
                (SSLSocket) tls.getSocketFactory().createSocket(socket, server.host(), server.port(), true);
        if (verifier.verifiesHost()) {
            SSLParameters parameters = sslSocket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            sslSocket.setSSLParameters(parameters);
        }
        sslSocket.startHandshake();
        socket = sslSocket;
        encrypted = true;
    }

    @Override
    public int peerPid() throws IOException {
        throw new IOException(server + " may be on another machine");
    }

    @Override
    public void shutdown() {
        close();
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            LOG.debug("closing a connection to {}", server, e);
        }
    }
}
