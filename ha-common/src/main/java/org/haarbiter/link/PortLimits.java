package org.haarbiter.link;

import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import org.haarbiter.words.Printable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts one port's refusals by reason, and the open connections of each address. Refusals are logged once a minute for each
 * address. Bounded. For any thread.
 */
public final class PortLimits {
    private static final Logger LOG = LoggerFactory.getLogger(PortLimits.class);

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
        public String word() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    private final String port;
    private volatile int most;
    private volatile int mostOfAddress;
    private final Map<String, Integer> open = new ConcurrentHashMap<>();
    private final Map<Reason, LongAdder> refused = new EnumMap<>(Reason.class);
    private final Complaints complaints = new Complaints();
    private final AtomicInteger all = new AtomicInteger();

    /**
     * Begins with no open connection.
     *
     * @param port the port's name in the log and in metrics
     * @param most the most connections in all
     * @param mostOfAddress the most connections of one address
     */
    public PortLimits(String port, int most, int mostOfAddress) {
        this.port = port;
        this.most = most;
        this.mostOfAddress = mostOfAddress;
        for (Reason reason : Reason.values()) {
            refused.put(reason, new LongAdder());
        }
    }

    /** The port's name. */
    public String port() {
        return port;
    }

    /** The maximum number of connections. */
    public int maxConnections() {
        return most;
    }

    /** Lowers the maximum number of connections, and lets one address have half of them at most. Open connections stay. */
    public synchronized void restrictTo(int connections) {
        if (connections < most) {
            most = connections;
            mostOfAddress = Math.min(mostOfAddress, Math.max(1, connections / 2));
        }
    }

    /** Counts a new connection; false if it exceeds a limit. Then the refusal is noted, and {@link #closed} mustn't follow. */
    public boolean opened(String address, long nowNanos) {
        int ofAddress = open.merge(address, 1, Integer::sum);
        int now = all.incrementAndGet();
        if (now <= most && ofAddress <= mostOfAddress) {
            return true;
        }
        closed(address);
        refused(
                Reason.CONNECTIONS,
                address,
                now > most
                        ? most + " connections are open, the most there may be"
                        : mostOfAddress + " connections of this address are open, the most there may be",
                nowNanos);
        return false;
    }

    /** Notes the end of a connection that {@link #opened} let in. */
    public void closed(String address) {
        all.decrementAndGet();
        open.computeIfPresent(address, (key, count) -> count == 1 ? null : count - 1);
    }

    /** How many connections are open. */
    public int connections() {
        return all.get();
    }

    /** Counts a refusal, and logs it unless that address was logged for the same reason within the last minute. */
    public void refused(Reason reason, String address, String sentence, long nowNanos) {
        refused(reason, address, CertificateNames.NONE, sentence, nowNanos);
    }

    /** Counts and logs the refusal of a peer with a proven identity. Refusals of others at the same address must not hide it in the log. */
    void refused(Reason reason, String address, CertificateNames who, String sentence, long nowNanos) {
        Objects.requireNonNull(refused.get(reason)).increment();
        if (complaints.due(address, reason.word() + " " + who, nowNanos)) {
            // What was asked for may stand in it.
            LOG.warn("{}: refused to {}: {}", port, address, Printable.of(Printable.withoutRecord(sentence)));
        }
    }

    /** How often something was refused since the start, by reason. */
    public SortedMap<String, Long> refused() {
        TreeMap<String, Long> counts = new TreeMap<>();
        refused.forEach((reason, count) -> counts.put(reason.word(), count.sum()));
        return counts;
    }
}
