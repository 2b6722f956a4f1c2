package org.haarbiter.master.loop;

import java.util.ArrayDeque;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.haarbiter.common.time.Ticker;

/**
 * The queue of questions from people and programs that observe the arbiter. However many there are, a decision waits for one
 * answer at most, and all answers together take half of the thread's time. Any thread may enter a question; all else runs on the
 * loop's thread.
 */
final class ReadQueue {
    private static final int CAPACITY = 1_000;

    /** How long short answers may be made one after the other. */
    private static final long TIME_SLICE_NANOS = 1_000_000;

    private final Semaphore permits = new Semaphore(CAPACITY);
    private final ArrayDeque<Runnable> queue = new ArrayDeque<>();
    private final Ticker ticker;
    private final LongConsumer onSliceFinished;
    private long nextNanos;

    /** Holds no question yet. {@code onSliceFinished} is told how long each turn of answers has held the thread, in ns. */
    ReadQueue(Ticker ticker, LongConsumer onSliceFinished) {
        this.onSliceFinished = onSliceFinished;
        this.ticker = ticker;
        this.nextNanos = ticker.nanos();
    }

    /**
     * Enters a question; false if too many questions wait.
     *
     * @param inbox the loop's inbox. The answer reflects everything that was put there before, such as the asker's own command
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

    /** The time at which the next question may be answered; {@code defaultNanos} if no question waits. */
    long nextNanos(long defaultNanos) {
        return queue.isEmpty() ? defaultNanos : nextNanos;
    }

    /** Answers one question, and more while the loop has nothing else to do. */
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
