package org.haarbiter.lab;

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
import org.haarbiter.lab.WriteHistory.Acknowledgement;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Judges the combined history of all clients of one group, wherever they ran. Times are {@link System#nanoTime()} of one machine. So
 * an operation that ended on one client before another began on a second client happened before it. Only this order is used:
 * nothing that merely looks odd because of a slow thread counts against the group.
 */
public final class HistoryCheck {

    private static final double NANOS_PER_MILLI = 1e6;

    /**
     * The numbers that one client writes.
     *
     * @param first the smallest number
     * @param end the exclusive upper bound
     */
    public record Writer(long first, long end) {

        /** True if the number belongs to this writer. */
        public boolean wrote(long id) {
            return id >= first && id < end;
        }
    }

    /**
     * One answered read.
     *
     * @param server the server that the connection was to
     * @param newest the largest number found of each writer, in the writers' order; 0 for none
     * @param sentNanos just before the query was sent
     * @param answeredNanos just after the rows were read
     */
    public record Read(Endpoint server, List<Long> newest, long sentNanos, long answeredNanos) {
        /** Copies the list. */
        public Read {
            newest = List.copyOf(newest);
        }
    }

    /**
     * A write that was acknowledged by a server whose time as primary was over, as an earlier acknowledgement proves.
     *
     * @param write the write; it was sent after {@code before} had been read
     * @param before the first acknowledgement by a later primary; null if {@code write}'s server never was primary
     */
    public record SecondWriter(
            Acknowledgement write, @Nullable Acknowledgement before) {

        /** The time from the later primary's first acknowledgement to this write's acknowledgement; 0 if there is no later primary. */
        public double millis() {
            Acknowledgement first = before;
            return first == null ? 0 : (write.ackedNanos() - first.ackedNanos()) / NANOS_PER_MILLI;
        }
    }

    /**
     * A stale read: it didn't find a number that a client had seen before the read began.
     *
     * @param wanted the writer's largest number that was acknowledged, or read, before
     * @param found the writer's number that the read found
     * @param staleMillis for how long a number newer than {@code found} had been seen when the read began
     */
    public record ReadBack(Read read, long wanted, long found, double staleMillis) {}

    /**
     * The result of the check.
     *
     * @param acknowledged the total number of acknowledged writes
     * @param lost the acknowledged numbers that the last primary lacks
     * @param lostMillis the longest time from a lost write's acknowledgement to its server's last acknowledgement before another
     *     server's next; 0 if no write is lost
     */
    public record Verdict(
            int acknowledged,
            SortedSet<Long> lost,
            double lostMillis,
            List<SecondWriter> secondWriters,
            List<ReadBack> readsBack) {
        /** Copies the collections. */
        public Verdict {
            lost = Collections.unmodifiableSortedSet(new TreeSet<>(lost));
            secondWriters = List.copyOf(secondWriters);
            readsBack = List.copyOf(readsBack);
        }

        /** The longest time for which a former primary still acknowledged writes after its time as primary; 0 if none did. */
        public double twoWritersMillis() {
            return secondWriters.stream()
                    .mapToDouble(SecondWriter::millis)
                    .max()
                    .orElse(0);
        }

        /** How long two servers took writes at once, from the first write of a second writer to the last; 0 if that never happened. */
        public double overlapMillis() {
            if (secondWriters.isEmpty()) {
                return 0;
            }
            long origin = secondWriters.get(0).write().sentNanos();
            long first = 0;
            long last = 0;
            for (SecondWriter one : secondWriters) {
                first = Math.min(first, one.write().sentNanos() - origin);
                last = Math.max(last, one.write().ackedNanos() - origin);
            }
            return (last - first) / NANOS_PER_MILLI;
        }

        /** The age of the stalest read. */
        public double stalestMillis() {
            return readsBack.stream().mapToDouble(ReadBack::staleMillis).max().orElse(0);
        }
    }

    private HistoryCheck() {}

    /**
     * Judges the clients' history.
     *
     * @param primaries the primaries in the order of the epochs; a server may appear twice
     * @param acknowledgements the acknowledgements of all clients, in any order
     * @param writers the writers to which the numbers belong
     * @param reads the reads of all clients, in any order
     * @param present the numbers that the last primary holds
     * @param lossless true if no write may be lost; otherwise a later read needn't find a lost write
     */
    public static Verdict judge(
            List<Endpoint> primaries,
            List<Acknowledgement> acknowledgements,
            List<Writer> writers,
            List<Read> reads,
            Set<Long> present,
            boolean lossless) {
        SortedSet<Long> lost = acknowledgements.stream()
                .map(Acknowledgement::id)
                .filter(id -> !present.contains(id))
                .collect(Collectors.toCollection(TreeSet::new));
        return new Verdict(
                acknowledgements.size(),
                lost,
                reachMillis(acknowledgements, lost),
                secondWriters(primaries, acknowledgements),
                readsBack(acknowledgements, writers, reads, id -> lossless || present.contains(id)));
    }

    /** The longest time for which a server went on acknowledging writes after a lost write, until another server acknowledged one. */
    private static double reachMillis(List<Acknowledgement> acknowledgements, Set<Long> lost) {
        List<Acknowledgement> sorted = new WriteHistory(acknowledgements).acknowledgements();
        double longest = 0;
        Acknowledgement last = null;
        for (int i = sorted.size() - 1; i >= 0; i--) {
            Acknowledgement one = sorted.get(i);
            if (last == null || !last.server().equals(one.server())) {
                last = one;
            }
            if (lost.contains(one.id())) {
                longest = Math.max(longest, (last.ackedNanos() - one.ackedNanos()) / NANOS_PER_MILLI);
            }
        }
        return longest;
    }

    /**
     * Finds the writes that a server acknowledged outside its time as primary. Each write is assigned the earliest time as primary in
     * which its server can have acknowledged it. That time is not before the time of any write that was acknowledged before this write
     * was sent. If no such time is left, the server wrote outside its time. The earliest choice leaves the most room for all later
     * writes, so a history that has an explanation is given one.
     */
    private static List<SecondWriter> secondWriters(List<Endpoint> primaries, List<Acknowledgement> acknowledgements) {
        List<Acknowledgement> sent = new ArrayList<>(acknowledgements);
        // By difference, here and below: nanoTime may pass through its largest value.
        sent.sort((a, b) -> Long.signum(a.sentNanos() - b.sentNanos()));
        record Placed(Acknowledgement write, int turn) {}
        PriorityQueue<Placed> underWay = new PriorityQueue<>(
                (a, b) -> Long.signum(a.write().ackedNanos() - b.write().ackedNanos()));
        Acknowledgement[] firstOfTurn = new Acknowledgement[primaries.size()];
        int turn = 0;
        List<SecondWriter> found = new ArrayList<>();
        for (Acknowledgement write : sent) {
            Placed ended = underWay.peek();
            while (ended != null && ended.write().ackedNanos() - write.sentNanos() < 0) {
                underWay.poll();
                turn = Math.max(turn, ended.turn());
                if (firstOfTurn[ended.turn()] == null) {
                    firstOfTurn[ended.turn()] = ended.write();
                }
                ended = underWay.peek();
            }
            int own = turn;
            while (own < primaries.size() && !primaries.get(own).equals(write.server())) {
                own++;
            }
            if (own < primaries.size()) {
                underWay.add(new Placed(write, own));
            } else {
                int over = primaries.lastIndexOf(write.server());
                found.add(new SecondWriter(write, over < 0 ? null : firstAfter(firstOfTurn, over)));
            }
        }
        return found;
    }

    private static @Nullable Acknowledgement firstAfter(@Nullable Acknowledgement[] firstOfTurn, int turn) {
        return Arrays.stream(firstOfTurn, turn + 1, firstOfTurn.length)
                .filter(a -> a != null)
                .min((a, b) -> Long.signum(a.ackedNanos() - b.ackedNanos()))
                .orElse(null);
    }

    /** A writer's number, and the time by which it had been seen. */
    private record Seen(long id, long nanos) {}

    private static List<ReadBack> readsBack(
            List<Acknowledgement> acknowledgements, List<Writer> writers, List<Read> reads, LongPredicate lasting) {
        List<ReadBack> found = new ArrayList<>();
        for (int i = 0; i < writers.size(); i++) {
            Writer writer = writers.get(i);
            List<Seen> all = new ArrayList<>();
            for (Acknowledgement one : acknowledgements) {
                if (writer.wrote(one.id()) && lasting.test(one.id())) {
                    all.add(new Seen(one.id(), one.ackedNanos()));
                }
            }
            for (Read read : reads) {
                if (lasting.test(read.newest().get(i))) {
                    all.add(new Seen(read.newest().get(i), read.answeredNanos()));
                }
            }
            List<Seen> records = records(all);
            for (Read read : reads) {
                long newest = read.newest().get(i);
                Seen wanted = lastBefore(records, read.sentNanos());
                if (wanted != null && wanted.id() > newest) {
                    Seen firstMissed = records.stream()
                            .filter(seen -> seen.id() > newest)
                            .findFirst()
                            .orElse(wanted);
                    found.add(new ReadBack(
                            read, wanted.id(), newest, (read.sentNanos() - firstMissed.nanos()) / NANOS_PER_MILLI));
                }
            }
        }
        return found;
    }

    /** The sightings whose number is larger than all earlier ones, in the order of time. */
    private static List<Seen> records(List<Seen> all) {
        all.sort(((Comparator<Seen>) (a, b) -> Long.signum(a.nanos() - b.nanos())).thenComparingLong(Seen::id));
        List<Seen> records = new ArrayList<>();
        long largest = 0;
        for (Seen seen : all) {
            if (seen.id() > largest) {
                largest = seen.id();
                records.add(seen);
            }
        }
        return records;
    }

    private static @Nullable Seen lastBefore(List<Seen> records, long nanos) {
        int from = 0;
        int to = records.size();
        while (from < to) {
            int middle = (from + to) >>> 1;
            if (records.get(middle).nanos() - nanos < 0) {
                from = middle + 1;
            } else {
                to = middle;
            }
        }
        return from == 0 ? null : records.get(from - 1);
    }
}
