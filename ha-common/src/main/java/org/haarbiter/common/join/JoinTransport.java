package org.haarbiter.common.join;

import io.netty.util.NetUtil;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends requests to join ports, each on a new connection. It uses a plain socket, because the JDK's HTTP client would
 * add threads and classes to every agent. Calls block. Immutable.
 *
 * @param context the trusted CAs, and the client certificate if there is one
 * @param verifier returns why the server must not receive the request; null to send it
 * @param source the preferred local address; null for any
 */
public record JoinTransport(
        SSLContext context,
        Function<SSLSession, @Nullable String> verifier,
        @Nullable InetAddress source) {
    private static final Logger LOG = LoggerFactory.getLogger(JoinTransport.class);
    private static final int CONNECT_TIMEOUT_MILLIS = 3_000;
    private static final int READ_TIMEOUT_MILLIS = 30_000;
    private static final int RETRY_MILLIS = 500;
    private static final int MAX_RESPONSE_BYTES = 1 << 20;
    private static final int MAX_ADDRESSES = 16;
    private static final Pattern HEAD = Pattern.compile("HTTP/1\\.1 ([0-9]{3}) .*?\r\n\r\n", Pattern.DOTALL);

    /** An HTTP status and its body, with the local IP address of the connection. */
    public record Result(int status, JoinResponse body, String localAddress) {}

    /** A transport that presents this process's certificate, and accepts only unrevoked masters of its cluster. */
    public static JoinTransport of(TlsContext tls) {
        return new JoinTransport(
                tls.clientContext(),
                session -> {
                    String error = tls.validationError(session);
                    return error != null ? error : tls.anyMaster().verify(CertificateNames.of(session));
                },
                null);
    }

    /**
     * Tries each master, and any leader that one of them names, until one accepts or rejects the request.
     *
     * @param retryFor how long to start further rounds; zero for one round
     * @throws JoinException if the request is rejected, or no master can serve it
     */
    public Result call(List<HostPort> masters, JoinRoute route, JoinRequest.Builder request, Duration retryFor)
            throws JoinException {
        byte[] body = request.setFormatVersion(FormatVersion.CURRENT).build().toByteArray();
        long deadlineNanos = System.nanoTime() + retryFor.toNanos();
        while (true) {
            List<HostPort> targets = new ArrayList<>(masters);
            List<String> failures = new ArrayList<>();
            int untrusted = 0;
            for (int i = 0; i < Math.min(targets.size(), MAX_ADDRESSES); i++) {
                try {
                    Result result = send(targets.get(i), route, body);
                    String error = TextSanitizer.sanitize(result.body().getError());
                    if (result.status() == 200) {
                        return result;
                    } else if (result.status() < 500 && result.status() != 429) {
                        throw new JoinException(targets.get(i) + " rejected the request: " + error);
                    }
                    failures.add(targets.get(i) + ": " + error);
                    String leader = result.body().getLeader();
                    if (!leader.isEmpty() && !targets.contains(HostPort.parse(leader))) {
                        targets.add(HostPort.parse(leader));
                    }
                } catch (IOException | IllegalArgumentException e) {
                    untrusted += e instanceof SSLPeerUnverifiedException ? 1 : 0;
                    failures.add(targets.get(i) + ": " + TextSanitizer.sanitize(ErrorText.of(e)));
                }
            }
            if (untrusted == targets.size() || System.nanoTime() - deadlineNanos >= 0) {
                throw new JoinException("no master has served the request on its join port ("
                        + (failures.isEmpty() ? "none is known" : String.join("; ", failures)) + ")");
            }
            try {
                Thread.sleep(RETRY_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new JoinException("interrupted", e);
            }
        }
    }

    /** Sends one request to one master, and returns the response whatever its status. */
    public Result send(HostPort master, JoinRoute route, byte[] body) throws IOException {
        try (Socket plain = connect(master, source);
                SSLSocket socket = (SSLSocket)
                        context.getSocketFactory().createSocket(plain, master.host(), master.port(), true)) {
            socket.setEnabledProtocols(new String[] {"TLSv1.3"});
            socket.setSoTimeout(READ_TIMEOUT_MILLIS);
            socket.setTcpNoDelay(true);
            socket.startHandshake();
            String error = verifier.apply(socket.getSession());
            if (error != null) {
                throw new SSLPeerUnverifiedException(error);
            }
            String localAddress = NetUtil.toAddressString(plain.getLocalAddress());
            OutputStream out = socket.getOutputStream();
            out.write(("POST " + route.path() + " HTTP/1.1\r\nHost: " + master
                            + "\r\nConnection: close\r\nContent-Length: " + body.length + "\r\n\r\n")
                    .getBytes(StandardCharsets.UTF_8));
            out.write(body);
            byte[] response = socket.getInputStream().readNBytes(MAX_RESPONSE_BYTES);
            Matcher head = HEAD.matcher(new String(response, StandardCharsets.ISO_8859_1));
            if (!head.lookingAt()
                    || !head.group().contains("protobuf")
                    || !head.group().contains("content-length: " + (response.length - head.end()) + "\r\n")) {
                throw new IOException("no complete response from a join port, which is 7501 by default");
            }
            return new Result(
                    Integer.parseInt(head.group(1)),
                    JoinResponse.parseFrom(Arrays.copyOfRange(response, head.end(), response.length)),
                    localAddress);
        }
    }

    private static Socket connect(HostPort master, @Nullable InetAddress from) throws IOException {
        Socket socket = new Socket();
        try {
            socket.bind(new InetSocketAddress(from, 0));
            socket.connect(new InetSocketAddress(master.host(), master.port()), CONNECT_TIMEOUT_MILLIS);
            return socket;
        } catch (IOException e) {
            socket.close();
            if (from == null) {
                throw e;
            }
            LOG.debug("cannot connect from {}; using the default source address", from, e);
            return connect(master, null);
        }
    }
}
