package org.haarbiter.master.core.rules;

import java.util.List;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;

/** Decides whether a member may be a failover candidate, regardless of its position. */
final class CandidateFilter {
    private CandidateFilter() {}

    /** True if the rules may promote the member, or an operator has named it. */
    static boolean isEligible(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        return sealing.target() == null
                ? EligibilityCheck.isElectable(
                                snapshot,
                                snapshot.adopted().member(lastReport.report().member()))
                        && isEligibleAgain(snapshot, lastReport, sealing)
                : isEligibleAgain(snapshot, lastReport, sealing);
    }

    /**
     * True if a former primary may be promoted again. Its agent's blockers are ignored: they existed before too, and
     * there is no other candidate.
     */
    static boolean isEligibleAgain(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        String name = lastReport.report().member();
        return snapshot.isInState(ServerState.RUNNING, name)
                && (sealing.target() == null
                        ? EligibilityCheck.forbiddenReason(
                                                snapshot, snapshot.adopted().member(name))
                                        == null
                                && EligibilityCheck.policyExclusion(
                                                snapshot, snapshot.adopted().member(name))
                                        == null
                                && !StalledPromotion.isStillStalled(snapshot, lastReport, sealing)
                        : sealing.target().equals(name) && EligibilityCheck.unconfirmedAddress(snapshot, name) == null);
    }

    /** The running members that would be eligible without the group's site policy and promotion priorities. */
    static List<ReceivedReport> excludedOnlyByPolicy(GroupSnapshot snapshot, List<ReceivedReport> members) {
        return members.stream()
                .filter(lastReport -> {
                    Member member =
                            snapshot.adopted().member(lastReport.report().member());
                    return EligibilityCheck.policyExclusion(snapshot, member) != null
                            && snapshot.isInState(ServerState.RUNNING, member.name())
                            && EligibilityCheck.ineligibleReasonIgnoringPolicy(snapshot, member) == null;
                })
                .toList();
    }
}
