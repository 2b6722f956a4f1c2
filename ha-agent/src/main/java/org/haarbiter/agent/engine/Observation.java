package org.haarbiter.agent.engine;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerFacts;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * The result of one probe of the server. The fields mean what the same fields of {@link org.haarbiter.words.Sighting} mean.
 *
 * @param server the state of a server and its process
 * @param replication the source that a server follows, and the data that it holds
 * @param acknowledgements the acknowledgements that a server's commits wait for
 * @param acknowledging true if the server, as a replica, acknowledges what it receives, or would
 * @param rebuilding true if a {@link Engine#rebuild} began and hasn't succeeded: the positions are worthless, and the server may
 *     be empty. {@code problems} then begin with one about the rebuild
 * @param priority the priority in the server's own settings; 0 if they forbid its promotion
 * @param node the node beside this agent if the member is a cluster; null if the member is one server
 * @param fitness the reasons for or against the server's promotion, as far as the engine can tell; the agent finds out {@code
 *     unreached}
 * @param told true if the server itself reported its positions in this probe. Otherwise the other fields hold the last known
 *     values of the same instance
 * @param restartDrops true if the server's settings make each start drop received but unapplied changes, though its engine could
 *     keep them
 * @param lateNanos how long before this probe the server was asked: an earlier probe may have sent the question. {@link #UNANSWERED}
 *     if no answer came, so that only the state is new
 */
public record Observation(
        ServerStatus server,
        ReplicationStatus replication,
        Acknowledgements acknowledgements,
        boolean acknowledging,
        List<Problem> problems,
        boolean rebuilding,
        int priority,
        @Nullable ClusterNode node,
        Fitness fitness,
        boolean told,
        boolean restartDrops,
        long lateNanos)
        implements ServerFacts {

    /** The {@link #lateNanos} of a probe that got no answer. */
    public static final long UNANSWERED = -1;

    /** The priority for engines whose servers have no priority setting. */
    public static final int USUAL_PRIORITY = 100;

    /** The priority of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = Sighting.LAST_PRIORITY;

    /** Copies the list. */
    public Observation {
        problems = List.copyOf(problems);
    }

    /** An observation of a server that isn't being rebuilt, and has no priority of its own. */
    public Observation(
            ServerStatus server,
            ReplicationStatus replication,
            Acknowledgements acknowledgements,
            boolean acknowledging,
            List<Problem> problems) {
        this(
                server,
                replication,
                acknowledgements,
                acknowledging,
                problems,
                false,
                USUAL_PRIORITY,
                null,
                Fitness.UNKNOWN,
                server.state() == ServerState.RUNNING,
                false,
                0);
    }

    /** A copy that says whether the server itself reported its positions. */
    public Observation toldByServer(boolean now) {
        return with(server, replication, now, lateNanos);
    }

    /** A copy of the answer to a question that was sent so long before this probe began. */
    public Observation late(long nanos) {
        return with(server, replication, told, nanos);
    }

    /** True if the server answered. Otherwise the fields repeat an older answer, and show nothing that was done since. */
    public boolean answered() {
        return lateNanos != UNANSWERED;
    }

    /** True if another agent, beside the cluster's elected node, speaks for the member and carries out the masters' orders. */
    public boolean standsBy() {
        return node != null && !node.elected();
    }

    /** An observation of a server of which only the state is known. */
    public static Observation unseen(ServerState state, String detail, String instance) {
        return new Observation(
                        new ServerStatus(state, detail, instance, "", "", false),
                        ReplicationStatus.UNKNOWN,
                        Acknowledgements.UNKNOWN,
                        false,
                        List.of())
                .late(UNANSWERED);
    }

    /**
     * A copy for the same instance, of which only the given state is known now. A {@link ServerState#DEAD} server takes no writes and no
     * replication any more.
     *
     * @param heardMillis how long ago the server's replication heard the source; -1 if unknown
     */
    public Observation inState(ServerState now, String why, long heardMillis) {
        boolean ended = now == ServerState.DEAD;
        return with(
                server.in(now, why),
                replication.with(receiving() && !ended, applying() && !ended, heardMillis),
                false,
                UNANSWERED);
    }

    /** A copy in which the server takes no writes any more. */
    public Observation takingNoWrites() {
        return with(server.withWritable(false), replication, told, lateNanos);
    }

    private Observation with(
            ServerStatus otherServer, ReplicationStatus otherReplication, boolean otherTold, long late) {
        return new Observation(
                otherServer,
                otherReplication,
                acknowledgements,
                acknowledging,
                problems,
                rebuilding,
                priority,
                node,
                fitness,
                otherTold,
                restartDrops,
                late);
    }

    /** A copy with another fitness. */
    public Observation withFitness(Fitness other) {
        return judged(priority, other, restartDrops);
    }

    /** A copy with another priority. */
    public Observation withPriority(int other) {
        return judged(other, fitness, restartDrops);
    }

    /** A copy that says whether the server drops unapplied changes at each start. */
    public Observation droppingAtRestart(boolean drops) {
        return judged(priority, fitness, drops);
    }

    private Observation judged(int otherPriority, Fitness otherFitness, boolean drops) {
        return new Observation(
                server,
                replication,
                acknowledgements,
                acknowledging,
                problems,
                rebuilding,
                otherPriority,
                node,
                otherFitness,
                told,
                drops,
                lateNanos);
    }

    /**
     * A copy that marks the server's data as incomplete.
     *
     * @param why the state of the rebuild, which goes first among the problems
     */
    public Observation whileRebuilding(Problem why) {
        List<Problem> all = new ArrayList<>(problems.size() + 1);
        all.add(why);
        all.addAll(problems);
        return new Observation(
                server,
                replication,
                acknowledgements,
                acknowledging,
                all,
                true,
                priority,
                node,
                fitness,
                told,
                restartDrops,
                lateNanos);
    }
}
