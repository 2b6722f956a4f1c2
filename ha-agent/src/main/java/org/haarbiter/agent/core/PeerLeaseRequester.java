package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Asks the peers for a lease when a primary's agent hears no leader. It asks in rounds, since the lease counts from a moment at
 * which the last peer had not been asked yet. One thread.
 */
final class PeerLeaseRequester {
    /** The number of rounds that are remembered for late answers. */
    private static final int MAX_ROUNDS = 64;

    private record Round(long number, long sentNanos, TreeSet<String> grantors) {}

    private final MemberIdentity identity;
    private final long session;
    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final ArrayDeque<Round> rounds = new ArrayDeque<>();
    private long lastRound;

    /** The newest epoch that a peer said it knows. */
    private long newestEpoch;

    /** The reasons why peers refuse this primary a lease, by peer name. */
    private final TreeMap<String, String> rejections = new TreeMap<>();

    PeerLeaseRequester(MemberIdentity identity, long session, HeartbeatTracker heartbeats, WriteLease lease) {
        this.identity = identity;
        this.session = session;
        this.heartbeats = heartbeats;
        this.lease = lease;
    }

    /** True if peers may stand in for a leader. They may for the process that the goal was meant for, while no peer knows a newer epoch. */
    private boolean canUsePeers(Goal goal) {
        return goal.role() == TargetRole.PRIMARY
                && goal.peers().leaseEnabled()
                && !goal.peers().peers().isEmpty()
                && goal.epoch() >= newestEpoch
                && heartbeats.isGoalForCurrentProcess();
    }

    /**
     * Begins a round.
     *
     * @param writable true if the server takes writes
     * @param fenceGraceNanos how much longer than the lease the server may be open
     * @return the request, which must be sent to all peers at once; null while the lease is fresh, or if the peers may not stand in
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
                // They are to answer for all the time in which it may still be open.
                goal.leaseMillis() + fenceGraceNanos / 1_000_000);
    }

    /**
     * Takes a peer's answer. If all peers have now granted its round, returns when that round began; otherwise {@link Long#MIN_VALUE}.
     * An answer is ignored if it wasn't asked for, or was asked for before a leader answered. Otherwise a peer could fence this primary
     * at will.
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

    /** Forgets the rounds so far, so that their answers no longer count. */
    void clearRounds() {
        rounds.clear();
    }

    /** Forgets the rounds and the peers' answers, since a leader has answered, and it knows better than any peer. */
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
