package org.haarbiter.agent.engine;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * The result of one probe of the server. The fields mean what the same fields of {@link org.haarbiter.words.Sighting} mean.
 *
 * @param acknowledging true if the server, as a replica, acknowledges what it receives, or would
 * @param rebuilding true if a {@link Engine#rebuild} began and hasn't succeeded: the positions are worthless, and the server may be
 *     empty. {@code problems} then begin with a sentence about the rebuild
 * @param priority the priority in the server's own settings; 0 if they forbid its promotion
 * @param node the node beside this agent if the member is a cluster; null if the member is one server
 * @param told true if the server itself reported its positions in this probe. Otherwise the other fields hold the last known values
 *     of the same instance
 * @param fitness the reasons for or against the server's promotion, as far as the engine can tell; the agent finds out
 *     {@code unreached}
 * @param restartDrops true if the server's settings make each start drop received but unapplied changes, though its engine could
 *     keep them
 */
public record Observation(
        ServerState state,
        String detail,
        String instance,
        String serverId,
        String version,
        boolean writable,
        @Nullable Endpoint source,
        boolean receiving,
        boolean applying,
        String received,
        String applied,
        long lagMillis,
        long sourceHeardMillis,
        int acknowledgers,
        int acknowledgersRequired,
        boolean acknowledging,
        long waitingMillis,
        List<String> problems,
        boolean rebuilding,
        int priority,
        @Nullable ClusterNode node,
        Fitness fitness,
        boolean told,
        boolean restartDrops) {

    /** The priority for engines whose servers have no priority setting. */
    public static final int USUAL_PRIORITY = 100;

    /** The priority of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = Sighting.LAST_PRIORITY;

    /** Copies the list. */
    public Observation {
        problems = List.copyOf(problems);
    }

    /** Creates an observation of a server that isn't being rebuilt and has no priority of its own. */
    public Observation(
            ServerState state,
            String detail,
            String instance,
            String serverId,
            String version,
            boolean writable,
            @Nullable Endpoint source,
            boolean receiving,
            boolean applying,
            String received,
            String applied,
            long lagMillis,
            long sourceHeardMillis,
            int acknowledgers,
            int acknowledgersRequired,
            boolean acknowledging,
            long waitingMillis,
            List<String> problems) {
        this(
                state,
                detail,
                instance,
                serverId,
                version,
                writable,
                source,
                receiving,
                applying,
                received,
                applied,
                lagMillis,
                sourceHeardMillis,
                acknowledgers,
                acknowledgersRequired,
                acknowledging,
                waitingMillis,
                problems,
                false,
                USUAL_PRIORITY,
                null,
                Fitness.UNKNOWN,
                state == ServerState.RUNNING,
                false);
    }

    /** A copy that says whether the server itself reported its positions. */
    public Observation toldByServer(boolean now) {
        return with(state, detail, writable, receiving, applying, sourceHeardMillis, now);
    }

    /** True if another agent, beside the cluster's elected node, speaks for the member and carries out the masters' orders. */
    public boolean standsBy() {
        return node != null && !node.elected();
    }

    /** An observation of a server of which only the state is known. */
    public static Observation unseen(ServerState state, String detail, String instance) {
        return new Observation(
                state, detail, instance, "", "", false, null, false, false, "", "", -1, -1, -1, 0, false, -1,
                List.of());
    }

    /**
     * A copy for the same instance, of which only the given state is known now. A {@link ServerState#DEAD} server takes no writes and no
     * replication any more.
     *
     * @param heardMillis how long ago the server's replication heard the source; -1 if unknown
     */
    public Observation inState(ServerState now, String why, long heardMillis) {
        boolean ended = now == ServerState.DEAD;
        return with(now, why, writable && !ended, receiving && !ended, applying && !ended, heardMillis, false);
    }

    /** A copy in which the server takes no writes any more. */
    public Observation takingNoWrites() {
        return with(state, detail, false, receiving, applying, sourceHeardMillis, told);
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
                state,
                detail,
                instance,
                serverId,
                version,
                writable,
                source,
                receiving,
                applying,
                received,
                applied,
                lagMillis,
                sourceHeardMillis,
                acknowledgers,
                acknowledgersRequired,
                acknowledging,
                waitingMillis,
                problems,
                rebuilding,
                otherPriority,
                node,
                otherFitness,
                told,
                drops);
    }

    private Observation with(
            ServerState otherState,
            String otherDetail,
            boolean otherWritable,
            boolean otherReceiving,
            boolean otherApplying,
            long heardMillis,
            boolean otherTold) {
        return new Observation(
                otherState,
                otherDetail,
                instance,
                serverId,
                version,
                otherWritable,
                source,
                otherReceiving,
                otherApplying,
                received,
                applied,
                lagMillis,
                heardMillis,
                acknowledgers,
                acknowledgersRequired,
                acknowledging,
                waitingMillis,
                problems,
                rebuilding,
                priority,
                node,
                fitness,
                otherTold,
                restartDrops);
    }

    /**
     * A copy that marks the server's data as incomplete.
     *
     * @param why a sentence for an operator, which goes first among the problems
     */
    public Observation whileRebuilding(String why) {
        List<String> all = new ArrayList<>(problems.size() + 1);
        all.add(why);
        all.addAll(problems);
        return new Observation(
                state,
                detail,
                instance,
                serverId,
                version,
                writable,
                source,
                receiving,
                applying,
                received,
                applied,
                lagMillis,
                sourceHeardMillis,
                acknowledgers,
                acknowledgersRequired,
                acknowledging,
                waitingMillis,
                all,
                true,
                priority,
                node,
                fitness,
                told,
                restartDrops);
    }
}
