package org.haarbiter.common.logging;

import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.logging.Handler;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import org.haarbiter.common.os.DaemonThreads;

/**
 * Passes log records to another handler on a dedicated thread, so that a slow or blocked output never delays the
 * caller. Records that exceed the queue's capacity are dropped, and a later line reports their number. Thread-safe.
 */
final class AsyncHandler extends Handler {
    static final int CAPACITY = 2_048;

    private static final long FLUSH_TIMEOUT_NANOS = 500_000_000;

    /** A record with the label of the thread that logged it. */
    private record LabelledRecord(LogRecord event, String label) {}

    private final Handler target;

    // Guarded by this. A record stays in the queue until it is written.
    private final ArrayDeque<LabelledRecord> queue = new ArrayDeque<>();
    private long dropped;

    /** Starts the daemon thread, which runs until the process exits. */
    AsyncHandler(Handler target) {
        this.target = target;
        DaemonThreads.create("log-writer", this::run).start();
    }

    @Override
    public synchronized void publish(LogRecord event) {
        if (queue.size() >= CAPACITY) {
            dropped++;
            return;
        }
        queue.add(new LabelledRecord(event, Logging.label()));
        notifyAll();
    }

    private void run() {
        try {
            while (true) {
                LabelledRecord next = awaitNext();
                Logging.labelThread(next.label());
                target.publish(next.event());
                onWritten();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private synchronized LabelledRecord awaitNext() throws InterruptedException {
        while (queue.isEmpty()) {
            wait();
        }
        return queue.getFirst();
    }

    private synchronized void onWritten() {
        queue.removeFirst();
        if (dropped > 0) {
            LogRecord notice =
                    new LogRecord(Level.WARNING, "dropped " + dropped + " log messages because the output was blocked");
            notice.setLoggerName(AsyncHandler.class.getName());
            queue.add(new LabelledRecord(notice, ""));
            dropped = 0;
        }
        notifyAll();
    }

    /** Waits until the queue is written, for at most 500 ms. */
    @Override
    public synchronized void flush() {
        long deadline = System.nanoTime() + FLUSH_TIMEOUT_NANOS;
        try {
            while (!queue.isEmpty() && deadline - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Only flushes: closing a blocked target would block too. The JDK calls this when the process exits. */
    @Override
    public void close() {
        flush();
    }
}
