package org.haarbiter.words;

import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An agent's latest report on its server.
 *
 * @param group the group the member belongs to, from the agent's settings
 * @param member the member's name, unique in its group
 * @param site the data centre
 * @param engine the engine's name, for people only
 * @param positionKind how {@code received} and {@code applied} are compared
 * @param address where clients and replicas reach the server
 * @param state what the agent can tell of the process
 * @param detail one sentence with the evidence for the state; empty while all is well
 * @param instance identity of the server process (boot, pid, start time), opaque; empty while unknown. Another value
 *     means that the server was restarted in between
 * @param serverId the server's own lasting identity (MySQL server_uuid, MariaDB server_id); empty while unknown
 * @param version the version that the server reports
 * @param writable a client's write would be accepted now
 * @param source the server that this server is configured to follow; null for none
 * @param receiving the server's input from the source is connected and running
 * @param applying what was received is being applied without error
 * @param received everything the server holds, received or applied; in the engine's own form
 * @param applied everything the server has applied
 * @param lagMillis the server's lag, in ms; -1 where unknown
 * @param sourceHeardMillis how long ago the source was last heard through replication, in ms; -1 where unknown
 * @param acceptedTerm the master term of the newest goal that was accepted; 0 before the first
 * @param acceptedEpoch the epoch of the newest goal that was accepted; 0 before the first
 * @param sealedEpoch the server's input has been cut since the goal with this epoch; 0 while it isn't sealed
 * @param fencedEpoch the server has been refusing all client writes since the goal with this epoch; 0 while it isn't fenced
 * @param openEpoch the agent opened writes under this epoch and they are open; 0 otherwise
 * @param acknowledgers replicas that acknowledge commits now; -1 where the engine has no such thing
 * @param acknowledgersRequired how many acknowledgements a commit waits for without time limit; 0 where it doesn't wait
 * @param waitingMillis how long commits have waited for acknowledgements without one going through, in ms; 0 while none waits,
 *     -1 where that isn't known
 * @param historyComplete everything this server ever acknowledged is in {@code received}; false after a restart that may
 *     have dropped it, until the server has caught up
 * @param priority the order of promotion among members that hold the same data: the lowest number goes first; usually 100. 0 if
 *     settings forbid automatic promotion
 * @param peering the leases among the agents of the group
 * @param rebuilding the server's data is being replaced by a copy of another server's: it isn't whole, and positions mean nothing
 * @param surplus transactions that only this server held and that its agent has saved, as a sentence; empty for none
 * @param guard what a service manager does when the agent ends or stands still
 * @param node the node beside the agent, if the member is a cluster; null if it is one server. With a cluster, the other components
 *     describe the cluster as this node sees it. Only a {@code state} of dead, hung or starting and the {@code instance} are the
 *     node's own
 * @param problems sentences for an operator, each with what to do; shown by {@code hactl status}
 * @param fitness the facts for or against the server's promotion
 */
public record Sighting(
        String group,
        String member,
        String site,
        String engine,
        PositionKind positionKind,
        Endpoint address,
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
        long acceptedTerm,
        long acceptedEpoch,
        long sealedEpoch,
        long fencedEpoch,
        long openEpoch,
        int acknowledgers,
        int acknowledgersRequired,
        long waitingMillis,
        boolean historyComplete,
        int priority,
        Peering peering,
        boolean rebuilding,
        String surplus,
        Guard guard,
        @Nullable ClusterNode node,
        List<String> problems,
        Fitness fitness) {

    /** The {@link #priority} of a member that is promoted only if no other member could be. */
    public static final int LAST_PRIORITY = 10_000;

    /** The prefix of a problem that harms only users of something that the agent can't see. The group still counts as healthy. */
    public static final String NOTE = "note: ";

    /** Copies the list. */
    public Sighting {
        problems = List.copyOf(problems);
    }

    /** The sighting of a server with nothing known against its promotion. */
    public Sighting(
            String group,
            String member,
            String site,
            String engine,
            PositionKind positionKind,
            Endpoint address,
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
            long acceptedTerm,
            long acceptedEpoch,
            long sealedEpoch,
            long fencedEpoch,
            long openEpoch,
            int acknowledgers,
            int acknowledgersRequired,
            long waitingMillis,
            boolean historyComplete,
            int priority,
            Peering peering,
            boolean rebuilding,
            String surplus,
            Guard guard,
            @Nullable ClusterNode node,
            List<String> problems) {
        this(
                group,
                member,
                site,
                engine,
                positionKind,
                address,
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
                acceptedTerm,
                acceptedEpoch,
                sealedEpoch,
                fencedEpoch,
                openEpoch,
                acknowledgers,
                acknowledgersRequired,
                waitingMillis,
                historyComplete,
                priority,
                peering,
                rebuilding,
                surplus,
                guard,
                node,
                problems,
                Fitness.UNKNOWN);
    }

    /** True if the settings allow the member's automatic promotion. */
    public boolean electable() {
        return priority > 0;
    }

    /** The agent's name among all agents of its group: the member's name, and in a cluster the node's name too. */
    public String agentName() {
        return node == null ? member : member + "/" + node.name();
    }

    /**
     * True if the agent has reached its server since the agent started. Before that the sighting is only about the agent, and
     * {@code detail} says why it doesn't reach the server. Nothing follows from that for the server, which may be taking writes.
     */
    public boolean reached() {
        return !instance.isEmpty();
    }

    /** A copy with other problems. */
    public Sighting withProblems(List<String> others) {
        return with(state, detail, instance, acceptedTerm, guard, node, others, fitness);
    }

    /** A copy with another fitness. */
    public Sighting withFitness(Fitness other) {
        return with(state, detail, instance, acceptedTerm, guard, node, problems, other);
    }

    /** A copy with another guard. */
    public Sighting withGuard(Guard other) {
        return with(state, detail, instance, acceptedTerm, other, node, problems, fitness);
    }

    /**
     * The sighting of a whole cluster, made from this sighting by one node's agent.
     *
     * @param now the cluster's state
     * @param why one sentence with the evidence; may be empty
     * @param term the newest master term of which all agents behind this sighting have accepted a goal
     * @param unserving nodes that serve no clients, though the cluster may still count them in
     * @param others sentences for an operator
     * @throws IllegalStateException where the member is one server
     */
    public Sighting ofCluster(ServerState now, String why, long term, Set<String> unserving, List<String> others) {
        if (node == null) {
            throw new IllegalStateException("member " + member + " is one server, not a cluster");
        }
        return with(now, why, node.cluster(), term, guard, node.without(unserving), others, fitness);
    }

    private Sighting with(
            ServerState otherState,
            String otherDetail,
            String otherInstance,
            long otherTerm,
            Guard otherGuard,
            @Nullable ClusterNode otherNode,
            List<String> others,
            Fitness otherFitness) {
        return new Sighting(
                group,
                member,
                site,
                engine,
                positionKind,
                address,
                otherState,
                otherDetail,
                otherInstance,
                serverId,
                version,
                writable && otherState != ServerState.DEAD,
                source,
                receiving && otherState != ServerState.DEAD,
                applying,
                received,
                applied,
                lagMillis,
                sourceHeardMillis,
                otherTerm,
                acceptedEpoch,
                sealedEpoch,
                fencedEpoch,
                otherState == ServerState.DEAD ? 0 : openEpoch,
                acknowledgers,
                acknowledgersRequired,
                waitingMillis,
                historyComplete,
                priority,
                peering,
                rebuilding,
                surplus,
                otherGuard,
                otherNode,
                others,
                otherFitness);
    }
}
