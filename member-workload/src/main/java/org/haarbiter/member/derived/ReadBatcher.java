package org.haarbiter.member.derived;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Combines concurrent reads into one round trip, as group commit does for writes. Reads that arrive while a batch is in
 * flight form the next batch, which the first of their threads sends. A read therefore never gets a result from before
 * it began, and waits for at most two round trips. A batch has at most one read per thread. Thread-safe.
 */
final class ReadBatcher<Q, R> {
    interface Sender<Q, R> {
        /** Returns one result for each query, in order. Must have a timeout. */
        List<R> send(List<Q> queries) throws DerivedStoreException;
    }

    private final class Batch {
        final List<Q> queries = new ArrayList<>();
        final CompletableFuture<Void> done = new CompletableFuture<>();

        /** Null if the batch failed. Published by {@link #done}. */
        @Nullable
        List<R> results;
    }

    private final Sender<Q, R> sender;

    // Guarded by this.
    private Batch next = new Batch();
    private CompletableFuture<Void> inFlight = CompletableFuture.allOf();

    ReadBatcher(Sender<Q, R> sender) {
        this.sender = sender;
    }

    /** Returns the query's result. If a batch fails, all of its reads fail; the sending thread gets the cause. */
    R read(Q query) throws DerivedStoreException {
        Batch batch;
        int index;
        CompletableFuture<Void> previous;
        synchronized (this) {
            batch = next;
            index = batch.queries.size();
            batch.queries.add(query);
            previous = inFlight;
        }
        if (index == 0) {
            previous.join();
            send(batch);
        }
        batch.done.join();
        if (batch.results == null) {
            throw new DerivedStoreException("a batch of " + batch.queries.size() + " reads failed");
        }
        return batch.results.get(index);
    }

    private void send(Batch batch) throws DerivedStoreException {
        synchronized (this) {
            next = new Batch();
            inFlight = batch.done;
        }
        try {
            batch.results = sender.send(batch.queries);
        } finally {
            batch.done.complete(null);
        }
    }
}
