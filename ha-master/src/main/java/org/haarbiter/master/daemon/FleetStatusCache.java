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
 * An answer about all groups, built once for all callers that ask at the same time. It is built in pieces, and the arbiter decides
 * between them. It is made once a second. Only an entry in the log brings the next one sooner, so that whoever has acted
 * sees the act. For any thread.
 *
 * @param <T> the answer
 */
final class FleetStatusCache<T> {
    /** The longest that a decision waits for a piece. In a storm one piece is made between two rounds of decisions, so smaller ones starve. */
    private static final long SLICE_NANOS = 2_000_000;

    /** Pictures that entries bring sooner take at most one part in this many of the arbiter's thread. */
    private static final int GAP_FACTOR = 50;

    private static final long MAX_AGE_NANOS = 1_000_000_000;

    /** One picture that is being made. Its methods run on the arbiter's thread. */
    interface Builder<T> {
        /** Adds a group, which may have been forgotten since the picture began. */
        void add(Arbiter arbiter, String group, long nowNanos, long timestampMillis);

        /** The picture, after all groups were added. */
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
     * Makes no picture yet.
     *
     * @param builders begins a picture in a Raft term; runs on {@code executor}
     * @param executor for the work between the pieces; stays the caller's
     */
    FleetStatusCache(MasterLoop loop, LongFunction<Builder<T>> builders, ScheduledExecutorService executor) {
        this.loop = loop;
        this.builders = builders;
        this.executor = executor;
    }

    /** The newest picture if it is still fresh, otherwise the next picture. */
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
        var unused = executor.schedule(this::startBuild, delayNanos, TimeUnit.NANOSECONDS);
    }

    /** A picture that is being made. All but its beginning runs on the arbiter's thread. */
    private final class BuildTask {
        private final long startNanos = Ticker.SYSTEM.nanos();
        private final long index = loop.appliedIndex();
        private final CompletableFuture<T> future;
        private long busyNanos;

        BuildTask(CompletableFuture<T> future) {
            this.future = future;
        }

        /** Makes the next piece. The last piece adds no group, and gives the whole picture. */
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

        var unused = loop.queryLowPriority(arbiter ->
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
            task.future.completeExceptionally(failure == null ? new IllegalStateException("no picture") : failure);
        }
    }
}
