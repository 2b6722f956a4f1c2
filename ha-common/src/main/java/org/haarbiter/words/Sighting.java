package org.haarbiter.words;

import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An agent's latest report on its server.
 *
 * @param speaker the member that the agent speaks for, from the agent's settings
 * @param server the state of a server and its process
 * @param replication the source that a server follows, and the data that it holds
 * @param epochs the goals that the agent has accepted and carried out
 * @param acknowledgements the acknowledgements that a server's commits wait for
 * @param contents how far the server's data can be trusted
 * @param priority the order of promotion among members that hold the same data: the lowest number goes first; usually 100. 0 if
 *     settings forbid automatic promotion
 * @param peering the leases among the agents of the group
 * @param guard what a service manager does when the agent ends or stands still
 * @param node the node beside the agent, if the member is a cluster; null if it is one server. With a cluster, the other
 *     components describe the cluster as this node sees it. Only a {@code state} of dead, hung or starting and the {@code
 *     instance} are the node's own
 * @param problems the problems that the agent has detected, other than the promotion blockers in {@code fitness}
 * @param fitness the facts for or against the server's promotion
 */
public record Sighting(
        Speaker speaker,
        ServerStatus server,
        ReplicationStatus replication,
        Epochs epochs,
        Acknowledgements acknowledgements,
        Contents contents,
        int priority,
        Peering peering,
        Guard guard,
        @Nullable ClusterNode node,
        List<Problem> problems,
        Fitness fitness)
        implements ServerFacts {

    /** The {@link #priority} of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = 10_000;

    /** Copies the list. */
    public Sighting {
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
    public record Speaker(
            String group, String member, String site, String engine, PositionKind positionKind, Endpoint address) {

        /** Copies of these problems with this member as their subject, and with the {@code hactl} command that their code calls for. */
        public List<Problem> attribute(List<Problem> problems) {
            return problems.isEmpty()
                    ? List.of()
                    : problems.stream()
                            .map(problem -> problem.about(member).withCommand(command(problem.code())))
                            .toList();
        }

        private String command(ProblemCode code) {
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
     * @param openEpoch the agent opened writes under this epoch and they are open; 0 otherwise
     */
    public record Epochs(long acceptedTerm, long acceptedEpoch, long sealedEpoch, long fencedEpoch, long openEpoch) {}

    /**
     * How far the server's data can be trusted.
     *
     * @param historyComplete everything this server ever acknowledged is in {@code received}; false after a restart that may have
     *     dropped it, until the server has caught up
     * @param rebuilding the server's data is being replaced by a copy of another server's: it isn't whole, and positions mean nothing
     * @param surplus transactions that only this server held and that its agent has saved, as a sentence; empty for none
     * @param unconfirmedStart this server process has neither caught up with a primary nor been promoted, so it may have started from a
     *     restored copy. Its agent cannot tell, because the agent's state may be part of that copy
     */
    public record Contents(boolean historyComplete, boolean rebuilding, String surplus, boolean unconfirmedStart) {}

    /** See {@link Speaker#group}. */
    public String group() {
        return speaker.group();
    }

    /** See {@link Speaker#member}. */
    public String member() {
        return speaker.member();
    }

    /** See {@link Speaker#site}. */
    public String site() {
        return speaker.site();
    }

    /** See {@link Speaker#engine}. */
    public String engine() {
        return speaker.engine();
    }

    /** See {@link Speaker#positionKind}. */
    public PositionKind positionKind() {
        return speaker.positionKind();
    }

    /** See {@link Speaker#address}. */
    public Endpoint address() {
        return speaker.address();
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

    /** See {@link Epochs#openEpoch}. */
    public long openEpoch() {
        return epochs.openEpoch();
    }

    /** See {@link Contents#historyComplete}. */
    public boolean historyComplete() {
        return contents.historyComplete();
    }

    /** See {@link Contents#rebuilding}. */
    public boolean rebuilding() {
        return contents.rebuilding();
    }

    /** See {@link Contents#surplus}. */
    public String surplus() {
        return contents.surplus();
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
    public boolean reached() {
        return !instance().isEmpty();
    }

    /**
     * True if the two differ at most in the figures that move while all is well. These are the positions, the lag, and the times since
     * the source was heard, a commit began to wait and a peer asked.
     */
    public boolean sameButForFigures(Sighting other) {
        return Objects.equals(speaker, other.speaker)
                && Objects.equals(server, other.server)
                && Objects.equals(source(), other.source())
                && receiving() == other.receiving()
                && applying() == other.applying()
                && Objects.equals(epochs, other.epochs)
                && acknowledgers() == other.acknowledgers()
                && acknowledgersRequired() == other.acknowledgersRequired()
                && acknowledgements.replicas().equals(other.acknowledgements.replicas())
                && Objects.equals(contents, other.contents)
                && priority == other.priority
                && peering.sameButForFigures(other.peering)
                && Objects.equals(guard, other.guard)
                && Objects.equals(node, other.node)
                && Objects.equals(problems, other.problems)
                && Objects.equals(fitness, other.fitness);
    }

    /** A copy with other figures; see {@link #sameButForFigures}. The times are in ms, and -1 if unknown. */
    public Sighting withFigures(
            String received,
            String applied,
            long lagMillis,
            long sourceHeardMillis,
            long waitingMillis,
            long askedMillis) {
        return new Sighting(
                speaker,
                server,
                new ReplicationStatus(
                        source(), receiving(), applying(), received, applied, lagMillis, sourceHeardMillis),
                epochs,
                waitingMillis == waitingMillis()
                        ? acknowledgements
                        : new Acknowledgements(
                                acknowledgers(), acknowledgersRequired(), waitingMillis, acknowledgements.replicas()),
                contents,
                priority,
                peering.asked(askedMillis),
                guard,
                node,
                problems,
                fitness);
    }

    /** A copy with other problems. */
    public Sighting withProblems(List<Problem> others) {
        return with(guard, others, fitness);
    }

    /** A copy with another fitness. */
    public Sighting withFitness(Fitness other) {
        return with(guard, problems, other);
    }

    /** A copy whose {@link #historyComplete} is false. */
    public Sighting withIncompleteHistory() {
        return new Sighting(
                speaker,
                server,
                replication,
                epochs,
                acknowledgements,
                new Contents(false, rebuilding(), surplus(), contents.unconfirmedStart()),
                priority,
                peering,
                guard,
                node,
                problems,
                fitness);
    }

    /** A copy with another guard. */
    public Sighting withGuard(Guard other) {
        return with(other, problems, fitness);
    }

    /**
     * The sighting of a whole cluster, made from this sighting by one node's agent.
     *
     * @param now the cluster's state
     * @param why one sentence with the evidence; may be empty
     * @param term the newest master term of which all agents behind this sighting have accepted a goal
     * @param unserving nodes that serve no clients, though the cluster may still count them in
     * @param others the cluster's problems
     * @throws IllegalStateException where the member is one server
     */
    public Sighting ofCluster(ServerState now, String why, long term, Set<String> unserving, List<Problem> others) {
        if (node == null) {
            throw new IllegalStateException("member " + member() + " is one server, not a cluster");
        }
        boolean dead = now == ServerState.DEAD;
        return new Sighting(
                speaker,
                new ServerStatus(now, why, node.cluster(), serverId(), version(), writable() && !dead),
                replication.with(receiving() && !dead, applying(), sourceHeardMillis()),
                new Epochs(term, acceptedEpoch(), sealedEpoch(), fencedEpoch(), dead ? 0 : openEpoch()),
                acknowledgements,
                contents,
                priority,
                peering,
                guard,
                node.without(unserving),
                others,
                fitness);
    }

    private Sighting with(Guard otherGuard, List<Problem> others, Fitness otherFitness) {
        return new Sighting(
                speaker,
                server,
                replication,
                epochs,
                acknowledgements,
                contents,
                priority,
                peering,
                otherGuard,
                node,
                others,
                otherFitness);
    }
}
