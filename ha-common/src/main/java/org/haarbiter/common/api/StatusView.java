package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The fleet status.
 *
 * @param cluster the arbiter cluster ID
 * @param respondingMaster the master that responded
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex the last log index applied by the responding master
 * @param masters every voting member
 * @param pause the pause of the whole fleet; null if there is none
 * @param timestampMillis the time of this view, by the responding master's clock
 * @param groups sorted by name
 * @param sites the sites with members of adopted groups, sorted by name
 * @param problems the problems of the masters and the fleet, most severe first; group problems are listed with their
 *     group
 */
public record StatusView(
        String cluster,
        String respondingMaster,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        @Nullable PauseView pause,
        long timestampMillis,
        List<GroupSummary> groups,
        List<SiteSummary> sites,
        List<Problem> problems) {
    public StatusView {
        masters = List.copyOf(masters);
        groups = List.copyOf(groups);
        sites = List.copyOf(sites);
        problems = List.copyOf(problems);
    }
}
