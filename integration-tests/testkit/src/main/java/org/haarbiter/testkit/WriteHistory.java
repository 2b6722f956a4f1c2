package org.haarbiter.testkit;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;

/** The acknowledgements that a client saw, in the order in which it saw them. All times are {@link System#nanoTime()} of one JVM. */
public final class WriteHistory {

    private static final double NANOS_PER_MILLI = 1e6;

    /**
     * One acknowledged write.
     *
     * @param id what was written
     * @param server the server that the connection was to
     * @param connectedNanos when that connection began to be opened
     * @param sentNanos just before the statement was sent
     * @param ackedNanos just after the OK was read
     */
    public record Acknowledgement(long id, HostPort server, long connectedNanos, long sentNanos, long ackedNanos) {}

    /**
     * The outage that a fault caused for the client. Milliseconds are counted from the fault.
     *
     * @param lastOldMillis the last acknowledgement by the old server; negative if it was before the fault
     * @param firstNewMillis the first acknowledgement by any other server, on any connection
     * @param newServer the server that gave this first acknowledgement
     * @param firstFreshMillis the first acknowledgement by another server on a connection that began to be opened after the
     *     fault
     */
    public record Outage(double lastOldMillis, double firstNewMillis, HostPort newServer, double firstFreshMillis) {

        /** How long no server acknowledged anything; negative when two did at once. */
        public double durationMillis() {
            return firstNewMillis - lastOldMillis;
        }
    }

    private final List<Acknowledgement> acks;

    /** A history of these acknowledgements, in any order. */
    public WriteHistory(List<Acknowledgement> acks) {
        List<Acknowledgement> sorted = new ArrayList<>(acks);
        // Compared by difference: nanoTime may pass through its largest value.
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

    /** The part that was acknowledged from one moment to another, both included. */
    public WriteHistory between(long fromNanos, long toNanos) {
        return new WriteHistory(acks.stream()
                .filter(a -> a.ackedNanos() - fromNanos >= 0 && toNanos - a.ackedNanos() >= 0)
                .toList());
    }

    /**
     * The outage that a fault of the server {@code oldPrimary} made; empty until another server acknowledged a write on a
     * connection opened after the fault.
     */
    public Optional<Outage> outage(long faultNanos, HostPort oldPrimary) {
        double lastOld = Double.NEGATIVE_INFINITY;
        Acknowledgement firstNew = null;
        Acknowledgement firstFresh = null;
        for (Acknowledgement a : acks) {
            if (a.server().equals(oldPrimary)) {
                // A server that comes back later as primary again is not part of this outage.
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

    /** The longest time without any acknowledgement between the first and the last of this history; 0 for fewer than two. */
    public double maxGapMillis() {
        double maxGap = 0;
        for (int i = 1; i < acks.size(); i++) {
            maxGap = Math.max(
                    maxGap, millis(acks.get(i - 1).ackedNanos(), acks.get(i).ackedNanos()));
        }
        return maxGap;
    }

    /**
     * How long two servers acknowledged writes at the same time; 0 if they don't overlap. The overlap runs from a second server's first
     * acknowledgement to the last acknowledgement by this history's first server. Call this method on the part of one switch
     * ({@link #between}). The times come from the client's threads. So a thread that waited for a processor can make the overlap look
     * too long, never too short.
     */
    public double twoWritersMillis() {
        return overlapMillis(false);
    }

    /**
     * The proven time for which two servers acknowledged writes at once. It counts only writes that the first server acknowledged and
     * that were sent after the second server's first acknowledgement had been read. Anything above 0 proves that two servers took writes
     * at once.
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
