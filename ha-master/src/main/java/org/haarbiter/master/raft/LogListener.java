package org.haarbiter.master.raft;

import java.util.function.Supplier;

/**
 * Receives the log's events. All methods but {@link #onFatalError} are called by one thread, in log order; none may
 * block. State is kept in memory: a restart loads the latest snapshot and replays every later entry. So applying must
 * have no effect outside the state.
 */
public interface LogListener {

    /** Applies a committed entry. An exception stops the node: no entry is ever skipped. */
    void apply(long index, long term, byte[] entry);

    /**
     * Captures the state after the last applied entry. Another thread calls the supplier while further entries are
     * applied, because serializing thousands of groups takes a second.
     */
    Supplier<byte[]> saveSnapshot();

    /**
     * Replaces the state. An exception stops the node.
     *
     * @param lastIndex the index of the last entry that the snapshot includes
     */
    void loadSnapshot(long lastIndex, byte[] snapshot);

    /** Called when this node becomes leader; every earlier entry has been applied. */
    void onLeaderStart(long term);

    /** Called when this node is no longer the leader. */
    void onLeaderStop(long term);

    /**
     * Called when the node cannot continue (full or read-only disk, corrupt log, an entry that cannot be applied); the
     * process must stop.
     */
    void onFatalError(String message, Throwable cause);
}
