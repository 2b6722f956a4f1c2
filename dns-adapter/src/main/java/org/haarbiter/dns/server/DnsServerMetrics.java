package org.haarbiter.dns.server;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.LongAdder;

/** The server's counters, all since its start. Any thread. */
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
    /** The packets that can't be answered: they have no header, or are responses themselves. */
    final LongAdder unanswerable = new LongAdder();

    final LongAdder malformed = new LongAdder();
    final LongAdder truncated = new LongAdder();
    final LongAdder rateSlipped = new LongAdder();
    final LongAdder rateDropped = new LongAdder();
    final LongAdder overloadDropped = new LongAdder();
    final LongAdder sendFailures = new LongAdder();
    final LongAdder tcpRejected = new LongAdder();
    final LongAdder fullTransfers = new LongAdder();
    final LongAdder incrementalTransfers = new LongAdder();
    final LongAdder failedTransfers = new LongAdder();
    final LongAdder rejectedTransfers = new LongAdder();
    final LongAdder badSignatures = new LongAdder();
    final LongAdder notifiesSent = new LongAdder();
    final LongAdder notifyFailures = new LongAdder();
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
     * All counts at one moment, or nearly: queries go on meanwhile.
     *
     * @param udpQueries packets that came by UDP
     * @param tcpQueries messages that came by TCP
     * @param responsesByRcode what was answered, by the name of the code; codes that were never used are missing
     * @param unanswerable packets without a whole header, and responses that came unasked: neither gets an answer
     * @param malformed queries that were answered by FORMERR, and TCP messages too long to be one
     * @param truncated responses that didn't fit into a packet, so that the client must come by TCP
     * @param dropped the queries and responses that a limit or a fault held back
     * @param transfers the transfers of zones, and the notifications that set them off
     * @param badSignatures queries with an unknown key, a wrong signature or a wrong time
     * @param internalErrors queries without an answer because of a defect of this program
     */
    public record Snapshot(
            long udpQueries,
            long tcpQueries,
            SortedMap<String, Long> responsesByRcode,
            long unanswerable,
            long malformed,
            long truncated,
            Dropped dropped,
            Transfers transfers,
            long badSignatures,
            long internalErrors) {
        /**
         * The queries and responses that a limit or a fault held back.
         *
         * @param rateSlipped responses in whose stead the rate limit sent an empty, truncated one
         * @param rateDropped responses that the rate limit held back
         * @param overloadDropped packets that weren't looked at, or not answered, because a queue was full
         * @param sendFailures responses that the kernel didn't take
         * @param tcpRejected connections closed at once because there were too many
         */
        public record Dropped(
                long rateSlipped, long rateDropped, long overloadDropped, long sendFailures, long tcpRejected) {}

        /**
         * The transfers of zones, and the notifications that set them off.
         *
         * @param full zones sent as a whole
         * @param incremental changes of a zone sent
         * @param failed transfers that began and didn't come to their end
         * @param rejected transfers that weren't allowed
         * @param notifiesSent notifications sent, repetitions included
         * @param notifyFailures notifications that a secondary didn't acknowledge in all attempts, or refused
         */
        public record Transfers(
                long full, long incremental, long failed, long rejected, long notifiesSent, long notifyFailures) {}
    }

    /** Reads all counts. */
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
                new Snapshot.Transfers(
                        fullTransfers.sum(),
                        incrementalTransfers.sum(),
                        failedTransfers.sum(),
                        rejectedTransfers.sum(),
                        notifiesSent.sum(),
                        notifyFailures.sum()),
                badSignatures.sum(),
                internalErrors.sum());
    }
}
