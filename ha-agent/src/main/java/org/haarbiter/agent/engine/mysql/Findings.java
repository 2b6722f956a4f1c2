package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;

/** The faults found in a server, each as a sentence with its remedy. */
final class Findings {
    static final String REMOVE = ": remove it from the configuration file and restart the server";

    /**
     * The remedy for an active replica whose data differs from its primary's; hactl says how the replica comes back. Put it last in a
     * sentence: a list that shortens a sentence keeps the bracketed text at its end.
     */
    static final String REBUILD = "take it out (hactl fence GROUP MEMBER --reason ...)"
            + " and rebuild it (hactl rebuild GROUP MEMBER --no-wait --reason ...)";

    /** Longer values are cut: a sentence is one line. */
    private static final int LONGEST_VALUE = 30;

    private final List<String> obstacles = new ArrayList<>();
    private final List<String> problems = new ArrayList<>();
    private boolean lastChoice;
    private boolean refusesReaders;

    /** Adds a fault that keeps the server from doing a primary's work. */
    void obstacle(String sentence) {
        obstacles.add(sentence);
    }

    /** Adds a fault with which the server can still be a primary. */
    void problem(String sentence) {
        problems.add(sentence);
    }

    /**
     * Notes that the server applies changes late on purpose. Its agent can remove the delay, and does so if no other member could become
     * the primary without a loss.
     */
    void late(long seconds, String mend) {
        lastChoice("it applies changes " + seconds + " s late: " + mend);
    }

    /** Marks the server as the last choice: any other member with as much data is the better primary. */
    void lastChoice(String since) {
        lastChoice = true;
        problems.add("is promoted last, since " + since);
    }

    /** Adds a fault because of which no reader should be sent to the server. */
    void refusesReaders(String sentence) {
        refusesReaders = true;
        problems.add(sentence);
    }

    boolean areReadersRefused() {
        return refusesReaders;
    }

    boolean isLastChoice() {
        return lastChoice;
    }

    /** Adds the sentence as an obstacle if the flag is set, otherwise as a problem. */
    void obstacleIf(boolean obstacle, String sentence) {
        (obstacle ? obstacles : problems).add(sentence);
    }

    List<String> obstacles() {
        return obstacles;
    }

    List<String> problems() {
        return problems;
    }

    static String shortened(String value) {
        return value.length() <= LONGEST_VALUE ? value : value.substring(0, LONGEST_VALUE) + "...";
    }
}
