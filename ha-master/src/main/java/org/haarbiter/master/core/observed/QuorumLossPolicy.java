package org.haarbiter.master.core.observed;

/** The behaviour of a primary when no master answers its agent any more. */
public enum QuorumLossPolicy {
    /** The primary goes on while the agents of all its peers extend its lease. */
    PEER_LEASE,
    /** The primary refuses writes from the end of its lease on. */
    FENCE
}
