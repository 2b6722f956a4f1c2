package org.haarbiter.agent.engine;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerFacts;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.common.model.report.StateCause;
import org.jspecify.annotations.Nullable;

/**
 * The result of one probe of the server. Fields have the same meaning as in
 * {@link org.haarbiter.common.model.report.MemberReport}.
 *
 * @param server the state of the server and its process
 * @param replication the server's source and positions
 * @param ackStatus the acks that the server's commits wait for
 * @param sendsAcks true if the server acknowledges what it receives, or would do so as a replica
 * @param data what the engine knows about the server's data
 * @param priority the priority in the server's own settings; 0 if they forbid its promotion
 * @param node the local node if the member is an Elasticsearch cluster; null if the member is a single server
 * @param checks the results of the engine's checks; the agent adds the connectivity failures
 * @param fullResponse true if the server itself reported its positions in this probe. Otherwise the other fields hold
 *     the last known values of the same instance
 * @param relayLogGeneration a word that changes whenever the server may have lost received but unapplied changes
 *     without its position showing it, as in a power loss. It outlasts the server's process and the agent. Empty for a
 *     server without a relay log; meaningful only in a full response
 * @param ageNanos how long before this probe the request was sent, possibly by an earlier probe. {@link #NO_RESPONSE}
 *     if there was no response, in which case only the state is new
 * @param stoppedThreads the replication threads that are stopped without an error; none if the server has no source
 * @param commitsStuck true if the wait of the stalled commits can only be ended by a fence and another promotion
 */
public record Observation(
        ServerStatus server,
        ReplicationStatus replication,
        AckStatus ackStatus,
        boolean sendsAcks,
        List<Problem> problems,
        ObservedData data,
        int priority,
        @Nullable ClusterNode node,
        CheckResults checks,
        boolean fullResponse,
        String relayLogGeneration,
        long ageNanos,
        ReplicationThreads stoppedThreads,
        boolean commitsStuck)
        implements ServerFacts {

    /** The {@link #ageNanos} of a probe that received no response. */
    public static final long NO_RESPONSE = -1;

    /** The priority for engines whose servers have no priority setting. */
    public static final int DEFAULT_PRIORITY = 100;

    /** The priority of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = MemberReport.LAST_PRIORITY;

    public Observation {
        problems = List.copyOf(problems);
    }

    /** A new observation of a server with valid data, the default priority and no stopped replication threads. */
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
                ObservedData.VALID,
                DEFAULT_PRIORITY,
                null,
                CheckResults.NONE,
                server.state() == ServerState.RUNNING,
                "",
                0,
                ReplicationThreads.NONE,
                false);
    }

    /** Returns a copy with the given {@code fullResponse}. */
    public Observation withFullResponse(boolean full) {
        return with(server, replication, full, ageNanos);
    }

    /** Returns a copy whose request was sent the given time before this probe started. */
    public Observation withAge(long nanos) {
        return with(server, replication, fullResponse, nanos);
    }

    public DataValidity validity() {
        return data.validity();
    }

    public boolean hasProblem(ProblemCode code) {
        return problems.stream().anyMatch(problem -> problem.code() == code);
    }

    /** True if the positions describe the data. */
    public boolean hasValidData() {
        return validity() == DataValidity.VALID;
    }

    /**
     * True if this response shows that commits wait for no acks. A server that has never responded has 0 required acks
     * too.
     */
    public boolean showsAcksOff() {
        return responded() && requiredAcks() == 0;
    }

    /** True if the server responded. Otherwise the fields repeat an older response and reflect no later change. */
    public boolean responded() {
        return ageNanos != NO_RESPONSE;
    }

    /**
     * The blocker if this is, or repeats, an observation {@linkplain #ofUnsupportedVersion without a position};
     * otherwise null.
     */
    public @Nullable Problem unreadableReason() {
        return received().isEmpty() ? checks.unsupportedMode() : null;
    }

    /** True if this agent is on standby: the elected node's agent reports for the member and enforces its goal. */
    public boolean isStandby() {
        return node != null && !node.elected();
    }

    /**
     * True if this observation and an earlier one show nodes of one cluster that has had no full restart in between, or
     * the same process, which has joined its cluster since.
     */
    public boolean isInSameCluster(Observation before) {
        if (node == null || before.node == null || node.cluster().isEmpty()) {
            return false;
        }
        // A node's instance is its process, followed by the cluster's incarnation once that is known.
        return before.node.cluster().isEmpty()
                ? instance().startsWith(before.instance())
                : node.cluster().equals(before.node.cluster());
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
     * Returns a copy for the same instance, of which only the given state is currently known. A
     * {@link ServerState#DEAD} server neither accepts writes nor replicates.
     *
     * @param lastSeenMillis the time since the server's last contact with its source; -1 if unknown
     */
    public Observation withState(ServerState newState, String reason, long lastSeenMillis) {
        boolean exited = newState == ServerState.DEAD;
        return with(
                server.withState(newState, reason),
                replication.withThreads(receiving() && !exited, applying() && !exited, lastSeenMillis),
                false,
                NO_RESPONSE);
    }

    /** Returns a copy with the given {@link ServerStatus#pausedMillis}. */
    public Observation withPausedMillis(long millis) {
        return with(server.withPausedMillis(millis), replication, fullResponse, ageNanos);
    }

    /** Returns a copy with the given {@link ServerStatus#cause}. */
    public Observation withCause(StateCause cause) {
        return with(server.withCause(cause), replication, fullResponse, ageNanos);
    }

    /** Returns a copy with this status in a Redis Cluster. */
    public Observation withShard(ShardStatus shard) {
        return with(server.withShard(shard), replication, fullResponse, ageNanos);
    }

    /** Returns a copy in which the server is writable or not. */
    public Observation withWritable(boolean writable) {
        return with(server.withWritable(writable), replication, fullResponse, ageNanos);
    }

    private Observation with(ServerStatus newServer, ReplicationStatus newReplication, boolean full, long newAgeNanos) {
        return new Observation(
                newServer,
                newReplication,
                ackStatus,
                sendsAcks,
                problems,
                data,
                priority,
                node,
                checks,
                full,
                relayLogGeneration,
                newAgeNanos,
                stoppedThreads,
                commitsStuck);
    }

    /** Returns a copy with the given problems. */
    public Observation withProblems(List<Problem> newProblems) {
        return copyWith(ackStatus, newProblems, priority, checks);
    }

    /**
     * Returns a copy for a server that has no connection left for further clients. It still replicates and
     * acknowledges, but gets no readers, and is promoted last.
     *
     * @param message the evidence, as a clause
     */
    public Observation atConnectionLimit(String message) {
        List<Problem> all = new ArrayList<>(problems);
        all.add(Problem.warning(
                        ProblemCode.SERVER_REJECTS_CLIENTS,
                        Problem.withPeriod("The server rejects new clients: " + message),
                        "Raise that limit, or close idle connections.")
                .withSeverity(writable() ? Severity.CRITICAL : Severity.WARNING));
        return copyWith(ackStatus, all, priority == 0 ? 0 : LAST_PRIORITY, checks.withRejectsReads(true));
    }

    /** Returns a copy with the given {@link AckStatus#cancelled}. */
    public Observation withCancelled(CancelledCommits commits) {
        return commits.equals(ackStatus.cancelled())
                ? this
                : copyWith(ackStatus.withCancelled(commits), problems, priority, checks);
    }

    /** Returns a copy with {@link #commitsStuck} set. */
    public Observation withCommitsStuck() {
        return new Observation(
                server,
                replication,
                ackStatus,
                sendsAcks,
                problems,
                data,
                priority,
                node,
                checks,
                fullResponse,
                relayLogGeneration,
                ageNanos,
                stoppedThreads,
                true);
    }

    /** Returns a copy with the given check results. */
    public Observation withChecks(CheckResults newChecks) {
        return copyWith(ackStatus, problems, priority, newChecks);
    }

    /** Returns a copy with the given priority. */
    public Observation withPriority(int newPriority) {
        return copyWith(ackStatus, problems, newPriority, checks);
    }

    private Observation copyWith(
            AckStatus newAckStatus, List<Problem> newProblems, int newPriority, CheckResults newChecks) {
        return new Observation(
                server,
                replication,
                newAckStatus,
                sendsAcks,
                newProblems,
                data,
                newPriority,
                node,
                newChecks,
                fullResponse,
                relayLogGeneration,
                ageNanos,
                stoppedThreads,
                commitsStuck);
    }

    /**
     * A copy that marks the server's data as invalid.
     *
     * @param reason describes it, and goes first among the problems
     */
    public Observation asInvalid(DataValidity newValidity, Problem reason) {
        List<Problem> all = new ArrayList<>(problems.size() + 1);
        all.add(reason);
        all.addAll(problems);
        return new Observation(
                server,
                replication,
                ackStatus,
                sendsAcks,
                all,
                data.withValidity(newValidity),
                priority,
                node,
                checks,
                fullResponse,
                relayLogGeneration,
                ageNanos,
                stoppedThreads,
                commitsStuck);
    }

    /** The observation of a server whose version cannot be managed. The reason, one sentence, is its only problem. */
    public static Observation ofUnsupportedVersion(ServerStatus server, String reason) {
        Problem blocker = Problem.critical(ProblemCode.SERVER_MODE_UNSUPPORTED, reason, "");
        return new Observation(server, ReplicationStatus.UNKNOWN, AckStatus.UNKNOWN, false, List.of())
                .withChecks(CheckResults.NONE.withBlockers(List.of(blocker)))
                .withFullResponse(true);
    }
}
