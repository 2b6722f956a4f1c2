package org.haarbiter.http;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.core.exc.StreamConstraintsException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.haarbiter.link.Tls;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * A client that speaks JSON over HTTP with nodes. It uses TLS if it was given the authorities that issue the nodes' certificates.
 * A certificate must name the address that is connected to. Thread-safe; connections are kept open.
 */
public final class Rest {
    /** The longest answer. An agent has a heap of 24 MB: one answer, and all that is made from it, must fit there beside the rest. */
    static final int MOST_BYTES = 2 << 20;

    /**
     * The byte limit divided by this number is the most JSON tokens that are read. A token may take 80 bytes of memory, however short
     * it is in the answer.
     */
    private static final int BYTES_FOR_TOKEN = 20;

    private static final int SENTENCE = 300;

    private final HttpClient client;
    private final String scheme;
    private final @Nullable String authorization;
    private final int mostBytes;
    private final ObjectMapper json;

    /** The certificate expiry of each node that has answered over TLS, by the node's address. */
    private final ConcurrentHashMap<String, Instant> certificateEnds;

    /**
     * Creates a client; contacts no node yet.
     *
     * @param user the user for basic authentication; null for none
     * @param ca the authorities that may issue the nodes' certificates, in PEM; null for nodes that speak without TLS
     * @throws org.haarbiter.settings.SettingsException where the certificates can't be used
     */
    public Rest(@Nullable String user, @Nullable String password, @Nullable Path ca) {
        HttpClient.Builder builder =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(Duration.ofSeconds(2));
        if (ca != null) {
            builder.sslContext(Tls.trusting(ca));
        }
        this.client = builder.build();
        this.scheme = ca == null ? "http://" : "https://";
        this.authorization = user == null
                ? null
                : "Basic "
                        + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(StandardCharsets.UTF_8));
        this.mostBytes = MOST_BYTES;
        this.json = reader(MOST_BYTES);
        this.certificateEnds = new ConcurrentHashMap<>();
    }

    private Rest(Rest other, int mostBytes) {
        this.client = other.client;
        this.scheme = other.scheme;
        this.authorization = other.authorization;
        this.mostBytes = mostBytes;
        this.json = reader(mostBytes);
        this.certificateEnds = other.certificateEnds;
    }

    private static ObjectMapper reader(int mostBytes) {
        StreamReadConstraints limits = StreamReadConstraints.builder()
                .maxTokenCount(mostBytes / BYTES_FOR_TOKEN)
                .build();
        return new ObjectMapper(
                JsonFactory.builder().streamReadConstraints(limits).build());
    }

    /** A client that shares these connections but takes only shorter answers: for nodes that may be hostile. */
    public Rest upTo(int bytes) {
        return new Rest(this, bytes);
    }

    /**
     * Sends a request and returns at once.
     *
     * @param body JSON; empty for none
     * @param limit the time after which the request is given up, even if its answer has begun
     * @return the future answer, which fails with {@link RestProblem}
     */
    public CompletableFuture<JsonNode> send(Endpoint node, String method, String path, String body, Duration limit) {
        long deadlineNanos = System.nanoTime() + limit.toNanos();
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(scheme + node + path))
                .timeout(limit)
                .header("Content-Type", "application/json")
                .method(
                        method,
                        body.isEmpty()
                                ? HttpRequest.BodyPublishers.noBody()
                                : HttpRequest.BodyPublishers.ofString(body));
        if (authorization != null) {
            request.header("Authorization", authorization);
        }
        return client.sendAsync(
                        request.build(),
                        info -> new BoundedBody(mostBytes).within(Duration.ofNanos(deadlineNanos - System.nanoTime())))
                .handle((response, failure) -> {
                    if (failure != null) {
                        throw new Failed(problem(failure, method + " " + path));
                    }
                    response.sslSession().ifPresent(session -> noteCertificate(node, session));
                    try {
                        return read(response);
                    } catch (RestProblem e) {
                        throw new Failed(e);
                    }
                });
    }

    private void noteCertificate(Endpoint node, SSLSession session) {
        try {
            if (session.getPeerCertificates()[0] instanceof X509Certificate shown) {
                certificateEnds.put(node.toString(), shown.getNotAfter().toInstant());
            }
        } catch (SSLPeerUnverifiedException e) {
            throw new IllegalStateException("a node whose certificate wasn't checked has answered", e);
        }
    }

    /** The expiry of the certificate that the node showed with its newest answer; null without TLS, and before the first answer. */
    public @Nullable Instant certificateEnd(Endpoint node) {
        return certificateEnds.get(node.toString());
    }

    /** Sends a request, and waits for the answer until the deadline. */
    public JsonNode ask(Endpoint node, String method, String path, String body, long deadlineNanos) throws RestProblem {
        long left = Math.max(1_000_000, deadlineNanos - System.nanoTime());
        return await(send(node, method, path, body, Duration.ofNanos(left)), deadlineNanos, method + " " + path);
    }

    /** Waits for an answer. If none has come by the deadline, the request still goes on. */
    public static <T> T await(CompletableFuture<T> answer, long deadlineNanos, String what) throws RestProblem {
        try {
            return answer.get(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw RestProblem.noAnswer(what);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw RestProblem.noAnswer(what + ": this program is being stopped");
        } catch (ExecutionException e) {
            throw problem(e, what);
        }
    }

    private static RestProblem problem(Throwable failure, String what) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof Failed failed) {
                return failed.problem;
            }
            if (cause instanceof BoundedBody.TooLongException) {
                return RestProblem.tooLong(what + ": " + cause.getMessage());
            }
            if (cause instanceof TimeoutException) {
                return RestProblem.noAnswer(what);
            }
            if (cause instanceof java.net.http.HttpTimeoutException
                    && !(cause instanceof java.net.http.HttpConnectTimeoutException)) {
                return RestProblem.noAnswer(what);
            }
            if (cause instanceof IOException) {
                return RestProblem.lost(String.valueOf(
                        cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage()));
            }
        }
        return RestProblem.lost(String.valueOf(failure));
    }

    private JsonNode read(HttpResponse<byte[]> response) throws RestProblem {
        byte[] bytes = response.body();
        String text = new String(bytes, 0, Math.min(bytes.length, 4 * SENTENCE), StandardCharsets.UTF_8);
        JsonNode body;
        try {
            body = bytes.length == 0 ? MissingNode.getInstance() : json.readTree(bytes);
        } catch (StreamConstraintsException e) {
            throw RestProblem.tooLong("the answer has more than there is room for: " + e.getOriginalMessage());
        } catch (IOException e) {
            throw RestProblem.refused(response.statusCode(), "the answer can't be read: " + cut(text));
        }
        if (response.statusCode() >= 300) {
            String reason = body.at("/error/root_cause/0/reason")
                    .asText(body.at("/error/reason").asText(cut(text)));
            throw RestProblem.refused(response.statusCode(), "status " + response.statusCode() + ": " + cut(reason));
        }
        return body;
    }

    private static String cut(String text) {
        return text.length() <= SENTENCE ? text : text.substring(0, SENTENCE) + "...";
    }

    /** Carries a problem through a future. */
    private static final class Failed extends RuntimeException {
        private static final long serialVersionUID = 1L;
        private final transient RestProblem problem;

        Failed(RestProblem problem) {
            super(problem.getMessage(), problem);
            this.problem = problem;
        }
    }
}
