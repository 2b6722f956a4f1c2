package org.haarbiter.master.core.state;

/** What becomes of a lossless group's writes when nobody is left to acknowledge them. */
public enum NoSyncReplicaPolicy {
    /**
     * Writes wait until a replica is back, as long as a replica may come back by itself. If every replica is there but the primary
     * refuses its account, writes go on as with {@link #DEGRADE}. Only an operator can mend such a refusal.
     */
    WAIT,
    /** Writes go on without acknowledgement. The log records that first; from then on no switch is automatic until a replica is back. */
    DEGRADE,
    /** Writes wait until a replica is back, whatever keeps it away. */
    BLOCK
}
