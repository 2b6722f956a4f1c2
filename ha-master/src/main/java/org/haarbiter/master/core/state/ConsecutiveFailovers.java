package org.haarbiter.master.core.state;

/**
 * The automatic failovers that a group made in a row. An operator's acknowledgement, or an operator's switch, ends the streak.
 *
 * @param count the number of failovers
 * @param lastAtMillis when the last failover began, by a leader's wall clock
 */
public record ConsecutiveFailovers(int count, long lastAtMillis) {
    /** No streak of failovers. */
    public static final ConsecutiveFailovers NONE = new ConsecutiveFailovers(0, 0);
}
