package org.haarbiter.common.http;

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
import java.util.Base64;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.tls.CertificateValidity;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;

/**
 * A JSON-over-HTTP client for cluster nodes. Uses TLS if it is given the CAs of the nodes' certificates, which must
 * match the address connected to. Thread-safe; connections are kept alive.
 */
public final class JsonHttpClient {
    /**
     * The maximum response size. A response and everything derived from it must fit into what is free of an agent's 24
     * MB heap.
     */
    static final int MAX_BYTES = 2 << 20;

    /**
     * The byte limit divided by this number is the maximum number of JSON tokens. Even a short token may occupy 80
     * bytes of memory.
     */
    private static final int BYTES_PER_TOKEN = 20;

    private static final int MAX_MESSAGE_LENGTH = 300;

    private final HttpClient client;
    private final String scheme;
    private final @Nullable String authorization;
    private final int maxBytes;
    private final ObjectMapper mapper;

    /** The certificate validity of each node that has responded over TLS, by node address. */
    private final ConcurrentHashMap<String, CertificateValidity> certificateValidities;

    /**
     * Creates a client without connecting.
     *
     * @param user the user for basic authentication; null for none
     * @param ca a PEM file with the CAs of the nodes' certificates; null for plaintext
     * @throws org.haarbiter.common.settings.SettingsException if the certificates are unusable
     */
    public JsonHttpClient(@Nullable String user, @Nullable String password, @Nullable Path ca) {
        HttpClient.Builder builder =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).connectTimeout(Duration.ofSeconds(2));
        if (ca != null) {
            builder.sslContext(TlsContext.trustingContext(ca));
        }
        this.client = builder.build();
        this.scheme = ca == null ? "http://" : "https://";
        this.authorization = user == null
                ? null
                : "Basic "
                        + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(StandardCharsets.UTF_8));
        this.maxBytes = MAX_BYTES;
        this.mapper = newMapper(MAX_BYTES);
        this.certificateValidities = new ConcurrentHashMap<>();
    }

    private JsonHttpClient(JsonHttpClient other, int maxBytes) {
        this.client = other.client;
        this.scheme = other.scheme;
        this.authorization = other.authorization;
        this.maxBytes = maxBytes;
        this.mapper = newMapper(maxBytes);
        this.certificateValidities = other.certificateValidities;
    }

    private static ObjectMapper newMapper(int maxBytes) {
        StreamReadConstraints limits = StreamReadConstraints.builder()
                .maxTokenCount(maxBytes / BYTES_PER_TOKEN)
                .build();
        return new ObjectMapper(
                JsonFactory.builder().streamReadConstraints(limits).build());
    }

    /** Returns a client that shares these connections but has a lower response size limit, for untrusted nodes. */
    public JsonHttpClient withMaxBytes(int bytes) {
        return new JsonHttpClient(this, bytes);
    }

    /**
     * Sends a request asynchronously.
     *
     * @param body JSON; empty for none
     * @param timeout the time after which the request is aborted, even if the response has begun
     * @return the response, which fails with {@link HttpClientException}
     */
    public CompletableFuture<JsonNode> send(HostPort node, String method, String path, String body, Duration timeout) {
        long deadlineNanos = System.nanoTime() + timeout.toNanos();
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(scheme + node + path))
                .timeout(timeout)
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
                        info -> new BoundedBody(maxBytes)
                                .withTimeout(Duration.ofNanos(deadlineNanos - System.nanoTime())))
                .handle((response, failure) -> {
                    if (failure != null) {
                        throw new WrappedException(translate(failure, method + " " + path));
                    }
                    response.sslSession().ifPresent(session -> recordCertificate(node, session));
                    try {
                        return parseResponse(response);
                    } catch (HttpClientException e) {
                        throw new WrappedException(e);
                    }
                });
    }

    private void recordCertificate(HostPort node, SSLSession session) {
        try {
            if (session.getPeerCertificates()[0] instanceof X509Certificate certificate) {
                certificateValidities.put(node.toString(), CertificateValidity.of(certificate));
            }
        } catch (SSLPeerUnverifiedException e) {
            throw new IllegalStateException("response from a node with an unverified certificate", e);
        }
    }

    /** The validity of the certificate that the node presented last; null without TLS or before the first response. */
    public @Nullable CertificateValidity certificateValidity(HostPort node) {
        return certificateValidities.get(node.toString());
    }

    /** Sends a request and waits for the response until the deadline. */
    public JsonNode request(HostPort node, String method, String path, String body, long deadlineNanos)
            throws HttpClientException {
        long remainingNanos = Math.max(1_000_000, deadlineNanos - System.nanoTime());
        return await(
                send(node, method, path, body, Duration.ofNanos(remainingNanos)), deadlineNanos, method + " " + path);
    }

    /** Waits for a response. A timeout does not cancel the request. */
    public static <T> T await(CompletableFuture<T> response, long deadlineNanos, String operation)
            throws HttpClientException {
        try {
            return response.get(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            throw HttpClientException.timeout(operation);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw HttpClientException.timeout(operation + ": interrupted by shutdown");
        } catch (ExecutionException e) {
            throw translate(e, operation);
        }
    }

    private static HttpClientException translate(Throwable failure, String operation) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof WrappedException wrapped) {
                return wrapped.exception;
            }
            if (cause instanceof BoundedBody.TooLongException) {
                return HttpClientException.tooLong(operation + ": " + ErrorText.of(cause));
            }
            if (cause instanceof TimeoutException) {
                return HttpClientException.timeout(operation);
            }
            if (cause instanceof java.net.http.HttpTimeoutException
                    && !(cause instanceof java.net.http.HttpConnectTimeoutException)) {
                return HttpClientException.timeout(operation);
            }
            if (cause instanceof IOException) {
                return HttpClientException.connectionLost(ErrorText.of(cause));
            }
        }
        return HttpClientException.connectionLost(ErrorText.of(failure));
    }

    private JsonNode parseResponse(HttpResponse<byte[]> response) throws HttpClientException {
        byte[] bytes = response.body();
        String text = new String(bytes, 0, Math.min(bytes.length, 4 * MAX_MESSAGE_LENGTH), StandardCharsets.UTF_8);
        JsonNode body;
        try {
            body = bytes.length == 0 ? MissingNode.getInstance() : mapper.readTree(bytes);
        } catch (StreamConstraintsException e) {
            throw HttpClientException.tooLong("the response is too large: " + e.getOriginalMessage());
        } catch (IOException e) {
            throw HttpClientException.rejected(response.statusCode(), "cannot parse the response: " + truncate(text));
        }
        if (response.statusCode() >= 300) {
            String reason = body.at("/error/root_cause/0/reason")
                    .asText(body.at("/error/reason").asText(truncate(text)));
            throw HttpClientException.rejected(
                    response.statusCode(), "status " + response.statusCode() + ": " + truncate(reason));
        }
        return body;
    }

    private static String truncate(String text) {
        return text.length() <= MAX_MESSAGE_LENGTH ? text : text.substring(0, MAX_MESSAGE_LENGTH) + "...";
    }

    /** Carries a checked exception through a future. */
    private static final class WrappedException extends RuntimeException {
        private static final long serialVersionUID = 1L;
        private final transient HttpClientException exception;

        WrappedException(HttpClientException exception) {
            super(exception.getMessage(), exception);
            this.exception = exception;
        }
    }
}
