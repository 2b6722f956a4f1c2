package org.haarbiter.member;

/** Makes threads that keep no process from ending. */
public final class Threads {
    private Threads() {}

    /** Creates a daemon thread that isn't started yet. */
    public static Thread daemon(String name, Runnable task) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}
