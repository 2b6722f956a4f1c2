package org.haarbiter.common.os;

import java.util.concurrent.ThreadFactory;

/** Creates daemon threads and waits for them. */
public final class DaemonThreads {
    private DaemonThreads() {}

    /** Creates a daemon thread that isn't started yet. */
    public static Thread create(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }

    /** A factory whose threads all have this name. */
    public static ThreadFactory factory(String name) {
        return task -> create(name, task);
    }

    /** Waits at most this long for the thread to exit. An interrupt ends the wait and stays set. */
    public static void join(Thread thread, long timeoutMillis) {
        try {
            thread.join(timeoutMillis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
