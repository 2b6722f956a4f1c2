package org.haarbiter.common.tls;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageEncoder;
import org.jspecify.annotations.Nullable;

/**
 * Checks, without a running agent, whether a master accepts an agent's certificate and format version. In TLS 1.3 the
 * client's handshake completes before the server validates its certificate, so only a response proves acceptance.
 */
public final class TlsConnectivityCheck {
    private TlsConnectivityCheck() {}

    /**
     * Pings a master as an agent would. Blocks for up to three times the timeout.
     *
     * @param tls null for an unencrypted link
     * @param group the group of the member whose agent uses these certificate files
     * @return the problem; null if there is none
     */
    public static @Nullable Problem run(
            HostPort master, @Nullable TlsContext tls, String group, String member, int timeoutMillis) {
        String ownProblem = tls == null ? null : tls.agentOf(group, member).verify(tls.ownNames());
        if (ownProblem != null) {
            return rejected(
                    "The masters reject this agent's certificate: " + ownProblem + ".",
                    "Issue a certificate for this member with make-certs.sh.");
        }
        try (Socket plain = new Socket()) {
            plain.connect(new InetSocketAddress(master.host(), master.port()), timeoutMillis);
            plain.setSoTimeout(timeoutMillis);
            if (tls == null) {
                return ping(plain, master, linkDown("Master " + master + " closed the connection."));
            }
            try (SSLSocket socket = (SSLSocket)
                    tls.clientContext().getSocketFactory().createSocket(plain, master.host(), master.port(), true)) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setEndpointIdentificationAlgorithm(tls.verifiesHost() ? "HTTPS" : null);
                socket.setSSLParameters(parameters);
                socket.startHandshake();
                String problem = tls.anyMaster().verify(CertificateNames.of(socket.getSession()));
                if (problem != null) {
                    return rejected(
                            "The agent rejects the certificate of master " + master + ": " + problem + ".",
                            "Give the agent and the master certificates of the same arbiter cluster.");
                }
                return ping(
                        socket,
                        master,
                        rejected(
                                "Master " + master + " rejects this agent's certificate.",
                                "Read the reason in the master's log."));
            }
        } catch (IOException e) {
            return tls == null
                    ? linkDown("The connection to master " + master + " failed: " + ErrorText.of(e) + ".")
                    : rejected(
                            "The TLS connection to master " + master + " failed: " + ErrorText.of(e) + ".",
                            "Read the master's log, and check that its settings have a tls section.");
        }
    }

    /**
     * Returns null if the pong has a compatible format version; otherwise the problem, which is {@code problemIfClosed}
     * if the master sent nothing.
     */
    private static @Nullable Problem ping(Socket socket, HostPort master, Problem problemIfClosed) throws IOException {
        MessageEncoder.ping().writeDelimitedTo(socket.getOutputStream());
        socket.getOutputStream().flush();
        // A pong is so short that its length takes one byte.
        int length = socket.getInputStream().read();
        if (length < 0) {
            return problemIfClosed;
        }
        int version =
                LinkFrame.parseFrom(socket.getInputStream().readNBytes(length)).getFormatVersion();
        return FormatVersion.isCompatiblePeer(version)
                ? null
                : Problem.critical(
                        ProblemCode.FORMAT_VERSION_MISMATCH,
                        FormatVersion.mismatch("Master " + master, version) + ".",
                        "Install the masters' release on this host.");
    }

    private static Problem linkDown(String message) {
        return Problem.warning(
                ProblemCode.MASTER_LINK_DOWN,
                message,
                "Read the master's log. If its settings have a tls section, the agent needs one too.");
    }

    private static Problem rejected(String message, String remedy) {
        return Problem.critical(ProblemCode.TLS_CERTIFICATE_REJECTED, message, remedy);
    }
}
