package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Explanation;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/** Advises an operator to wait, instead of accepting data loss, while a group may recover automatically. Stateless. */
final class RecoveryProgress {
    /** How long after one member's start the others are expected, as after a power failure. */
    private static final long RETURN_NANOS = Nanos.ofMillis(30_000);

    /** A step that takes longer may be stuck, so the operator is also told how to end the wait. */
    private static final long STEP_NANOS = Nanos.ofMillis(60_000);

    private RecoveryProgress() {}

    /** The explanation, with the advice to wait if its remedy would lose data and the group is making progress. */
    static Explanation advise(GroupSnapshot snapshot, Explanation explanation) {
        Group group = snapshot.group();
        if (group == null || !explanation.remedy().acceptsDataLoss()) {
            return explanation;
        }
        List<String> steps = new ArrayList<>();
        List<String> absent = new ArrayList<>();
        boolean recent = false;
        boolean returning = false;
        for (String member : group.establishedMembers()) {
            ReceivedReport last = snapshot.reportOf(member);
            long ageNanos = last == null ? 0 : snapshot.nowNanos() - last.sinceNanos(MemberClock.STATE);
            if (snapshot.isInState(ServerState.STARTING, member)) {
                steps.add(member + " is starting");
                recent |= ageNanos < STEP_NANOS;
            } else if (last == null || !snapshot.isInState(ServerState.RUNNING, member)) {
                absent.add(member);
            } else if (isBeingSealed(group, last)) {
                steps.add(member + " is about to report its final position");
                recent |= Math.min(ageNanos, snapshot.phaseNanos()) < STEP_NANOS;
            } else {
                returning |= ageNanos < RETURN_NANOS && (!last.data().isComplete() || isRestartedPrimary(group, last));
            }
        }
        if (returning && !absent.isEmpty()) {
            steps.add("servers have just restarted, and " + String.join(" and ", absent) + " may follow");
            recent = true;
        }
        if (steps.isEmpty()) {
            return explanation;
        }
        String wait = "Wait: " + String.join("; ", steps) + ".";
        return new Explanation(
                explanation.rule(),
                explanation.outcome(),
                explanation.reason(),
                recent ? new Remedy(wait, "") : explanation.remedy().precededBy(wait));
    }

    private static boolean isBeingSealed(Group group, ReceivedReport last) {
        return group.phase() instanceof Phase.Sealing
                && last.report().sealedEpoch() != group.epoch()
                && !last.isFenced(group.epoch())
                && last.report().agentStatus().commandFailure().isEmpty()
                && !group.isOutOfService(last.report().member());
    }

    private static boolean isRestartedPrimary(Group group, ReceivedReport last) {
        return last.report().member().equals(group.primary()) && last.wasRestarted(group);
    }
}
