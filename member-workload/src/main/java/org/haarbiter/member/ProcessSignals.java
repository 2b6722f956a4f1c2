package org.haarbiter.member;

import java.util.concurrent.Semaphore;
import org.haarbiter.common.os.SignalHandlers;

/**
 * Delivers SIGHUP, SIGTERM and SIGINT to the main thread. A shutdown hook would not do, because the JDK and libraries
 * close the log and their clients in hooks that run at the same time.
 */
final class ProcessSignals {
    private final Semaphore received = new Semaphore(0);
    private volatile boolean terminated;

    /** Installs the handlers for the rest of the process's life. A second SIGTERM or SIGINT calls {@code abort}. */
    ProcessSignals(Runnable abort) {
        SignalHandlers.onTermination(() -> {
            if (terminated) {
                abort.run();
            }
            terminated = true;
            received.release();
        });
        SignalHandlers.onHangup(received::release);
    }

    /** Blocks until SIGTERM or SIGINT, and runs {@code reload} on the calling thread at each SIGHUP. */
    void awaitTermination(Runnable reload) throws InterruptedException {
        for (received.acquire(); !terminated; received.acquire()) {
            reload.run();
        }
    }
}
