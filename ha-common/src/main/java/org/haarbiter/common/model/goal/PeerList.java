package org.haarbiter.common.model.goal;

import java.util.List;

/**
 * The members that must grant a peer lease for a primary to stay writable when no master renews its lease. All must
 * grant it, because any of them could be promoted.
 *
 * @param peers sorted by name
 * @param leaseEnabled true if the primary may use peer leases. False until the log records that the primary has this
 *     list, and if the policy is to fence
 */
public record PeerList(List<Peer> peers, boolean leaseEnabled) {
    /** The empty list, which allows no peer lease. */
    public static final PeerList NONE = new PeerList(List.of(), false);

    public PeerList {
        peers = List.copyOf(peers);
    }

    /** The names of the peers. */
    public List<String> names() {
        return peers.stream().map(Peer::member).toList();
    }
}
