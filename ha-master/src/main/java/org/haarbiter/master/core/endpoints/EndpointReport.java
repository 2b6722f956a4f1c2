package org.haarbiter.master.core.endpoints;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One master's health check results. Immutable.
 *
 * @param groups the results by endpoint group; a group that the master does not know yet is absent
 */
public record EndpointReport(SortedMap<String, GroupResults> groups) {

    public EndpointReport {
        groups = Collections.unmodifiableSortedMap(new TreeMap<>(groups));
    }

    /**
     * The results for one group.
     *
     * @param setIndex {@link EndpointGroup#setIndex} of the group as it was checked; the results do not apply to
     *     another version
     * @param results the results by endpoint; an endpoint without a recent result is absent
     */
    public record GroupResults(long setIndex, SortedMap<String, CheckResult> results) {
        public GroupResults {
            results = Collections.unmodifiableSortedMap(new TreeMap<>(results));
        }
    }

    /**
     * The result for one endpoint, after applying the {@link EndpointCheck#rise} and {@link EndpointCheck#fall}
     * thresholds.
     *
     * @param healthy whether the endpoint can be used
     * @param detail the result of the last check, for operators
     * @param cluster what the last {@link EndpointCheck#fall} checks all found; null if they differ, or if the kind of
     *     check learns nothing about a cluster
     */
    public record CheckResult(
            boolean healthy, String detail, @Nullable ClusterView cluster) {
        /** A result without a view of the cluster. */
        public CheckResult(boolean healthy, String detail) {
            this(healthy, detail, null);
        }
    }

    /**
     * What a server reports about the cluster that it belongs to. It causes problems, and never affects DNS.
     *
     * @param leader whether the server is its cluster's leader or primary
     * @param members the cluster's members, as text that is equal for servers that agree; empty if it reports none
     */
    public record ClusterView(boolean leader, String members) {
        /** The view of a server that does not lead and lists no members, or that fails its check. */
        public static final ClusterView NONE = new ClusterView(false, "");

        /** The view of a leader that lists no members. */
        public static final ClusterView LEADER = new ClusterView(true, "");
    }
}
