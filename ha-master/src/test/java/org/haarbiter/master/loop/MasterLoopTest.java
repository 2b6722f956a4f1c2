package org.haarbiter.master.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.QuorumTopology;
import org.junit.jupiter.api.Test;

class MasterLoopTest {
    private final CountDownLatch ticks = new CountDownLatch(50);

    private final class TickCounter implements MasterLoop.Observer {
        @Override
        public void onApplied(ClusterState before, ClusterState after) {}

        @Override
        public void onLeadershipChanged(boolean isLeader, long term, ClusterState state) {}

        @Override
        public void onTick(Arbiter arbiter, long nowNanos) {
            ticks.countDown();
        }

        @Override
        public void onHeartbeatRejected(Heartbeat heartbeat, Problem problem) {}

        @Override
        public void onFatalError(String message, Throwable cause) {}
    }

    /** Each response triggers the next read, so the queue is never empty. */
    private static void readContinuously(MasterLoop loop) {
        var _ = loop.queryLowPriority(arbiter -> {
                    long end = System.nanoTime() + 3_000_000;
                    while (System.nanoTime() - end < 0) {
                        Thread.onSpinWait();
                    }
                    return true;
                })
                .thenRun(() -> readContinuously(loop));
    }

    @Test
    void continuousReadsDoNotStarveDecisions() throws InterruptedException {
        try (MasterLoop loop = new MasterLoop(
                WarmupTest.TIMEOUTS,
                QuorumTopology.SINGLE,
                new MasterLoop.Intervals(5, 1, 1),
                new StateCodec(),
                Ticker.SYSTEM,
                System::currentTimeMillis,
                new TickCounter())) {
            loop.start();
            for (int i = 0; i < 20; i++) {
                readContinuously(loop);
            }
            assertThat(ticks.await(60, TimeUnit.SECONDS)).isTrue();
        }
    }
}
