package org.haarbiter.master.raft;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * Runs the disk probe periodically and reports a probe that does not return. A hung {@code fsync} cannot be
 * interrupted, so the probe has a thread of its own. Thread-safe.
 */
final class DiskMonitor implements AutoCloseable {
    /** Longer than the stalls of several seconds that an overloaded but working disk has. */
    static final int TIMEOUT_SECONDS = 15;

    private final Ticker ticker;
    private final ScheduledExecutorService executor =
            Executors.newSingleThreadScheduledExecutor(new DefaultThreadFactory("raft-disk", true));

    /** When the running probe began; null between probes. */
    private volatile @Nullable Long startedNanos;

    DiskMonitor(Ticker ticker) {
        this.ticker = ticker;
    }

    /** Runs the probe with this pause before each run, until {@link #close}. */
    void start(Runnable probe, int intervalMillis) {
        var _ = executor.scheduleWithFixedDelay(
                () -> {
                    startedNanos = ticker.nanos();
                    probe.run();
                    startedNanos = null;
                },
                intervalMillis,
                intervalMillis,
                TimeUnit.MILLISECONDS);
    }

    /** A problem while the running probe has exceeded its timeout; otherwise null. Does not block. */
    @Nullable
    Problem problem() {
        Long started = startedNanos;
        if (started == null || ticker.nanos() - started < TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS)) {
            return null;
        }
        return Problem.critical(
                ProblemCode.MASTER_DISK_STALLED,
                "A write to the disk of the Raft log has not completed within " + TIMEOUT_SECONDS
                        + " s. This master cannot store entries or votes, so it does not count towards the quorum.",
                "Check the disk and the kernel log of its host, or replace the master.");
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
