package org.haarbiter.agent.process;

import org.jspecify.annotations.Nullable;

/** The view of a server process that a probe needs; {@link ServerProcess} on a real host. Thread-safe. */
public interface WatchedProcess {
    /** The process id. */
    int pid();

    /** An identifier of this process that is unique across restarts and reboots. */
    String instance();

    /** The last observed exit reason, without a new check; null if no exit was observed. */
    @Nullable
    String exitReason();

    /**
     * Checks the process now. Returns the evidence for its exit, such as "pid 7 is a zombie", or null if it has not
     * exited. The evidence does not state the exit itself, because every message that quotes it does.
     */
    @Nullable
    String pollExit();

    /** True if a signal has stopped the process. It does not run until it receives SIGCONT. */
    boolean isStopped();

    /** The CPU time of all threads of the process, in ns; -1 if it cannot be read. */
    long cpuNanos();

    /** True if a debugger has stopped the process. */
    default boolean isTraced() {
        return false;
    }

    /** True if a thread is in an uninterruptible wait, as for a disk. Reads a file for each thread. */
    default boolean waitsForDisk() {
        return false;
    }

    /** True if a signal, a debugger or the cgroup freezer has stopped the process. */
    default boolean isFrozen() {
        return isStopped();
    }
}
