package org.haarbiter.master.loop;

import java.util.ArrayDeque;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.haarbiter.time.Ticker;

/**
 * The queue of questions from people and programs that observe the arbiter. However many there are, a decision waits for one
 * answer at most, and all answers together take half of the thread's time. Any thread may enter a question; all else runs on the
 * loop's thread.
 */
final class Questions {
    private static final int MOST = 1_000;

    /** How long short answers may be made one after the other. */
    private static final long PIECE_NANOS = 1_000_000;

    private final Semaphore room = new Semaphore(MOST);
    private final ArrayDeque<Runnable> waiting = new ArrayDeque<>();
    private final Ticker ticker;
    private final LongConsumer took;
    private long nextNanos;

    /** Holds no question yet. {@code took} is told how long each turn of answers has held the thread, in ns. */
    Questions(Ticker ticker, LongConsumer took) {
        this.took = took;
        this.ticker = ticker;
        this.nextNanos = ticker.nanos();
    }

    /**
     * Enters a question; false if too many questions wait.
     *
     * @param inbox the loop's inbox. The answer reflects everything that was put there before, such as the asker's own command
     */
    boolean enter(Runnable question, Predicate<Runnable> inbox) {
        if (!room.tryAcquire()) {
            return false;
        }
        if (inbox.test(() -> waiting.add(question))) {
            return true;
        }
        room.release();
        return false;
    }

    /** The time at which the next question may be answered; {@code otherwise} if no question waits. */
    long nextNanos(long otherwise) {
        return waiting.isEmpty() ? otherwise : nextNanos;
    }

    /** Answers one question, and more while the loop has nothing else to do. */
    void answer(BooleanSupplier idle) {
        long began = ticker.nanos();
        Runnable question = began < nextNanos ? null : waiting.poll();
        while (question != null) {
            room.release();
            question.run();
            long now = ticker.nanos();
            nextNanos = now + (now - began);
            question = idle.getAsBoolean() && now - began < PIECE_NANOS ? waiting.poll() : null;
            if (question == null) {
                took.accept(now - began);
            }
        }
    }
}
