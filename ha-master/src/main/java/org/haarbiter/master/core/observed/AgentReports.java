package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.common.model.MemberReport;

/**
 * Data derived from a group's heartbeats, other than the latest report of each member.
 *
 * @param unattached the reports of reachable agents that have not connected to their servers since they started, by
 *     member
 * @param activeClusters the members for which a node's agent recently reported that the cluster is active
 * @param history the positions that the group's primaries have reported
 * @param maxGapNanos the longest gap between heartbeats of each live member whose heartbeats were recently late
 * @param epochs the stamps that the agents have reported
 */
public record AgentReports(
        SortedMap<String, MemberReport> unattached,
        SortedSet<String> activeClusters,
        PositionHistory history,
        SortedMap<String, Long> maxGapNanos,
        EpochReports epochs) {}
