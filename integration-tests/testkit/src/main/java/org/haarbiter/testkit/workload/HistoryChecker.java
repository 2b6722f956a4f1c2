package org.haarbiter.testkit.workload;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.workload.WriteHistory.Acknowledgement;
import org.jspecify.annotations.Nullable;

/**
 * Checks the combined history of all clients of one group. All timestamps are {@link System#nanoTime()} values from one
 * machine, so an operation that finished before another began happened before it, even on a different client. The
 * checks rely only on this order, so a slow client thread cannot cause a false violation.
 */
public final class HistoryChecker {

    private static final double NANOS_PER_MILLI = 1e6;

    /**
     * The range of IDs that one client writes.
     *
     * @param first the smallest ID
     * @param end the exclusive upper bound
     */
    public record Writer(long first, long end) {

        /** True if the ID belongs to this writer. */
        public boolean owns(long id) {
            return id >= first && id < end;
        }
    }

    /**
     * A completed read.
     *
     * @param server the server that was queried
     * @param latestIds the highest ID found for each writer, in the order of the writers; 0 for none
     * @param sentNanos the time just before the query was sent
     * @param respondedNanos the time just after the rows were read
     */
    public record Read(HostPort server, List<Long> latestIds, long sentNanos, long respondedNanos) {
        public Read {
            latestIds = List.copyOf(latestIds);
        }
    }

    /**
     * A write that a server acknowledged outside its primary term, as an earlier acknowledgement proves.
     *
     * @param write the write; it was sent after {@code newPrimaryAck} was received
     * @param newPrimaryAck the first acknowledgement by a later primary; null if the server of {@code write} was never
     * primary
     */
    public record SplitBrainWrite(
            Acknowledgement write, @Nullable Acknowledgement newPrimaryAck) {

        /**
         * The time from the later primary's first acknowledgement to this write's acknowledgement; 0 if there is no
         * later primary.
         */
        public double millis() {
            Acknowledgement first = newPrimaryAck;
            return first == null ? 0 : (write.ackedNanos() - first.ackedNanos()) / NANOS_PER_MILLI;
        }
    }

    /**
     * A read that missed an ID that a client had observed before the read began.
     *
     * @param expected the writer's highest ID that was acknowledged or read before the read began
     * @param found the writer's highest ID that the read returned
     * @param staleMillis the time from the first observation of an ID above {@code found} to the start of the read
     */
    public record StaleRead(Read read, long expected, long found, double staleMillis) {}

    /**
     * The result of the check.
     *
     * @param acknowledged the total number of acknowledged writes
     * @param lost the acknowledged IDs that are missing on the last primary
     * @param lostMillis the longest time from the acknowledgement of a lost write to the last acknowledgement by the
     * same server before another server took over; 0 if no write is lost
     */
    public record CheckResult(
            int acknowledged,
            SortedSet<Long> lost,
            double lostMillis,
            List<SplitBrainWrite> splitBrainWrites,
            List<StaleRead> staleReads) {
        public CheckResult {
            lost = Collections.unmodifiableSortedSet(new TreeSet<>(lost));
            splitBrainWrites = List.copyOf(splitBrainWrites);
            staleReads = List.copyOf(staleReads);
        }

        /**
         * The longest time for which a former primary kept acknowledging writes after a later primary's first
         * acknowledgement; 0 if none did.
         */
        public double twoWritersMillis() {
            return splitBrainWrites.stream()
                    .mapToDouble(SplitBrainWrite::millis)
                    .max()
                    .orElse(0);
        }

        /**
         * The duration of the split brain, from sending the first split-brain write to the acknowledgement of the last;
         * 0 if there was none.
         */
        public double overlapMillis() {
            if (splitBrainWrites.isEmpty()) {
                return 0;
            }
            long origin = splitBrainWrites.get(0).write().sentNanos();
            long first = 0;
            long last = 0;
            for (SplitBrainWrite violation : splitBrainWrites) {
                first = Math.min(first, violation.write().sentNanos() - origin);
                last = Math.max(last, violation.write().ackedNanos() - origin);
            }
            return (last - first) / NANOS_PER_MILLI;
        }

        /** The age of the stalest read. */
        public double maxStalenessMillis() {
            return staleReads.stream().mapToDouble(StaleRead::staleMillis).max().orElse(0);
        }
    }

    private HistoryChecker() {}

    /**
     * Checks the clients' history.
     *
     * @param primaries the primaries in epoch order; a server may appear more than once
     * @param acks the acknowledgements of all clients, in any order
     * @param writers the ID ranges of the writers
     * @param reads the reads of all clients, in any order
     * @param storedIds the IDs stored on the last primary
     * @param lossless true if no write may be lost; otherwise a read that misses a lost write is not stale
     */
    public static CheckResult check(
            List<HostPort> primaries,
            List<Acknowledgement> acks,
            List<Writer> writers,
            List<Read> reads,
            Set<Long> storedIds,
            boolean lossless) {
        SortedSet<Long> lost = acks.stream()
                .map(Acknowledgement::id)
                .filter(id -> !storedIds.contains(id))
                .collect(Collectors.toCollection(TreeSet::new));
        return new CheckResult(
                acks.size(),
                lost,
                lossWindowMillis(acks, lost),
                splitBrainWrites(primaries, acks),
                staleReads(acks, writers, reads, id -> lossless || storedIds.contains(id)));
    }

    /**
     * The longest time for which a server went on acknowledging writes after a lost write, until another server
     * acknowledged one.
     */
    private static double lossWindowMillis(List<Acknowledgement> acks, Set<Long> lost) {
        List<Acknowledgement> sorted = new WriteHistory(acks).acks();
        double max = 0;
        Acknowledgement last = null;
        for (int i = sorted.size() - 1; i >= 0; i--) {
            Acknowledgement ack = sorted.get(i);
            if (last == null || !last.server().equals(ack.server())) {
                last = ack;
            }
            if (lost.contains(ack.id())) {
                max = Math.max(max, (last.ackedNanos() - ack.ackedNanos()) / NANOS_PER_MILLI);
            }
        }
        return max;
    }

    /**
     * Finds the writes that a server acknowledged outside its primary terms. Each write is assigned the earliest term
     * of its server that does not precede the term of any write acknowledged before this write was sent. A write
     * without such a term is a violation. Choosing the earliest term constrains later writes least, so a valid
     * assignment is found whenever one exists.
     */
    private static List<SplitBrainWrite> splitBrainWrites(List<HostPort> primaries, List<Acknowledgement> acks) {
        List<Acknowledgement> sent = new ArrayList<>(acks);
        // Compare by difference, here and below, because nanoTime may overflow.
        sent.sort((a, b) -> Long.signum(a.sentNanos() - b.sentNanos()));
        record TermWrite(Acknowledgement write, int term) {}
        PriorityQueue<TermWrite> inProgress = new PriorityQueue<>(
                (a, b) -> Long.signum(a.write().ackedNanos() - b.write().ackedNanos()));
        Acknowledgement[] firstOfTerm = new Acknowledgement[primaries.size()];
        int term = 0;
        List<SplitBrainWrite> found = new ArrayList<>();
        for (Acknowledgement write : sent) {
            TermWrite completed = inProgress.peek();
            while (completed != null && completed.write().ackedNanos() - write.sentNanos() < 0) {
                inProgress.poll();
                term = Math.max(term, completed.term());
                if (firstOfTerm[completed.term()] == null) {
                    firstOfTerm[completed.term()] = completed.write();
                }
                completed = inProgress.peek();
            }
            int writeTerm = term;
            while (writeTerm < primaries.size() && !primaries.get(writeTerm).equals(write.server())) {
                writeTerm++;
            }
            if (writeTerm < primaries.size()) {
                inProgress.add(new TermWrite(write, writeTerm));
            } else {
                int lastTerm = primaries.lastIndexOf(write.server());
                found.add(new SplitBrainWrite(write, lastTerm < 0 ? null : firstAfter(firstOfTerm, lastTerm)));
            }
        }
        return found;
    }

    private static @Nullable Acknowledgement firstAfter(@Nullable Acknowledgement[] firstOfTerm, int term) {
        return Arrays.stream(firstOfTerm, term + 1, firstOfTerm.length)
                .filter(a -> a != null)
                .min((a, b) -> Long.signum(a.ackedNanos() - b.ackedNanos()))
                .orElse(null);
    }

    /** A written ID, and the time at which a client observed it. */
    private record Observed(long id, long nanos) {}

    private static List<StaleRead> staleReads(
            List<Acknowledgement> acks, List<Writer> writers, List<Read> reads, LongPredicate mustSurvive) {
        List<StaleRead> found = new ArrayList<>();
        for (int i = 0; i < writers.size(); i++) {
            Writer writer = writers.get(i);
            List<Observed> observations = new ArrayList<>();
            for (Acknowledgement ack : acks) {
                if (writer.owns(ack.id()) && mustSurvive.test(ack.id())) {
                    observations.add(new Observed(ack.id(), ack.ackedNanos()));
                }
            }
            for (Read read : reads) {
                if (mustSurvive.test(read.latestIds().get(i))) {
                    observations.add(new Observed(read.latestIds().get(i), read.respondedNanos()));
                }
            }
            List<Observed> marks = highWaterMarks(observations);
            for (Read read : reads) {
                long latestId = read.latestIds().get(i);
                Observed expected = lastBefore(marks, read.sentNanos());
                if (expected != null && expected.id() > latestId) {
                    Observed firstMissed = marks.stream()
                            .filter(observed -> observed.id() > latestId)
                            .findFirst()
                            .orElse(expected);
                    found.add(new StaleRead(
                            read, expected.id(), latestId, (read.sentNanos() - firstMissed.nanos()) / NANOS_PER_MILLI));
                }
            }
        }
        return found;
    }

    /** The observations whose ID is higher than all earlier ones, in chronological order. */
    private static List<Observed> highWaterMarks(List<Observed> observations) {
        observations.sort(
                ((Comparator<Observed>) (a, b) -> Long.signum(a.nanos() - b.nanos())).thenComparingLong(Observed::id));
        List<Observed> marks = new ArrayList<>();
        long maxId = 0;
        for (Observed observed : observations) {
            if (observed.id() > maxId) {
                maxId = observed.id();
                marks.add(observed);
            }
        }
        return marks;
    }

    private static @Nullable Observed lastBefore(List<Observed> marks, long nanos) {
        int from = 0;
        int to = marks.size();
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (marks.get(middle).nanos() - nanos < 0) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return from == 0 ? null : marks.get(from - 1);
    }
}
