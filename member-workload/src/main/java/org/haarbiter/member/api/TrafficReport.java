package org.haarbiter.member.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.ratelimit.RateLimits.CallerTraffic;

/** Each caller's traffic on one instance: the response to {@code GET /traffic}. */
public record TrafficReport(List<CallerTraffic> callers) {
    private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /**
     * Requests an instance's report.
     *
     * @throws IOException if the instance is unreachable or returns something else
     */
    public static TrafficReport fetch(HostPort instance) throws IOException {
        try {
            JsonNode body = new JsonHttpClient(null, null, null)
                    .request(instance, "GET", "/traffic", "", System.nanoTime() + TIMEOUT_NANOS);
            if (!body.path("callers").isArray()) {
                throw new IOException(instance + " returned no traffic report (must be a member service)");
            }
            return new ObjectMapper().treeToValue(body, TrafficReport.class);
        } catch (HttpClientException e) {
            throw new IOException("cannot read the traffic report of " + instance + ": " + e.getMessage(), e);
        }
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
