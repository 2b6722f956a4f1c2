package org.haarbiter.common.model;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.haarbiter.common.model.position.PositionKind;
import org.jspecify.annotations.Nullable;

/**
 * An agent's latest report on its server.
 *
 * @param identity the member that the agent speaks for, from the agent's settings
 * @param server the state of a server and its process
 * @param replication the source that a server follows, and the data that it holds
 * @param epochs the goals that the agent has accepted and carried out
 * @param ackStatus the acknowledgements that a server's commits wait for
 * @param data how far the server's data can be trusted
 * @param priority the order of promotion among members that hold the same data: the lowest number goes first; usually 100. 0 if
 *     settings forbid automatic promotion
 * @param peerLeaseStatus the leases among the agents of the group
 * @param watchdog what a service manager does when the agent ends or stands still
 * @param node the node beside the agent, if the member is a cluster; null if it is one server. With a cluster, the other
 *     components describe the cluster as this node sees it. Only a {@code state} of dead, hung or starting and the {@code
 *     instance} are the node's own
 * @param problems the problems that the agent has detected, other than the promotion blockers in {@code eligibility}
 * @param eligibility the facts for or against the server's promotion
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
        WatchdogStatus watchdog,
        @Nullable ClusterNode node,
        List<Problem> problems,
        Eligibility eligibility)
        implements ServerFacts {

    /** The {@link #priority} of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = 10_000;

    /** Copies the list. */
    public MemberReport {
        problems = List.copyOf(problems);
    }

    /**
     * The member that the agent speaks for, from the agent's settings.
     *
     * @param group the group the member belongs to, from the agent's settings
     * @param member the member's name, unique in its group
     * @param site the data centre
     * @param engine the engine's name, for people only
     * @param positionKind how {@code received} and {@code applied} are compared
     * @param address where clients and replicas reach the server
     */
    public record Identity(
            String group, String member, String site, String engine, PositionKind positionKind, HostPort address) {

        /** Copies of these problems with this member as their subject, and with the {@code hactl} command that their code calls for. */
        public List<Problem> attributeProblems(List<Problem> problems) {
            return problems.isEmpty()
                    ? List.of()
                    : problems.stream()
                            .map(problem -> problem.withSubject(member).withCommand(remedyCommand(problem.code())))
                            .toList();
        }

        private String remedyCommand(ProblemCode code) {
            return code == ProblemCode.REBUILD_REQUIRED || code == ProblemCode.REBUILD_INCOMPLETE
                    ? "rebuild " + group + " " + member
                    : "";
        }
    }

    /**
     * The goals that the agent has accepted and carried out.
     *
     * @param acceptedTerm the master term of the newest goal that was accepted; 0 before the first
     * @param acceptedEpoch the epoch of the newest goal that was accepted; 0 before the first
     * @param sealedEpoch the server's input has been cut since the goal with this epoch; 0 while it isn't sealed
     * @param fencedEpoch the server has been refusing all client writes since the goal with this epoch; 0 while it isn't fenced
     * @param writableEpoch the agent opened writes under this epoch and they are open; 0 otherwise
     */
    public record Epochs(
            long acceptedTerm, long acceptedEpoch, long sealedEpoch, long fencedEpoch, long writableEpoch) {}

    /**
     * How far the server's data can be trusted.
     *
     * @param historyComplete everything this server ever acknowledged is in {@code received}; false after a restart that may have
     *     dropped it, until the server has caught up
     * @param rebuilding the server's data is being replaced by a copy of another server's: it isn't whole, and positions mean nothing
     * @param errantTransactions transactions that only this server held and that its agent has saved, as a sentence; empty for none
     * @param unconfirmedStart this server process has neither caught up with a primary nor been promoted, so it may have started from a
     *     restored copy. Its agent cannot tell, because the agent's state may be part of that copy
     */
    public record DataStatus(
            boolean historyComplete, boolean rebuilding, String errantTransactions, boolean unconfirmedStart) {}

    /** See {@link Identity#group}. */
    public String group() {
        return identity.group();
    }

    /** See {@link Identity#member}. */
    public String member() {
        return identity.member();
    }

    /** See {@link Identity#site}. */
    public String site() {
        return identity.site();
    }

    /** See {@link Identity#engine}. */
    public String engine() {
        return identity.engine();
    }

    /** See {@link Identity#positionKind}. */
    public PositionKind positionKind() {
        return identity.positionKind();
    }

    /** See {@link Identity#address}. */
    public HostPort address() {
        return identity.address();
    }

    /** See {@link Epochs#acceptedTerm}. */
    public long acceptedTerm() {
        return epochs.acceptedTerm();
    }

    /** See {@link Epochs#acceptedEpoch}. */
    public long acceptedEpoch() {
        return epochs.acceptedEpoch();
    }

    /** See {@link Epochs#sealedEpoch}. */
    public long sealedEpoch() {
        return epochs.sealedEpoch();
    }

    /** See {@link Epochs#fencedEpoch}. */
    public long fencedEpoch() {
        return epochs.fencedEpoch();
    }

    /** See {@link Epochs#writableEpoch}. */
    public long writableEpoch() {
        return epochs.writableEpoch();
    }

    /** See {@link DataStatus#historyComplete}. */
    public boolean historyComplete() {
        return data.historyComplete();
    }

    /** See {@link DataStatus#rebuilding}. */
    public boolean rebuilding() {
        return data.rebuilding();
    }

    /** See {@link DataStatus#errantTransactions}. */
    public String errantTransactions() {
        return data.errantTransactions();
    }

    /** True if the settings allow the member's automatic promotion. */
    public boolean electable() {
        return priority > 0;
    }

    /** The agent's name among all agents of its group: the member's name, and in a cluster the node's name too. */
    public String agentName() {
        return node == null ? member() : member() + "/" + node.name();
    }

    /**
     * True if the agent has reached its server since the agent started. Before that the sighting is only about the agent, and
     * {@code detail} says why it doesn't reach the server. Nothing follows from that for the server, which may be taking writes.
     */
    public boolean serverReached() {
        return !instance().isEmpty();
    }

    /**
     * True if the two differ at most in the figures that move while all is well. These are the positions, the lag, and the times since
     * the source was heard, a commit began to wait and a peer asked.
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
                && ackStatus.replicas().equals(other.ackStatus.replicas())
                && Objects.equals(data, other.data)
                && priority == other.priority
                && peerLeaseStatus.equalsIgnoringProgress(other.peerLeaseStatus)
                && Objects.equals(watchdog, other.watchdog)
                && Objects.equals(node, other.node)
                && Objects.equals(problems, other.problems)
                && Objects.equals(eligibility, other.eligibility);
    }

    /** A copy with other figures; see {@link #equalsIgnoringProgress}. The times are in ms, and -1 if unknown. */
    public MemberReport withProgress(
            String received,
            String applied,
            long lagMillis,
            long sourceLastSeenMillis,
            long waitingMillis,
            long leaseRequestedMillis) {
        return new MemberReport(
                identity,
                server,
                new ReplicationStatus(
                        source(), receiving(), applying(), received, applied, lagMillis, sourceLastSeenMillis),
                epochs,
                waitingMillis == waitingMillis()
                        ? ackStatus
                        : new AckStatus(syncReplicas(), requiredAcks(), waitingMillis, ackStatus.replicas()),
                data,
                priority,
                peerLeaseStatus.withLastRequest(leaseRequestedMillis),
                watchdog,
                node,
                problems,
                eligibility);
    }

    /** A copy with other problems. */
    public MemberReport withProblems(List<Problem> newProblems) {
        return with(watchdog, newProblems, eligibility);
    }

    /** A copy with another fitness. */
    public MemberReport withEligibility(Eligibility newEligibility) {
        return with(watchdog, problems, newEligibility);
    }

    /** A copy whose {@link #historyComplete} is false. */
    public MemberReport withIncompleteHistory() {
        return new MemberReport(
                identity,
                server,
                replication,
                epochs,
                ackStatus,
                new DataStatus(false, rebuilding(), errantTransactions(), data.unconfirmedStart()),
                priority,
                peerLeaseStatus,
                watchdog,
                node,
                problems,
                eligibility);
    }

    /** A copy with another guard. */
    public MemberReport withWatchdog(WatchdogStatus newWatchdog) {
        return with(newWatchdog, problems, eligibility);
    }

    /**
     * The sighting of a whole cluster, made from this sighting by one node's agent.
     *
     * @param newState the cluster's state
     * @param reason one sentence with the evidence; may be empty
     * @param term the newest master term of which all agents behind this sighting have accepted a goal
     * @param nonServingNodes nodes that serve no clients, though the cluster may still count them in
     * @param newProblems the cluster's problems
     * @throws IllegalStateException where the member is one server
     */
    public MemberReport ofCluster(
            ServerState newState, String reason, long term, Set<String> nonServingNodes, List<Problem> newProblems) {
        if (node == null) {
            throw new IllegalStateException("member " + member() + " is one server, not a cluster");
        }
        boolean dead = newState == ServerState.DEAD;
        return new MemberReport(
                identity,
                new ServerStatus(newState, reason, node.cluster(), serverId(), version(), writable() && !dead),
                replication.withThreads(receiving() && !dead, applying(), sourceLastSeenMillis()),
                new Epochs(term, acceptedEpoch(), sealedEpoch(), fencedEpoch(), dead ? 0 : writableEpoch()),
                ackStatus,
                data,
                priority,
                peerLeaseStatus,
                watchdog,
                node.without(nonServingNodes),
                newProblems,
                eligibility);
    }

    private MemberReport with(WatchdogStatus newWatchdog, List<Problem> newProblems, Eligibility newEligibility) {
        return new MemberReport(
                identity,
                server,
                replication,
                epochs,
                ackStatus,
                data,
                priority,
                peerLeaseStatus,
                newWatchdog,
                node,
                newProblems,
                newEligibility);
    }
}
