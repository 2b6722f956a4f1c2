package org.haarbiter.master.core.endpoints;

import java.util.Locale;
import org.haarbiter.common.model.CheckKind;
import org.jspecify.annotations.Nullable;

/**
 * The health check that every master runs on each endpoint of a group. Immutable.
 *
 * @param kind the operation that has to succeed
 * @param port the port to check, 1 to 65535
 * @param path the path that {@link CheckKind#HTTP} and {@link CheckKind#HTTPS} request; empty otherwise
 * @param host the Host header and the TLS server name; empty for the endpoint's address
 * @param expectedStatus the HTTP response status, 100 to 599; 0 for any from 200 to 399
 * @param expectedBody the text that must occur in the first {@link #BODY_LIMIT_BYTES} of the HTTP response; empty for
 *     any body
 * @param service the service whose health {@link CheckKind#GRPC} requests; empty for the whole server, and for other
 *     kinds
 * @param tls whether a {@linkplain CheckKind#isProtocol protocol check} connects with TLS; false for other kinds
 * @param verifyCertificate whether the server certificate must be issued by a CA that the master trusts, and match
 *     {@code host}
 * @param intervalMillis the time between two checks of an endpoint, with 10% jitter
 * @param timeoutMillis the timeout of a check, including the connect; at most the interval
 * @param rise the number of consecutive successes after which a master considers an endpoint healthy
 * @param fall the number of consecutive failures after which it considers an endpoint unhealthy
 */
public record EndpointCheck(
        CheckKind kind,
        int port,
        String path,
        String host,
        int expectedStatus,
        String expectedBody,
        String service,
        boolean tls,
        boolean verifyCertificate,
        int intervalMillis,
        int timeoutMillis,
        int rise,
        int fall) {

    /** The number of response bytes that are examined. */
    public static final int BODY_LIMIT_BYTES = 64 * 1024;

    private static final int MIN_INTERVAL_MILLIS = 200;
    private static final int MAX_INTERVAL_MILLIS = 3_600_000;
    private static final int MIN_TIMEOUT_MILLIS = 50;
    private static final int MAX_COUNT = 100;
    private static final int MAX_TEXT_LENGTH = 1_000;
    private static final String PATH_PATTERN = "/[!-~]*";
    private static final String SERVICE_PATTERN = "[!-~]{1," + MAX_TEXT_LENGTH + "}";
    private static final String HOST_PATTERN = "[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?";

    /** True if the check begins with a TLS handshake. */
    public boolean usesTls() {
        return tls || kind == CheckKind.HTTPS || kind == CheckKind.TLS;
    }

    /** The reason why this check is invalid, as a sentence with the setting and its value; null if it is valid. */
    public @Nullable String problem() {
        if (port < 1 || port > 65_535) {
            return "port: " + port + " (must be 1 to 65535)";
        }
        if (kind.isHttp() ? !path.matches(PATH_PATTERN) || path.length() > MAX_TEXT_LENGTH : !path.isEmpty()) {
            return "path: '" + path + "' ("
                    + (kind.isHttp()
                            ? "must begin with / and contain no spaces, at most " + MAX_TEXT_LENGTH + " characters"
                            : "only for HTTP or HTTPS checks")
                    + ")";
        }
        if (kind.isHttp()
                ? expectedStatus != 0 && (expectedStatus < 100 || expectedStatus > 599)
                : expectedStatus != 0) {
            return "expected-status: " + expectedStatus + " ("
                    + (kind.isHttp() ? "must be 100 to 599" : "only for HTTP or HTTPS checks")
                    + ")";
        }
        if (kind.isHttp() ? expectedBody.length() > MAX_TEXT_LENGTH : !expectedBody.isEmpty()) {
            return "expected-body: " + expectedBody.length() + " characters ("
                    + (kind.isHttp() ? "must be at most " + MAX_TEXT_LENGTH : "only for HTTP or HTTPS checks")
                    + ")";
        }
        if (!service.isEmpty() && (kind != CheckKind.GRPC || !service.matches(SERVICE_PATTERN))) {
            return "service: '" + service + "' ("
                    + (kind == CheckKind.GRPC
                            ? "must be at most " + MAX_TEXT_LENGTH + " ASCII characters, without spaces"
                            : "only for gRPC checks")
                    + ")";
        }
        if (tls && !kind.isProtocol()) {
            return "tls: true (only for protocol checks; use the kind tls or https instead)";
        }
        boolean usesHost = usesTls() || kind.isHttp() || kind == CheckKind.GRPC;
        if (!host.isEmpty() && (!usesHost || !host.matches(HOST_PATTERN))) {
            return "host: '" + host + "' ("
                    + (usesHost ? "must be a host name, without a port" : "only for checks that use HTTP, gRPC or TLS")
                    + ")";
        }
        if (verifyCertificate && (!usesTls() || host.isEmpty())) {
            return "certificate: trusted ("
                    + (usesTls()
                            ? "requires host, the name that the certificate must match"
                            : "only for checks that use TLS")
                    + ")";
        }
        if (intervalMillis < MIN_INTERVAL_MILLIS || intervalMillis > MAX_INTERVAL_MILLIS) {
            return "interval-millis: " + intervalMillis + " (must be " + MIN_INTERVAL_MILLIS + " to "
                    + MAX_INTERVAL_MILLIS + ")";
        }
        if (timeoutMillis < MIN_TIMEOUT_MILLIS || timeoutMillis > intervalMillis) {
            return "timeout-millis: " + timeoutMillis + " (must be " + MIN_TIMEOUT_MILLIS + " to interval-millis, "
                    + intervalMillis + ", so that checks do not overlap)";
        }
        if (rise < 1 || rise > MAX_COUNT) {
            return "rise: " + rise + " (must be 1 to " + MAX_COUNT + ")";
        }
        return fall < 1 || fall > MAX_COUNT ? "fall: " + fall + " (must be 1 to " + MAX_COUNT + ")" : null;
    }

    /** The check as text for operators. */
    public String describe() {
        return switch (kind) {
            case TCP -> "TCP port " + port;
            case TLS ->
                "TLS port " + port + (host.isEmpty() ? "" : ", host " + host)
                        + (verifyCertificate ? ", certificate verified" : "");
            case ZOOKEEPER, KAFKA, KAFKA_CONTROLLER, ROCKETMQ_NAMESERVER, ROCKETMQ_BROKER, ROCKETMQ_CONTROLLER, GRPC ->
                kind.label().toUpperCase(Locale.ROOT) + " port " + port + (tls ? " with TLS" : "")
                        + (host.isEmpty() ? "" : ", host " + host) + (service.isEmpty() ? "" : ", service " + service)
                        + (verifyCertificate ? ", certificate verified" : "");
            case HTTP, HTTPS ->
                kind + " port " + port + " " + path + (host.isEmpty() ? "" : ", host " + host) + ", status "
                        + (expectedStatus == 0 ? "200 to 399" : Integer.toString(expectedStatus))
                        + (expectedBody.isEmpty() ? "" : ", body contains '" + expectedBody + "'")
                        + (verifyCertificate ? ", certificate verified" : "");
        };
    }
}
