package org.haarbiter.master.core.state;

/**
 * The automatic failovers that a group made in a row. An operator's acknowledgement, or an operator's switch, ends the streak.
 *
 * @param failovers the number of failovers
 * @param lastMillis when the last failover began, by a leader's wall clock
 */
public record Streak(int failovers, long lastMillis) {
    /** No streak of failovers. */
    public static final Streak NONE = new Streak(0, 0);
}
