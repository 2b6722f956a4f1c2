package org.haarbiter.common.model;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The node beside which an agent runs, where the member is a whole cluster of nodes, as with Elasticsearch. Each node has an agent.
 * The agent beside the elected node speaks for the member: the cluster's own consensus elects only one.
 *
 * @param name the node's name, unique in its cluster
 * @param term the term in which the cluster has elected this node; 0 while it has elected another, or none
 * @param cluster identity of the cluster since all of its nodes were last down at once, opaque; empty while unknown. The masters
 *     take it for the member's instance
 * @param nodes the nodes that this node knows to be in the cluster, itself among them, by name, and where each serves clients
 * @param stats what the cluster's indices hold, a sentence each, for people only: nothing is decided by them. Empty where another
 *     node is elected
 */
public record ClusterNode(
        String name, long term, String cluster, SortedMap<String, HostPort> nodes, List<String> stats) {
    /** Copies the collections. */
    public ClusterNode {
        nodes = Collections.unmodifiableSortedMap(new TreeMap<>(nodes));
        stats = List.copyOf(stats);
    }

    /** A copy without these nodes, which serve no clients. */
    public ClusterNode without(Set<String> names) {
        TreeMap<String, HostPort> remaining = new TreeMap<>(nodes);
        remaining.keySet().removeAll(names);
        return new ClusterNode(name, term, cluster, remaining, stats);
    }

    /** True if this node is elected, so that its agent speaks for the member. */
    public boolean elected() {
        return term > 0;
    }
}
