package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Requests a lease from the peers when the primary's agent gets no response from a leader. Requests are sent in rounds,
 * because the lease must count from a time before any peer received the request. Not thread-safe.
 */
final class PeerLeaseRequester {
    /** The number of rounds retained for late responses. */
    private static final int MAX_ROUNDS = 64;

    private record Round(long number, long sentNanos, TreeSet<String> grantors) {}

    private final MemberIdentity identity;
    private final long session;
    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final ArrayDeque<Round> rounds = new ArrayDeque<>();
    private long lastRound;

    /** The highest epoch reported by a peer. */
    private long newestEpoch;

    /** The reason for each lease denial, by peer name. */
    private final TreeMap<String, String> rejections = new TreeMap<>();

    PeerLeaseRequester(MemberIdentity identity, long session, HeartbeatTracker heartbeats, WriteLease lease) {
        this.identity = identity;
        this.session = session;
        this.heartbeats = heartbeats;
        this.lease = lease;
    }

    /**
     * True if peers may grant the lease instead of a leader: the goal applies to the current process, and no peer knows
     * a newer epoch.
     */
    private boolean canUsePeers(Goal goal) {
        return goal.role() == TargetRole.PRIMARY
                && goal.peers().leaseEnabled()
                && !goal.peers().peers().isEmpty()
                && goal.epoch() >= newestEpoch
                && heartbeats.isGoalForCurrentProcess();
    }

    /**
     * Starts a round.
     *
     * @param writable true if the server is writable
     * @param fenceGraceNanos how long the server may stay writable after the lease expires
     * @return the request, which must be sent to all peers immediately; null while the lease is fresh, or if peer
     *     leases cannot be used
     */
    @Nullable
    PeerLeaseRequest startRound(Goal goal, boolean writable, long fenceGraceNanos, long nowNanos) {
        if (!canUsePeers(goal) || lease.isFresh(goal, nowNanos)) {
            return null;
        }
        lastRound++;
        rounds.addLast(new Round(lastRound, nowNanos, new TreeSet<>()));
        if (rounds.size() > MAX_ROUNDS) {
            rounds.removeFirst();
        }
        return new PeerLeaseRequest(
                identity.group(),
                identity.member(),
                session,
                lastRound,
                goal.epoch(),
                writable,
                // The grant must cover the entire time during which the server may be writable.
                goal.leaseMillis() + fenceGraceNanos / 1_000_000);
    }

    /**
     * Processes a peer's response. Returns the round's start time if all peers have now granted it, otherwise
     * {@link Long#MIN_VALUE}. Ignores a response that is unsolicited or whose request predates a leader's response;
     * otherwise a peer could fence this primary at will.
     * Model rule: {@code ALL_PEERS_GRANT}.
     */
    long onResponse(PeerLeaseResponse response, Goal goal) {
        Round round = response.session() == session ? findRound(response.round()) : null;
        if (round == null) {
            return Long.MIN_VALUE;
        }
        if (response.epoch() > goal.epoch()) {
            // There is another primary, or will be.
            newestEpoch = Math.max(newestEpoch, response.epoch());
            lease.revoke();
        }
        if (!response.granted()) {
            rejections.put(response.member(), response.reason());
            return Long.MIN_VALUE;
        }
        rejections.remove(response.member());
        if (!canUsePeers(goal)) {
            return Long.MIN_VALUE;
        }
        round.grantors().add(response.member());
        return round.grantors().containsAll(goal.peers().names()) ? round.sentNanos() : Long.MIN_VALUE;
    }

    private @Nullable Round findRound(long number) {
        for (Round round : rounds) {
            if (round.number() == number) {
                return round;
            }
        }
        return null;
    }

    /** Discards all rounds, so that late responses to them are ignored. */
    void clearRounds() {
        rounds.clear();
    }

    /** Discards all rounds and peer responses, because a leader's response overrides them. */
    void onLeaderResponse() {
        rounds.clear();
        rejections.clear();
        newestEpoch = 0;
    }

    /** One problem for each peer that denies this primary a lease. */
    List<Problem> rejections() {
        List<Problem> problems = new ArrayList<>();
        rejections.forEach((peer, reason) -> problems.add(Problem.critical(
                ProblemCode.PEER_LEASE_DENIED,
                "No master responds, and the agent of " + peer + " denies this primary a lease: " + reason + ".",
                "Restore a majority of the masters.")));
        return problems;
    }
}
