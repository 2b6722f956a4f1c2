package org.haarbiter.master.admin;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;

/**
 * One row of the {@link RouteTable}. Immutable.
 *
 * @param method {@code GET}, which also serves {@code HEAD}, or {@code POST}
 * @param path the path, in which {@code {name}} stands for one segment and occurs at most once
 * @param description complete sentences in Markdown; the first is the summary
 * @param requestType the type of the JSON body; null if the request has none
 * @param responseTypes the body type by status, without errors: a record, an array of records or {@code JsonNode} for
 *     JSON, {@code String} for plain text, {@code Void} for no body
 */
record Route(
        String method,
        String path,
        Access access,
        String description,
        List<QueryParameter> parameters,
        @Nullable Class<?> requestType,
        SortedMap<Integer, Class<?>> responseTypes,
        Handler handler) {
    static final String NAME_VARIABLE = "{name}";

    /** The role that a route requires. */
    enum Access {
        PUBLIC("none"),
        METRICS("viewer, or none with access.anonymous-metrics"),
        VIEWER("viewer"),
        /** The caller is authenticated, and the handler checks the role once it knows the command. */
        PER_COMMAND("operator or admin, depending on the command"),
        ADMIN("admin");

        private final String label;

        Access(String label) {
            this.label = label;
        }

        String label() {
            return label;
        }
    }

    /** Handles an authorized request with valid parameters. Runs on a listener thread and may block. */
    @FunctionalInterface
    interface Handler {
        Reply handle(AdminHandlers handlers, Call call) throws AdminException, IOException, InterruptedException;
    }

    /**
     * A request that matched a route.
     *
     * @param caller null if the route needed no authentication
     * @param name the value of {@code {name}}; empty if the path has none
     * @param query the validated query parameters
     */
    record Call(Request request, Authorizer.@Nullable Caller caller, String name, Map<String, String> query) {
        Authorizer.Caller authenticatedCaller() {
            return Objects.requireNonNull(caller, "the route needs no authentication");
        }

        @Nullable
        String text(QueryParameter parameter) {
            String value = query.get(parameter.name());
            return value == null ? parameter.defaultValue() : value;
        }

        boolean flag(QueryParameter parameter) {
            return Boolean.parseBoolean(text(parameter));
        }

        /** Returns 0 for an omitted parameter without a default. */
        long number(QueryParameter parameter) {
            String value = text(parameter);
            return value == null ? 0 : Long.parseLong(value);
        }
    }

    static Route get(
            String path,
            Access access,
            Class<?> responseType,
            String description,
            Handler handler,
            QueryParameter... parameters) {
        return new Route("GET", path, access, description, List.of(parameters), null, ok(responseType), handler);
    }

    static Route post(
            String path,
            Access access,
            Class<?> requestType,
            Class<?> responseType,
            String description,
            Handler handler) {
        return new Route("POST", path, access, description, List.of(), requestType, ok(responseType), handler);
    }

    private static SortedMap<Integer, Class<?>> ok(Class<?> responseType) {
        return Collections.unmodifiableSortedMap(new TreeMap<>(Map.of(200, responseType)));
    }

    /** Returns a copy with one more regular response. */
    Route withResponse(int status, Class<?> type) {
        TreeMap<Integer, Class<?>> types = new TreeMap<>(responseTypes);
        types.put(status, type);
        return new Route(
                method,
                path,
                access,
                description,
                parameters,
                requestType,
                Collections.unmodifiableSortedMap(types),
                handler);
    }

    /** The first sentence of the description. */
    String summary() {
        int end = description.indexOf(". ");
        return end < 0 ? description : description.substring(0, end + 1);
    }

    /** Returns the value of {@code {name}}, which is empty if the route has none; null if the path does not match. */
    @Nullable
    String match(String requestPath) {
        int start = path.indexOf(NAME_VARIABLE);
        if (start < 0) {
            return path.equals(requestPath) ? "" : null;
        }
        String suffix = path.substring(start + NAME_VARIABLE.length());
        int end = requestPath.length() - suffix.length();
        if (end <= start || !requestPath.startsWith(path.substring(0, start)) || !requestPath.endsWith(suffix)) {
            return null;
        }
        String name = requestPath.substring(start, end);
        return name.contains("/") ? null : name;
    }

    /**
     * Decodes and validates a query string. Outside {@code /v1} it is ignored, because load balancers and scrapers may
     * append parameters of their own.
     */
    Map<String, String> parseQuery(@Nullable String rawQuery) throws AdminException {
        Map<String, String> query = new TreeMap<>();
        if (rawQuery == null || rawQuery.isEmpty() || !path.startsWith("/v1/")) {
            return query;
        }
        for (String pair : rawQuery.split("&", -1)) {
            int equals = pair.indexOf('=');
            if (equals <= 0) {
                throw new AdminException(Kind.BAD_REQUEST, "a query parameter must be NAME=VALUE, got '" + pair + "'");
            }
            // Decoding cannot fail: java.net.URI has already rejected malformed escapes.
            String name = URLDecoder.decode(pair.substring(0, equals), StandardCharsets.UTF_8);
            String value = URLDecoder.decode(pair.substring(equals + 1), StandardCharsets.UTF_8);
            parameter(name).validate(value);
            query.put(name, value);
        }
        return query;
    }

    private QueryParameter parameter(String name) throws AdminException {
        List<String> names = parameters.stream().map(QueryParameter::name).toList();
        if (!names.contains(name)) {
            throw new AdminException(
                    Kind.BAD_REQUEST,
                    "unknown query parameter '" + name + "' (" + this + " accepts "
                            + (names.isEmpty() ? "none" : String.join(", ", names)) + ")");
        }
        return parameters.get(names.indexOf(name));
    }

    @Override
    public String toString() {
        return method + " " + path;
    }
}
