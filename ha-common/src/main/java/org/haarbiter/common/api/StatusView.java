package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The fleet at a glance. {@code GET /v1/status}.
 *
 * @param cluster the arbiter's identity
 * @param respondingMaster the master that answered
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex how far the answering master has applied the log
 * @param masters every voting member
 * @param pause the pause of the whole fleet; null if there is none
 * @param timestampMillis the time of this view, by the answering master's clock
 * @param groups by name
 * @param sites the data centres that have members of adopted groups, in the order of their names
 * @param problems the problems of the masters and of the fleet as a whole, worst first; a group's own are listed with the group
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
    /** Copies the lists. */
    public StatusView {
        masters = List.copyOf(masters);
        groups = List.copyOf(groups);
        sites = List.copyOf(sites);
        problems = List.copyOf(problems);
    }
}
