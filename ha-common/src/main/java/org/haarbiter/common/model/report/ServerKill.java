package org.haarbiter.common.model.report;

/**
 * An agent, its stop hook or its watchdog has killed the server's process.
 *
 * @param atMillis the host's wall clock; higher than that of the server's earlier kills, so that it identifies this one
 * @param detail what happened, as a clause for the audit log
 */
public record ServerKill(long atMillis, KillReason reason, String detail) {
    /** How many of its latest kills an agent reports. More than one may happen before a leader is reached. */
    public static final int MAX_REPORTED = 4;
}
