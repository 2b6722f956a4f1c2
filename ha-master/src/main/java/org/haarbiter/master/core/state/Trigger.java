package org.haarbiter.master.core.state;

/** The cause of a switch. */
public enum Trigger {
    /** The primary's process has ended. */
    PRIMARY_DEAD,
    /** The primary was restarted since it opened, and came up fenced. */
    PRIMARY_RESTARTED,
    /** The primary's process lives and answers nothing. */
    PRIMARY_HUNG,
    /** The primary's log was reset while it took writes. */
    PRIMARY_RESET,
    /** Nothing is heard of the primary, neither by the masters nor by its replicas. */
    PRIMARY_UNREACHABLE,
    /** The primary is healthy, but its commits wait because no replica can connect to it. */
    PRIMARY_ISOLATED,
    /** The chosen candidate was lost before it opened. */
    CANDIDATE_LOST,
    /** The primary of a planned switch was lost while it was drained. */
    DRAIN_LOST,
    /** An operator asked for the switch. */
    MANUAL;

    /** True if another member takes over from a lost primary. A restart doesn't count, nor does a second candidate for the same loss. */
    public boolean isFailover() {
        return this == PRIMARY_DEAD
                || this == PRIMARY_HUNG
                || this == PRIMARY_RESET
                || this == PRIMARY_UNREACHABLE
                || this == PRIMARY_ISOLATED
                || this == DRAIN_LOST;
    }
}
