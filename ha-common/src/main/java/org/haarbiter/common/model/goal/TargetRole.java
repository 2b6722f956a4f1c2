package org.haarbiter.common.model.goal;

/** A member's desired role, set by the leader. */
public enum TargetRole {
    /** Only monitor the server: the group is not adopted, or the member is not part of it yet. */
    OBSERVE,
    /** Accept writes while the lease is valid, once the target position is reached. */
    PRIMARY,
    /** Reject client writes and replicate from the given source. */
    REPLICA,
    /** Stop receiving from, and acknowledging to, any source; report the final position. */
    SEALED,
    /** Reject all client writes, also after a restart, and do not replicate. */
    FENCED,
    /**
     * Fence the server and replace its data with the source's, unless the data is already contained in the primary's
     * history.
     */
    REBUILT,
    /** Reject new writes but keep serving replicas: the first step of a switchover. */
    DRAINED,
    /** Kill the server for a drill. The lease is not renewed. */
    KILLED,
    /** Replace the source as the primary of a Redis Cluster shard, with its consent: {@code CLUSTER FAILOVER}. */
    ELECT,
    /**
     * Replace the source, whose process has exited, by the votes of the other primaries:
     * {@code CLUSTER FAILOVER FORCE}.
     */
    ELECT_FORCED,
    /** Replace the source without any votes, which may lose acknowledged writes: {@code CLUSTER FAILOVER TAKEOVER}. */
    TAKE_OVER;

    /** True for the roles in which a replica asks Redis Cluster to promote it. */
    public boolean isElection() {
        return this == ELECT || this == ELECT_FORCED || this == TAKE_OVER;
    }
}
