package org.haarbiter.master.core.rules;

import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Phase;

/** Says whether a member may be the candidate of a switch after a failure, whatever it holds. */
final class CandidateFilter {
    private CandidateFilter() {}

    /** True if the member may be promoted by the rules, or is the one that an operator has named. */
    static boolean isEligible(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        return sealing.target() == null
                ? EligibilityCheck.isElectable(
                                snapshot,
                                snapshot.adopted().member(lastReport.report().member()))
                        && isEligibleAgain(snapshot, lastReport, sealing)
                : isEligibleAgain(snapshot, lastReport, sealing);
    }

    /**
     * True if a member that took writes before may be the primary again. The obstacles that its agent finds existed then too, and no
     * other candidate is there.
     */
    static boolean isEligibleAgain(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        String name = lastReport.report().member();
        return snapshot.isInState(ServerState.RUNNING, name)
                && (sealing.target() == null
                        ? EligibilityCheck.forbiddenReason(
                                                snapshot, snapshot.adopted().member(name))
                                        == null
                                && !StalledPromotion.isStillStalled(snapshot, lastReport, sealing)
                        : sealing.target().equals(name) && EligibilityCheck.unconfirmedAddress(snapshot, name) == null);
    }
}
