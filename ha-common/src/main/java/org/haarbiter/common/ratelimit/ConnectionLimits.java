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
 * Counts one port's refusals by reason, and the open connections of each address. Refusals are logged once a minute for each
 * address. Bounded. For any thread.
 */
public final class ConnectionLimits {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionLimits.class);

    /** Why something was refused. */
    public enum Reason {
        /** Too many connections are open, in all or of this address. */
        CONNECTIONS,
        /** Too much was asked for in a short time. */
        RATE,
        /** The port doesn't take the data that was sent: too long, malformed, no TLS, a wrong or missing certificate. */
        PROTOCOL,
        /** The caller is unknown, or isn't allowed to make this request. */
        ACCESS;

        /** The reason's word in metrics. */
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
     * Begins with no open connection.
     *
     * @param port the port's name in the log and in metrics
     * @param maxConnections the most connections in all
     * @param maxPerAddress the most connections of one address
     */
    public ConnectionLimits(String port, int maxConnections, int maxPerAddress) {
        this.port = port;
        this.maxConnections = maxConnections;
        this.maxPerAddress = maxPerAddress;
        for (Reason reason : Reason.values()) {
            rejected.put(reason, new LongAdder());
        }
    }

    /** The port's name. */
    public String port() {
        return port;
    }

    /** The maximum number of connections. */
    public int maxConnections() {
        return maxConnections;
    }

    /** Lowers the maximum number of connections, and lets one address have half of them at most. Open connections stay. */
    public synchronized void restrictTo(int connections) {
        if (connections < maxConnections) {
            maxConnections = connections;
            maxPerAddress = Math.min(maxPerAddress, Math.max(1, connections / 2));
        }
    }

    /** Counts a new connection; false if it exceeds a limit. Then the refusal is noted, and {@link #release} mustn't follow. */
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
                        ? maxConnections + " connections are open, the most there may be"
                        : maxPerAddress + " connections of this address are open, the most there may be",
                nowNanos);
        return false;
    }

    /** Notes the end of a connection that {@link #tryAcquire} let in. */
    public void release(String address) {
        total.decrementAndGet();
        openByAddress.computeIfPresent(address, (key, count) -> count == 1 ? null : count - 1);
    }

    /** How many connections are open. */
    public int connections() {
        return total.get();
    }

    /** Counts a refusal, and logs it unless that address was logged for the same reason within the last minute. */
    public void recordRejection(Reason reason, String address, String message, long nowNanos) {
        recordRejection(reason, address, CertificateNames.NONE, message, nowNanos);
    }

    /** Counts and logs the refusal of a peer with a proven identity. Refusals of others at the same address must not hide it in the log. */
    public void recordRejection(Reason reason, String address, CertificateNames peer, String message, long nowNanos) {
        Objects.requireNonNull(rejected.get(reason)).increment();
        if (logThrottle
                .tryAcquire(address + " " + reason.label() + " " + peer, nowNanos)
                .isPresent()) {
            // What was asked for may stand in it.
            LOG.warn(
                    "{}: refused to {}: {}",
                    port,
                    address,
                    TextSanitizer.sanitize(TextSanitizer.redactTlsRecord(message)));
        }
    }

    /** How often something was refused since the start, by reason. */
    public SortedMap<String, Long> rejections() {
        TreeMap<String, Long> counts = new TreeMap<>();
        rejected.forEach((reason, count) -> counts.put(reason.label(), count.sum()));
        return counts;
    }
}
