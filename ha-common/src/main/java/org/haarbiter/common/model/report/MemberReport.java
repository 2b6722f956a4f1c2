package org.haarbiter.common.model.report;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/**
 * An agent's latest report on its server.
 *
 * @param identity the member that the agent represents, from the agent's settings
 * @param server the state of the server and its process
 * @param replication the server's replication source and positions
 * @param epochs the goals that the agent has accepted and applied
 * @param ackStatus the acks that the server's commits wait for
 * @param data the integrity of the server's data
 * @param priority the promotion order among equally advanced members, lowest first; usually 100. 0 if the settings
 *     forbid automatic promotion
 * @param peerLeaseStatus the state of the group's peer leases
 * @param agentStatus the state of the agent itself
 * @param watchdog what the service manager does if the agent exits or hangs
 * @param node the agent's local node if the member is a cluster; null for a single server. For a cluster, the other
 *     components describe the cluster as seen by this node; only {@code instance} and a {@code state} of dead, hung or
 *     starting refer to the node itself
 * @param usage the peak usage of each resource in the last few minutes; unknown resources are omitted
 * @param problems the problems that the agent has detected, other than the promotion blockers in {@code checks}.
 *     They are for operators, and may be truncated on the wire, so no decision may depend on them
 * @param checks the results of the agent's checks of the server
 * @param preparation the result of the goal's task; null if there is no task, or it is still running
 * @param virtualIps the virtual IP addresses in the agent's settings
 */
public record MemberReport(
        Identity identity,
        ServerStatus server,
        ReplicationStatus replication,
        Epochs epochs,
        AckStatus ackStatus,
        DataStatus data,
        int priority,
        PeerLeaseStatus peerLeaseStatus,
        AgentStatus agentStatus,
        WatchdogStatus watchdog,
        @Nullable ClusterNode node,
        List<ResourceUsage> usage,
        List<Problem> problems,
        CheckResults checks,
        @Nullable PreparationStatus preparation,
        VirtualIpStatus virtualIps)
        implements ServerFacts {

    /** The {@link #priority} of a member that is promoted only as a last resort. */
    public static final int LAST_PRIORITY = 10_000;

    private static final long STALLED_COMMIT_MILLIS = 2_000;

    /** If one of these is critical, clients cannot write although the server is writable. */
    private static final Set<ProblemCode> WRITE_BLOCKERS = Set.of(
            ProblemCode.SETTING_BLOCKS_WRITES,
            ProblemCode.GLOBAL_LOCK_HELD,
            ProblemCode.SERVER_REJECTS_CLIENTS,
            ProblemCode.REDIS_OUT_OF_MEMORY,
            ProblemCode.REDIS_WRITES_PAUSED,
            ProblemCode.REDIS_CLUSTER_DOWN,
            ProblemCode.VIRTUAL_IP_UNAVAILABLE);

    public MemberReport {
        usage = List.copyOf(usage);
        problems = List.copyOf(problems);
    }

    /**
     * The member that the agent represents, from the agent's settings.
     *
     * @param group the member's group
     * @param member the member name, unique in its group
     * @param site the member's site
     * @param engine the engine name, for display only
     * @param protocol how {@code received} and {@code applied} are compared
     * @param address the server's address for clients and replicas
     */
    public record Identity(
            String group, String member, String site, String engine, ReplicationProtocol protocol, HostPort address) {

        /**
         * Returns copies of the problems with this member as their subject, and with the {@code hactl} command for
         * their code.
         */
        public List<Problem> attributeProblems(List<Problem> problems) {
            return problems.isEmpty()
                    ? List.of()
                    : problems.stream()
                            .map(problem -> problem.withSubject(member).withCommand(remedyCommand(problem.code())))
                            .toList();
        }

        private String remedyCommand(ProblemCode code) {
            return code == ProblemCode.REBUILD_REQUIRED
                            || code == ProblemCode.REBUILD_INCOMPLETE
                            || code == ProblemCode.TRUNCATION_UNVERIFIED
                    ? "rebuild " + group + " " + member
                    : "";
        }
    }

    /**
     * The goals that the agent has accepted and applied.
     *
     * @param acceptedTerm the master term of the latest accepted goal; 0 before the first
     * @param acceptedEpoch the epoch of the latest accepted goal; 0 before the first
     * @param sealedEpoch the epoch of the goal that sealed the server; 0 if it is not sealed
     * @param fencedEpoch the epoch of the goal that fenced the server; 0 if it is not fenced
     * @param writableEpoch the epoch in which the agent enabled writes, if they are still enabled; otherwise 0
     */
    public record Epochs(
            long acceptedTerm, long acceptedEpoch, long sealedEpoch, long fencedEpoch, long writableEpoch) {}

    /**
     * The integrity of the server's data.
     *
     * @param historyComplete true if {@code received} contains everything that this server ever acknowledged; false
     *     after a restart that may have lost some of it, until the server has caught up
     * @param validity whether the positions describe the data
     * @param errantTransactions a description of the errant transactions that the agent has exported; empty for none
     * @param unconfirmedStart true if this server process has neither caught up with a primary nor been promoted, so it
     *     may have started from a restored backup. The agent cannot detect that, because its own state may be part of
     *     the backup
     * @param empty true if a SQL server has no transactions, or a Redis server no keys
     * @param purged the history that the server can no longer send to a replica, in the engine's format; empty if none
     *     or unknown
     * @param lostMillis the longest span of writes that the server may have lost in its last restart, in ms; 0 for
     *     none, -1 if unknown
     * @param prior the position before the server's last restart, until the server has replicated or accepted writes
     *     again
     * @param contents whether the server holds application data
     */
    public record DataStatus(
            boolean historyComplete,
            DataValidity validity,
            String errantTransactions,
            boolean unconfirmedStart,
            boolean empty,
            String purged,
            long lostMillis,
            PriorPosition prior,
            DataContents contents) {
        /** Valid data with a complete history, about which nothing else is known. */
        public static final DataStatus COMPLETE = new DataStatus(
                true, DataValidity.VALID, "", false, false, "", -1, PriorPosition.NONE, DataContents.UNKNOWN);
    }

    public String group() {
        return identity.group();
    }

    public String member() {
        return identity.member();
    }

    public String site() {
        return identity.site();
    }

    public String engine() {
        return identity.engine();
    }

    public ReplicationProtocol protocol() {
        return identity.protocol();
    }

    public HostPort address() {
        return identity.address();
    }

    public long acceptedTerm() {
        return epochs.acceptedTerm();
    }

    public long acceptedEpoch() {
        return epochs.acceptedEpoch();
    }

    public long sealedEpoch() {
        return epochs.sealedEpoch();
    }

    public long fencedEpoch() {
        return epochs.fencedEpoch();
    }

    public long writableEpoch() {
        return epochs.writableEpoch();
    }

    /** The texts of all problems, for a message; empty if there are none. */
    public String describeProblems() {
        return problems.stream().map(Problem::text).collect(Collectors.joining(" "));
    }

    public String errantTransactions() {
        return data.errantTransactions();
    }

    /**
     * True if the server is writable, and nothing is known that keeps a client's write from completing. Only for
     * monitoring.
     */
    public boolean servesWrites() {
        boolean lacksAcks = requiredAcks() > 0
                && (waitingMillis() >= STALLED_COMMIT_MILLIS
                        || (syncReplicas() >= 0 && syncReplicas() < requiredAcks()));
        return state() == ServerState.RUNNING
                && writable()
                && !lacksAcks
                && Stream.concat(problems.stream(), checks.blockers().stream())
                        .noneMatch(problem ->
                                problem.severity() == Severity.CRITICAL && WRITE_BLOCKERS.contains(problem.code()));
    }

    /** True if the settings allow the member's automatic promotion. */
    public boolean electable() {
        return priority > 0;
    }

    /** The agent's unique name in its group: the member name, plus the node name for a cluster. */
    public String agentName() {
        return node == null ? member() : member() + "/" + node.name();
    }

    /**
     * Whether the agent has connected to its server since the agent started. Until then the report describes only the
     * agent, and {@code detail} gives the cause. It implies nothing about the server, which may be writable.
     */
    public boolean serverReached() {
        return !instance().isEmpty();
    }

    /**
     * Whether the reports differ at most in the values that change in normal operation: the positions, the lag, the
     * time since the source was last seen, the commit wait time within a second, and the time since the last peer lease
     * request.
     */
    public boolean equalsIgnoringProgress(MemberReport other) {
        return Objects.equals(identity, other.identity)
                && Objects.equals(server, other.server)
                && Objects.equals(source(), other.source())
                && receiving() == other.receiving()
                && applying() == other.applying()
                && Objects.equals(epochs, other.epochs)
                && syncReplicas() == other.syncReplicas()
                && requiredAcks() == other.requiredAcks()
                && waitingMillis() / 1_000 == other.waitingMillis() / 1_000
                && ackStatus.cancelled().equals(other.ackStatus.cancelled())
                && ackStatus.unackedUpTo().equals(other.ackStatus.unackedUpTo())
                && ackStatus.replicas().equals(other.ackStatus.replicas())
                && Objects.equals(data, other.data)
                && priority == other.priority
                && peerLeaseStatus.equalsIgnoringProgress(other.peerLeaseStatus)
                && Objects.equals(agentStatus, other.agentStatus)
                && Objects.equals(watchdog, other.watchdog)
                && Objects.equals(virtualIps, other.virtualIps)
                && Objects.equals(node, other.node)
                && usage.equals(other.usage)
                && Objects.equals(preparation, other.preparation)
                && Objects.equals(problems, other.problems)
                && Objects.equals(checks, other.checks);
    }

    /** A copy with this status of the agent. */
    public MemberReport withAgentStatus(AgentStatus status) {
        return new MemberReport(
                identity,
                server,
                replication,
                epochs,
                ackStatus,
                data,
                priority,
                peerLeaseStatus,
                status,
                watchdog,
                node,
                usage,
                problems,
                checks,
                preparation,
                virtualIps);
    }

    /**
     * A copy with these progress values; see {@link #equalsIgnoringProgress}. The times are in ms, and -1 if unknown.
     */
    public MemberReport withProgress(
            String received,
            String applied,
            long lagMillis,
            long sourceLastSeenMillis,
            long waitingMillis,
            String waitingCommits,
            long lastLeaseRequestMillis) {
        return new MemberReport(
                identity,
                server,
                new ReplicationStatus(
                        source(), receiving(), applying(), received, applied, lagMillis, sourceLastSeenMillis),
                epochs,
                ackStatus.withWaiting(waitingMillis, waitingCommits),
                data,
                priority,
                peerLeaseStatus.withLastRequest(lastLeaseRequestMillis),
                agentStatus,
                watchdog,
                node,
                usage,
                problems,
                checks,
                preparation,
                virtualIps);
    }

    /**
     * True if the server's replication source is this address. A host name matches only while a {@link #preparation} is
     * reported.
     */
    public boolean hasSource(HostPort address) {
        return address.equals(source())
                || (source() != null
                        && preparation != null
                        && preparation.sourceAddresses().contains(address));
    }

    /** The problem that describes a {@link StateCause#LOGIN_REJECTED} to operators; null if there is none. */
    public @Nullable Problem loginRejection() {
        return problems.stream()
                .filter(problem -> problem.code() == ProblemCode.AGENT_LOGIN_REJECTED)
                .findFirst()
                .orElse(null);
    }

    /**
     * Derives the report for the whole cluster from this report by one node's agent.
     *
     * @param newState the cluster's state
     * @param reason the evidence for the state; may be empty
     * @param cause see {@link ServerStatus#cause}
     * @param term the highest master term from which all contributing agents have accepted a goal
     * @param nonServingNodes nodes that serve no clients, although the cluster may still list them
     * @param newProblems the cluster's problems
     * @throws IllegalStateException if the member is a single server
     */
    public MemberReport ofCluster(
            ServerState newState,
            String reason,
            StateCause cause,
            long term,
            Set<String> nonServingNodes,
            List<Problem> newProblems) {
        if (node == null) {
            throw new IllegalStateException("member " + member() + " is one server, not a cluster");
        }
        boolean dead = newState == ServerState.DEAD;
        return new MemberReport(
                identity,
                new ServerStatus(newState, reason, node.cluster(), serverId(), version(), writable() && !dead)
                        .withCause(cause),
                replication.withThreads(receiving() && !dead, applying(), sourceLastSeenMillis()),
                new Epochs(term, acceptedEpoch(), sealedEpoch(), fencedEpoch(), dead ? 0 : writableEpoch()),
                ackStatus,
                data,
                priority,
                peerLeaseStatus,
                agentStatus,
                watchdog,
                node.without(nonServingNodes),
                usage,
                newProblems,
                checks,
                preparation,
                virtualIps);
    }
}
