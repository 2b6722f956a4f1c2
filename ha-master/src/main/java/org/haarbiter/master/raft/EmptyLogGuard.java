package org.haarbiter.master.raft;

import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Restricts the votes of a master whose log is empty. Such a master cannot tell a new arbiter cluster from one whose
 * log it has lost. Raft would let two of them elect each other and overwrite the log of the third.
 *
 * <p>The master does not vote until every other master has reported its last log index. If a majority has a log, it
 * leaves the election to that majority. Otherwise it votes only for the longest log, which is an empty one if the
 * cluster is new. Thread-safe.
 */
final class EmptyLogGuard {
    private final List<HostPort> peers;
    private final Map<HostPort, Long> lastIndexes = new HashMap<>();
    private boolean active;

    /**
     * Creates a guard that is active until {@link #release}.
     *
     * @param peers the other initial members; if there are none, votes are not restricted
     */
    EmptyLogGuard(List<HostPort> peers) {
        this.peers = List.copyOf(peers);
        this.active = !peers.isEmpty();
    }

    List<HostPort> peers() {
        return peers;
    }

    synchronized boolean isActive() {
        return active;
    }

    /** Ends the restriction, because this master has log entries. */
    synchronized void release() {
        active = false;
    }

    /** Records the last log index of one of the peers; 0 for an empty log. */
    synchronized void recordLastIndex(HostPort peer, long lastIndex) {
        lastIndexes.put(peer, lastIndex);
    }

    /** Whether Raft may consider the request for a vote or a pre-vote of a candidate with this last log index. */
    synchronized boolean allowsVote(long candidateLastIndex) {
        if (!active) {
            return true;
        }
        if (lastIndexes.size() < peers.size()) {
            return false;
        }
        long withLog = lastIndexes.values().stream().filter(index -> index > 0).count();
        return 2 * withLog <= peers.size() + 1 && candidateLastIndex >= Collections.max(lastIndexes.values());
    }

    /** A problem that names the masters that have not reported yet; null if this master waits for none. */
    synchronized @Nullable Problem problem() {
        List<String> missing = peers.stream()
                .filter(peer -> !lastIndexes.containsKey(peer))
                .map(HostPort::toString)
                .toList();
        return !active || missing.isEmpty()
                ? null
                : Problem.warning(
                        ProblemCode.MASTER_LOG_EMPTY,
                        "This master's log is empty. It does not vote until it has reached "
                                + String.join(", ", missing) + ", which may have the log of this arbiter cluster.",
                        "Start every master that the settings list.");
    }
}
