package org.haarbiter.master.daemon;

import java.util.Iterator;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.loop.MasterLoop;
import org.haarbiter.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * An answer about all groups, built once for all callers that ask at the same time. It is built in pieces, and the arbiter decides
 * between them. It is made once a second. Only an entry in the log brings the next one sooner, so that whoever has acted
 * sees the act. For any thread.
 *
 * @param <T> the answer
 */
final class Picture<T> {
    /** The longest that a decision waits for a piece. In a storm one piece is made between two rounds of decisions, so smaller ones starve. */
    private static final long PIECE_NANOS = 2_000_000;

    /** Pictures that entries bring sooner take at most one part in this many of the arbiter's thread. */
    private static final int SHARE = 50;

    private static final long LONGEST_GAP_NANOS = 1_000_000_000;

    /** One picture that is being made. Its methods run on the arbiter's thread. */
    interface Drawing<T> {
        /** Adds a group, which may have been forgotten since the picture began. */
        void add(Arbiter arbiter, String group, long nowNanos, long wallMillis);

        /** The picture, after all groups were added. */
        T whole(Arbiter arbiter, long nowNanos, long wallMillis);
    }

    private record Made<T>(T view, long beganNanos, long index) {}

    private final MasterLoop loop;
    private final LongFunction<Drawing<T>> drawings;
    private final ScheduledExecutorService thread;

    // Guarded by this.
    private @Nullable Made<T> made;
    private @Nullable CompletableFuture<T> next;
    private @Nullable Making underWay;
    private boolean making;
    private long gapNanos;
    private long lastNanos = Ticker.SYSTEM.nanos() - LONGEST_GAP_NANOS;

    /**
     * Makes no picture yet.
     *
     * @param drawings begins a picture in a Raft term; runs on {@code thread}
     * @param thread for the work between the pieces; stays the caller's
     */
    Picture(MasterLoop loop, LongFunction<Drawing<T>> drawings, ScheduledExecutorService thread) {
        this.loop = loop;
        this.drawings = drawings;
        this.thread = thread;
    }

    /** The newest picture if it is still fresh, otherwise the next picture. */
    synchronized CompletableFuture<T> get() {
        Made<T> last = made;
        if (last != null
                && Ticker.SYSTEM.nanos() - last.beganNanos() < LONGEST_GAP_NANOS
                && last.index() == loop.appliedIndex()) {
            return CompletableFuture.completedFuture(last.view());
        }
        Making begun = underWay;
        if (begun != null && begun.index == loop.appliedIndex()) {
            return begun.wanted.copy();
        }
        CompletableFuture<T> wanted = next;
        if (wanted == null) {
            wanted = new CompletableFuture<>();
            next = wanted;
            if (!making) {
                begin();
            }
        }
        return wanted.copy();
    }

    private synchronized void begin() {
        making = true;
        long wait = Math.max(0, lastNanos + gapNanos - Ticker.SYSTEM.nanos());
        var unused = thread.schedule(this::make, wait, TimeUnit.NANOSECONDS);
    }

    /** A picture that is being made. All but its beginning runs on the arbiter's thread. */
    private final class Making {
        private final long beganNanos = Ticker.SYSTEM.nanos();
        private final long index = loop.appliedIndex();
        private final CompletableFuture<T> wanted;
        private long tookNanos;

        Making(CompletableFuture<T> wanted) {
            this.wanted = wanted;
        }

        /** Makes the next piece. The last piece adds no group, and gives the whole picture. */
        private Optional<T> piece(Arbiter arbiter, Drawing<T> drawing, Iterator<String> names) {
            long began = Ticker.SYSTEM.nanos();
            long wallMillis = System.currentTimeMillis();
            Optional<T> whole =
                    names.hasNext() ? Optional.empty() : Optional.of(drawing.whole(arbiter, began, wallMillis));
            while (names.hasNext() && Ticker.SYSTEM.nanos() - began < PIECE_NANOS) {
                drawing.add(arbiter, names.next(), began, wallMillis);
            }
            tookNanos += Ticker.SYSTEM.nanos() - began;
            return whole;
        }

        private CompletableFuture<T> rest(Drawing<T> drawing, Iterator<String> names) {
            return loop.look(arbiter -> piece(arbiter, drawing, names))
                    .thenComposeAsync(
                            whole -> whole.map(CompletableFuture::completedFuture)
                                    .orElseGet(() -> rest(drawing, names)),
                            thread);
        }
    }

    private void make() {
        Making one;
        synchronized (this) {
            one = new Making(Objects.requireNonNull(next));
            underWay = one;
            next = null;
        }
        record Beginning(long term, Iterator<String> names) {}

        var unused = loop.look(arbiter ->
                        new Beginning(arbiter.term(), arbiter.groups().iterator()))
                .thenComposeAsync(beginning -> one.rest(drawings.apply(beginning.term()), beginning.names()), thread)
                .whenComplete((view, failure) -> made(one, view, failure));
    }

    private void made(Making one, @Nullable T view, @Nullable Throwable failure) {
        synchronized (this) {
            if (view != null) {
                made = new Made<>(view, one.beganNanos, one.index);
            }
            lastNanos = one.beganNanos;
            gapNanos = Math.min(LONGEST_GAP_NANOS, SHARE * one.tookNanos);
            making = false;
            underWay = null;
            if (next != null) {
                begin();
            }
        }
        if (view != null) {
            one.wanted.complete(view);
        } else {
            one.wanted.completeExceptionally(failure == null ? new IllegalStateException("no picture") : failure);
        }
    }
}
