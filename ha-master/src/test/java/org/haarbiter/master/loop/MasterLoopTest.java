package org.haarbiter.master.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Problem;
import org.junit.jupiter.api.Test;

class MasterLoopTest {
    private final CountDownLatch decisions = new CountDownLatch(50);

    private final class Counting implements MasterLoop.Observer {
        @Override
        public void applied(ClusterState before, ClusterState after) {}

        @Override
        public void leading(boolean leading, long term, ClusterState state) {}

        @Override
        public void tick(Arbiter arbiter, long nowNanos) {
            decisions.countDown();
        }

        @Override
        public void refused(Heartbeat heartbeat, Problem problem) {}

        @Override
        public void fault(String sentence, Throwable cause) {}
    }

    /** Whoever gets an answer asks again at once, so that there is always a question. */
    private static void lookAgain(MasterLoop loop) {
        var unused = loop.look(arbiter -> {
                    long end = System.nanoTime() + 3_000_000;
                    while (System.nanoTime() - end < 0) {
                        Thread.onSpinWait();
                    }
                    return true;
                })
                .thenRun(() -> lookAgain(loop));
    }

    @Test
    void whoeverLooksAllTheTimeKeepsNoDecisionBack() throws InterruptedException {
        try (MasterLoop loop = new MasterLoop(
                RehearsalTest.LIMITS,
                Masters.ALONE,
                new MasterLoop.Pace(5, 1, 1),
                new StateCodec(),
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new Counting())) {
            loop.start();
            for (int i = 0; i < 20; i++) {
                lookAgain(loop);
            }
            assertThat(decisions.await(60, TimeUnit.SECONDS)).isTrue();
        }
    }
}
