package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.EndpointCheck;
import org.haarbiter.master.core.state.EndpointGroup;

/**
 * One master's health check results. Immutable.
 *
 * @param groups the results by endpoint group; a group that the master does not know yet is absent
 */
public record EndpointReport(SortedMap<String, GroupResults> groups) {

    /** Copies the groups. */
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
        /** Copies the results. */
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
     */
    public record CheckResult(boolean healthy, String detail) {}
}
