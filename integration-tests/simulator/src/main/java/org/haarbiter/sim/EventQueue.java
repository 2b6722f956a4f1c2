package org.haarbiter.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.PriorityQueue;

/** A deterministic event queue in virtual time. Events run in time order, and ties run in insertion order. */
final class EventQueue {
    private record Event(long atNanos, long sequence, Runnable action) implements Comparable<Event> {
        @Override
        public int compareTo(Event other) {
            int byTime = Long.compare(atNanos, other.atNanos);
            return byTime != 0 ? byTime : Long.compare(sequence, other.sequence);
        }
    }

    private static final int RECENT_EVENTS = 80;

    private final PriorityQueue<Event> events = new PriorityQueue<>();
    private final ArrayDeque<String> recent = new ArrayDeque<>();
    private final List<String> trace = new ArrayList<>();
    private final boolean keepTrace;
    private long now;
    private long sequence;
    private long count;

    /**
     * Creates an empty queue.
     *
     * @param keepTrace true to keep the full trace instead of only the most recent entries
     */
    EventQueue(boolean keepTrace) {
        this.keepTrace = keepTrace;
    }

    long now() {
        return now;
    }

    long count() {
        return count;
    }

    void schedule(long nanos, Runnable action) {
        events.add(new Event(now + Math.max(0, nanos), sequence++, action));
    }

    /** Runs the next event. Returns false, and advances the clock to {@code endNanos}, if no event is due by then. */
    boolean step(long endNanos) {
        Event next = events.peek();
        if (next == null || next.atNanos() > endNanos) {
            now = endNanos;
            return false;
        }
        events.remove();
        now = next.atNanos();
        count++;
        next.action().run();
        return true;
    }

    void log(String line) {
        String entry = (now / 1_000_000) + "." + (now / 100_000 % 10) + " " + line;
        if (keepTrace) {
            trace.add(entry);
        }
        recent.addLast(entry);
        if (recent.size() > RECENT_EVENTS) {
            recent.removeFirst();
        }
    }

    List<String> recent() {
        return List.copyOf(recent);
    }

    List<String> trace() {
        return List.copyOf(trace);
    }
}
