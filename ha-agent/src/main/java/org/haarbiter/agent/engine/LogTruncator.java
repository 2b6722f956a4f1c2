package org.haarbiter.agent.engine;

import org.haarbiter.common.model.EpochStamp;
import org.jspecify.annotations.Nullable;

/**
 * Removes a crashed primary's unacknowledged transactions from its log while the server's start hook waits. The engine
 * verifies the result before it seals, repoints or promotes the server. One thread calls all methods except
 * {@link #summary}; they may block on a disk.
 */
public interface LogTruncator {
    /** Makes the start hook wait if the running server process crashes as the primary of this decision. */
    void arm(EpochStamp stamp) throws EngineException;

    /**
     * Reverses {@link #arm}, and forgets a verified truncation.
     *
     * @param inSync true if the server has a role in its group again; false if it is released. A failed truncation is
     *     then remembered, because a later rebuild must know which transactions are already saved
     */
    void disarm(boolean inSync) throws EngineException;

    /** The group ID and epoch of the last {@link #arm} if the start hook is waiting; otherwise null. */
    @Nullable
    EpochStamp waitingStart() throws EngineException;

    /**
     * Saves and removes the transactions that a later primary is missing, if there are any. May be repeated after any
     * interruption.
     *
     * @param primaryPosition a position of that primary since it became writable
     * @return false if a process still uses the data directory; nothing is removed then
     * @throws EngineException if that fails or would not be safe
     */
    boolean truncate(String primaryPosition) throws EngineException;

    /** Ends the start hook's wait. */
    void allowStart() throws EngineException;

    /**
     * What the last truncation removed and where it is saved, for the audit log; empty if there is none. Thread-safe.
     */
    String summary();
}
