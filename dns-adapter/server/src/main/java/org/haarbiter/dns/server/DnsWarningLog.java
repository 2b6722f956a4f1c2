package org.haarbiter.dns.server;

import java.time.Duration;
import java.util.function.Supplier;
import org.haarbiter.common.ratelimit.LogThrottle;
import org.haarbiter.common.time.Ticker;
import org.slf4j.Logger;

/**
 * Logs the DNS server's warnings, throttled to one line per kind every ten seconds, with a count of suppressed lines.
 * Thread-safe.
 */
final class DnsWarningLog {

    /** The kinds of warning, each throttled separately. */
    enum Kind {
        MALFORMED,
        SEND_FAILURE,
        INTERNAL_ERROR
    }

    private final Logger log;
    private final Ticker ticker;
    private final LogThrottle<Kind> throttle = new LogThrottle<>(Duration.ofSeconds(10));

    DnsWarningLog(Logger log, Ticker ticker) {
        this.log = log;
        this.ticker = ticker;
    }

    /** Logs the message unless it is throttled; the message is built only if it is logged. */
    void warn(Kind kind, Supplier<String> message) {
        throttle.tryAcquire(kind, ticker.nanos())
                .ifPresent(suppressed -> log.warn("dns server: {}{}", message.get(), suppressedSuffix(suppressed)));
    }

    /** Logs an internal error with its stack trace. It is throttled like warnings, because a packet can trigger it. */
    void internalError(String context, Throwable error) {
        throttle.tryAcquire(Kind.INTERNAL_ERROR, ticker.nanos())
                .ifPresent(suppressed ->
                        log.error("dns server: {}: internal error{}", context, suppressedSuffix(suppressed), error));
    }

    private static String suppressedSuffix(long suppressed) {
        return suppressed == 0 ? "" : " (" + suppressed + " similar messages suppressed)";
    }
}
