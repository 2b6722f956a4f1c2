package org.haarbiter.master.daemon;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.StatusView;
import org.haarbiter.master.admin.MasterFacts;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * The status of the whole fleet, built once for all callers that ask at the same time. It is built in pieces, and the arbiter
 * decides between them. For 1,000 groups it takes some 50 ms of the thread that decides over failovers. A caller gets what was true
 * at the call, or later. But if the log hasn't advanced, the status may be up to a second old. For any thread.
 */
final class Picture implements AutoCloseable {
    /** The longest that a decision may have to wait for one piece of the picture. */
    private static final long PIECE_NANOS = 2_000_000;

    /** Pictures take at most one part in this many of the arbiter's thread, however many callers ask. */
    private static final int SHARE = 20;

    private static final long LONGEST_GAP_NANOS = 1_000_000_000;

    /** A question to the arbiter on its own thread. */
    interface Asking {
        /** Asks the question; fails if the arbiter's thread is overloaded. */
        <T> CompletableFuture<T> ask(Function<Arbiter, T> question);
    }

    private record Made(StatusView view, long beganNanos, long index) {}

    private final Asking arbiter;
    private final LongFunction<MasterFacts> facts;
    private final LongSupplier appliedIndex;
    private final ScheduledExecutorService thread;

    // Guarded by this.
    private @Nullable Made made;
    private @Nullable CompletableFuture<StatusView> next;
    private boolean making;
    private long gapNanos;
    private long lastNanos = Ticker.SYSTEM.nanos() - LONGEST_GAP_NANOS;

    /**
     * Makes no picture yet.
     *
     * @param facts gives the master's facts for a term; may take some ms
     */
    Picture(Asking arbiter, LongFunction<MasterFacts> facts, LongSupplier appliedIndex) {
        this.arbiter = arbiter;
        this.facts = facts;
        this.appliedIndex = appliedIndex;
        ScheduledThreadPoolExecutor one = new ScheduledThreadPoolExecutor(1, task -> {
            Thread made = new Thread(task, "picture");
            made.setDaemon(true);
            return made;
        });
        one.setRemoveOnCancelPolicy(true);
        this.thread = one;
    }

    /** The newest picture if it is still fresh, otherwise the next picture. */
    synchronized CompletableFuture<StatusView> get() {
        Made last = made;
        if (last != null
                && Ticker.SYSTEM.nanos() - last.beganNanos() < gapNanos
                && last.index() == appliedIndex.getAsLong()) {
            return CompletableFuture.completedFuture(last.view());
        }
        CompletableFuture<StatusView> wanted = next;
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
        private final long index = appliedIndex.getAsLong();
        private final CompletableFuture<StatusView> wanted;
        private final List<GroupSummary> groups = new ArrayList<>();
        private long tookNanos;

        Making(CompletableFuture<StatusView> wanted) {
            this.wanted = wanted;
        }

        /** Makes the next piece. The result is the whole status after the last piece, and null before. */
        private @Nullable StatusView piece(Arbiter of, MasterFacts known, Iterator<String> names) {
            long began = Ticker.SYSTEM.nanos();
            long wallMillis = System.currentTimeMillis();
            StatusView whole = null;
            while (whole == null && Ticker.SYSTEM.nanos() - began < PIECE_NANOS) {
                if (!names.hasNext()) {
                    whole = Views.status(of, known, groups, began, wallMillis);
                    break;
                }
                String name = names.next();
                // It may have been forgotten since the last piece.
                if (of.groups().contains(name)) {
                    groups.add(Views.summary(of, known, name, began, wallMillis));
                }
            }
            tookNanos += Ticker.SYSTEM.nanos() - began;
            return whole;
        }

        private CompletableFuture<StatusView> rest(MasterFacts known, Iterator<String> names) {
            return arbiter.ask(of -> Optional.ofNullable(piece(of, known, names)))
                    .thenComposeAsync(
                            whole -> whole.map(CompletableFuture::completedFuture)
                                    .orElseGet(() -> rest(known, names)),
                            thread);
        }
    }

    private void make() {
        CompletableFuture<StatusView> wanted;
        synchronized (this) {
            wanted = next;
            next = null;
        }
        if (wanted == null) {
            return;
        }
        Making one = new Making(wanted);
        record Beginning(long term, List<String> names) {}

        var unused = arbiter.ask(of -> new Beginning(of.term(), List.copyOf(of.groups())))
                .thenComposeAsync(
                        beginning -> one.rest(
                                facts.apply(beginning.term()), beginning.names().iterator()),
                        thread)
                .whenComplete((view, failure) -> made(one, view, failure));
    }

    private void made(Making one, @Nullable StatusView view, @Nullable Throwable failure) {
        synchronized (this) {
            if (view != null) {
                made = new Made(view, one.beganNanos, one.index);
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

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
