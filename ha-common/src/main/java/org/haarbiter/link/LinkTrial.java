package org.haarbiter.link;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import org.haarbiter.wire.LinkFrame;
import org.haarbiter.wire.LinkWriter;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Tries whether a master takes an agent's certificate, before there is an agent. With TLS 1.3 a client is connected before the other end has
 * looked at its certificate, so only an answer proves it.
 */
public final class LinkTrial {
    private LinkTrial() {}

    /**
     * Tries the agent's certificate at a master. Blocks for up to three times the limit.
     *
     * @param group the group of the member whose agent has these certificate files
     * @return the problem, with the remedy; null if there is none
     */
    public static @Nullable String problem(Endpoint master, Tls tls, String group, String member, int limitMillis) {
        String own = tls.agentOf(group, member).problem(tls.own());
        if (own != null) {
            return "the masters refuse this agent: " + own;
        }
        try (Socket plain = new Socket()) {
            plain.connect(new InetSocketAddress(master.host(), master.port()), limitMillis);
            plain.setSoTimeout(limitMillis);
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
                LinkFrame ping = LinkWriter.ping();
                ping.writeDelimitedTo(socket.getOutputStream());
                socket.getOutputStream().flush();
                return socket.getInputStream().read() < 0
                        ? "it doesn't take this agent's certificate (its log says why)"
                        : null;
            }
        } catch (IOException e) {
            return "no answer with TLS: " + e.getMessage() + " (its log says more; does it have a section tls?)";
        }
    }
}
