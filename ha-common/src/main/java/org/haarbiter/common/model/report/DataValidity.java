package org.haarbiter.common.model.report;

/**
 * Whether a server's position describes its data. Unless it does, the server is neither promoted nor counted, and needs
 * a rebuild.
 */
public enum DataValidity {
    /** The position describes the data. */
    VALID,
    /** The agent has been told to rebuild the server, and has not replaced its data yet. */
    REBUILD_PENDING,
    /** The agent is running a rebuild. */
    REBUILDING,
    /** A rebuild has started to replace the data, and has not succeeded. The server may be empty, and look new. */
    REBUILD_INTERRUPTED,
    /** The binary log was reset while the server was writable, so its later transactions reuse GTIDs. */
    LOG_RESET,
    /** The server turned its binary log off while it was writable, so its last commits may exist only in its tables. */
    LOG_CLOSED,
    /** The server may have kept transactions that were removed from its binary log. */
    TRUNCATION_UNVERIFIED;

    /**
     * True if no rebuild has started to replace the data, so that its errant transactions must be saved before one
     * does.
     */
    public boolean hasOwnData() {
        return this != REBUILDING && this != REBUILD_INTERRUPTED;
    }
}
