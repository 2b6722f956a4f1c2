package org.haarbiter.master.raft;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/** A node of the Raft group, as the rest of the master sees it. Thread-safe; no call blocks. */
public interface ReplicatedLog extends AutoCloseable {

    /**
     * Proposes an entry.
     *
     * @param entry its bytes
     * @param expectedTerm the term in which the proposer believes it is the leader; in any other term the entry is
     *     rejected
     * @return completes with the entry's index once this node has applied it; fails with {@link NotLeaderException} if
     *     this call certainly did not and will not commit it in that term, and with another exception if the outcome is
     *     unknown
     */
    CompletableFuture<Long> propose(byte[] entry, long expectedTerm);

    /**
     * Confirms with a quorum that this node is still the leader in {@code expectedTerm} (ReadIndex, safe mode).
     *
     * @return completes when a quorum has confirmed it after the call; fails otherwise
     */
    CompletableFuture<Void> confirmLeadership(long expectedTerm);

    /**
     * Waits until this node has applied every entry committed before the call. Also works on a follower.
     *
     * @return fails if no quorum is reachable
     */
    CompletableFuture<Void> catchUp();

    /** The leader as this node knows it; null while there is none. */
    @Nullable
    HostPort leader();

    /** The voting members. */
    List<HostPort> members();

    /** Adds a voting member that is already running with an empty log in join mode; completes when committed. */
    CompletableFuture<Void> addMember(HostPort member);

    /** Removes a voting member, which may be this node; completes when committed. */
    CompletableFuture<Void> removeMember(HostPort member);

    /** Transfers leadership to another member; completes when this node has stepped down in its favour. */
    CompletableFuture<Void> transferLeadership(HostPort member);

    /** Shuts the node down gracefully; the log stays on disk. */
    @Override
    void close();
}
