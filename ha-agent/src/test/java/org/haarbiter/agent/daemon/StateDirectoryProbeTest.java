package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.time.Ticker;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StateDirectoryProbeTest {
    private static final Duration INTERVAL = Duration.ofMillis(10);

    @TempDir
    Path work;

    @Test
    void reportsFailingWriteUntilDirectoryRecovers() throws Exception {
        Path state = work.resolve("state");
        try (StateDirectoryProbe probe =
                new StateDirectoryProbe(state, StateDirectoryProbe::writeFile, INTERVAL, Ticker.SYSTEM)) {
            probe.start();
            await(() -> probe.problem() != null);
            assertThat(probe.problem()).returns(ProblemCode.STATE_DIRECTORY_NOT_WRITABLE, Problem::code);
            Files.createDirectory(state);
            await(() -> probe.problem() == null);
            Files.move(state, work.resolve("moved"));
            await(() -> probe.problem() != null);
        }
    }

    @Test
    void reportsHangingWriteAfterTimeout() {
        AtomicLong nanos = new AtomicLong();
        Semaphore disk = new Semaphore(0);
        try (StateDirectoryProbe probe =
                new StateDirectoryProbe(work, directory -> disk.acquireUninterruptibly(), INTERVAL, nanos::get)) {
            probe.start();
            await(disk::hasQueuedThreads);
            nanos.set(StateDirectoryProbe.TIMEOUT.toNanos() - 1);
            assertThat(probe.problem()).isNull();
            nanos.incrementAndGet();
            assertThat(probe.problem()).returns(ProblemCode.STATE_DIRECTORY_NOT_WRITABLE, Problem::code);
            disk.release(Integer.MAX_VALUE);
            await(() -> probe.problem() == null);
        }
    }

    private static void await(BooleanSupplier condition) {
        Eventually.await("the condition holds", Duration.ofSeconds(30)).until(condition::getAsBoolean);
    }
}
