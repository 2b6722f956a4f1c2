package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the server's process and reports its exit, once per process. The kernel shows the exit in {@code /proc}
 * within a millisecond. The pidfd and sockets report it only after the memory has been freed, about 90 ms later per
 * resident gigabyte. If the kernel reports thread exits ({@link ExitEvents}), each event triggers a probe, and an idle
 * watch costs almost nothing. Otherwise the watch polls every few milliseconds. The pidfd wakes the same loop
 * immediately.
 */
public final class ProcessWatch implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProcessWatch.class);

    /**
     * The poll interval between events: a single-threaded server causes an event only once its process has fully
     * exited.
     */
    private static final int FALLBACK_POLL_MILLIS = 500;

    /**
     * The poll interval if the kernel sends no events. Polling every 2 ms takes 4% of a core; every 10 ms should take a
     * fifth of that, and delays detection by 5 ms on average. The pidfd wakes the loop immediately, but fires only
     * after the memory has been freed.
     */
    private static final int NO_EVENTS_POLL_MILLIS = 10;

    /**
     * The number of polls after an event. The kernel may not show the exit yet, or only a connection thread may have
     * exited.
     */
    private static final int POLLS_AFTER_EVENT = 3;

    /** The interval of those polls. The kernel shows an exit in {@code /proc} within a millisecond. */
    private static final int AFTER_EVENT_POLL_MILLIS = 2;

    private final ExitListener listener;
    private final Thread thread;
    private volatile @Nullable ServerProcess watched;
    private volatile boolean closed;
    private @Nullable ServerProcess lastNotified;

    /** Starts the watcher thread, with no process yet. */
    public ProcessWatch(ExitListener listener) {
        this.listener = listener;
        this.thread = DaemonThreads.create("process-watch", this::run);
        thread.start();
    }

    /** Watches this process from now on, and closes the previous one. */
    public void watch(ServerProcess process) {
        watched = process;
        LockSupport.unpark(thread);
    }

    /**
     * Probes the process immediately, on the calling thread. For a caller that has lost its connection, which may mean
     * that the process has exited.
     */
    public void recheck() {
        ServerProcess process = watched;
        if (process != null && process.pollExit() != null) {
            notifyExit(process);
        }
    }

    private void run() {
        ServerProcess current = null;
        try (ExitEvents subscription = new ExitEvents()) {
            ExitEvents events =
                    subscription.unavailable() == null ? subscription : fallBackToPolling(subscription.unavailable());
            int fastPolls = 0;
            while (!closed) {
                ServerProcess process = watched;
                if (process != current) {
                    // Closed here and nowhere else: this thread may be waiting on its descriptors.
                    if (current != null) {
                        current.close();
                    }
                    current = process;
                    if (process != null && events != null) {
                        events = listen(events, process);
                        // The process may have exited before the filter was attached.
                        fastPolls = POLLS_AFTER_EVENT;
                    }
                } else if (process == null) {
                    LockSupport.park(this);
                } else {
                    String exitReason = events == null || fastPolls > 0
                            ? process.awaitExit(events == null ? NO_EVENTS_POLL_MILLIS : AFTER_EVENT_POLL_MILLIS, -1)
                            : process.awaitExit(FALLBACK_POLL_MILLIS, events.fd());
                    if (exitReason != null) {
                        notifyExit(process);
                    }
                    // Read events only after a poll, so that a burst of thread exits costs no more than continuous
                    // polling.
                    if (events != null) {
                        fastPolls = events.pollExit() ? POLLS_AFTER_EVENT : Math.max(0, fastPolls - 1);
                    }
                }
            }
        } finally {
            if (current != null) {
                current.close();
            }
        }
    }

    private @Nullable ExitEvents listen(ExitEvents events, ServerProcess process) {
        try {
            events.watch(process.pid());
            return events;
        } catch (LastErrorException e) {
            return fallBackToPolling("the kernel rejects the process event filter: " + LibC.describe(e));
        }
    }

    private @Nullable ExitEvents fallBackToPolling(String reason) {
        LOG.info(
                "kernel process events are unavailable: {}. Polling the server process every {} ms instead,"
                        + " which uses some CPU time and delays exit detection by up to that interval",
                reason,
                NO_EVENTS_POLL_MILLIS);
        return null;
    }

    private void notifyExit(ServerProcess process) {
        String exitReason = process.exitReason();
        synchronized (this) {
            if (exitReason == null || lastNotified == process) {
                return;
            }
            lastNotified = process;
            // A concurrent recheck must not return before the listener knows of the exit.
            listener.onExit(process.instance(), exitReason);
            if (watched == process) {
                watched = null;
            }
        }
    }

    /** Stops the thread. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
    }
}
