package org.haarbiter.agent.engine.mysql;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Remembers that a source has refused to send what the replica asks for. The source says so within a second of each attempt, and
 * until then the replica's input seems to run. After a refusal the input counts as running only once something has arrived. One
 * thread.
 */
final class SourceRefusal {
    /** The errors for a log that the source can't read: MariaDB's number, and MySQL's, whose text also contains MariaDB's. */
    private static final Set<Integer> CANT_READ_LOG = Set.of(1236, 13114);

    private @Nullable Endpoint source;
    private String heard = "";

    /** The given state, but with the input only trying if the source has refused and nothing has arrived since. */
    Replication judged(Replication now) {
        String marks = now.inputs() + " " + now.received();
        if (CANT_READ_LOG.contains(now.inputErrno())) {
            source = now.source();
            heard = marks;
        } else if (source != null && (!source.equals(now.source()) || !heard.equals(marks))) {
            source = null;
        }
        return source != null && now.input() == Replication.Input.RUNNING ? now.trying() : now;
    }

    /**
     * The server's fitness, judged by its positions and its last error.
     *
     * @param known the fitness from the other checks
     * @param lostMillis as {@link Fitness#lostMillis}
     */
    static Fitness fitness(Probe answer, @Nullable Replication now, Fitness known, long lostMillis) {
        List<Problem> obstacles = new ArrayList<>(known.obstacles());
        if (now != null
                && CANT_READ_LOG.contains(now.inputErrno())
                && now.inputError().contains("purged")
                && obstacles.stream().noneMatch(each -> each.code() == ProblemCode.REBUILD_REQUIRED)) {
            obstacles.add(Problem.warning(
                    ProblemCode.REBUILD_REQUIRED,
                    "The replica is missing transactions that " + now.source() + " has purged.",
                    "Rebuild the member with hactl rebuild."));
        }
        return new Fitness(
                        obstacles,
                        Collections.emptySortedMap(),
                        answer.purged(),
                        lostMillis,
                        answer.applied().isEmpty()
                                && (now == null || now.received().isEmpty()))
                .withRefusesReaders(known.refusesReaders())
                .withSetup(known.setup());
    }
}
