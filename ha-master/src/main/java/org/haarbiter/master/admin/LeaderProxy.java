package org.haarbiter.master.admin;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.HttpHeaderNames;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Proxies requests to the leader for callers that cannot follow a redirect. The console's content security policy
 * allows connections only to its own master. The leader trusts the proxied caller's identity only if the request
 * carries another master's certificate. Thread-safe.
 *
 * <p>{@code JsonHttpClient} cannot do this job. The proxy must verify the other master's identity after the handshake
 * but before it sends a command, which {@code java.net.http} offers no hook for, and it passes status and body through
 * without decompressing or parsing them.
 */
final class LeaderProxy {
    /** The header that requests proxying: the client gets the leader's response instead of a redirect. */
    static final String PROXY_HEADER = "X-HA-Proxy";

    /** The header with the original caller's role and name. */
    private static final String CALLER_HEADER = "X-HA-Caller";

    private static final int CONNECT_TIMEOUT_MILLIS = 1_000;
    private static final int TIMEOUT_MILLIS = 4_000;

    /** The timeout of a proxied command; longer than the leader's own command timeout. */
    private static final int COMMAND_TIMEOUT_MILLIS = 12_000;

    /**
     * The maximum number of concurrent proxied requests, so that local requests are still served while the leader is
     * unreachable.
     */
    private static final int MAX_CONCURRENT = 16;

    private static final int MAX_BYTES = 64 << 20;

    static final String LEADER_LABEL = "the leader";

    /** How long all consoles on this master share one status response. Each polls once a second. */
    private static final long STATUS_TTL_NANOS = 500_000_000;

    private record SharedStatus(HostPort leader, long requestedNanos, CompletableFuture<Reply> reply) {}

    /** The most recently requested status. Guarded by this. */
    private @Nullable SharedStatus sharedStatus;

    private final @Nullable TlsContext tls;
    private final Semaphore slots = new Semaphore(MAX_CONCURRENT);

    LeaderProxy(@Nullable TlsContext tls) {
        this.tls = tls;
    }

    /** Returns the original caller of a request proxied by another master; null if the request is not proxied. */
    Authorizer.@Nullable Caller proxiedCaller(CertificateNames names, Request request) throws AdminException {
        String header = request.headers().get(CALLER_HEADER);
        if (header == null || tls == null) {
            return null;
        }
        String rejection = tls.anyMaster().verify(names);
        String[] tokens = header.split(" ", 2);
        AccessRole role = Authorizer.parseRole(tokens[0]);
        if (rejection != null || role == null) {
            throw new AdminException(Kind.FORBIDDEN, CALLER_HEADER + ": only another master may proxy a request");
        }
        return new Authorizer.Caller(tokens.length < 2 ? null : tokens[1], role);
    }

    /** Returns the rate limit key. A proxied request counts against the original caller, not the proxying master. */
    String rateLimitKey(String host, Request request) {
        String header = request.headers().get(CALLER_HEADER);
        SSLSession session = request.session();
        return header != null
                        && tls != null
                        && session != null
                        && tls.anyMaster().verify(CertificateNames.of(session)) == null
                ? host + " for " + header
                : host;
    }

    /** Fetches the status from the leader. It is the same for every role, so concurrent callers share one request. */
    Reply forwardStatus(HostPort leader, Request request, Authorizer.Caller caller) throws AdminException {
        if (!CachedResponse.acceptsGzip(request)) {
            return forward(LEADER_LABEL, leader, request, caller);
        }
        SharedStatus created = new SharedStatus(leader, Ticker.SYSTEM.nanos(), new CompletableFuture<>());
        SharedStatus current = reuseOrReplace(created);
        if (current.equals(created)) {
            try {
                // At most two per second, so these need no concurrency slot.
                created.reply().complete(send(LEADER_LABEL, leader, request, caller));
            } catch (AdminException | RuntimeException e) {
                created.reply().completeExceptionally(e);
            }
        }
        try {
            return current.reply().join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof AdminException adminException) {
                throw adminException;
            }
            throw e;
        }
    }

    private synchronized SharedStatus reuseOrReplace(SharedStatus created) {
        SharedStatus last = sharedStatus;
        if (last == null
                || !last.leader().equals(created.leader())
                || created.requestedNanos() - last.requestedNanos() >= STATUS_TTL_NANOS) {
            sharedStatus = created;
            return created;
        }
        return last;
    }

    /**
     * Forwards a request to another master.
     *
     * @param targetLabel describes that master in error messages
     */
    Reply forward(String targetLabel, HostPort master, Request request, Authorizer.Caller caller)
            throws AdminException {
        if (!slots.tryAcquire()) {
            throw new AdminException(
                    Kind.OVERLOADED, "this master is already proxying " + MAX_CONCURRENT + " requests; retry later");
        }
        try {
            return send(targetLabel, master, request, caller);
        } finally {
            slots.release();
        }
    }

    private Reply send(String targetLabel, HostPort master, Request request, Authorizer.Caller caller)
            throws AdminException {
        if (request.headers().contains(CALLER_HEADER)) {
            throw AdminException.notLeader(master);
        }
        boolean isPost = request.method().equals("POST");
        boolean isCommand = request.uri().getPath().equals(RouteTable.COMMANDS_PATH);
        String query = request.uri().getRawQuery();
        String path = request.uri().getRawPath() + (query == null ? "" : "?" + query);
        HttpURLConnection connection = null;
        try {
            connection = open(tls, master, path);
            if (tls != null) {
                connection.setRequestProperty(
                        CALLER_HEADER, caller.role().label() + (caller.name() == null ? "" : " " + caller.name()));
            }

            connection.setReadTimeout(isCommand ? COMMAND_TIMEOUT_MILLIS : TIMEOUT_MILLIS);

            if (CachedResponse.acceptsGzip(request)) {
                connection.setRequestProperty("Accept-Encoding", "gzip");
            }
            if (isPost) {
                connection.setRequestMethod("POST");
                // Otherwise the JDK resends the request if the connection closes without a response.
                connection.setFixedLengthStreamingMode(request.body().size());
                connection.setRequestProperty(AdminServer.COMMAND_HEADER, "1");
                connection.setDoOutput(true);
            }
            connection.connect();
            if (tls != null && connection instanceof HttpsURLConnection https) {
                String rejection = tls.anyMaster()
                        .verify(CertificateNames.of(https.getSSLSession().orElseThrow()));
                if (rejection != null) {
                    throw new AdminException(
                            Kind.NO_LEADER, targetLabel + ", " + master + ", is not trusted: " + rejection);
                }
            }
            if (isPost) {
                try (OutputStream out = connection.getOutputStream()) {
                    request.body().writeTo(out);
                }
            }
            int status = connection.getResponseCode();
            // This master has authorized the caller, so a denial means that an older leader does not support the query.
            boolean deniedByOldLeader = !isCommand && (status == 401 || status == 403);
            return readReply(connection, status == 307 || deniedByOldLeader ? Kind.NO_LEADER.status() : status);
        } catch (IOException e) {
            throw new AdminException(
                    isCommand ? Kind.TIMEOUT : Kind.NO_LEADER,
                    targetLabel + ", " + master + ", does not respond to this master: " + ErrorText.of(e)
                            + (isCommand ? "; the command may have been executed (see hactl log)" : ""),
                    e);
        } finally {
            if (connection != null) {
                connection.disconnect();
            }
        }
    }

    /** Creates an unconnected connection to a master's API. It presents this master's certificate. */
    static HttpURLConnection open(@Nullable TlsContext tls, HostPort master, String path) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create((tls == null ? "http://" : "https://") + master + path)
                        .toURL()
                        .openConnection();
        if (tls != null && connection instanceof HttpsURLConnection https) {
            https.setSSLSocketFactory(tls.clientContext().getSocketFactory());
        }
        connection.setConnectTimeout(CONNECT_TIMEOUT_MILLIS);
        connection.setReadTimeout(TIMEOUT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        return connection;
    }

    /** Returns the other master's response body unchanged, with the given status. */
    static Reply readReply(HttpURLConnection connection, int status) throws IOException {
        InputStream body =
                connection.getResponseCode() < 400 ? connection.getInputStream() : connection.getErrorStream();
        // Force the content type, so that a browser never renders the response as a page from this origin.
        Reply reply = new Reply(status, "application/json; charset=utf-8", "").with(HttpHeaderNames.VIA, "ha-master");
        String encoding = connection.getContentEncoding();
        reply = encoding == null ? reply : reply.with(HttpHeaderNames.CONTENT_ENCODING, encoding);
        return new Reply(
                status,
                reply.contentType(),
                body == null ? ByteString.EMPTY : ByteString.copyFrom(body.readNBytes(MAX_BYTES)),
                reply.headers());
    }
}
