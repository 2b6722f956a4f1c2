package org.haarbiter.common.model.goal;

/**
 * What the agent of a MySQL member does about errant transactions. Part of a {@link Goal}.
 *
 * @param inspect the GTIDs of the member's errant transactions that the agent reads from its binary logs, and describes
 *     in its report; empty for none
 * @param accept the GTIDs that the server must record as executed, without executing anything; empty for none
 */
public record ErrantGoal(String inspect, String accept) {
    /** Nothing to do. */
    public static final ErrantGoal NONE = new ErrantGoal("", "");
}
