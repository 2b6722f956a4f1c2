package org.haarbiter.agent.engine.probe;

import org.haarbiter.agent.engine.EngineException;

/**
 * Knows whether a server is surely closed to writes. A probe's word counts only if no command that opens writes ran beside it.
 * Thread-safe.
 */
public final class WritabilityTracker {
    private int startedCount;
    private int finishedCount;
    private boolean fenced;

    WritabilityTracker() {}

    /** Notes that a command begins which may open writes. {@link #endEnablingWrites} must follow, however the command ends. */
    public synchronized void beginEnablingWrites() {
        startedCount++;
        fenced = false;
    }

    /** Notes that the command has ended. */
    public synchronized void endEnablingWrites() {
        finishedCount = startedCount;
    }

    /** How many such commands have begun. */
    public synchronized int generation() {
        return startedCount;
    }

    /**
     * Notes that a command has closed the server, or has found it closed.
     *
     * @param startGeneration the {@link #generation} when that command began
     */
    public synchronized void markFenced(int startGeneration) {
        fenced |= isUnchangedSince(startGeneration);
    }

    synchronized void onProbe(boolean writable, int startGeneration) {
        fenced = !writable && isUnchangedSince(startGeneration);
    }

    private boolean isUnchangedSince(int startGeneration) {
        return startedCount == startGeneration && finishedCount == startGeneration;
    }

    synchronized void reset() {
        fenced = false;
    }

    /** True if this run of the server was seen closed, and no command to open it has begun since. */
    public synchronized boolean isFenced() {
        return fenced;
    }

    /**
     * Comes before the last rung of a fence. Slowness is no reason to kill a server that takes no writes: its fence is asked for again.
     *
     * @param reason the server hasn't obeyed
     * @throws EngineException if the server is {@link #fenced}
     */
    public void throwIfFenced(String reason) throws EngineException {
        if (isFenced()) {
            throw new EngineException("fencing: " + reason + "; it was last seen closed to writes, so it isn't killed");
        }
    }
}
