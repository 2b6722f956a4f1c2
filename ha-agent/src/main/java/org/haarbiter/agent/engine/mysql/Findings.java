package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/** The problems and promotion blockers found in one check of a server. */
final class Findings {
    /** The remedy for a setting that only a restart clears. */
    static final String REMOVE = "Remove it from the configuration file and restart the server.";

    /** The steps that repair a running replica whose data differs from its primary's, to complete a sentence. */
    static final String REBUILD =
            "take the member out of service with 'hactl fence', and run 'hactl rebuild' with --no-wait.";

    /** Longer values are cut: a message is one line. */
    private static final int LONGEST_VALUE = 30;

    private final List<Problem> obstacles = new ArrayList<>();
    private final List<Problem> problems = new ArrayList<>();
    private boolean lastChoice;
    private boolean refusesReaders;

    /** Adds a fault that keeps the server from doing a primary's work. */
    void obstacle(Problem problem) {
        obstacles.add(problem);
    }

    /** Adds a fault with which the server can still be a primary. */
    void problem(Problem problem) {
        problems.add(problem);
    }

    /**
     * Notes that the server applies changes late on purpose. Its agent can remove the delay, and does so if no other member could become
     * the primary without a loss.
     */
    void late(long seconds, String statements) {
        lastChoice(Problem.warning(
                ProblemCode.DELAYED_REPLICA,
                "The replica applies changes " + seconds + " s late.",
                "To remove the delay, run: " + statements));
    }

    /** Marks the server as the last choice: any other member with as much data is the better primary. */
    void lastChoice(Problem cause) {
        lastChoice = true;
        problems.add(new Problem(
                cause.code(),
                cause.severity(),
                cause.subject(),
                cause.message() + " The member is promoted last.",
                cause.remedy(),
                cause.command()));
    }

    /** Adds a fault because of which no reader should be sent to the server. */
    void refusesReaders(Problem problem) {
        refusesReaders = true;
        problems.add(problem);
    }

    boolean areReadersRefused() {
        return refusesReaders;
    }

    boolean isLastChoice() {
        return lastChoice;
    }

    /** Adds the fault as an obstacle if the flag is set, otherwise as a problem. */
    void obstacleIf(boolean obstacle, Problem problem) {
        (obstacle ? obstacles : problems).add(problem);
    }

    /** Adds the findings of another check. */
    void addAll(Findings other) {
        obstacles.addAll(other.obstacles);
        problems.addAll(other.problems);
        lastChoice |= other.lastChoice;
        refusesReaders |= other.refusesReaders;
    }

    List<Problem> obstacles() {
        return obstacles;
    }

    List<Problem> problems() {
        return problems;
    }

    /** The remedy that adds these options to the server's configuration file. */
    static String configure(String options) {
        return "Add " + options + " to the configuration file and restart the server.";
    }

    static String shortened(String value) {
        return value.length() <= LONGEST_VALUE ? value : value.substring(0, LONGEST_VALUE) + "...";
    }
}
