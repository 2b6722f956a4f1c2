package org.haarbiter.agent.engine;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.AckStatus;
import org.haarbiter.common.model.ClusterNode;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ReplicationStatus;
import org.haarbiter.common.model.ServerFacts;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ServerStatus;
import org.jspecify.annotations.Nullable;

/**
 * The result of one probe of the server. The fields mean what the same fields of {@link org.haarbiter.common.model.MemberReport} mean.
 *
 * @param server the state of a server and its process
 * @param replication the source that a server follows, and the data that it holds
 * @param ackStatus the acknowledgements that a server's commits wait for
 * @param sendsAcks true if the server, as a replica, acknowledges what it receives, or would
 * @param rebuilding true if a {@link Engine#rebuild} began and hasn't succeeded: the positions are worthless, and the server may
 *     be empty. {@code problems} then begin with one about the rebuild
 * @param priority the priority in the server's own settings; 0 if they forbid its promotion
 * @param node the node beside this agent if the member is a cluster; null if the member is one server
 * @param eligibility the reasons for or against the server's promotion, as far as the engine can tell; the agent finds out {@code
 *     unreached}
 * @param fullResponse true if the server itself reported its positions in this probe. Otherwise the other fields hold the last known
 *     values of the same instance
 * @param dropsUnappliedOnRestart true if the server's settings make each start drop received but unapplied changes, though its engine could
 *     keep them
 * @param ageNanos how long before this probe the server was asked: an earlier probe may have sent the question. {@link #NO_RESPONSE}
 *     if no answer came, so that only the state is new
 */
public record Observation(
        ServerStatus server,
        ReplicationStatus replication,
        AckStatus ackStatus,
        boolean sendsAcks,
        List<Problem> problems,
        boolean rebuilding,
        int priority,
        @Nullable ClusterNode node,
        Eligibility eligibility,
        boolean fullResponse,
        boolean dropsUnappliedOnRestart,
        long ageNanos)
        implements ServerFacts {

    /** The {@link #ageNanos} of a probe that got no answer. */
    public static final long NO_RESPONSE = -1;

    /** The priority for engines whose servers have no priority setting. */
    public static final int DEFAULT_PRIORITY = 100;

    /** The priority of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = MemberReport.LAST_PRIORITY;

    /** Copies the list. */
    public Observation {
        problems = List.copyOf(problems);
    }

    /** An observation of a server that isn't being rebuilt, and has no priority of its own. */
    public Observation(
            ServerStatus server,
            ReplicationStatus replication,
            AckStatus ackStatus,
            boolean sendsAcks,
            List<Problem> problems) {
        this(
                server,
                replication,
                ackStatus,
                sendsAcks,
                problems,
                false,
                DEFAULT_PRIORITY,
                null,
                Eligibility.UNKNOWN,
                server.state() == ServerState.RUNNING,
                false,
                0);
    }

    /** A copy that says whether the server itself reported its positions. */
    public Observation withFullResponse(boolean full) {
        return with(server, replication, full, ageNanos);
    }

    /** A copy of the answer to a question that was sent so long before this probe began. */
    public Observation withAge(long nanos) {
        return with(server, replication, fullResponse, nanos);
    }

    /** True if the server answered. Otherwise the fields repeat an older answer, and show nothing that was done since. */
    public boolean responded() {
        return ageNanos != NO_RESPONSE;
    }

    /** True if another agent, beside the cluster's elected node, speaks for the member and carries out the masters' orders. */
    public boolean isStandby() {
        return node != null && !node.elected();
    }

    /** An observation of a server of which only the state is known. */
    public static Observation ofState(ServerState state, String detail, String instance) {
        return new Observation(
                        new ServerStatus(state, detail, instance, "", "", false),
                        ReplicationStatus.UNKNOWN,
                        AckStatus.UNKNOWN,
                        false,
                        List.of())
                .withAge(NO_RESPONSE);
    }

    /**
     * A copy for the same instance, of which only the given state is known now. A {@link ServerState#DEAD} server takes no writes and no
     * replication any more.
     *
     * @param lastSeenMillis how long ago the server's replication heard the source; -1 if unknown
     */
    public Observation withState(ServerState newState, String reason, long lastSeenMillis) {
        boolean exited = newState == ServerState.DEAD;
        return with(
                server.withState(newState, reason),
                replication.withThreads(receiving() && !exited, applying() && !exited, lastSeenMillis),
                false,
                NO_RESPONSE);
    }

    /** A copy in which the server takes no writes any more. */
    public Observation asReadOnly() {
        return with(server.withWritable(false), replication, fullResponse, ageNanos);
    }

    private Observation with(ServerStatus newServer, ReplicationStatus newReplication, boolean full, long newAgeNanos) {
        return new Observation(
                newServer,
                newReplication,
                ackStatus,
                sendsAcks,
                problems,
                rebuilding,
                priority,
                node,
                eligibility,
                full,
                dropsUnappliedOnRestart,
                newAgeNanos);
    }

    /** A copy with another fitness. */
    public Observation withEligibility(Eligibility newEligibility) {
        return copyWith(priority, newEligibility, dropsUnappliedOnRestart);
    }

    /** A copy with another priority. */
    public Observation withPriority(int newPriority) {
        return copyWith(newPriority, eligibility, dropsUnappliedOnRestart);
    }

    /** A copy that says whether the server drops unapplied changes at each start. */
    public Observation withDropsUnappliedOnRestart(boolean drops) {
        return copyWith(priority, eligibility, drops);
    }

    private Observation copyWith(int newPriority, Eligibility newEligibility, boolean drops) {
        return new Observation(
                server,
                replication,
                ackStatus,
                sendsAcks,
                problems,
                rebuilding,
                newPriority,
                node,
                newEligibility,
                fullResponse,
                drops,
                ageNanos);
    }

    /**
     * A copy that marks the server's data as incomplete.
     *
     * @param reason the state of the rebuild, which goes first among the problems
     */
    public Observation asRebuilding(Problem reason) {
        List<Problem> all = new ArrayList<>(problems.size() + 1);
        all.add(reason);
        all.addAll(problems);
        return new Observation(
                server,
                replication,
                ackStatus,
                sendsAcks,
                all,
                true,
                priority,
                node,
                eligibility,
                fullResponse,
                dropsUnappliedOnRestart,
                ageNanos);
    }
}
