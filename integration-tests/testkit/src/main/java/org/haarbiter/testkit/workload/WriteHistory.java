package org.haarbiter.testkit.workload;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;

/**
 * The write acknowledgements that a client received, in order. All times are {@link System#nanoTime()} values from one
 * JVM.
 */
public final class WriteHistory {

    private static final double NANOS_PER_MILLI = 1e6;

    /**
     * One acknowledged write.
     *
     * @param id the ID that was written
     * @param server the server that acknowledged the write
     * @param connectedNanos when the connection attempt started
     * @param sentNanos just before the statement was sent
     * @param ackedNanos just after the OK was read
     */
    public record Acknowledgement(long id, HostPort server, long connectedNanos, long sentNanos, long ackedNanos) {}

    /**
     * The outage that a fault caused for the client. Times are in milliseconds since the fault.
     *
     * @param lastOldMillis the last acknowledgement by the old primary; negative if it preceded the fault
     * @param firstNewMillis the first acknowledgement by any other server, on any connection
     * @param newServer the server that sent that acknowledgement
     * @param firstFreshMillis the first acknowledgement by another server on a connection initiated after the fault
     */
    public record Outage(double lastOldMillis, double firstNewMillis, HostPort newServer, double firstFreshMillis) {

        /** Returns how long no server acknowledged writes; negative if the old and new primaries overlapped. */
        public double durationMillis() {
            return firstNewMillis - lastOldMillis;
        }
    }

    private final List<Acknowledgement> acks;

    /** Creates a history from acknowledgements in any order. */
    public WriteHistory(List<Acknowledgement> acks) {
        List<Acknowledgement> sorted = new ArrayList<>(acks);
        // Compare by difference, because nanoTime can overflow.
        sorted.sort((a, b) -> Long.signum(a.ackedNanos() - b.ackedNanos()));
        this.acks = List.copyOf(sorted);
    }

    /** All acknowledgements, ordered by their time. */
    public List<Acknowledgement> acks() {
        return acks;
    }

    /** The acknowledged ids, smallest first. */
    public List<Long> ids() {
        return acks.stream()
                .map(Acknowledgement::id)
                .sorted(Comparator.naturalOrder())
                .toList();
    }

    /** Returns the writes acknowledged in the given interval, both ends inclusive. */
    public WriteHistory between(long fromNanos, long toNanos) {
        return new WriteHistory(acks.stream()
                .filter(a -> a.ackedNanos() - fromNanos >= 0 && toNanos - a.ackedNanos() >= 0)
                .toList());
    }

    /**
     * Returns the outage caused by a fault of {@code oldPrimary}. Empty until another server has acknowledged a write
     * on a connection opened after the fault.
     */
    public Optional<Outage> outage(long faultNanos, HostPort oldPrimary) {
        double lastOld = Double.NEGATIVE_INFINITY;
        Acknowledgement firstNew = null;
        Acknowledgement firstFresh = null;
        for (Acknowledgement a : acks) {
            if (a.server().equals(oldPrimary)) {
                // Ignore acknowledgements after the outage has ended, in case the old primary is promoted again.
                if (firstFresh == null) {
                    lastOld = millis(faultNanos, a.ackedNanos());
                }
            } else if (a.ackedNanos() - faultNanos >= 0) {
                if (firstNew == null) {
                    firstNew = a;
                }
                if (firstFresh == null && a.connectedNanos() - faultNanos >= 0) {
                    firstFresh = a;
                }
            }
        }
        if (firstNew == null || firstFresh == null) {
            return Optional.empty();
        }
        return Optional.of(new Outage(
                lastOld,
                millis(faultNanos, firstNew.ackedNanos()),
                firstNew.server(),
                millis(faultNanos, firstFresh.ackedNanos())));
    }

    /** Returns the longest gap between consecutive acknowledgements, or 0 if there are fewer than two. */
    public double maxGapMillis() {
        double maxGap = 0;
        for (int i = 1; i < acks.size(); i++) {
            maxGap = Math.max(
                    maxGap, millis(acks.get(i - 1).ackedNanos(), acks.get(i).ackedNanos()));
        }
        return maxGap;
    }

    /**
     * Returns how long two servers acknowledged writes concurrently, or 0 if they did not. The overlap runs from a
     * second server's first acknowledgement to the first server's last. Restrict the history to one switch with {@link
     * #between} first. Timestamps are taken on client threads, so scheduling delays can show an overlap where there was
     * none.
     */
    public double twoWritersMillis() {
        return overlapMillis(false);
    }

    /**
     * Like {@link #twoWritersMillis}, but counts only writes that were sent to the first server after the second
     * server's first acknowledgement was received. Any value above 0 proves a split brain.
     */
    public double provenTwoWritersMillis() {
        return overlapMillis(true);
    }

    private double overlapMillis(boolean proven) {
        Acknowledgement firstNew = null;
        double overlap = 0;
        for (Acknowledgement a : acks) {
            boolean byOldPrimary = a.server().equals(acks.get(0).server());
            if (firstNew == null && !byOldPrimary) {
                firstNew = a;
            } else if (firstNew != null && byOldPrimary && (!proven || a.sentNanos() - firstNew.ackedNanos() > 0)) {
                overlap = Math.max(overlap, millis(firstNew.ackedNanos(), a.ackedNanos()));
            }
        }
        return overlap;
    }

    private static double millis(long fromNanos, long toNanos) {
        return (toNanos - fromNanos) / NANOS_PER_MILLI;
    }
}
