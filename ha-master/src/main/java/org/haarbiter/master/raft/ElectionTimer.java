package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.util.timer.Timeout;
import com.alipay.sofa.jraft.util.timer.Timer;
import com.alipay.sofa.jraft.util.timer.TimerTask;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Fires when the leader is overdue. The library's timer only polls, once per election timeout plus jitter, so it
 * notices a dead leader after 1 to 2.6 timeouts. Once the leader is overdue, the library's random delays apply to
 * further attempts. Thread-safe.
 */
final class ElectionTimer implements Timer {
    private enum State {
        WAITING,
        EXPIRED,
        CANCELLED
    }

    private final Timer timer;
    private final LongSupplier nanosUntilOverdue;

    /**
     * Creates an election timer on top of a plain one.
     *
     * @param nanosUntilOverdue zero or less if the leader is overdue or there has been none. Must not take the node's
     *     lock
     */
    ElectionTimer(Timer timer, LongSupplier nanosUntilOverdue) {
        this.timer = timer;
        this.nanosUntilOverdue = nanosUntilOverdue;
    }

    @Override
    public Timeout newTimeout(TimerTask task, long delay, TimeUnit unit) {
        Deadline deadline = new Deadline(task);
        long nanos = nanosUntilOverdue.getAsLong();
        deadline.schedule(nanos > 0 ? nanos : unit.toNanos(delay));
        return deadline;
    }

    @Override
    public Set<Timeout> stop() {
        return timer.stop();
    }

    /** A timeout that each message from the leader postpones. */
    private final class Deadline implements Timeout, TimerTask {
        private final TimerTask task;
        private volatile State state = State.WAITING;
        private @Nullable Timeout scheduled;

        Deadline(TimerTask task) {
            this.task = task;
        }

        synchronized void schedule(long nanos) {
            if (state == State.WAITING) {
                scheduled = timer.newTimeout(this, nanos, TimeUnit.NANOSECONDS);
            }
        }

        private synchronized boolean end(State outcome) {
            if (state != State.WAITING) {
                return false;
            }
            state = outcome;
            if (scheduled != null) {
                scheduled.cancel();
            }
            return true;
        }

        @Override
        public void run(Timeout elapsed) throws Exception {
            long nanos = nanosUntilOverdue.getAsLong();
            if (nanos > 0) {
                schedule(nanos);
            } else if (end(State.EXPIRED)) {
                task.run(this);
            }
        }

        @Override
        public Timer timer() {
            return ElectionTimer.this;
        }

        @Override
        public TimerTask task() {
            return task;
        }

        @Override
        public boolean isExpired() {
            return state == State.EXPIRED;
        }

        @Override
        public boolean isCancelled() {
            return state == State.CANCELLED;
        }

        @Override
        public boolean cancel() {
            return end(State.CANCELLED);
        }
    }
}
