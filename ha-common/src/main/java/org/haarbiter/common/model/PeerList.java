package org.haarbiter.common.model;

import java.util.List;

/**
 * The members whose agreement a primary needs to go on when no master confirms it any more. All must agree, since any of them may
 * be promoted.
 *
 * @param peers by name
 * @param leaseEnabled true if the primary may go on by their agreement. False until the log knows that the primary has this list, and
 *     where the policy is to fence
 */
public record PeerList(List<Peer> peers, boolean leaseEnabled) {
    /** The empty list: no peer can be asked for a lease. */
    public static final PeerList NONE = new PeerList(List.of(), false);

    /** Copies the list. */
    public PeerList {
        peers = List.copyOf(peers);
    }

    /** The names of the peers. */
    public List<String> names() {
        return peers.stream().map(Peer::member).toList();
    }
}
