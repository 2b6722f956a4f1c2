package org.haarbiter.agent.engine.mysql;

import io.netty.handler.ssl.JdkSslContext;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.link.CertificateNames;
import org.haarbiter.link.Tls;
import org.haarbiter.wire.FormatVersion;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Printable;
import org.jspecify.annotations.Nullable;

/**
 * A connection over which one agent sends another the data of its server. Each frame is a letter, a length and that many bytes. Both
 * ends first prove that they know the replication account's password, which allows reading every change of the server anyway. With
 * TLS each end also shows that it is an agent of the group.
 */
final class CopyLink implements AutoCloseable {
    /** The frame with the copy's estimated size, in bytes. */
    static final byte TOTAL = 'T';

    /** The frame with the state of the donor's binary log before the copy. */
    static final byte STATE = 'S';

    /** The frame with a piece of the copy. */
    static final byte DATA = 'D';

    /** The frame that only says that the donor is alive. */
    static final byte ALIVE = 'A';

    /** The last frame of a failed copy, with the reason. */
    static final byte FAILED = 'F';

    /** The last frame of a complete copy. */
    static final byte WHOLE = 'W';

    /** The most that a frame may hold. */
    static final int LONGEST = 1 << 16;

    private static final byte[] GREETING = "HACOPY".getBytes(StandardCharsets.US_ASCII);
    private static final String[] TLS = {"TLSv1.3"};
    private static final int NONCE_BYTES = 32;
    private static final int CONNECT_MILLIS = 5_000;
    private static final int GREETING_MILLIS = 10_000;

    /** The longest silence that the recipient accepts. The donor says more often than this that it is alive. */
    private static final int SILENCE_MILLIS = 20_000;

    /** How often the other end's certificate is looked at while data flow. */
    private static final long CHECK_NANOS = 1_000_000_000;

    private final Socket socket;
    private final @Nullable Tls tls;
    private volatile long checkedNanos = System.nanoTime();
    private final DataInputStream in;
    private final DataOutputStream out;

    private CopyLink(Socket socket, @Nullable Tls tls) throws IOException {
        this.socket = socket;
        this.tls = tls;
        this.in = new DataInputStream(socket.getInputStream());
        this.out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), LONGEST));
    }

    /**
     * Connects to a donor's agent; both ends authenticate each other.
     *
     * @param server the donor's server, as its clients reach it; its agent is at the same host
     * @throws IOException if the donor's agent can't be reached, or doesn't know the password
     */
    static CopyLink toDonor(Endpoint server, int port, String password, @Nullable Tls tls, boolean verifyHost)
            throws IOException {
        Socket socket = new Socket();
        try {
            socket.connect(new InetSocketAddress(server.host(), port), CONNECT_MILLIS);
            socket.setSoTimeout(GREETING_MILLIS);
            if (tls != null) {
                tls.look();
                SSLSocket secure = (SSLSocket) ((JdkSslContext) tls.client())
                        .context()
                        .getSocketFactory()
                        .createSocket(socket, server.host(), port, true);
                SSLParameters parameters = secure.getSSLParameters();
                if (verifyHost) {
                    parameters.setEndpointIdentificationAlgorithm("HTTPS");
                }
                parameters.setProtocols(TLS);
                secure.setSSLParameters(parameters);
                secure.startHandshake();
                mustBeSibling(secure, tls);
                socket = secure;
            }
            CopyLink link = new CopyLink(socket, tls);
            byte[] mine = nonce();
            link.greet(mine);
            byte[] theirs = link.greeted().nonceIfSameVersion("the donor's agent");
            link.out.write(proof(password, "recipient", server, mine, theirs));
            link.out.flush();
            link.check(proof(password, "donor", server, mine, theirs));
            socket.setSoTimeout(SILENCE_MILLIS);
            return link;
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
    static CopyLink toRecipient(Socket accepted, Endpoint server, String password, @Nullable Tls tls)
            throws IOException {
        try {
            accepted.setSoTimeout(GREETING_MILLIS);
            CopyLink link = new CopyLink(tls == null ? accepted : secured(accepted, tls), tls);
            Greeting greeting = link.greeted();
            byte[] mine = nonce();
            // Before the check, so that the recipient can report a mismatch too.
            link.greet(mine);
            byte[] theirs = greeting.nonceIfSameVersion("the recipient's agent");
            link.check(proof(password, "recipient", server, theirs, mine));
            link.out.write(proof(password, "donor", server, theirs, mine));
            link.out.flush();
            return link;
        } catch (IOException e) {
            accepted.close();
            throw e;
        }
    }

    private static Socket secured(Socket accepted, Tls tls) throws IOException {
        tls.look();
        SSLSocket secure = (SSLSocket) ((JdkSslContext) tls.server())
                .context()
                .getSocketFactory()
                .createSocket(accepted, accepted.getInetAddress().getHostAddress(), accepted.getPort(), true);
        secure.setUseClientMode(false);
        secure.setNeedClientAuth(true);
        secure.setEnabledProtocols(TLS);
        secure.startHandshake();
        mustBeSibling(secure, tls);
        return secure;
    }

    /** Throws unless the other end is an agent of this group: one authority issues the certificates of all groups, and of operators. */
    private static void mustBeSibling(SSLSocket secure, Tls tls) throws IOException {
        String problem = tls.objection(secure.getSession());
        if (problem == null) {
            problem = tls.rules().siblingOf(tls.own()).problem(CertificateNames.of(secure.getSession()));
        }
        if (problem != null) {
            // With a limit for reads, closing waits that long for a last word.
            secure.setSoTimeout(0);
            secure.close();
            throw new IOException("the other end isn't an agent of this group: " + problem);
        }
    }

    /** The other end's first message. */
    private static final class Greeting {
        private final int formatVersion;
        private final byte[] nonce;

        Greeting(int formatVersion, byte[] nonce) {
            this.formatVersion = formatVersion;
            this.nonce = nonce;
        }

        byte[] nonceIfSameVersion(String peer) throws IOException {
            if (formatVersion != FormatVersion.CURRENT) {
                throw new IOException(FormatVersion.peerMismatch(peer, formatVersion));
            }
            return nonce;
        }
    }

    private void greet(byte[] nonce) throws IOException {
        out.write(GREETING);
        out.writeInt(FormatVersion.CURRENT);
        out.write(nonce);
        out.flush();
    }

    private Greeting greeted() throws IOException {
        byte[] greeting = new byte[GREETING.length];
        in.readFully(greeting);
        if (!Arrays.equals(greeting, GREETING)) {
            throw new IOException("the other end isn't an agent that makes copies (check copy-port and tls)");
        }
        int formatVersion = in.readInt();
        byte[] nonce = new byte[NONCE_BYTES];
        in.readFully(nonce);
        return new Greeting(formatVersion, nonce);
    }

    private void check(byte[] expected) throws IOException {
        byte[] given = new byte[expected.length];
        in.readFully(given);
        if (!MessageDigest.isEqual(given, expected)) {
            throw new IOException("the other agent doesn't know the replication account's password, or is another"
                    + " server's: all members of a group need the same replication-credentials-file");
        }
    }

    private static byte[] nonce() {
        byte[] nonce = new byte[NONCE_BYTES];
        new SecureRandom().nextBytes(nonce);
        return nonce;
    }

    private static byte[] proof(String password, String who, Endpoint server, byte[] recipient, byte[] donor) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(
                    new SecretKeySpec(("ha-arbiter copy\0" + password).getBytes(StandardCharsets.UTF_8), "HmacSHA256"));
            mac.update((who + "\0" + server + "\0").getBytes(StandardCharsets.UTF_8));
            mac.update(recipient);
            return mac.doFinal(donor);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no HmacSHA256", e);
        }
    }

    /** Checks the other end's certificate again: a copy takes hours, and a certificate may be refused meanwhile. */
    private void checkStillSibling() throws IOException {
        if (tls != null && socket instanceof SSLSocket secure && System.nanoTime() - checkedNanos >= CHECK_NANOS) {
            tls.look();
            mustBeSibling(secure, tls);
            checkedNanos = System.nanoTime();
        }
    }

    /**
     * Sends a frame. Any thread.
     *
     * @throws IOException also where the other end's certificate counts no more
     */
    synchronized void send(byte kind, byte[] payload, int length) throws IOException {
        checkStillSibling();
        out.writeByte(kind);
        out.writeInt(length);
        out.write(payload, 0, length);
        out.flush();
    }

    void send(byte kind, String text) throws IOException {
        byte[] payload = text.getBytes(StandardCharsets.UTF_8);
        send(kind, payload, Math.min(payload.length, LONGEST));
    }

    /** The kind and length of a received frame. */
    record Frame(byte kind, int length) {}

    /**
     * The next frame.
     *
     * @param payload filled with its bytes; at least {@link #LONGEST}
     * @throws IOException also where the other end's certificate counts no more
     */
    Frame receive(byte[] payload) throws IOException {
        checkStillSibling();
        byte kind = in.readByte();
        int length = in.readInt();
        if (length < 0 || length > LONGEST) {
            throw new IOException("a frame of " + length + " bytes (must be at most " + LONGEST + ")");
        }
        in.readFully(payload, 0, length);
        return new Frame(kind, length);
    }

    static String text(byte[] payload, Frame frame) {
        return Printable.of(new String(payload, 0, frame.length(), StandardCharsets.UTF_8));
    }

    /** Closes the connection, from any thread: a thread that waits on it gets an IOException. */
    @Override
    public void close() throws IOException {
        socket.close();
    }
}
