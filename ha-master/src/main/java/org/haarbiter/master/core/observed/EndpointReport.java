package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.EndpointCheck;
import org.haarbiter.master.core.state.EndpointGroup;

/**
 * One master's findings on the endpoints that it checks. Immutable.
 *
 * @param groups the findings by group of endpoints; a group that the master hasn't heard of is missing
 */
public record EndpointReport(SortedMap<String, GroupFindings> groups) {

    /** Copies the groups. */
    public EndpointReport {
        groups = Collections.unmodifiableSortedMap(new TreeMap<>(groups));
    }

    /**
     * The findings for one group.
     *
     * @param setIndex {@link EndpointGroup#setIndex} of the group as it was checked; the findings say nothing about another version
     * @param findings the findings by endpoint; an endpoint is missing if the master has no finding for it, or no recent one
     */
    public record GroupFindings(long setIndex, SortedMap<String, CheckResult> findings) {
        /** Copies the findings. */
        public GroupFindings {
            findings = Collections.unmodifiableSortedMap(new TreeMap<>(findings));
        }
    }

    /**
     * The finding for one endpoint, after the counts of {@link EndpointCheck#rise} and {@link EndpointCheck#fall}.
     *
     * @param healthy whether the endpoint can be used
     * @param detail the result of the last check, for operators
     */
    public record CheckResult(boolean healthy, String detail) {}
}
