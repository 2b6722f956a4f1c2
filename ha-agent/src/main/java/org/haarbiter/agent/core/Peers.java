package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.words.Goal;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Role;
import org.jspecify.annotations.Nullable;

/**
 * Asks the peers for a lease when a primary's agent hears no leader. It asks in rounds, since the lease counts from a moment at
 * which the last peer had not been asked yet. One thread.
 */
final class Peers {
    /** The number of rounds that are remembered for late answers. */
    private static final int LIMIT = 64;

    private record Round(long number, long sentNanos, TreeSet<String> granted) {}

    private final Identity identity;
    private final long session;
    private final Dialogue dialogue;
    private final WriteLease lease;
    private final ArrayDeque<Round> rounds = new ArrayDeque<>();
    private long last;

    /** The newest epoch that a peer said it knows. */
    private long newestEpoch;

    /** The reasons why peers refuse this primary a lease, by peer name. */
    private final TreeMap<String, String> refusals = new TreeMap<>();

    Peers(Identity identity, long session, Dialogue dialogue, WriteLease lease) {
        this.identity = identity;
        this.session = session;
        this.dialogue = dialogue;
        this.lease = lease;
    }

    /** True if peers may stand in for a leader. They may for the process that the goal was meant for, while no peer knows a newer epoch. */
    private boolean count(Goal wish) {
        return wish.role() == Role.PRIMARY
                && wish.peers().hold()
                && !wish.peers().peers().isEmpty()
                && wish.epoch() >= newestEpoch
                && dialogue.aboutThisProcess();
    }

    /**
     * Begins a round.
     *
     * @param open true if the server takes writes
     * @param closingNanos how much longer than the lease the server may be open
     * @return the request, which must be sent to all peers at once; null while the lease is fresh, or if the peers may not stand in
     */
    @Nullable
    PeerRequest request(Goal wish, boolean open, long closingNanos, long nowNanos) {
        if (!count(wish) || lease.isFresh(wish, nowNanos)) {
            return null;
        }
        last++;
        rounds.addLast(new Round(last, nowNanos, new TreeSet<>()));
        if (rounds.size() > LIMIT) {
            rounds.removeFirst();
        }
        return new PeerRequest(
                identity.group(),
                identity.member(),
                session,
                last,
                wish.epoch(),
                open,
                // They are to answer for all the time in which it may still be open.
                wish.leaseMillis() + closingNanos / 1_000_000);
    }

    /**
     * Takes a peer's answer. If all peers have now granted its round, returns when that round began; otherwise {@link Long#MIN_VALUE}.
     * An answer is ignored if it wasn't asked for, or was asked for before a leader answered. Otherwise a peer could fence this primary
     * at will.
     */
    long answered(PeerAnswer answer, Goal wish) {
        Round round = answer.session() == session ? asked(answer.round()) : null;
        if (round == null) {
            return Long.MIN_VALUE;
        }
        if (answer.epoch() > wish.epoch()) {
            // There is another primary, or will be.
            newestEpoch = Math.max(newestEpoch, answer.epoch());
            lease.end();
        }
        if (!answer.granted()) {
            refusals.put(answer.member(), answer.reason());
            return Long.MIN_VALUE;
        }
        refusals.remove(answer.member());
        if (!count(wish)) {
            return Long.MIN_VALUE;
        }
        round.granted().add(answer.member());
        return round.granted().containsAll(wish.peers().names()) ? round.sentNanos() : Long.MIN_VALUE;
    }

    private @Nullable Round asked(long number) {
        for (Round round : rounds) {
            if (round.number() == number) {
                return round;
            }
        }
        return null;
    }

    /** Forgets the rounds so far, so that their answers no longer count. */
    void forgetAsked() {
        rounds.clear();
    }

    /** Forgets the rounds and the peers' answers, since a leader has answered, and it knows better than any peer. */
    void leaderAnswered() {
        rounds.clear();
        refusals.clear();
        newestEpoch = 0;
    }

    /** One problem for each peer that denies this primary a lease. */
    List<Problem> refusals() {
        List<Problem> problems = new ArrayList<>();
        refusals.forEach((peer, reason) -> problems.add(Problem.critical(
                ProblemCode.PEER_LEASE_DENIED,
                "No master responds, and the agent of " + peer + " denies this primary a lease: " + reason + ".",
                "Restore a majority of the masters.")));
        return problems;
    }
}
