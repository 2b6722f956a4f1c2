package org.haarbiter.master.core.state.history;

import org.haarbiter.master.core.state.audit.WriteOutage;

/**
 * A group's consecutive automatic failovers. An acknowledgement or a manual switch resets the count.
 *
 * @param count the number of failovers
 * @param lastAtMillis when the last failover completed, or started if it has not, by a leader's wall clock
 * @param suspected true if they followed a suspicion
 */
public record ConsecutiveFailovers(int count, long lastAtMillis, boolean suspected) {
    /** No consecutive failovers. */
    public static final ConsecutiveFailovers NONE = new ConsecutiveFailovers(0, 0, false);

    /**
     * These failovers once an outage has ended. If the last of them began it, the new primary's time starts now,
     * however slow its promotion was.
     *
     * @param samePrimary true if the old primary continues, so that a suspicion has replaced no server
     */
    public ConsecutiveFailovers afterOutage(WriteOutage outage, boolean samePrimary, long endedAtMillis) {
        if (count == 0 || lastAtMillis != outage.switchedAtMillis()) {
            return this;
        }
        return suspected && samePrimary ? NONE : new ConsecutiveFailovers(count, endedAtMillis, suspected);
    }
}
