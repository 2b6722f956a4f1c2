package org.haarbiter.agent.process;

import org.jspecify.annotations.Nullable;

/** One run of a server, as far as a probe must know it: {@link ServerProcess} on a real host. Thread-safe. */
public interface WatchedProcess {
    /** The process id. */
    int pid();

    /** A name of this run that no other run has, over restarts and boots. */
    String instance();

    /** The evidence of the process's end as last seen, without a new check; null while none was seen. */
    @Nullable
    String exitReason();

    /** Checks now. Returns the evidence of the process's end; null while it can run. */
    @Nullable
    String pollExit();

    /** True if a signal has stopped the process: it does nothing until another lets it go on. */
    boolean isStopped();

    /** The processor time that all threads of the process have had, in ms; -1 if it can't be read. */
    long cpuMillis();
}
