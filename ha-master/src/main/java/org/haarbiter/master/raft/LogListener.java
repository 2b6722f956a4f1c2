package org.haarbiter.master.raft;

import java.util.function.Supplier;

/**
 * The listener through which the log informs its owner. All methods but {@link #onFatalError} are called by one thread, in log order; none
 * may block. State lives in memory: a restart loads the newest snapshot and applies every later entry again. So applying must have
 * no effect outside the state.
 */
public interface LogListener {

    /** Applies a committed entry. An exception stops the node: no entry is ever skipped. */
    void apply(long index, long term, byte[] entry);

    /**
     * The state after the last entry that was applied. Another thread asks the supplier for its bytes, while further entries are applied:
     * writing out thousands of groups takes a second.
     */
    Supplier<byte[]> saveSnapshot();

    /**
     * Replaces the state. An exception stops the node.
     *
     * @param lastIndex the index of the newest entry that the snapshot stands for
     */
    void loadSnapshot(long lastIndex, byte[] snapshot);

    /** This node leads from here on; every earlier entry has been applied. */
    void onLeaderStart(long term);

    /** This node no longer leads. */
    void onLeaderStop(long term);

    /** The node can't go on (disk full or read-only, log damaged, an entry that can't be applied): stop the process. */
    void onFatalError(String message, Throwable cause);
}
