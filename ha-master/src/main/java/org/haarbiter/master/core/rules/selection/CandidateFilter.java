package org.haarbiter.master.core.rules.selection;

import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/** Decides whether a member may be a failover candidate, regardless of its position. */
public final class CandidateFilter {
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
                                && !isStillStalled(snapshot, lastReport, sealing)
                        : sealing.target().equals(name) && EligibilityCheck.unconfirmedAddress(snapshot, name) == null);
    }

    /** The running members that would be eligible without the group's site policy and promotion priorities. */
    public static List<ReceivedReport> excludedOnlyByPolicy(GroupSnapshot snapshot, List<ReceivedReport> members) {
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

    /**
     * True if the member is the previous candidate and is still stalled. Selecting it again would cause an endless
     * loop.
     */
    private static boolean isStillStalled(GroupSnapshot snapshot, ReceivedReport lastReport, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        return sealing.trigger() == Trigger.CANDIDATE_LOST
                && lastReport.report().member().equals(group.primary())
                && !lastReport.applied().covers(group.parsedMinPosition())
                && readyAlternative(snapshot, lastReport) != null;
    }

    /** Another member that has applied everything that a primary needs; null if there is none. */
    public static @Nullable String readyAlternative(GroupSnapshot snapshot, ReceivedReport candidate) {
        Group group = snapshot.adopted();
        Position minPosition = group.parsedMinPosition();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport != null
                    && !member.name().equals(group.primary())
                    && snapshot.isInState(ServerState.RUNNING, member.name())
                    && EligibilityCheck.isElectable(snapshot, member)
                    && lastReport.data().isValid()
                    && lastReport.applied().covers(minPosition)
                    && lastReport.applied().covers(group.committedPart(candidate.received()))) {
                return member.name();
            }
        }
        return null;
    }
}
