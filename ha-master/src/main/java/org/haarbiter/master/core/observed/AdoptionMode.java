package org.haarbiter.master.core.observed;

/** Whether a new group is adopted without an operator's command. */
public enum AdoptionMode {
    /** A new group is only observed until an operator adopts it. */
    MANUAL,
    /** A new group is adopted once its topology is stable, unless the fleet or one of its sites is paused. */
    AUTOMATIC
}
