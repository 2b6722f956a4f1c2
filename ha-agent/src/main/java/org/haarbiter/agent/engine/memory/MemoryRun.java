package org.haarbiter.agent.engine.memory;

import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * One run of a {@link MemoryServer}, in the place of a process.
 *
 * @param pid the number of the server's start, from 1
 */
record MemoryRun(MemoryServer server, int pid) implements WatchedProcess {
    static final String END = "killed in memory";

    @Override
    public String instance() {
        return server.serverId() + "/" + pid;
    }

    @Override
    public @Nullable String end() {
        return server.stateOf(this) == ServerState.DEAD ? END : null;
    }

    @Override
    public @Nullable String look() {
        return end();
    }

    @Override
    public boolean stopped() {
        return server.stateOf(this) == ServerState.HUNG;
    }

    @Override
    public long processorMillis() {
        return -1;
    }
}
