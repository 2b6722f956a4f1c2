package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.option.NodeOptions;

/**
 * The node's options, which carry the node's transport to its client. The library hands its options to the client that the factory
 * makes.
 */
final class RaftNodeOptions extends NodeOptions {
    private static final int LEADER_LEASE_FACTOR = 3;

    private final PeerTransport transport;

    RaftNodeOptions(PeerTransport transport) {
        this.transport = transport;
    }

    /**
     * How long a leader goes on without an answer from a majority. Nothing relies on this time being short. A leader's word counts only
     * once a majority has confirmed it, and a leader that was elected meanwhile ends the old lead. If all masters are merely slow, a
     * leader that steps down over late answers leaves them without any leader.
     */
    @Override
    public int getLeaderLeaseTimeoutMs() {
        return LEADER_LEASE_FACTOR * super.getElectionTimeoutMs();
    }

    PeerTransport transport() {
        return transport;
    }
}
