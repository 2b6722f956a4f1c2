package org.haarbiter.master.core.observed;

/** The behaviour of a primary when its agent gets no response from any master. */
public enum QuorumLossPolicy {
    /** The primary stays writable while the agents of all its peers renew its lease. */
    PEER_LEASE,
    /** The primary is fenced when its lease expires. */
    FENCE
}
