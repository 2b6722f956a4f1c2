package org.haarbiter.master.core.hearing;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.wire.WireLimits;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Printable;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Combines the reports of the agents of one cluster's nodes into a sighting of the member. The agent beside the elected node speaks
 * for all. The other agents count if no node is elected: then the cluster has ended, hangs, or holds an election. Confined to the
 * arbiter's thread.
 */
public final class ClusterSightings {
    /**
     * The part of a node's report that the rules need. A whole report may have a megabyte, and one agent may speak for as many nodes as
     * it likes to name.
     *
     * @param elected whether the node speaks for all, unless it is dead
     * @param acceptedTerm the newest master term of which the agent has accepted a goal
     */
    private record Said(ServerState state, String detail, boolean elected, long acceptedTerm, long arrivedNanos) {}

    private final TreeMap<String, Said> nodes = new TreeMap<>();
    private String cluster = "";
    private String elected = "";
    private long term;

    /** The latest sighting of the whole cluster. */
    private @Nullable Sighting spoken;

    /** The cluster's nodes, as the agent that last spoke for the cluster knew them. */
    private TreeSet<String> known = new TreeSet<>();

    /**
     * Records the report of a node's agent.
     *
     * @param silenceNanos the age beyond which a report says nothing about the present
     * @return the resulting sighting of the cluster; null if the report changes nothing
     */
    @Nullable
    public Sighting heard(Sighting sighting, long arrivedNanos, long silenceNanos) {
        ClusterNode node = Objects.requireNonNull(sighting.node(), "the member is one server");
        if (nodes.size() >= WireLimits.NODES && !nodes.containsKey(node.name())) {
            // Names that nobody has had for long, or that one agent has made up.
            nodes.entrySet().stream()
                    .min(Comparator.comparingLong(each -> each.getValue().arrivedNanos()))
                    .ifPresent(oldest -> nodes.remove(oldest.getKey()));
        }
        nodes.put(
                node.name(),
                new Said(sighting.state(), sighting.detail(), node.elected(), sighting.acceptedTerm(), arrivedNanos));
        boolean dead = sighting.state() == ServerState.DEAD;
        if (!dead && node.elected() && (node.term() >= term || !node.cluster().equals(cluster))) {
            elected = node.name();
            term = node.term();
            cluster = node.cluster();
            known = new TreeSet<>(node.nodes().keySet());
            spoken = sighting;
            return whole(sighting, sighting, sighting.state(), sighting.detail(), arrivedNanos - silenceNanos);
        }
        // Of what the cluster holds whoever spoke last knows most.
        Sighting whole = spoken == null ? sighting : spoken;
        TreeSet<String> all = new TreeSet<>(known);
        all.addAll(node.nodes().keySet());
        all.add(node.name());
        long since = arrivedNanos - silenceNanos;
        if (dead) {
            List<String> ends = new ArrayList<>();
            long answered = Long.MAX_VALUE;
            for (String name : all) {
                Said said = freshly(name, since);
                if (said == null || said.state() != ServerState.DEAD) {
                    return null;
                }
                ends.add(name + ": " + said.detail());
                answered = Math.min(answered, said.acceptedTerm());
            }
            // One that was never seen to be part of the cluster tells nothing of the others.
            return node.nodes().isEmpty() && known.isEmpty()
                    ? null
                    : whole.ofCluster(
                            ServerState.DEAD,
                            Printable.cut(
                                    (all.size() == 1
                                                    ? "its node has ended: "
                                                    : "all " + all.size() + " nodes have ended: ")
                                            + String.join("; ", ends),
                                    WireLimits.SENTENCE),
                            answered,
                            Set.of(),
                            whole.problems());
        }
        Said spoke = freshly(elected, since);
        boolean spoken = spoke != null && spoke.state() != ServerState.DEAD && spoke.elected();
        return sighting.state() == ServerState.HUNG && !spoken
                ? whole(whole, sighting, ServerState.HUNG, node.name() + ": " + sighting.detail(), since)
                : null;
    }

    /** True if a node's agent was heard since then and reports the cluster at work, whether or not an agent speaks for the cluster. */
    public boolean atWork(long sinceNanos) {
        return nodes.values().stream()
                .anyMatch(said -> said.arrivedNanos() >= sinceNanos
                        && (said.state() == ServerState.RUNNING || said.state() == ServerState.REFUSING));
    }

    /**
     * The reports of the nodes' agents that were heard since then, one for each node. Operators see them if no agent speaks for the
     * cluster.
     */
    public List<String> heardNodes(long sinceNanos) {
        List<String> sentences = new ArrayList<>();
        nodes.forEach((name, said) -> {
            if (said.arrivedNanos() >= sinceNanos) {
                sentences.add(name + " " + words(said));
            }
        });
        return sentences;
    }

    private static String words(Said said) {
        return "is " + said.state().name().toLowerCase(Locale.ROOT)
                + (said.detail().isEmpty() ? "" : ": " + said.detail());
    }

    private Sighting whole(Sighting known, Sighting speaker, ServerState state, String detail, long sinceNanos) {
        return known.ofCluster(
                state, detail, known.acceptedTerm(), unserving(known, sinceNanos), problems(speaker, sinceNanos));
    }

    /**
     * The nodes that the cluster may still count for a while, though clients would wait for them in vain. Elasticsearch takes half a
     * minute to miss a node that hangs. Empty if all nodes are affected: then it makes no difference, and names must hold an address.
     */
    private Set<String> unserving(Sighting known, long sinceNanos) {
        ClusterNode node = known.node();
        TreeSet<String> names = new TreeSet<>();
        nodes.forEach((name, said) -> {
            if (said.arrivedNanos() >= sinceNanos
                    && (said.state() == ServerState.HUNG || said.state() == ServerState.DEAD)) {
                names.add(name);
            }
        });
        return node != null && names.containsAll(node.nodes().keySet()) ? Set.of() : names;
    }

    private @Nullable Said freshly(String name, long sinceNanos) {
        Said said = nodes.get(name);
        return said != null && said.arrivedNanos() >= sinceNanos ? said : null;
    }

    /** The problems of the node that speaks for the cluster, and the problems of the other nodes. */
    private List<Problem> problems(Sighting speaker, long sinceNanos) {
        List<Problem> problems = new ArrayList<>(speaker.problems());
        ClusterNode own = speaker.node();
        nodes.forEach((name, said) -> {
            if (own != null && name.equals(own.name())) {
                return;
            }
            if (said.arrivedNanos() < sinceNanos) {
                problems.add(Problem.warning(
                        ProblemCode.AGENT_UNREACHABLE,
                        "The agent of node " + name + " is unreachable.",
                        "Check that ha-agent runs beside that node and can reach the masters."));
            } else if (said.state() != ServerState.RUNNING) {
                problems.add(Problem.warning(
                        ProblemCode.CLUSTER_NODE_UNHEALTHY,
                        Problem.sentence("Node " + name + " " + words(said)),
                        "Check the node's log, and restart it if it has exited or is hung."));
            }
        });
        return problems;
    }
}
