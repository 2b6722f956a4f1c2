package org.haarbiter.master.sentinel;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Ensures that this master has applied all committed entries, with at most one read-index request in flight. Callers
 * that arrive meanwhile share the next request, which starts when the current one ends. Thread-safe.
 */
final class ReadIndexBarrier {
    private final Supplier<CompletableFuture<Void>> readIndex;
    private boolean inFlight;
    private @Nullable CompletableFuture<Void> next;

    /**
     * Creates an idle barrier.
     *
     * @param readIndex starts a read-index request, whose result reflects the time of the call or later
     */
    ReadIndexBarrier(Supplier<CompletableFuture<Void>> readIndex) {
        this.readIndex = readIndex;
    }

    /**
     * Completes once this master has applied every entry committed before the call; fails if no quorum is reachable.
     */
    CompletableFuture<Void> catchUp() {
        CompletableFuture<Void> future;
        synchronized (this) {
            if (inFlight) {
                if (next == null) {
                    next = new CompletableFuture<>();
                }
                return next;
            }
            inFlight = true;
            future = new CompletableFuture<>();
        }
        startRound(future);
        return future;
    }

    private void startRound(CompletableFuture<Void> round) {
        readIndex.get().whenComplete((ignored, failure) -> {
            CompletableFuture<Void> nextRound;
            synchronized (this) {
                nextRound = next;
                next = null;
                inFlight = nextRound != null;
            }
            if (nextRound != null) {
                startRound(nextRound);
            }
            if (failure == null) {
                round.complete(null);
            } else {
                round.completeExceptionally(failure);
            }
        });
    }
}
