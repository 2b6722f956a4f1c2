package org.haarbiter.master.core.state.policy;

/** What happens to a lossless group's writes when no sync replica is left. */
public enum NoSyncReplicaPolicy {
    /**
     * Writes block until a replica returns, as long as one may return automatically. If every replica is running but
     * the primary rejects the replication account, which only an operator can fix, writes continue as with
     * {@link #DEGRADE}.
     */
    WAIT,
    /**
     * Writes continue without acks. The log records that first; automatic failover is then disabled until a replica
     * returns.
     */
    DEGRADE,
    /** Writes block until a replica returns, whatever the cause. */
    BLOCK
}
