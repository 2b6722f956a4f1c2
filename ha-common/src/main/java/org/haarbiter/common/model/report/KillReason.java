package org.haarbiter.common.model.report;

/** The only reasons for which an agent, its stop hook or its watchdog kills a server. */
public enum KillReason {
    /** The server may accept writes when another member becomes writable, and no command has stopped it in time. */
    FENCE_TIMEOUT,
    /** Its commits will get no ack, and only a crash recovery removes them without reporting success. */
    UNACKNOWLEDGED_COMMITS,
    /** Its commits wait for a replica whose login they block. */
    DEADLOCK,
    /** An operator has asked for a drill. */
    DRILL
}
