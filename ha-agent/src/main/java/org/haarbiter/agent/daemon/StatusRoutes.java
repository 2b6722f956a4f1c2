package org.haarbiter.agent.daemon;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import io.prometheus.client.CollectorRegistry;
import java.net.URI;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.MetricsText;
import org.jspecify.annotations.Nullable;

/** The pages that the agent's open ports show. For any thread. */
final class StatusRoutes {
    private StatusRoutes() {}

    /** The health page for load balancers: a status, and a JSON object that says why. */
    static Function<URI, Reply> health(HealthChecks checks) {
        return uri -> {
            HealthChecks.Response response = checks.respond(uri.getPath(), uri.getRawQuery());
            return new Reply(response.status(), "application/json", json(response.body()));
        };
    }

    /** Writes a JSON object of numbers, texts and nulls. Jackson's mapper would take 4 MB of each agent's memory for this. */
    private static String json(Map<String, @Nullable Object> members) {
        StringJoiner object = new StringJoiner(",", "{", "}");
        members.forEach((name, value) ->
                object.add(quoted(name) + ":" + (value instanceof String text ? quoted(text) : value)));
        return object.toString();
    }

    private static String quoted(String text) {
        return '"' + new String(JsonStringEncoder.getInstance().quoteAsString(text)) + '"';
    }

    /** The metrics page for Prometheus, at whatever path it asks for. */
    static Function<URI, Reply> metrics(CollectorRegistry registry) {
        return uri -> new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(registry));
    }
}
