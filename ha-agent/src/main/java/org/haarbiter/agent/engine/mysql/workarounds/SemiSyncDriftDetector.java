package org.haarbiter.agent.engine.mysql.workarounds;

/**
 * Detects whether an external change has let commits succeed without acks since this agent last set the required acks.
 * A reverted change is not visible in any setting, yet the lossless proof would rely on those commits too. The server
 * counts every time semi-sync is turned off, for any reason. Thread-safe.
 */
public final class SemiSyncDriftDetector {
    private static final long UNKNOWN = -1;

    private long baseline = UNKNOWN;

    /** Attributes the current state to this agent: the next probe sets a new baseline. */
    public synchronized void reset() {
        baseline = UNKNOWN;
    }

    /**
     * True if semi-sync was turned off externally since this agent last configured it.
     *
     * @param disableCount how often it was turned off since the server started; negative if unknown
     */
    public synchronized boolean wasDisabledExternally(long disableCount) {
        // A flush of the status zeroes the count.
        if (baseline == UNKNOWN || (disableCount >= 0 && disableCount < baseline)) {
            baseline = disableCount;
        }
        return disableCount > baseline;
    }
}
