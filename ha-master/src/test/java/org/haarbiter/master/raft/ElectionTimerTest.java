package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.util.timer.Timeout;
import com.alipay.sofa.jraft.util.timer.Timer;
import com.alipay.sofa.jraft.util.timer.TimerTask;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ElectionTimerTest {
    private static final int SILENCE_MILLIS = 1_200;
    private static final int LIBRARY_DELAY_MILLIS = 1_500;

    private final LeaderContactMonitor monitor = new LeaderContactMonitor();
    private final List<Scheduled> scheduled = new ArrayList<>();
    private final List<Long> electionMillis = new ArrayList<>();
    private long nowNanos;
    private final ElectionTimer timer =
            new ElectionTimer(new ManualTimer(), () -> monitor.nanosUntilSilentFor(SILENCE_MILLIS, nowNanos));

    /** Repeats, as the library does. */
    private Timeout start() {
        return timer.newTimeout(
                timeout -> {
                    electionMillis.add(nowNanos / 1_000_000);
                    start();
                },
                LIBRARY_DELAY_MILLIS,
                TimeUnit.MILLISECONDS);
    }

    private void advance(int millis) throws Exception {
        for (int i = 0; i < millis; i++) {
            nowNanos += 1_000_000;
            for (Scheduled next : List.copyOf(scheduled)) {
                if (next.dueNanos <= nowNanos && scheduled.remove(next)) {
                    next.task.run(next);
                }
            }
        }
    }

    @Test
    void firesWhenLeaderIsOverdueAndThenAtLibrarysDelay() throws Exception {
        start();
        for (int i = 0; i < 20; i++) {
            advance(100);
            monitor.recordContact(1, nowNanos);
        }
        advance(3_000);
        assertThat(electionMillis).containsExactly(3_200L, 4_700L);
    }

    @Test
    void usesLibrarysDelayBeforeFirstLeader() throws Exception {
        start();
        advance(2_000);
        assertThat(electionMillis).containsExactly(1_500L);
    }

    @Test
    void cancelsPostponedTimeout() throws Exception {
        Timeout timeout = start();
        advance(1_000);
        monitor.recordContact(1, nowNanos);
        advance(1_000);
        assertThat(timeout.cancel()).isTrue();
        assertThat(scheduled).isEmpty();
    }

    private final class ManualTimer implements Timer {
        @Override
        public Timeout newTimeout(TimerTask task, long delay, TimeUnit unit) {
            Scheduled timeout = new Scheduled(task, nowNanos + unit.toNanos(delay));
            scheduled.add(timeout);
            return timeout;
        }

        @Override
        public Set<Timeout> stop() {
            return Set.of();
        }
    }

    private final class Scheduled implements Timeout {
        private final TimerTask task;
        private final long dueNanos;

        Scheduled(TimerTask task, long dueNanos) {
            this.task = task;
            this.dueNanos = dueNanos;
        }

        @Override
        public Timer timer() {
            return timer;
        }

        @Override
        public TimerTask task() {
            return task;
        }

        @Override
        public boolean isExpired() {
            return false;
        }

        @Override
        public boolean isCancelled() {
            return false;
        }

        @Override
        public boolean cancel() {
            return scheduled.remove(this);
        }
    }
}
