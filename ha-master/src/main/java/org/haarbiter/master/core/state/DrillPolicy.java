package org.haarbiter.master.core.state;

/** The drills that a group allows, to prove that it can switch. */
public enum DrillPolicy {
    /** No drills. */
    NONE,
    /** A planned switch, which loses nothing. */
    SWITCHOVER,
    /** A planned switch, or killing the primary's server. A kill loses what the group's durability lets a crash lose. */
    KILL
}
