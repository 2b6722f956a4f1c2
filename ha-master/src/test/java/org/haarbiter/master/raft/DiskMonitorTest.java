package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.master.raft.RaftCluster.await;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class DiskMonitorTest {
    @Test
    void reportsStalledProbeFromTimeoutUntilItReturns() {
        AtomicLong nanos = new AtomicLong();
        AtomicBoolean probing = new AtomicBoolean();
        CompletableFuture<Void> synced = new CompletableFuture<>();
        try (DiskMonitor monitor = new DiskMonitor(nanos::get)) {
            monitor.start(
                    () -> {
                        probing.set(true);
                        synced.join();
                    },
                    1);
            await("the probe runs", probing::get);

            nanos.set(TimeUnit.SECONDS.toNanos(DiskMonitor.TIMEOUT_SECONDS) - 1);
            assertThat(monitor.problem()).isNull();
            nanos.incrementAndGet();
            assertThat(monitor.problem()).extracting(Problem::code).isEqualTo(ProblemCode.MASTER_DISK_STALLED);

            synced.complete(null);
            await("the problem clears", () -> monitor.problem() == null);
        }
    }
}
