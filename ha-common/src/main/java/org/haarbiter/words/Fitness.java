package org.haarbiter.words;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * What speaks for or against a server as a primary beyond its present state. Its agent finds it out while the server is a
 * replica, so that an operator reads it before a failure and not in one.
 *
 * @param obstacles why the server couldn't do a primary's work, one sentence each, with the statement that mends it. While there is
 *     one, the server isn't promoted by itself
 * @param unreached the members of the group that a replica beside this agent couldn't follow, by name
 * @param purged what the server can't hand out to a replica any more, in the engine's own form; empty where it has all, or that isn't
 *     known
 * @param lostMillis after the server's last restart its data lacks at most what was written in so many ms before; 0 where it lacks
 *     nothing, -1 where that isn't known
 * @param empty the server holds no data
 * @param refusesReaders clients who only read are refused, so that none should be sent there; it can be promoted all the same
 * @param setup what should be as on the primary, and isn't replicated
 */
public record Fitness(
        List<String> obstacles,
        SortedMap<String, Unreached> unreached,
        String purged,
        long lostMillis,
        boolean empty,
        boolean refusesReaders,
        Setup setup) {

    /** In a command that mends a server, as an engine writes it, which doesn't know the names. */
    private static final String NAMES = "GROUP MEMBER";

    /** The command that mends a server that must be rebuilt and doesn't follow. */
    public static final String REBUILD = "hactl rebuild GROUP MEMBER --reason ...";

    /** Nothing is known against the server, nor for it. */
    public static final Fitness UNKNOWN = new Fitness(List.of(), Collections.emptySortedMap(), "", -1, false);

    /** Copies the collections. */
    public Fitness {
        obstacles = List.copyOf(obstacles);
        unreached = Collections.unmodifiableSortedMap(new TreeMap<>(unreached));
    }

    /** Of a server that takes readers, and whose setup isn't compared. */
    public Fitness(
            List<String> obstacles,
            SortedMap<String, Unreached> unreached,
            String purged,
            long lostMillis,
            boolean empty) {
        this(obstacles, unreached, purged, lostMillis, empty, false, Setup.UNKNOWN);
    }

    /** The same with other obstacles. */
    public Fitness withObstacles(List<String> others) {
        return new Fitness(others, unreached, purged, lostMillis, empty, refusesReaders, setup);
    }

    /** The same with the names in the commands that it tells of. */
    public Fitness named(String group, String member) {
        return obstacles.isEmpty()
                ? this
                : withObstacles(obstacles.stream()
                        .map(sentence -> sentence.replace(NAMES, group + " " + member))
                        .toList());
    }

    /** The same with other members that can't be followed from here. */
    public Fitness withUnreached(SortedMap<String, Unreached> others) {
        return new Fitness(obstacles, others, purged, lostMillis, empty, refusesReaders, setup);
    }

    /** The same with what is known of the server's setup. */
    public Fitness withSetup(Setup other) {
        return new Fitness(obstacles, unreached, purged, lostMillis, empty, refusesReaders, other);
    }

    /** The same, of a server that refuses readers or doesn't. */
    public Fitness withRefusesReaders(boolean refuses) {
        return new Fitness(obstacles, unreached, purged, lostMillis, empty, refuses, setup);
    }
}
