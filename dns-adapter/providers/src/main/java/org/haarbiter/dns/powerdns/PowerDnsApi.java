package org.haarbiter.dns.powerdns;

import com.fasterxml.jackson.core.JacksonException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import javax.net.ssl.SSLException;
import org.haarbiter.common.http.BoundedBody;
import org.haarbiter.common.tls.TlsContext;
import org.xbill.DNS.Name;

/**
 * A minimal PowerDNS API client for one zone. Thread-safe; calls block until their deadline at most.
 *
 * <p>It shares {@link BoundedBody} with {@code JsonHttpClient}, but does not use that client. Most of this class decides
 * whether a failed update may have been applied, which needs the transport's exception and PowerDNS' error body;
 * {@code JsonHttpClient} reduces both to a message. Its limits, which protect an agent's small heap, would also reject
 * a large zone. Options for these differences would add about as much code as they save.
 */
final class PowerDnsApi {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int MAX_BYTES = 64 << 20;
    private static final int MAX_QUOTED_CHARS = 300;

    /** The maximum number of names fetched individually. Above this, fetching the entire zone is cheaper. */
    private static final int MAX_NAMES = 12;

    private final PowerDnsApiSettings settings;
    private final HttpClient client;
    private final String path;
    private final ReentrantLock patchLock = new ReentrantLock();

    /**
     * Creates the client without sending any request.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the certificates cannot be used
     */
    PowerDnsApi(PowerDnsApiSettings settings) {
        this.settings = settings;
        HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1);
        if (settings.ca() != null) {
            builder.sslContext(TlsContext.trustingContext(settings.ca()));
        }
        this.client = builder.build();
        this.path = (settings.ca() == null ? "http://" : "https://") + settings.server() + "/api/v1/servers/"
                + settings.serverId() + "/zones/" + urlEncode(settings.zone());
    }

    private static String urlEncode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    /** Fetches the zone's properties, such as {@code kind} and {@code soa_edit_api}, without its records. */
    JsonNode getZone(long deadlineNanos) throws PowerDnsException {
        return await(send("GET", path + "?rrsets=false", ""), "GET of zone " + settings.zone(), deadlineNanos);
    }

    /**
     * Fetches all RRsets of these names in one or more responses, each like that of {@link #getZone} plus
     * {@code rrsets}.
     */
    List<JsonNode> getRecords(Set<Name> names, long deadlineNanos) throws PowerDnsException {
        List<CompletableFuture<HttpResponse<byte[]>>> futures = new ArrayList<>();
        if (names.size() > MAX_NAMES) {
            futures.add(send("GET", path, ""));
        } else {
            for (Name name : names) {
                futures.add(send("GET", path + "?rrset_name=" + urlEncode(name.toString()), ""));
            }
        }
        List<JsonNode> responses = new ArrayList<>();
        for (CompletableFuture<HttpResponse<byte[]>> future : futures) {
            responses.add(await(future, "GET of records of " + settings.zone(), deadlineNanos));
        }
        return responses;
    }

    /**
     * Changes RRsets atomically. Calls are serialized, because with SQLite concurrent changes lock each other out and
     * fail with status 500.
     */
    void patch(JsonNode change, long deadlineNanos) throws PowerDnsException {
        try {
            if (!patchLock.tryLock(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                throw new PowerDnsException(
                        PowerDnsException.Kind.UNKNOWN,
                        settings.server() + ": timed out waiting for another update. The update will be retried");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new PowerDnsException(
                    PowerDnsException.Kind.UNKNOWN, settings.server() + ": this process is stopping");
        }
        try {
            await(send("PATCH", path, change.toString()), "PATCH of zone " + settings.zone(), deadlineNanos);
        } finally {
            patchLock.unlock();
        }
    }

    /** Notifies the secondaries of a change; otherwise they wait for up to PowerDNS' xfr-cycle-interval, one minute. */
    void notifySecondaries(long deadlineNanos) throws PowerDnsException {
        await(send("PUT", path + "/notify", ""), "PUT of " + settings.zone() + " /notify", deadlineNanos);
    }

    private CompletableFuture<HttpResponse<byte[]>> send(String method, String uri, String body) {
        HttpRequest request = HttpRequest.newBuilder(URI.create(uri))
                .header("X-API-Key", settings.apiKey())
                .header("Content-Type", "application/json")
                .method(
                        method,
                        body.isEmpty()
                                ? HttpRequest.BodyPublishers.noBody()
                                : HttpRequest.BodyPublishers.ofString(body))
                .build();
        return client.sendAsync(request, info -> new BoundedBody(MAX_BYTES));
    }

    private JsonNode await(CompletableFuture<HttpResponse<byte[]>> future, String operation, long deadlineNanos)
            throws PowerDnsException {
        long start = System.nanoTime();
        try {
            return parseResponse(future.get(Math.max(0, deadlineNanos - start), TimeUnit.NANOSECONDS), operation);
        } catch (TimeoutException e) {
            future.cancel(true);
            throw new PowerDnsException(
                    PowerDnsException.Kind.UNKNOWN,
                    settings.server() + ": no response to " + operation + " within "
                            + Duration.ofNanos(System.nanoTime() - start).toMillis()
                            + " ms: check that PowerDNS is running and not overloaded");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new PowerDnsException(
                    PowerDnsException.Kind.UNKNOWN, settings.server() + ": this process is stopping");
        } catch (ExecutionException e) {
            throw toException(e.getCause() == null ? e : e.getCause(), operation);
        }
    }

    private PowerDnsException toException(Throwable cause, String operation) {
        if (cause instanceof ConnectException) {
            return new PowerDnsException(
                    PowerDnsException.Kind.UNKNOWN,
                    settings.server()
                            + ": cannot connect: start PowerDNS with webserver=yes and api=yes, or correct api-server");
        }
        if (cause instanceof SSLException) {
            return new PowerDnsException(
                    PowerDnsException.Kind.REJECTED,
                    settings.server() + ": " + cause.getMessage()
                            + " (its certificate must be issued by a CA in ca-file and contain this address)");
        }
        return new PowerDnsException(
                PowerDnsException.Kind.UNKNOWN,
                settings.server() + ": " + operation + " failed: "
                        + (cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage())
                        + (cause instanceof IOException && settings.ca() == null
                                ? " (if the server uses HTTPS, set ca-file)"
                                : ""));
    }

    private JsonNode parseResponse(HttpResponse<byte[]> response, String operation) throws PowerDnsException {
        JsonNode body;
        try {
            body = response.body().length == 0 ? MissingNode.getInstance() : JSON.readTree(response.body());
        } catch (JacksonException e) {
            body = MissingNode.getInstance(); // some errors are plain text
        } catch (IOException e) {
            throw new AssertionError("unexpected I/O error on in-memory JSON", e);
        }
        int status = response.statusCode();
        if (status < 300) {
            return body;
        }
        String errorText = body.path("error").asText(truncate(new String(response.body(), StandardCharsets.UTF_8)));
        String prefix = settings.server() + " returned " + status + " (" + truncate(errorText.strip()) + ") for "
                + operation + ": ";
        throw switch (status) {
            case 401, 403 ->
                new PowerDnsException(
                        PowerDnsException.Kind.REJECTED,
                        prefix + "check api-key-file against PowerDNS' api-key, and webserver-allow-from");
            case 404 ->
                new PowerDnsException(
                        PowerDnsException.Kind.REJECTED,
                        prefix + "it has no zone " + settings.zone() + " on server " + settings.serverId()
                                + ", or api=yes is missing. Correct zone, api-server-id or api-server");
            case 409, 413, 422 ->
                new PowerDnsException(
                        PowerDnsException.Kind.CONTENT_REJECTED,
                        prefix + "nothing was changed. Remove the conflicting record, e.g. a CNAME at the name");
            default ->
                status >= 500
                        ? new PowerDnsException(
                                PowerDnsException.Kind.UNKNOWN,
                                prefix + "server error. Check the PowerDNS log for a full disk or a locked database."
                                        + " The request will be retried")
                        : new PowerDnsException(PowerDnsException.Kind.REJECTED, prefix + "check the PowerDNS log");
        };
    }

    private static String truncate(String text) {
        return text.length() <= MAX_QUOTED_CHARS ? text : text.substring(0, MAX_QUOTED_CHARS) + "...";
    }
}
