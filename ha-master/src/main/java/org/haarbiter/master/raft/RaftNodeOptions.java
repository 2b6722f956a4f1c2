package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.option.NodeOptions;

/**
 * Node options that carry the node's transport and guard to its RPC client. The library passes its options to the
 * client that the factory creates.
 */
final class RaftNodeOptions extends NodeOptions {
    private static final int LEADER_LEASE_FACTOR = 3;

    private final PeerTransport transport;
    private final LostEntryGuard guard;

    RaftNodeOptions(PeerTransport transport, LostEntryGuard guard) {
        this.guard = guard;
        this.transport = transport;
    }

    /**
     * How long a leader continues without a response from a majority. Safety does not depend on this being short: a
     * leader's decisions take effect only once a majority has confirmed them, and a newly elected leader deposes the
     * old one. If all masters are merely slow, stepping down because of late responses would leave them without a
     * leader.
     */
    @Override
    public int getLeaderLeaseTimeoutMs() {
        return LEADER_LEASE_FACTOR * super.getElectionTimeoutMs();
    }

    LostEntryGuard guard() {
        return guard;
    }

    PeerTransport transport() {
        return transport;
    }
}
