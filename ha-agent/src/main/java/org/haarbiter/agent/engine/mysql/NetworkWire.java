package org.haarbiter.agent.engine.mysql;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A connection to a server elsewhere, made as its replicas make it. */
final class NetworkWire implements Wire {
    private static final Logger LOG = LoggerFactory.getLogger(NetworkWire.class);

    /** The size limit of an answer. Grants are the longest answer that is asked for. */
    private static final int MOST_BYTES = 256 << 10;

    private final Endpoint server;
    private final SourceProof proof;
    private Socket socket;
    private boolean encrypted;

    private NetworkWire(Endpoint server, Socket socket, SourceProof proof) {
        this.server = server;
        this.socket = socket;
        this.proof = proof;
    }

    /**
     * Connects to the server.
     *
     * @param proof the proof that the server must give; for this connection only
     */
    static NetworkWire connect(Endpoint server, SourceProof proof, long deadlineNanos) throws IOException {
        Socket socket = new Socket();
        try {
            socket.setTcpNoDelay(true);
            socket.connect(new InetSocketAddress(server.host(), server.port()), leftMillis(deadlineNanos));
            return new NetworkWire(server, socket, proof);
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    private static int leftMillis(long deadlineNanos) {
        return (int) Math.max(1, Math.min(60_000, (deadlineNanos - System.nanoTime()) / 1_000_000));
    }

    @Override
    public int read(byte[] into, int offset, int length, long deadlineNanos) throws IOException {
        socket.setSoTimeout(leftMillis(deadlineNanos));
        try {
            int count = socket.getInputStream().read(into, offset, length);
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
    public void write(byte[] from, int length, long deadlineNanos) throws IOException {
        socket.getOutputStream().write(from, 0, length);
        socket.getOutputStream().flush();
    }

    @Override
    public boolean secret() {
        return encrypted;
    }

    @Override
    public int mostBytes() {
        return MOST_BYTES;
    }

    @Override
    public boolean tellsPassword() {
        return proof.tellsPassword();
    }

    @Override
    public @Nullable String distrust() {
        return proof.missing(encrypted);
    }

    @Override
    public boolean wantsTls() {
        return proof.context() != null;
    }

    @Override
    public void encrypt(long deadlineNanos) throws IOException {
        SSLContext tls = proof.context();
        if (tls == null || encrypted) {
            throw new IllegalStateException("not to be encrypted, or already");
        }
        socket.setSoTimeout(leftMillis(deadlineNanos));
        SSLSocket secured = (SSLSocket) tls.getSocketFactory().createSocket(socket, server.host(), server.port(), true);
        if (proof.checksHost()) {
            SSLParameters parameters = secured.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            secured.setSSLParameters(parameters);
        }
        secured.startHandshake();
        socket = secured;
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
