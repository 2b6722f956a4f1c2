package org.haarbiter.sim;

import java.util.ArrayDeque;

/** A simulated process that can freeze or exit, and has its own drifting clock. */
class SimProcess {
    final String name;
    final EventQueue eventQueue;
    private final double clockRate;
    private final long clockOffset;
    private final ArrayDeque<Runnable> deferred = new ArrayDeque<>();
    private int incarnation;
    private boolean up;
    private boolean frozen;
    private long frozenSinceNanos;

    SimProcess(String name, EventQueue eventQueue, SeededRandom random) {
        this.name = name;
        this.eventQueue = eventQueue;
        // Any two clocks drift apart by less than the 1% that the rules tolerate.
        this.clockRate = 1.0 + (random.nextInt(9) - 4) / 1_000.0;
        this.clockOffset = 1_000_000_000L * random.nextInt(1_000);
    }

    final long clock() {
        return clockOffset + (long) (eventQueue.now() * clockRate);
    }

    final boolean isUp() {
        return up;
    }

    final boolean isFrozen() {
        return frozen;
    }

    /** When the current freeze began, in virtual time. */
    final long frozenSinceNanos() {
        return frozenSinceNanos;
    }

    final int incarnation() {
        return incarnation;
    }

    final void markStarted() {
        up = true;
        incarnation++;
    }

    final void markExited() {
        up = false;
        frozen = false;
        incarnation++;
        deferred.clear();
    }

    /**
     * Runs an action now if the process is still in the expected incarnation. The action is deferred while the process
     * is frozen, and dropped if the process has exited.
     */
    final void deliver(int expectedIncarnation, Runnable action) {
        if (!up || expectedIncarnation != incarnation) {
            return;
        }
        if (frozen) {
            deferred.add(() -> deliver(expectedIncarnation, action));
        } else {
            action.run();
        }
    }

    /** Runs an action after the given time on this process's own clock. */
    final void schedule(long nanos, Runnable action) {
        int expectedIncarnation = incarnation;
        eventQueue.schedule((long) (nanos / clockRate), () -> deliver(expectedIncarnation, action));
    }

    final void freeze() {
        frozenSinceNanos = frozen ? frozenSinceNanos : eventQueue.now();
        frozen = up;
    }

    final void thaw() {
        if (!frozen) {
            return;
        }
        frozen = false;
        int pending = deferred.size();
        for (int i = 0; i < pending && !frozen; i++) {
            Runnable next = deferred.poll();
            if (next == null) {
                break;
            }
            next.run();
        }
    }
}
