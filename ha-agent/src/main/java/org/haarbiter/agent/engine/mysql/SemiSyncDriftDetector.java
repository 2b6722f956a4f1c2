package org.haarbiter.agent.engine.mysql;

/**
 * Tells whether somebody else has let commits through without acknowledgement since this agent last set how many they wait for. A
 * change that was undone shows in no setting, and a proof that counts acknowledgements would rely on those commits, too. The server
 * counts how often its semi-synchronous replication was switched off, by anybody and for any reason. Any thread.
 */
final class SemiSyncDriftDetector {
    private static final long UNKNOWN = -1;

    private long baseline = UNKNOWN;

    /** Accepts the current state as this agent's own: the server's count up to the next probe doesn't matter. */
    synchronized void reset() {
        baseline = UNKNOWN;
    }

    /**
     * True if somebody else has switched semi-synchronous replication off since this agent last set it.
     *
     * @param disableCount how often it was switched off since the server's start; less than 0 if the server doesn't say
     */
    synchronized boolean wasDisabledExternally(long disableCount) {
        if (baseline == UNKNOWN) {
            baseline = disableCount;
        }
        return disableCount > baseline;
    }
}
