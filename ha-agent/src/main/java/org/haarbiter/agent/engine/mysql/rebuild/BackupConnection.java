package org.haarbiter.agent.engine.mysql.rebuild;

import io.netty.handler.ssl.JdkSslContext;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;

/**
 * A connection over which one agent streams a backup to another. Each frame is a type letter, a length and a payload.
 * Both peers first prove that they know the replication account's password, which already grants read access to every
 * change. With TLS each peer also authenticates as an agent of the group.
 *
 * <p>HTTPS with the agents' certificates cannot replace this protocol. Agents may run without TLS, and the password
 * proof is then the only protection of the data. With TLS it is a second factor: a stolen certificate alone obtains no
 * backup. The donor must also be able to report a failure in mid-stream, and both ends abort a transfer when the peer's
 * certificate is revoked.
 */
final class BackupConnection implements AutoCloseable {
    /** The frame with the estimated backup size, in bytes. */
    static final byte TOTAL_SIZE = 'T';

    /** The frame with the donor's binary log state before the backup. */
    static final byte BINLOG_STATE = 'S';

    /** The frame with a chunk of the backup. */
    static final byte DATA = 'D';

    /** The frame that shows that an idle donor is alive. */
    static final byte KEEPALIVE = 'A';

    /** The last frame of a failed backup, with the reason. */
    static final byte FAILED = 'F';

    /** The last frame of a complete backup. */
    static final byte COMPLETE = 'W';

    /** The maximum payload size. */
    static final int MAX_FRAME_BYTES = 1 << 16;

    private static final byte[] MAGIC = "HACOPY".getBytes(StandardCharsets.US_ASCII);
    private static final String[] TLS_PROTOCOLS = {"TLSv1.3"};
    private static final int NONCE_BYTES = 32;
    private static final int CONNECT_TIMEOUT_MILLIS = 5_000;
    private static final int GREETING_TIMEOUT_MILLIS = 10_000;

    /** The recipient's read timeout. The donor sends keepalives at a shorter interval. */
    private static final int READ_TIMEOUT_MILLIS = 20_000;

    /** How often the peer's certificate is revalidated during a transfer. */
    private static final long PEER_CHECK_INTERVAL_NANOS = 1_000_000_000;

    private final Socket socket;
    private final @Nullable TlsContext tls;
    private volatile long peerCheckedNanos = System.nanoTime();
    private final DataInputStream in;
    private final DataOutputStream out;

    private BackupConnection(Socket socket, @Nullable TlsContext tls) throws IOException {
        this.socket = socket;
        this.tls = tls;
        this.in = new DataInputStream(socket.getInputStream());
        this.out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), MAX_FRAME_BYTES));
    }

    /**
     * Connects to a donor's agent, with mutual authentication.
     *
     * @param server the client address of the donor's server; its agent runs on the same host
     * @throws IOException if the donor's agent is unreachable or fails authentication
     */
    static BackupConnection connectToDonor(
            HostPort server, int port, String password, @Nullable TlsContext tls, boolean verifyHost)
            throws IOException {
        Socket socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(server.host(), port), CONNECT_TIMEOUT_MILLIS);
            socket.setSoTimeout(GREETING_TIMEOUT_MILLIS);
            if (tls != null) {
                tls.reload();
                SSLSocket sslSocket = (SSLSocket) ((JdkSslContext) tls.client())
                        .context()
                        .getSocketFactory()
                        .createSocket(socket, server.host(), port, true);
                SSLParameters parameters = sslSocket.getSSLParameters();
                if (verifyHost) {
                    parameters.setEndpointIdentificationAlgorithm("HTTPS");
                }
                parameters.setProtocols(TLS_PROTOCOLS);
                sslSocket.setSSLParameters(parameters);
                sslSocket.startHandshake();
                verifySameGroup(sslSocket, tls);
                socket = sslSocket;
            }
            BackupConnection connection = new BackupConnection(socket, tls);
            byte[] localNonce = newNonce();
            connection.sendGreeting(localNonce);
            byte[] peerNonce = connection.readGreeting().nonceIfCompatible("the donor's agent");
            connection.out.write(proof(password, "recipient", server, localNonce, peerNonce));
            connection.out.flush();
            connection.verifyProof(proof(password, "donor", server, localNonce, peerNonce));
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            return connection;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * Sets up the donor's end of a connection; both ends authenticate each other.
     *
     * @param accepted the recipient's connection; closed if this method throws
     * @param server the donor's own server
     */
    static BackupConnection acceptRecipient(Socket accepted, HostPort server, String password, @Nullable TlsContext tls)
            throws IOException {
        try {
            accepted.setSoTimeout(GREETING_TIMEOUT_MILLIS);
            BackupConnection connection = new BackupConnection(tls == null ? accepted : startTls(accepted, tls), tls);
            Greeting greeting = connection.readGreeting();
            byte[] localNonce = newNonce();
            // Before the check, so that the recipient can report a mismatch too.
            connection.sendGreeting(localNonce);
            byte[] peerNonce = greeting.nonceIfCompatible("the recipient's agent");
            connection.verifyProof(proof(password, "recipient", server, peerNonce, localNonce));
            connection.out.write(proof(password, "donor", server, peerNonce, localNonce));
            connection.out.flush();
            return connection;
        } catch (IOException e) {
            accepted.close();
            throw e;
        }
    }

    private static Socket startTls(Socket accepted, TlsContext tls) throws IOException {
        tls.reload();
        SSLSocket sslSocket = (SSLSocket) ((JdkSslContext) tls.server())
                .context()
                .getSocketFactory()
                .createSocket(accepted, accepted.getInetAddress().getHostAddress(), accepted.getPort(), true);
        sslSocket.setUseClientMode(false);
        sslSocket.setNeedClientAuth(true);
        sslSocket.setEnabledProtocols(TLS_PROTOCOLS);
        sslSocket.startHandshake();
        verifySameGroup(sslSocket, tls);
        return sslSocket;
    }

    /**
     * Throws unless the peer is an agent of this group: one CA issues the certificates of all groups and of operators.
     */
    private static void verifySameGroup(SSLSocket sslSocket, TlsContext tls) throws IOException {
        String problem = tls.validationError(sslSocket.getSession());
        if (problem == null) {
            problem = tls.rules().sameGroupAs(tls.ownNames()).verify(CertificateNames.of(sslSocket.getSession()));
        }
        if (problem != null) {
            // With a read timeout set, close() waits that long for the peer's final message.
            sslSocket.setSoTimeout(0);
            sslSocket.close();
            throw new IOException("the peer is not an agent of this group: " + problem);
        }
    }

    /** The peer's first message. */
    private static final class Greeting {
        private final int formatVersion;
        private final byte[] nonce;

        Greeting(int formatVersion, byte[] nonce) {
            this.formatVersion = formatVersion;
            this.nonce = nonce;
        }

        byte[] nonceIfCompatible(String peer) throws IOException {
            if (!FormatVersion.isCompatiblePeer(formatVersion)) {
                throw new IOException(FormatVersion.peerMismatch(peer, formatVersion));
            }
            return nonce;
        }
    }

    private void sendGreeting(byte[] nonce) throws IOException {
        out.write(MAGIC);
        out.writeInt(FormatVersion.CURRENT);
        out.write(nonce);
        out.flush();
    }

    private Greeting readGreeting() throws IOException {
        byte[] magic = new byte[MAGIC.length];
        in.readFully(magic);
        if (!Arrays.equals(magic, MAGIC)) {
            throw new IOException("the peer is not an agent's backup listener (check backup-port and tls)");
        }
        int formatVersion = in.readInt();
        byte[] nonce = new byte[NONCE_BYTES];
        in.readFully(nonce);
        return new Greeting(formatVersion, nonce);
    }

    private void verifyProof(byte[] expected) throws IOException {
        byte[] actual = new byte[expected.length];
        in.readFully(actual);
        if (!MessageDigest.isEqual(actual, expected)) {
            throw new IOException("the peer agent has a different replication password or belongs to another"
                    + " server: all members of a group need the same replication-credentials-file");
        }
    }

    private static byte[] newNonce() {
        byte[] nonce = new byte[NONCE_BYTES];
        new SecureRandom().nextBytes(nonce);
        return nonce;
    }

    private static byte[] proof(
            String password, String role, HostPort server, byte[] recipientNonce, byte[] donorNonce) {
        return Hmac.SHA256.of("ha-arbiter copy\0" + password, role + "\0" + server + "\0", recipientNonce, donorNonce);
    }

    /** Revalidates the peer's certificate: a backup can take hours, and the certificate may be revoked meanwhile. */
    private void reverifyPeer() throws IOException {
        if (tls != null
                && socket instanceof SSLSocket sslSocket
                && System.nanoTime() - peerCheckedNanos >= PEER_CHECK_INTERVAL_NANOS) {
            tls.reload();
            verifySameGroup(sslSocket, tls);
            peerCheckedNanos = System.nanoTime();
        }
    }

    /**
     * Sends a frame. Thread-safe.
     *
     * @throws IOException also if the peer's certificate is no longer valid
     */
    synchronized void send(byte kind, byte[] payload, int length) throws IOException {
        reverifyPeer();
        out.writeByte(kind);
        out.writeInt(length);
        out.write(payload, 0, length);
        out.flush();
    }

    void send(byte kind, String text) throws IOException {
        byte[] payload = text.getBytes(StandardCharsets.UTF_8);
        send(kind, payload, Math.min(payload.length, MAX_FRAME_BYTES));
    }

    /** The kind and length of a received frame. */
    record Frame(byte kind, int length) {}

    /**
     * Receives the next frame.
     *
     * @param payload receives the payload; at least {@link #MAX_FRAME_BYTES} long
     * @throws IOException also if the peer's certificate is no longer valid
     */
    Frame receive(byte[] payload) throws IOException {
        reverifyPeer();
        byte kind = in.readByte();
        int length = in.readInt();
        if (length < 0 || length > MAX_FRAME_BYTES) {
            throw new IOException(
                    "invalid frame length of " + length + " bytes (must be at most " + MAX_FRAME_BYTES + ")");
        }
        in.readFully(payload, 0, length);
        return new Frame(kind, length);
    }

    static String text(byte[] payload, Frame frame) {
        return TextSanitizer.sanitize(new String(payload, 0, frame.length(), StandardCharsets.UTF_8));
    }

    /** Closes the connection from any thread. A thread that is blocked on it gets an IOException. */
    @Override
    public void close() throws IOException {
        socket.close();
    }
}
