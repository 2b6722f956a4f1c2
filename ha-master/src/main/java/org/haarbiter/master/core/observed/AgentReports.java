package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.common.model.MemberReport;

/**
 * The statements of a group's agents, besides the latest report of each member.
 *
 * @param unattached the reports of agents that are heard but haven't reached their servers since their own start, by member
 * @param activeClusters the members for which a node's agent was heard lately and reports that the cluster is at work
 * @param history the positions that the group's primaries were heard to hold
 * @param maxGapNanos for each member that was late recently: its longest silence while it was in fact there
 * @param epochs the stamps that the agents have reported
 */
public record AgentReports(
        SortedMap<String, MemberReport> unattached,
        SortedSet<String> activeClusters,
        PositionHistory history,
        SortedMap<String, Long> maxGapNanos,
        EpochReports epochs) {}
