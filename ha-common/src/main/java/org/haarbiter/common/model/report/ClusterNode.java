package org.haarbiter.common.model.report;

import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.HostPort;

/**
 * An agent's local node, if the member is a cluster of nodes, as with Elasticsearch. Each node has an agent. The agent
 * of the elected node represents the member; the cluster's own consensus elects only one.
 *
 * @param name the node name, unique in its cluster
 * @param term the term in which this node was elected; 0 if another node or none is elected
 * @param cluster an opaque identity that changes with each full cluster restart; empty if unknown. The masters use it
 *     as the member's instance
 * @param nodes the client address of each cluster node known to this node, including itself, by name
 * @param stats human-readable index statistics, never used for decisions; empty if another node is elected
 */
public record ClusterNode(
        String name, long term, String cluster, SortedMap<String, HostPort> nodes, List<String> stats) {
    public ClusterNode {
        nodes = Collections.unmodifiableSortedMap(new TreeMap<>(nodes));
        stats = List.copyOf(stats);
    }

    /** Returns a copy without the given non-serving nodes. */
    public ClusterNode without(Set<String> names) {
        TreeMap<String, HostPort> remaining = new TreeMap<>(nodes);
        remaining.keySet().removeAll(names);
        return new ClusterNode(name, term, cluster, remaining, stats);
    }

    /** Whether this node is elected, so that its agent represents the member. */
    public boolean elected() {
        return term > 0;
    }
}
