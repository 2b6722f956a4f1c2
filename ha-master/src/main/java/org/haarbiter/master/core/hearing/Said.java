package org.haarbiter.master.core.hearing;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.words.Sighting;

/**
 * The statements of a group's agents, besides the latest report of each member.
 *
 * @param speechless the reports of agents that are heard but haven't reached their servers since their own start, by member
 * @param clustersAtWork the members for which a node's agent was heard lately and reports that the cluster is at work
 * @param history the positions that the group's primaries were heard to hold
 * @param lateNanos for each member that was late recently: its longest silence while it was in fact there
 * @param epochs the stamps that the agents have reported
 */
public record Said(
        SortedMap<String, Sighting> speechless,
        SortedSet<String> clustersAtWork,
        PositionHistory history,
        SortedMap<String, Long> lateNanos,
        EpochReports epochs) {}
