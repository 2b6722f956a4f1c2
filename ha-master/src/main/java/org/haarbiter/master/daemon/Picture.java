package org.haarbiter.master.daemon;

import java.util.Iterator;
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
 * between them. A caller gets what was true at the call, or later. But if the log hasn't advanced, the answer may be up to a second old.
 * For any thread.
 *
 * @param <T> the answer
 */
final class Picture<T> {
    /** The longest that a decision waits for a piece. In a storm one piece is made between two rounds of decisions, so smaller ones starve. */
    private static final long PIECE_NANOS = 3_000_000;

    /** A picture takes at most one part in this many of the arbiter's thread, or is made once a second, however many callers ask. */
    private static final int SHARE = 20;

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
                && Ticker.SYSTEM.nanos() - last.beganNanos() < gapNanos
                && last.index() == loop.appliedIndex()) {
            return CompletableFuture.completedFuture(last.view());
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
        CompletableFuture<T> wanted;
        synchronized (this) {
            wanted = next;
            next = null;
        }
        if (wanted == null) {
            return;
        }
        Making one = new Making(wanted);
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
