package org.haarbiter.agent.engine.memory;

import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link MemoryServer}, simulating a process.
 *
 * @param pid the server's start count, from 1
 */
record MemoryProcess(MemoryServer server, int pid) implements WatchedProcess {
    static final String EXIT_REASON = "killed in memory";

    @Override
    public String instance() {
        return server.serverId() + "/" + pid;
    }

    @Override
    public @Nullable String exitReason() {
        return server.stateOf(this) == ServerState.DEAD ? EXIT_REASON : null;
    }

    @Override
    public @Nullable String pollExit() {
        return exitReason();
    }

    @Override
    public boolean isStopped() {
        return server.stateOf(this) == ServerState.HUNG;
    }

    @Override
    public long cpuNanos() {
        return -1;
    }
}
