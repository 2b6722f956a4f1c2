package org.haarbiter.common.ratelimit;

import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.tls.CertificateNames;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts one listener's rejections by reason, and its open connections per address. Rejections are logged once a minute
 * per address. Memory use is bounded. Thread-safe.
 */
public final class ConnectionLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionLimits.class);

    /** The reason for a rejection. */
    public enum Reason {
        /** Too many connections are open, in total or from this address. */
        CONNECTIONS,
        /** The rate limit was exceeded. */
        RATE,
        /** The input is invalid: too long, malformed, not TLS, or with a wrong or missing certificate. */
        PROTOCOL,
        /** The caller is unauthenticated, or not authorized for this request. */
        ACCESS;

        /** The metric label value. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final String port;
    private volatile int maxConnections;
    private volatile int maxPerAddress;
    private final Map<String, Integer> openByAddress = new ConcurrentHashMap<>();
    private final Map<Reason, LongAdder> rejected = new EnumMap<>(Reason.class);
    private final LogThrottle<String> logThrottle = new LogThrottle<>(Duration.ofMinutes(1));
    private final AtomicInteger total = new AtomicInteger();

    /**
     * Creates limits with no open connections.
     *
     * @param port the listener's name in logs and metrics
     * @param maxConnections the maximum number of connections in total
     * @param maxPerAddress the maximum number of connections from one address
     */
    public ConnectionLimits(String port, int maxConnections, int maxPerAddress) {
        this.port = port;
        this.maxConnections = maxConnections;
        this.maxPerAddress = maxPerAddress;
        for (Reason reason : Reason.values()) {
            rejected.put(reason, new LongAdder());
        }
    }

    /** The listener's name. */
    public String port() {
        return port;
    }

    /** The maximum number of connections. */
    public int maxConnections() {
        return maxConnections;
    }

    /**
     * Lowers the maximum number of connections, and limits one address to half of them. Open connections are not
     * closed.
     */
    public synchronized void restrictTo(int connections) {
        if (connections < maxConnections) {
            maxConnections = connections;
            maxPerAddress = Math.min(maxPerAddress, Math.max(1, connections / 2));
        }
    }

    /**
     * Counts a new connection. If it exceeds a limit, records the rejection and returns false; do not call
     * {@link #release} then.
     */
    public boolean tryAcquire(String address, long nowNanos) {
        int addressCount = openByAddress.merge(address, 1, Integer::sum);
        int totalCount = total.incrementAndGet();
        if (totalCount <= maxConnections && addressCount <= maxPerAddress) {
            return true;
        }
        release(address);
        recordRejection(
                Reason.CONNECTIONS,
                address,
                totalCount > maxConnections
                        ? "the limit of " + maxConnections + " connections is reached"
                        : "the limit of " + maxPerAddress + " connections per address is reached",
                nowNanos);
        return false;
    }

    /** Releases a connection admitted by {@link #tryAcquire}. */
    public void release(String address) {
        total.decrementAndGet();
        openByAddress.computeIfPresent(address, (key, count) -> count == 1 ? null : count - 1);
    }

    /** The number of open connections. */
    public int connections() {
        return total.get();
    }

    /** Counts a rejection, and logs it unless that address was logged for the same reason within the last minute. */
    public void recordRejection(Reason reason, String address, String message, long nowNanos) {
        recordRejection(reason, address, CertificateNames.NONE, message, nowNanos);
    }

    /**
     * Counts and logs the rejection of an authenticated peer. Throttled per identity, so that others at the same
     * address cannot suppress it.
     */
    public void recordRejection(Reason reason, String address, CertificateNames peer, String message, long nowNanos) {
        Objects.requireNonNull(rejected.get(reason)).increment();
        if (logThrottle
                .tryAcquire(address + " " + reason.label() + " " + peer, nowNanos)
                .isPresent()) {
            // The message may contain client input.
            LOG.warn(
                    "{}: rejected {}: {}",
                    port,
                    address,
                    TextSanitizer.sanitize(TextSanitizer.redactTlsRecord(message)));
        }
    }

    /** The number of rejections since startup, by reason. */
    public SortedMap<String, Long> rejections() {
        TreeMap<String, Long> counts = new TreeMap<>();
        rejected.forEach((reason, count) -> counts.put(reason.label(), count.sum()));
        return counts;
    }
}
