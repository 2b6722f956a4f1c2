package org.haarbiter.master.core.state;

/**
 * A group's consecutive automatic failovers. An acknowledgement or a manual switch resets the count.
 *
 * @param count the number of failovers
 * @param lastAtMillis when the last failover started, by a leader's wall clock
 */
public record ConsecutiveFailovers(int count, long lastAtMillis) {
    /** No consecutive failovers. */
    public static final ConsecutiveFailovers NONE = new ConsecutiveFailovers(0, 0);
}
