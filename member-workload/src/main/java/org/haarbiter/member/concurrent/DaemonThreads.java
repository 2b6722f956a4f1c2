package org.haarbiter.member.concurrent;

/** Creates daemon threads. */
public final class DaemonThreads {
    private DaemonThreads() {}

    /** Creates a daemon thread that isn't started yet. */
    public static Thread create(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}
