package org.haarbiter.agent.engine.mysql;

/**
 * Tells whether somebody else has let commits through without acknowledgement since this agent last set how many they wait for. A
 * change that was undone shows in no setting, and a proof that counts acknowledgements would rely on those commits, too. The server
 * counts how often its semi-synchronous replication was switched off, by anybody and for any reason. Any thread.
 */
final class SwitchedOff {
    private static final long UNKNOWN = -1;

    private long expected = UNKNOWN;

    /** Accepts the current state as this agent's own: the server's count up to the next probe doesn't matter. */
    synchronized void forget() {
        expected = UNKNOWN;
    }

    /**
     * True if somebody else has switched semi-synchronous replication off since this agent last set it.
     *
     * @param times how often it was switched off since the server's start; less than 0 if the server doesn't say
     */
    synchronized boolean byOthers(long times) {
        if (expected == UNKNOWN) {
            expected = times;
        }
        return times > expected;
    }
}
