package org.haarbiter.link;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.wire.FormatVersion;
import org.haarbiter.wire.LinkFrame;
import org.haarbiter.wire.LinkWriter;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Tests whether a master accepts an agent's certificate and format version, before there is an agent. With TLS 1.3 a client is connected before
 * the other end has looked at its certificate, so only an answer proves it.
 */
public final class LinkTrial {
    private LinkTrial() {}

    /**
     * Pings a master as an agent would. Blocks for up to three times the limit.
     *
     * @param tls null for an unencrypted link
     * @param group the group of the member whose agent has these certificate files
     * @return the problem, with the remedy; null if there is none
     */
    public static @Nullable String problem(
            Endpoint master, @Nullable Tls tls, String group, String member, int limitMillis) {
        String own = tls == null ? null : tls.agentOf(group, member).problem(tls.own());
        if (own != null) {
            return "the masters refuse this agent: " + own;
        }
        try (Socket plain = new Socket()) {
            plain.connect(new InetSocketAddress(master.host(), master.port()), limitMillis);
            plain.setSoTimeout(limitMillis);
            if (tls == null) {
                return ping(plain, "it closed the connection (its log says why; does it have a section tls?)");
            }
            try (SSLSocket socket = (SSLSocket)
                    tls.clientContext().getSocketFactory().createSocket(plain, master.host(), master.port(), true)) {
                SSLParameters parameters = socket.getSSLParameters();
                parameters.setEndpointIdentificationAlgorithm(tls.verifiesHost() ? "HTTPS" : null);
                socket.setSSLParameters(parameters);
                socket.startHandshake();
                String problem = tls.anyMaster().problem(CertificateNames.of(socket.getSession()));
                if (problem != null) {
                    return problem;
                }
                return ping(socket, "it doesn't take this agent's certificate (its log says why)");
            }
        } catch (IOException e) {
            return (tls == null ? "no answer: " : "no answer with TLS: ") + e.getMessage()
                    + " (its log says more; does it have a section tls?)";
        }
    }

    /** Returns null if the pong has this format version; otherwise the problem, which is {@code closed} if the master sent nothing. */
    private static @Nullable String ping(Socket socket, String closed) throws IOException {
        LinkWriter.ping().writeDelimitedTo(socket.getOutputStream());
        socket.getOutputStream().flush();
        // A pong is so short that its length takes one byte.
        int length = socket.getInputStream().read();
        if (length < 0) {
            return closed;
        }
        int version =
                LinkFrame.parseFrom(socket.getInputStream().readNBytes(length)).getFormatVersion();
        return version == FormatVersion.CURRENT ? null : FormatVersion.peerMismatch("the master", version);
    }
}
