package org.haarbiter.member.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletionException;
import java.util.stream.Collectors;
import org.haarbiter.common.http.BoundedBody;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.member.ratelimit.RateLimits.CallerTraffic;
import org.jspecify.annotations.Nullable;

/** Each caller's traffic on one instance: the response to {@code GET /traffic}. */
public record TrafficReport(List<CallerTraffic> callers) {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final int MAX_BYTES = 2 << 20;

    /**
     * Requests an instance's report.
     *
     * @param instance its URL, such as {@code https://10.0.1.80:8080}
     * @param token a caller's token; null for none
     * @throws IOException if the instance is unreachable or returns something else
     */
    public static TrafficReport fetch(URI instance, @Nullable String token) throws IOException {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(instance.resolve("/traffic")).timeout(TIMEOUT);
        if (token != null) {
            request.header("Authorization", "Bearer " + token);
        }
        HttpResponse<byte[]> response;
        try {
            response = HttpClient.newBuilder()
                    .version(HttpClient.Version.HTTP_1_1)
                    .build()
                    .sendAsync(request.build(), info -> new BoundedBody(MAX_BYTES).withTimeout(TIMEOUT))
                    .join();
        } catch (CompletionException e) {
            throw new IOException(
                    "cannot read the traffic report of " + instance + ": " + ErrorText.of(e.getCause()), e);
        }
        if (response.statusCode() == 401) {
            throw new IOException(instance + " requires the token of one of its callers (use --token-file)");
        }
        ObjectMapper mapper = new ObjectMapper();
        JsonNode body = response.statusCode() == 200 ? mapper.readTree(response.body()) : mapper.missingNode();
        if (!body.path("callers").isArray()) {
            throw new IOException(instance + " returned HTTP status " + response.statusCode()
                    + " and no traffic report (must be a member service)");
        }
        return mapper.treeToValue(body, TrafficReport.class);
    }

    /** A table with one row per caller. */
    public String toTable() {
        int width = callers.stream().mapToInt(row -> row.caller().length()).reduce("CALLER".length(), Math::max);
        String format = "%-" + width + "s  %7s  %10s  %7s  %7s  %12s  %s%n";
        StringBuilder table = new StringBuilder(String.format(
                Locale.ROOT, format, "CALLER", "LIMIT/S", "RESERVED/S", "NOW/S", "PEAK/S", "ADMITTED", "REJECTED"));
        for (CallerTraffic row : callers) {
            String rejected = row.rejected().entrySet().stream()
                    .filter(rule -> rule.getValue() > 0)
                    .map(rule -> rule.getValue() + " (" + rule.getKey() + ")")
                    .collect(Collectors.joining(", "));
            table.append(String.format(
                    Locale.ROOT,
                    format,
                    row.caller(),
                    row.limit(),
                    row.reserved(),
                    row.rate(),
                    row.peakRate(),
                    row.admitted(),
                    rejected.isEmpty() ? "0" : rejected));
        }
        return table.toString().stripTrailing();
    }
}
