package org.haarbiter.common.model;

/** A server's state, as far as its agent can tell. The four ways of not serving are kept apart: each needs a different response. */
public enum ServerState {
    /** The agent can't tell (wrong credentials, never reached). Never a reason to act. */
    UNKNOWN,
    /** The server answers, and takes commands. */
    RUNNING,
    /** The server's process exists and will listen later: initialising, recovering after a crash, loading. */
    STARTING,
    /** The server answers on an open connection but turns clients or writes away: too many connections, full or read-only disk. */
    REJECTING,
    /** The server's process exists and connects may succeed, but nothing is answered. */
    HUNG,
    /** The server's process has ended or is ending: none of its instructions can run any more. */
    DEAD
}
