package org.haarbiter.agent.daemon;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import io.prometheus.client.CollectorRegistry;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.URI;
import java.util.Map;
import java.util.StringJoiner;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.join.JoinProgress;
import org.jspecify.annotations.Nullable;

/** The request handlers of the agent's status listeners. Thread-safe. */
final class StatusRoutes {
    private static final String TEXT = "text/plain; charset=utf-8";

    private StatusRoutes() {}

    /** The health handler for load balancers. Returns a status code and a JSON object with the reason. */
    static Function<Request, Reply> health(HealthChecks checks) {
        return request -> {
            URI uri = request.uri();
            HealthChecks.Response response = checks.respond(uri.getPath(), uri.getRawQuery());
            return new Reply(response.status(), "application/json", json(response.body()));
        };
    }

    /**
     * Serializes a JSON object of numbers, strings and nulls. Jackson's mapper would add 4 MB to each agent's memory.
     */
    private static String json(Map<String, @Nullable Object> members) {
        StringJoiner object = new StringJoiner(",", "{", "}");
        members.forEach((name, value) ->
                object.add(quoted(name) + ":" + (value instanceof String text ? quoted(text) : value)));
        return object.toString();
    }

    private static String quoted(String text) {
        return '"' + new String(JsonStringEncoder.getInstance().quoteAsString(text)) + '"';
    }

    /**
     * The handler of the metrics port: Prometheus metrics for any path but {@link JoinProgress#PATH}. It rejects a
     * request whose parameter {@code agent} is not this {@code GROUP/MEMBER}, because Prometheus would label the
     * samples as the other member's.
     */
    static Function<Request, Reply> metrics(
            MemberIdentity identity, CollectorRegistry registry, Supplier<JoinProgress> progress) {
        String agent = identity.group() + "/" + identity.member();
        return request -> {
            String query = request.uri().getQuery();
            if (query != null
                    && Stream.of(query.split("&", -1))
                            .anyMatch(pair -> pair.startsWith("agent=") && !pair.equals("agent=" + agent))) {
                return new Reply(404, TEXT, "this is the agent of " + agent + "\n");
            }
            if (!JoinProgress.PATH.equals(request.uri().getPath())) {
                return new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(registry));
            }
            // The progress quotes the server's errors.
            return isThisHost(request.remoteAddress().getAddress())
                    ? new Reply(200, TEXT, progress.get().toText())
                    : new Reply(403, TEXT, "only the agent's own host may read the progress\n");
        };
    }

    private static boolean isThisHost(InetAddress address) {
        try {
            return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
        } catch (SocketException e) {
            throw new UncheckedIOException(e);
        }
    }
}
