package org.haarbiter.master.core.state;

/** The cause of a switch. */
public enum Trigger {
    /** The primary's process has exited. */
    PRIMARY_DEAD,
    /** The primary was restarted after it became writable, and started fenced. */
    PRIMARY_RESTARTED,
    /** The primary's process is alive but does not respond. */
    PRIMARY_HUNG,
    /** The primary's log was reset while it was writable. */
    PRIMARY_RESET,
    /** The primary is unreachable from both the masters and its replicas. */
    PRIMARY_UNREACHABLE,
    /** The primary is healthy, but no replica can connect to it, and its commits wait or it has no carrier. */
    PRIMARY_ISOLATED,
    /** Redis Cluster has promoted another member without a request from the masters. */
    SHARD_ELECTED,
    /** The selected candidate failed before it became writable. */
    CANDIDATE_LOST,
    /** The primary failed while it was drained for a switchover. */
    DRAIN_LOST,
    /** The primary's agent requested a switchover. It neither starts a cooldown nor clears one. */
    AGENT_REQUEST,
    /** An operator requested the switch. */
    MANUAL;

    /** True if the primary has only stopped responding, and so may turn out to have been paused. */
    public boolean isSuspicion() {
        return this == PRIMARY_HUNG || this == PRIMARY_UNREACHABLE;
    }

    /**
     * True if the failover counts towards the cooldown, because the next primary may fail in the same way. An
     * unreachable host does not count, nor does a restart or a failure during another switch.
     */
    public boolean countsTowardsCooldown() {
        return this == PRIMARY_DEAD || this == PRIMARY_HUNG || this == PRIMARY_RESET || this == PRIMARY_ISOLATED;
    }
}
