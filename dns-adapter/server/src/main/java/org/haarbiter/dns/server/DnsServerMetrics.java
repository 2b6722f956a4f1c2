package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;

/** The server's counters since startup. Thread-safe. */
public final class DnsServerMetrics {

    private static final int RCODES = 24;
    private static final List<String> RCODE_NAMES = List.of(
            "NOERROR",
            "FORMERR",
            "SERVFAIL",
            "NXDOMAIN",
            "NOTIMP",
            "REFUSED",
            "6",
            "7",
            "8",
            "NOTAUTH",
            "10",
            "11",
            "12",
            "13",
            "14",
            "15",
            "BADVERS",
            "17",
            "18",
            "19",
            "20",
            "21",
            "22",
            "BADCOOKIE");

    final LongAdder udpQueries = new LongAdder();
    final LongAdder tcpQueries = new LongAdder();
    /** Packets that get no response because they lack a header or are responses themselves. */
    final LongAdder unanswerable = new LongAdder();

    final LongAdder malformed = new LongAdder();
    final LongAdder truncated = new LongAdder();
    final LongAdder rateSlipped = new LongAdder();
    final LongAdder rateDropped = new LongAdder();
    final LongAdder overloadDropped = new LongAdder();
    final LongAdder sendFailures = new LongAdder();
    final LongAdder tcpRejected = new LongAdder();
    final LongAdder internalErrors = new LongAdder();
    private final LongAdder[] byRcode = new LongAdder[RCODES];

    /** Creates the counters, all zero. */
    public DnsServerMetrics() {
        for (int i = 0; i < RCODES; i++) {
            byRcode[i] = new LongAdder();
        }
    }

    void countResponse(int rcode) {
        byRcode[rcode].increment();
    }

    /**
     * A snapshot of all counters. It is not atomic, because queries continue while it is taken.
     *
     * @param udpQueries packets received over UDP
     * @param tcpQueries messages received over TCP
     * @param responsesByRcode responses by RCODE name; unused codes are omitted
     * @param unanswerable ignored packets: those without a complete header, and unsolicited responses
     * @param malformed queries answered with FORMERR, and TCP messages too long to be a query
     * @param truncated responses that did not fit into a packet, so that the client must retry over TCP
     * @param dropped queries and responses dropped because of a limit or an error
     * @param internalErrors queries left unanswered because of an internal error
     */
    public record Snapshot(
            long udpQueries,
            long tcpQueries,
            SortedMap<String, Long> responsesByRcode,
            long unanswerable,
            long malformed,
            long truncated,
            Dropped dropped,
            long internalErrors) {
        /**
         * Queries and responses dropped because of a limit or an error.
         *
         * @param rateSlipped responses that the rate limiter replaced with an empty, truncated one
         * @param rateDropped responses that the rate limiter dropped
         * @param overloadDropped packets not processed or not answered because a queue was full
         * @param sendFailures responses that the kernel did not accept
         * @param tcpRejected connections closed immediately because of the connection limit
         */
        public record Dropped(
                long rateSlipped, long rateDropped, long overloadDropped, long sendFailures, long tcpRejected) {}
    }

    /** Reads all counters. */
    public Snapshot snapshot() {
        TreeMap<String, Long> rcodes = new TreeMap<>();
        for (int i = 0; i < RCODES; i++) {
            long count = byRcode[i].sum();
            if (count > 0) {
                rcodes.put(RCODE_NAMES.get(i), count);
            }
        }
        return new Snapshot(
                udpQueries.sum(),
                tcpQueries.sum(),
                Collections.unmodifiableSortedMap(rcodes),
                unanswerable.sum(),
                malformed.sum(),
                truncated.sum(),
                new Snapshot.Dropped(
                        rateSlipped.sum(),
                        rateDropped.sum(),
                        overloadDropped.sum(),
                        sendFailures.sum(),
                        tcpRejected.sum()),
                internalErrors.sum());
    }
}
