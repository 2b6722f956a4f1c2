package org.haarbiter.master.sentinel;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Makes sure that this master has what a quorum has committed, with at most one question to the quorum under way. A caller that asks
 * meanwhile waits for the next question, which begins when the present one ends. Thread-safe.
 */
final class ReadIndexBarrier {
    private final Supplier<CompletableFuture<Void>> readIndex;
    private boolean inFlight;
    private @Nullable CompletableFuture<Void> next;

    /**
     * Asks nothing yet.
     *
     * @param readIndex asks the quorum; the answer is about the time of the question or later
     */
    ReadIndexBarrier(Supplier<CompletableFuture<Void>> readIndex) {
        this.readIndex = readIndex;
    }

    /** Completes once this master has everything that was committed before the call; fails where no quorum can be asked. */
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
