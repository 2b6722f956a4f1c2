package org.haarbiter.master.loop;

import java.util.ArrayDeque;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.haarbiter.common.time.Ticker;

/**
 * Queues low-priority reads from API clients. Regardless of their number, a decision waits for at most one read, and
 * reads use at most half of the thread's time. Any thread may enqueue a read; everything else runs on the loop's
 * thread.
 */
final class ReadQueue {
    private static final int CAPACITY = 1_000;

    /** The time budget for consecutive short reads. */
    private static final long TIME_SLICE_NANOS = 1_000_000;

    private final Semaphore permits = new Semaphore(CAPACITY);
    private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
    private final Ticker ticker;
    private final LongConsumer onSliceFinished;
    private long nextNanos;

    /** Creates an empty queue. {@code onSliceFinished} receives the duration of each slice of reads, in ns. */
    ReadQueue(Ticker ticker, LongConsumer onSliceFinished) {
        this.onSliceFinished = onSliceFinished;
        this.ticker = ticker;
        this.nextNanos = ticker.nanos();
    }

    /**
     * Enqueues a read; false if the queue is full.
     *
     * @param inbox the loop's inbox. The read observes every earlier event in it, such as the client's own command
     */
    boolean offer(Runnable read, Predicate<Runnable> inbox) {
        if (!permits.tryAcquire()) {
            return false;
        }
        if (inbox.test(() -> queue.add(read))) {
            return true;
        }
        permits.release();
        return false;
    }

    /** The earliest time for the next read; {@code defaultNanos} if the queue is empty. */
    long nextNanos(long defaultNanos) {
        return queue.isEmpty() ? defaultNanos : nextNanos;
    }

    /** Runs one read, and more while the loop is idle. */
    void runSlice(BooleanSupplier idle) {
        long startNanos = ticker.nanos();
        Runnable read = startNanos < nextNanos ? null : queue.poll();
        while (read != null) {
            permits.release();
            read.run();
            long now = ticker.nanos();
            nextNanos = now + (now - startNanos);
            read = idle.getAsBoolean() && now - startNanos < TIME_SLICE_NANOS ? queue.poll() : null;
            if (read == null) {
                onSliceFinished.accept(now - startNanos);
            }
        }
    }
}
