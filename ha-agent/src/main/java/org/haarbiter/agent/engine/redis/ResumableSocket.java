package org.haarbiter.agent.engine.redis;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.CertificateValidity;
import org.jspecify.annotations.Nullable;

/**
 * A socket on which a wait for the start of a response can time out and be resumed later. Jedis treats a read timeout
 * as a broken connection, but a stalled server eventually responds to the earlier request. Not thread-safe.
 */
final class ResumableSocket extends Socket {
    private static final int BUFFER_BYTES = 16 * 1024;

    private final Socket socket;
    private final Input input;
    private final @Nullable ReplySizeLimit sizeLimit;
    private volatile long deadlineNanos;
    private boolean handshakeDone;

    /**
     * Wraps an existing connection.
     *
     * @param sizeLimit the limits on replies; null for the local server, which is trusted
     */
    ResumableSocket(Socket connected, @Nullable ReplySizeLimit sizeLimit, long deadlineNanos) throws IOException {
        this.socket = connected;
        this.sizeLimit = sizeLimit;
        this.deadlineNanos = deadlineNanos;
        this.input = new Input(connected.getInputStream());
    }

    /**
     * Connects.
     *
     * @param tls null for a plain connection
     */
    static ResumableSocket connect(
            HostPort address,
            @Nullable SSLContext tls,
            boolean verifyHost,
            @Nullable ReplySizeLimit sizeLimit,
            long deadlineNanos)
            throws IOException {
        return beginConnect(address, InetAddress.getByName(address.host()), tls, verifyHost, sizeLimit, deadlineNanos)
                .handshakeOrClose();
    }

    /**
     * Connects to an address that is already resolved; call {@link #handshake} next. TLS verifies the host of
     * {@code address}.
     */
    static ResumableSocket beginConnect(
            HostPort address,
            InetAddress resolved,
            @Nullable SSLContext tls,
            boolean verifyHost,
            @Nullable ReplySizeLimit sizeLimit,
            long deadlineNanos)
            throws IOException {
        Socket plain = new Socket();
        try {
            plain.setTcpNoDelay(true);
            plain.setKeepAlive(true);
            plain.connect(new InetSocketAddress(resolved, address.port()), remainingMillis(deadlineNanos));
            plain.setSoTimeout(remainingMillis(deadlineNanos));
            return new ResumableSocket(
                    tls == null ? plain : wrapInTls(plain, address, tls, verifyHost), sizeLimit, deadlineNanos);
        } catch (IOException e) {
            plain.close();
            throw e;
        }
    }

    private static Socket wrapInTls(Socket plain, HostPort address, SSLContext tls, boolean verifyHost)
            throws IOException {
        SSLSocket sslSocket =
                (SSLSocket) tls.getSocketFactory().createSocket(plain, address.host(), address.port(), true);
        SSLParameters parameters = sslSocket.getSSLParameters();
        parameters.setProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
        if (verifyHost) {
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
        }
        sslSocket.setSSLParameters(parameters);
        return sslSocket;
    }

    /**
     * Completes the TLS handshake, if one is due.
     *
     * @throws SocketTimeoutException at the read deadline; another call resumes the handshake
     */
    void handshake() throws IOException {
        if (!handshakeDone && socket instanceof SSLSocket sslSocket) {
            sslSocket.setSoTimeout(remainingMillis(deadlineNanos));
            sslSocket.startHandshake();
            handshakeDone = true;
        }
    }

    /** Completes the {@link #handshake} and returns this socket, or closes it after any failure. */
    ResumableSocket handshakeOrClose() throws IOException {
        try {
            handshake();
            return this;
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    /** When the peer's certificate is valid; null without TLS. */
    @Nullable
    CertificateValidity certificateValidity() throws IOException {
        return socket instanceof SSLSocket sslSocket
                        && sslSocket.getSession().getPeerCertificates()[0] instanceof X509Certificate certificate
                ? CertificateValidity.of(certificate)
                : null;
    }

    /** Sets the read deadline, in {@link System#nanoTime} time. */
    void setDeadline(long nanos) {
        deadlineNanos = nanos;
    }

    /** Waits until input is available; returns false on timeout. */
    boolean awaitInput() throws IOException {
        return input.fill();
    }

    private static int remainingMillis(long deadlineNanos) {
        long remainingNanos = deadlineNanos - System.nanoTime();
        return (int) Math.max(1, Math.min(60_000, (remainingNanos + 999_999) / 1_000_000));
    }

    private final class Input extends InputStream {
        private final InputStream in;
        private final byte[] buffer = new byte[BUFFER_BYTES];
        private int position;
        private int limit;

        Input(InputStream in) {
            this.in = in;
        }

        boolean fill() throws IOException {
            if (position < limit) {
                return true;
            }
            socket.setSoTimeout(remainingMillis(deadlineNanos));
            try {
                int count = in.read(buffer);
                if (count < 0) {
                    throw new EOFException("the server closed the connection");
                }
                position = 0;
                limit = count;
                return true;
            } catch (SocketTimeoutException e) {
                return false;
            }
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            if (!fill()) {
                throw new SocketTimeoutException("timed out reading the rest of a response");
            }
            // Return at most one line: Jedis has its own buffer, and bytes of the next reply held there would be
            // invisible to awaitInput.
            int end = position + 1;
            while (end < limit && buffer[end - 1] != '\n') {
                end++;
            }
            int count = Math.min(length, end - position);
            if (sizeLimit != null) {
                sizeLimit.check(buffer, position, count);
            }
            System.arraycopy(buffer, position, target, offset, count);
            position += count;
            return count;
        }

        @Override
        public int read() throws IOException {
            byte[] single = new byte[1];
            read(single, 0, 1);
            return single[0] & 0xff;
        }

        @Override
        public int available() {
            return limit - position;
        }
    }

    @Override
    public InputStream getInputStream() {
        return input;
    }

    @Override
    public OutputStream getOutputStream() throws IOException {
        return socket.getOutputStream();
    }

    /** Does nothing: each wait uses the deadline from {@link #setDeadline}. */
    @Override
    public synchronized void setSoTimeout(int millis) {}

    @Override
    public synchronized int getSoTimeout() {
        return 0;
    }

    @Override
    public boolean isConnected() {
        return socket.isConnected();
    }

    @Override
    public boolean isBound() {
        return socket.isBound();
    }

    @Override
    public boolean isClosed() {
        return socket.isClosed();
    }

    @Override
    public boolean isInputShutdown() {
        return socket.isInputShutdown();
    }

    @Override
    public boolean isOutputShutdown() {
        return socket.isOutputShutdown();
    }

    @Override
    public synchronized void close() throws IOException {
        try (socket) {
            if (!socket.isClosed()) {
                // Closing TLS waits for more input until the last read's timeout, which would delay a fence.
                socket.setSoTimeout(1);
            }
        }
    }
}
