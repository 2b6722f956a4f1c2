package org.haarbiter.testkit.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.TextNode;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * An HTTP client for one server. With sequential use it keeps one connection, and reconnects only if the server closes
 * it. Create and use it on threads of the same host (network namespace), which is where its sockets are opened.
 * Thread-safe.
 */
public final class HttpSession {

    private static final ObjectMapper JSON = new ObjectMapper();

    private final HostPort server;
    private final HttpClient client;
    private @Nullable CompletableFuture<HttpResponse<byte[]>> inProgress;
    private boolean aborted;

    public HttpSession(HostPort server, int connectTimeoutMillis) {
        this.server = server;
        this.client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .connectTimeout(Duration.ofMillis(connectTimeoutMillis))
                .build();
    }

    /** Sends a request and waits for the complete response. On timeout the connection is closed. */
    public ElasticsearchNode.Response request(String method, String path, String body, int timeoutMillis)
            throws IOException {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + server.host() + ":" + server.port() + path))
                .header(
                        "Content-Type",
                        path.contains("_bulk") || path.contains("_msearch")
                                ? "application/x-ndjson"
                                : "application/json")
                .method(
                        method,
                        body.isEmpty()
                                ? HttpRequest.BodyPublishers.noBody()
                                : HttpRequest.BodyPublishers.ofString(body))
                .build();
        CompletableFuture<HttpResponse<byte[]>> future;
        synchronized (this) {
            if (aborted) {
                throw new IOException("the session with " + server + " was aborted");
            }
            future = client.sendAsync(request, HttpResponse.BodyHandlers.ofByteArray());
            inProgress = future;
        }
        try {
            HttpResponse<byte[]> response = future.get(timeoutMillis, TimeUnit.MILLISECONDS);
            return new ElasticsearchNode.Response(response.statusCode(), parse(response.body()));
        } catch (TimeoutException e) {
            throw new IOException(
                    server + " did not respond to " + method + " " + path + " within " + timeoutMillis + " ms", e);
        } catch (CancellationException e) {
            throw new IOException("the session with " + server + " was aborted", e);
        } catch (ExecutionException e) {
            throw new IOException(server + ": " + e.getCause(), e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for " + server, e);
        } finally {
            // Closes the connection if the exchange is still in progress; otherwise a no-op.
            future.cancel(true);
        }
    }

    private static JsonNode parse(byte[] body) {
        try {
            return body.length == 0 ? TextNode.valueOf("") : JSON.readTree(body);
        } catch (IOException e) {
            return TextNode.valueOf(new String(body, java.nio.charset.StandardCharsets.UTF_8));
        }
    }

    /** Aborts the session. A thread that is waiting for a response gets an {@link IOException}. */
    public synchronized void abort() {
        aborted = true;
        CompletableFuture<HttpResponse<byte[]>> pending = inProgress;
        if (pending != null) {
            pending.cancel(true);
        }
    }
}
