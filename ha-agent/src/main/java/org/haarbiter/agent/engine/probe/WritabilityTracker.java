package org.haarbiter.agent.engine.probe;

/**
 * Tracks whether a server is known to be fenced. A probe result counts only if no command that enables writes ran
 * concurrently. Thread-safe.
 */
public final class WritabilityTracker {
    private int startedCount;
    private int finishedCount;
    private boolean fenced;

    WritabilityTracker() {}

    /**
     * Records the start of a command that may enable writes. {@link #endEnablingWrites} must follow, regardless of the
     * outcome.
     */
    public synchronized void beginEnablingWrites() {
        startedCount++;
        fenced = false;
    }

    /** Records the end of that command. */
    public synchronized void endEnablingWrites() {
        finishedCount = startedCount;
    }

    /** The number of such commands started so far. */
    public synchronized int generation() {
        return startedCount;
    }

    /**
     * Records that a command has fenced the server or found it fenced.
     *
     * @param startGeneration the {@link #generation} when that command started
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

    /** True if this server process was observed fenced, and no command to enable writes has started since. */
    public synchronized boolean isFenced() {
        return fenced;
    }
}
