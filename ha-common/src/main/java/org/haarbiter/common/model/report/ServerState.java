package org.haarbiter.common.model.report;

/**
 * A server's state as observed by its agent. There are four kinds of unavailability, because each needs different
 * handling.
 */
public enum ServerState {
    /** The agent cannot determine the state (wrong credentials, never connected). Never triggers an action. */
    UNKNOWN,
    /** The server responds and accepts commands. */
    RUNNING,
    /** The process exists but is not listening yet: it is initializing, in crash recovery, or loading data. */
    STARTING,
    /**
     * The server responds on an open connection but rejects clients or writes: too many connections, or a full disk.
     */
    REJECTING,
    /** The process exists and may accept connections, but does not respond, or its disk has failed. */
    HUNG,
    /** The process has exited or is exiting, and cannot execute any more instructions. */
    DEAD
}
