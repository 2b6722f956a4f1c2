package org.haarbiter.master.core.state.policy;

/** The drills that a group allows, to prove that it can switch. */
public enum DrillPolicy {
    /** No drills. */
    NONE,
    /** A switchover, which is lossless. */
    SWITCHOVER,
    /**
     * A switchover, or killing the primary's server. A kill can lose as much as the group's durability allows for a
     * crash.
     */
    KILL
}
