package org.haarbiter.words;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The facts for or against a server as a primary, beyond its present state. Its agent finds them out while the server is a
 * replica, so that an operator reads them before a failure and not during one.
 *
 * @param obstacles the promotion blockers. While there is one, the server is not promoted automatically
 * @param unreached the members of the group that a replica beside this agent couldn't follow, by name
 * @param purged the history that the server can't hand out to a replica any more, in the engine's own form; empty if it has all, or
 *     that isn't known
 * @param lostMillis the longest span of writes before the server's last restart that its data may lack, in ms; 0 if it lacks
 *     nothing, -1 if that isn't known
 * @param empty the server holds no data
 * @param refusesReaders the server refuses read-only clients, so none should be sent there; it can be promoted all the same
 * @param setup the accounts and settings that should be as on the primary, and aren't replicated
 * @param prior the position before the server's last restart, until the server has replicated or taken writes again
 */
public record Fitness(
        List<Problem> obstacles,
        SortedMap<String, Unreached> unreached,
        String purged,
        long lostMillis,
        boolean empty,
        boolean refusesReaders,
        Setup setup,
        PriorPosition prior) {

    /** Nothing is known against the server, nor for it. */
    public static final Fitness UNKNOWN = new Fitness(List.of(), Collections.emptySortedMap(), "", -1, false);

    /** Copies the collections. */
    public Fitness {
        obstacles = List.copyOf(obstacles);
        unreached = Collections.unmodifiableSortedMap(new TreeMap<>(unreached));
    }

    /** The fitness of a server that takes readers, and whose setup isn't compared. */
    public Fitness(
            List<Problem> obstacles,
            SortedMap<String, Unreached> unreached,
            String purged,
            long lostMillis,
            boolean empty) {
        this(obstacles, unreached, purged, lostMillis, empty, false, Setup.UNKNOWN, PriorPosition.NONE);
    }

    /** The obstacle that forbids managing the server in any role, even on an operator's command; null if there is none. */
    public @Nullable Problem unsupportedMode() {
        for (Problem obstacle : obstacles) {
            if (obstacle.code() == ProblemCode.SERVER_MODE_UNSUPPORTED) {
                return obstacle;
            }
        }
        return null;
    }

    /** A copy with other obstacles. */
    public Fitness withObstacles(List<Problem> others) {
        return new Fitness(others, unreached, purged, lostMillis, empty, refusesReaders, setup, prior);
    }

    /** A copy with another set of members that can't be followed from here. */
    public Fitness withUnreached(SortedMap<String, Unreached> others) {
        return new Fitness(obstacles, others, purged, lostMillis, empty, refusesReaders, setup, prior);
    }

    /** A copy with this setup of the server. */
    public Fitness withSetup(Setup other) {
        return new Fitness(obstacles, unreached, purged, lostMillis, empty, refusesReaders, other, prior);
    }

    /** A copy with this position from before the last restart. */
    public Fitness withPrior(PriorPosition other) {
        return new Fitness(obstacles, unreached, purged, lostMillis, empty, refusesReaders, setup, other);
    }

    /** A copy that says whether the server refuses readers. */
    public Fitness withRefusesReaders(boolean refuses) {
        return new Fitness(obstacles, unreached, purged, lostMillis, empty, refuses, setup, prior);
    }
}
