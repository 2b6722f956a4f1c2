package org.haarbiter.testkit;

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
import org.haarbiter.testkit.WriteHistory.Acknowledgement;
import org.jspecify.annotations.Nullable;

/**
 * Checks the combined history of all clients of one group, wherever they ran. Times are {@link System#nanoTime()} of one machine. So
 * an operation that ended on one client before another began on a second client happened before it. Only this order is used:
 * nothing that merely looks odd because of a slow thread counts against the group.
 */
public final class HistoryChecker {

    private static final double NANOS_PER_MILLI = 1e6;

    /**
     * The numbers that one client writes.
     *
     * @param first the smallest number
     * @param end the exclusive upper bound
     */
    public record Writer(long first, long end) {

        /** True if the number belongs to this writer. */
        public boolean owns(long id) {
            return id >= first && id < end;
        }
    }

    /**
     * One answered read.
     *
     * @param server the server that the connection was to
     * @param latestIds the largest number found of each writer, in the writers' order; 0 for none
     * @param sentNanos just before the query was sent
     * @param respondedNanos just after the rows were read
     */
    public record Read(HostPort server, List<Long> latestIds, long sentNanos, long respondedNanos) {
        /** Copies the list. */
        public Read {
            latestIds = List.copyOf(latestIds);
        }
    }

    /**
     * A write that was acknowledged by a server whose time as primary was over, as an earlier acknowledgement proves.
     *
     * @param write the write; it was sent after {@code newPrimaryAck} had been read
     * @param newPrimaryAck the first acknowledgement by a later primary; null if {@code write}'s server never was primary
     */
    public record SplitBrainWrite(
            Acknowledgement write, @Nullable Acknowledgement newPrimaryAck) {

        /** The time from the later primary's first acknowledgement to this write's acknowledgement; 0 if there is no later primary. */
        public double millis() {
            Acknowledgement first = newPrimaryAck;
            return first == null ? 0 : (write.ackedNanos() - first.ackedNanos()) / NANOS_PER_MILLI;
        }
    }

    /**
     * A stale read: it didn't find a number that a client had seen before the read began.
     *
     * @param expected the writer's largest number that was acknowledged, or read, before
     * @param found the writer's number that the read found
     * @param staleMillis for how long a number newer than {@code found} had been seen when the read began
     */
    public record StaleRead(Read read, long expected, long found, double staleMillis) {}

    /**
     * The result of the check.
     *
     * @param acknowledged the total number of acknowledged writes
     * @param lost the acknowledged numbers that the last primary lacks
     * @param lostMillis the longest time from a lost write's acknowledgement to its server's last acknowledgement before another
     *     server's next; 0 if no write is lost
     */
    public record CheckResult(
            int acknowledged,
            SortedSet<Long> lost,
            double lostMillis,
            List<SplitBrainWrite> splitBrainWrites,
            List<StaleRead> staleReads) {
        /** Copies the collections. */
        public CheckResult {
            lost = Collections.unmodifiableSortedSet(new TreeSet<>(lost));
            splitBrainWrites = List.copyOf(splitBrainWrites);
            staleReads = List.copyOf(staleReads);
        }

        /** The longest time for which a former primary still acknowledged writes after its time as primary; 0 if none did. */
        public double twoWritersMillis() {
            return splitBrainWrites.stream()
                    .mapToDouble(SplitBrainWrite::millis)
                    .max()
                    .orElse(0);
        }

        /** How long two servers took writes at once, from the first write of a second writer to the last; 0 if that never happened. */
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
     * @param primaries the primaries in the order of the epochs; a server may appear twice
     * @param acks the acknowledgements of all clients, in any order
     * @param writers the writers to which the numbers belong
     * @param reads the reads of all clients, in any order
     * @param storedIds the numbers that the last primary holds
     * @param lossless true if no write may be lost; otherwise a later read needn't find a lost write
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

    /** The longest time for which a server went on acknowledging writes after a lost write, until another server acknowledged one. */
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
     * Finds the writes that a server acknowledged outside its time as primary. Each write is assigned the earliest time as primary in
     * which its server can have acknowledged it. That time is not before the time of any write that was acknowledged before this write
     * was sent. If no such time is left, the server wrote outside its time. The earliest choice leaves the most room for all later
     * writes, so a history that has an explanation is given one.
     */
    private static List<SplitBrainWrite> splitBrainWrites(List<HostPort> primaries, List<Acknowledgement> acks) {
        List<Acknowledgement> sent = new ArrayList<>(acks);
        // By difference, here and below: nanoTime may pass through its largest value.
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

    /** A writer's number, and the time by which it had been seen. */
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

    /** The observations whose number is larger than all earlier ones, in the order of time. */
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
