package org.haarbiter.master.daemon;

import java.util.Iterator;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.loop.MasterLoop;
import org.jspecify.annotations.Nullable;

/**
 * Caches a fleet-wide view, built once for all concurrent callers. It is built in slices, so that the arbiter can make
 * decisions in between. It is rebuilt at most once a second, or sooner after a new log entry, so that an operator sees
 * the effect of a command. Thread-safe.
 *
 * @param <T> the view type
 */
final class FleetStatusCache<T> {
    /**
     * The longest that a slice delays a decision. During a mass failure only one slice runs between decision rounds, so
     * smaller slices would starve the build.
     */
    private static final long SLICE_NANOS = 2_000_000;

    /**
     * Early rebuilds triggered by log entries use at most the reciprocal of this factor of the arbiter thread's time.
     */
    private static final int GAP_FACTOR = 50;

    private static final long MAX_AGE_NANOS = 1_000_000_000;

    /** Builds one view. Its methods run on the arbiter's thread. */
    interface Builder<T> {
        /** Adds a group, which may have been deleted since the build began. */
        void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis);

        /** Returns the view after all groups have been added. */
        T build(Arbiter arbiter, long nowNanos, long timestampMillis);
    }

    private record CachedView<T>(T view, long startNanos, long index) {}

    private final MasterLoop loop;
    private final LongFunction<Builder<T>> builders;
    private final ScheduledExecutorService executor;

    // Guarded by this.
    private @Nullable CachedView<T> cached;
    private @Nullable CompletableFuture<T> next;
    private @Nullable BuildTask inProgress;
    private boolean building;
    private long gapNanos;
    private long lastStartNanos = Ticker.SYSTEM.nanos() - MAX_AGE_NANOS;

    /**
     * Creates an empty cache.
     *
     * @param builders creates a builder for a Raft term; runs on {@code executor}
     * @param executor runs the work between slices; owned by the caller
     */
    FleetStatusCache(MasterLoop loop, LongFunction<Builder<T>> builders, ScheduledExecutorService executor) {
        this.loop = loop;
        this.builders = builders;
        this.executor = executor;
    }

    /** Returns the cached view if it is still fresh, otherwise the next one. */
    synchronized CompletableFuture<T> get() {
        CachedView<T> last = cached;
        if (last != null
                && Ticker.SYSTEM.nanos() - last.startNanos() < MAX_AGE_NANOS
                && last.index() == loop.appliedIndex()) {
            return CompletableFuture.completedFuture(last.view());
        }
        BuildTask running = inProgress;
        if (running != null && running.index == loop.appliedIndex()) {
            return running.future.copy();
        }
        CompletableFuture<T> future = next;
        if (future == null) {
            future = new CompletableFuture<>();
            next = future;
            if (!building) {
                scheduleBuild();
            }
        }
        return future.copy();
    }

    private synchronized void scheduleBuild() {
        building = true;
        long delayNanos = Math.max(0, lastStartNanos + gapNanos - Ticker.SYSTEM.nanos());
        var _ = executor.schedule(this::startBuild, delayNanos, TimeUnit.NANOSECONDS);
    }

    /** A build in progress. Except for its creation, it runs on the arbiter's thread. */
    private final class BuildTask {
        private final long startNanos = Ticker.SYSTEM.nanos();
        private final long index = loop.appliedIndex();
        private final CompletableFuture<T> future;
        private long busyNanos;

        BuildTask(CompletableFuture<T> future) {
            this.future = future;
        }

        /** Builds the next slice. The last slice adds no group and returns the finished view. */
        private Optional<T> buildSlice(Arbiter arbiter, Builder<T> builder, Iterator<String> groups) {
            long sliceStartNanos = Ticker.SYSTEM.nanos();
            long timestampMillis = System.currentTimeMillis();
            Optional<T> result = groups.hasNext()
                    ? Optional.empty()
                    : Optional.of(builder.build(arbiter, sliceStartNanos, timestampMillis));
            while (groups.hasNext() && Ticker.SYSTEM.nanos() - sliceStartNanos < SLICE_NANOS) {
                builder.add(arbiter, groups.next(), sliceStartNanos, timestampMillis);
            }
            busyNanos += Ticker.SYSTEM.nanos() - sliceStartNanos;
            return result;
        }

        private CompletableFuture<T> buildRemaining(Builder<T> builder, Iterator<String> groups) {
            return loop.queryLowPriority(arbiter -> buildSlice(arbiter, builder, groups))
                    .thenComposeAsync(
                            result -> result.map(CompletableFuture::completedFuture)
                                    .orElseGet(() -> buildRemaining(builder, groups)),
                            executor);
        }
    }

    private void startBuild() {
        BuildTask task;
        synchronized (this) {
            task = new BuildTask(Objects.requireNonNull(next));
            inProgress = task;
            next = null;
        }
        record BuildInput(long term, Iterator<String> groups) {}

        var _ = loop.queryLowPriority(arbiter ->
                        new BuildInput(arbiter.term(), arbiter.groups().iterator()))
                .thenComposeAsync(input -> task.buildRemaining(builders.apply(input.term()), input.groups()), executor)
                .whenComplete((view, failure) -> onBuildFinished(task, view, failure));
    }

    private void onBuildFinished(BuildTask task, @Nullable T view, @Nullable Throwable failure) {
        synchronized (this) {
            if (view != null) {
                cached = new CachedView<>(view, task.startNanos, task.index);
            }
            lastStartNanos = task.startNanos;
            gapNanos = Math.min(MAX_AGE_NANOS, GAP_FACTOR * task.busyNanos);
            building = false;
            inProgress = null;
            if (next != null) {
                scheduleBuild();
            }
        }
        if (view != null) {
            task.future.complete(view);
        } else {
            task.future.completeExceptionally(
                    failure == null ? new IllegalStateException("no view was built") : failure);
        }
    }
}
