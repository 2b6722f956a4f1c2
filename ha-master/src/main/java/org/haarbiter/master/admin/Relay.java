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
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.http.HttpPort.Request;
import org.haarbiter.link.CertificateNames;
import org.haarbiter.link.Tls;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Relays requests to the leader for callers that can't go there. A page under a strict policy may talk only to its own master. The
 * leader trusts the relayed caller's identity only if the request comes with another master's certificate. Thread-safe.
 */
final class Relay {
    /** The header that asks for relaying: the request gets the leader's answer instead of a redirect to the leader. */
    static final String WANTED = "X-HA-Relay";

    /** The header that names the relaying master's caller, and the caller's role. */
    private static final String FOR = "X-HA-For";

    private static final int CONNECT_MILLIS = 1_000;
    private static final int LIMIT_MILLIS = 4_000;

    /** The timeout of a relayed command, longer than the leader may take for a command. */
    private static final int COMMAND_MILLIS = 12_000;

    /** The limit of concurrent relayed requests. Requests for this master itself must still be answered while the leader is silent. */
    private static final int MOST_AT_ONCE = 16;

    private static final int MOST_BYTES = 64 << 20;

    static final String LEADER = "the leader";

    /** For so long all pages of this master get the same status. They ask once a second. */
    private static final long SHARED_NANOS = 500_000_000;

    private record Shared(Endpoint leader, long askedNanos, CompletableFuture<Reply> reply) {}

    /** The newest status that was asked for. Guarded by this. */
    private @Nullable Shared shared;

    private final @Nullable Tls tls;
    private final Semaphore asking = new Semaphore(MOST_AT_ONCE);

    Relay(@Nullable Tls tls) {
        this.tls = tls;
    }

    /** The caller for whom another master relays this request; null if the request isn't relayed. */
    Access.@Nullable Caller caller(CertificateNames names, Request request) throws AdminException {
        String asked = request.headers().get(FOR);
        if (asked == null || tls == null) {
            return null;
        }
        String objection = tls.anyMaster().problem(names);
        String[] words = asked.split(" ", 2);
        Role role = Access.role(words[0]);
        if (objection != null || role == null) {
            throw new AdminException(Kind.FORBIDDEN, FOR + ": only another master may ask for somebody");
        }
        return new Access.Caller(words.length < 2 ? null : words[1], role);
    }

    /** The client whose rate limit this request counts against. For a relayed request that is the other master's caller, not the master. */
    String payer(String host, Request request) {
        String asked = request.headers().get(FOR);
        SSLSession session = request.session();
        return asked != null
                        && tls != null
                        && session != null
                        && tls.anyMaster().problem(CertificateNames.of(session)) == null
                ? host + " for " + asked
                : host;
    }

    /** Asks the leader for the status, which is the same for every role: once for all pages that ask at about the same time. */
    Reply askForAll(Endpoint leader, Request request, Access.Caller caller) throws AdminException {
        if (!Packed.accepted(request)) {
            return ask(LEADER, leader, request, caller);
        }
        Shared fresh = new Shared(leader, Ticker.SYSTEM.nanos(), new CompletableFuture<>());
        Shared present = share(fresh);
        if (present.equals(fresh)) {
            try {
                // Two a second at most, so they need no place among the others.
                fresh.reply().complete(answer(LEADER, leader, request, caller));
            } catch (AdminException | RuntimeException e) {
                fresh.reply().completeExceptionally(e);
            }
        }
        try {
            return present.reply().join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof AdminException known) {
                throw known;
            }
            throw e;
        }
    }

    private synchronized Shared share(Shared fresh) {
        Shared last = shared;
        if (last == null
                || !last.leader().equals(fresh.leader())
                || fresh.askedNanos() - last.askedNanos() >= SHARED_NANOS) {
            shared = fresh;
            return fresh;
        }
        return last;
    }

    /**
     * Asks another master.
     *
     * @param who that master, for messages
     */
    Reply ask(String who, Endpoint master, Request request, Access.Caller caller) throws AdminException {
        if (!asking.tryAcquire()) {
            throw new AdminException(
                    Kind.OVERLOADED, "this master already asks others " + MOST_AT_ONCE + " questions; ask again");
        }
        try {
            return answer(who, master, request, caller);
        } finally {
            asking.release();
        }
    }

    private Reply answer(String who, Endpoint master, Request request, Access.Caller caller) throws AdminException {
        if (request.headers().contains(FOR)) {
            throw AdminException.notLeader(master);
        }
        boolean posts = request.method().equals("POST");
        boolean acts = request.uri().getPath().equals(AdminServer.COMMANDS);
        String query = request.uri().getRawQuery();
        String path = request.uri().getRawPath() + (query == null ? "" : "?" + query);
        HttpURLConnection connection = null;
        try {
            connection = open(tls, master, path);
            if (tls != null) {
                connection.setRequestProperty(
                        FOR, caller.role().word() + (caller.name() == null ? "" : " " + caller.name()));
            }

            connection.setReadTimeout(acts ? COMMAND_MILLIS : LIMIT_MILLIS);

            if (Packed.accepted(request)) {
                connection.setRequestProperty("Accept-Encoding", "gzip");
            }
            if (posts) {
                connection.setRequestMethod("POST");
                // Otherwise the JDK sends it again where the connection ends without an answer.
                connection.setFixedLengthStreamingMode(request.body().size());
                connection.setRequestProperty(AdminServer.COMMAND_HEADER, "1");
                connection.setDoOutput(true);
            }
            connection.connect();
            if (tls != null && connection instanceof HttpsURLConnection encrypted) {
                String other = tls.anyMaster()
                        .problem(CertificateNames.of(encrypted.getSSLSession().orElseThrow()));
                if (other != null) {
                    throw new AdminException(Kind.NO_LEADER, who + ", " + master + ", isn't asked: " + other);
                }
            }
            if (posts) {
                try (OutputStream out = connection.getOutputStream()) {
                    request.body().writeTo(out);
                }
            }
            int status = connection.getResponseCode();
            // Who looks was let in here: only a leader of a version that doesn't know these questions refuses.
            boolean refusedByMistake = !acts && (status == 401 || status == 403);
            return reply(connection, status == 307 || refusedByMistake ? Kind.NO_LEADER.status() : status);
        } catch (IOException e) {
            throw new AdminException(
                    acts ? Kind.TIMEOUT : Kind.NO_LEADER,
                    who + ", " + master + ", doesn't answer this master: " + e.getMessage()
                            + (acts ? "; the command may have been carried out (see hactl log)" : ""),
                    e);
        } finally {
            if (connection != null) {
                connection.disconnect();
            }
        }
    }

    /** A connection to a master's API that isn't made yet. It presents this master's certificate. */
    static HttpURLConnection open(@Nullable Tls tls, Endpoint master, String path) throws IOException {
        HttpURLConnection connection =
                (HttpURLConnection) URI.create((tls == null ? "http://" : "https://") + master + path)
                        .toURL()
                        .openConnection();
        if (tls != null && connection instanceof HttpsURLConnection encrypted) {
            encrypted.setSSLSocketFactory(tls.clientContext().getSocketFactory());
        }
        connection.setConnectTimeout(CONNECT_MILLIS);
        connection.setReadTimeout(LIMIT_MILLIS);
        connection.setInstanceFollowRedirects(false);
        return connection;
    }

    /** The other master's answer as it came, to be passed on with this status. */
    static Reply reply(HttpURLConnection connection, int status) throws IOException {
        InputStream body =
                connection.getResponseCode() < 400 ? connection.getInputStream() : connection.getErrorStream();
        // Whatever the other says: a browser must not take it for a page of this master's.
        Reply reply = new Reply(status, "application/json; charset=utf-8", "").with(HttpHeaderNames.VIA, "ha-master");
        String encoding = connection.getContentEncoding();
        reply = encoding == null ? reply : reply.with(HttpHeaderNames.CONTENT_ENCODING, encoding);
        return new Reply(
                status,
                reply.contentType(),
                body == null ? ByteString.EMPTY : ByteString.copyFrom(body.readNBytes(MOST_BYTES)),
                reply.headers());
    }
}
