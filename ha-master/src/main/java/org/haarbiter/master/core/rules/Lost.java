package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.HighWaterMarks;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.ServerState;

/** The rules that decide whether a primary is lost although its agent is heard. Stateless. */
final class Lost {
    private Lost() {}

    /** {@link Rule#PRIMARY_DEAD}. */
    static Verdict dead(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null || !view.fresh(group.primary()) || !view.primaryEnded()) {
            return new Pass("the process of " + group.primary() + " isn't known to have ended");
        }
        return Start.ifReachable(
                view,
                Trigger.PRIMARY_DEAD,
                "the process of " + group.primary() + " has ended: "
                        + primary.sighting().detail());
    }

    /** {@link Rule#PRIMARY_RESTARTED}. */
    static Verdict restarted(View view) {
        Group group = view.adopted();
        return view.primaryRestarted() && view.in(ServerState.RUNNING, group.primary())
                ? Start.inTurn(view, Trigger.PRIMARY_RESTARTED, group.primary() + " was restarted and is fenced")
                : new Pass(group.primary() + " wasn't restarted");
    }

    /** {@link Rule#PRIMARY_RESET}. */
    static Verdict reset(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary != null && rolledBack(view, primary)) {
            return Start.ifReachable(
                    view,
                    Trigger.PRIMARY_RESET,
                    group.primary() + " has less data than it reported before, as after a restore from a snapshot");
        }
        return primary == null
                        || !primary.sighting().rebuilding()
                        || primary.sighting().openEpoch() != group.epoch()
                ? new Pass("the log of " + group.primary() + " goes on")
                : Start.ifReachable(
                        view,
                        Trigger.PRIMARY_RESET,
                        "the log of " + group.primary() + " was reset: replicas would skip what it writes");
    }

    /**
     * True if the writable primary went back in time without a restart, as in a virtual machine that is reverted with its memory. The probe
     * must be later than the mark, or a late heartbeat would do. A member that a stream feeds gets the missing writes again.
     */
    private static boolean rolledBack(View view, Heard primary) {
        HighWaterMarks.Mark mark = primary.missedMark();
        return mark != null
                && primary.lostAppliedTransactions()
                && !view.adopted().positionKind().streamed()
                && primary.sighting().openEpoch() == view.adopted().epoch()
                && view.lookedAfter(mark.arrivedNanos(), primary);
    }

    /** {@link Rule#PRIMARY_HUNG}. */
    static Verdict hung(View view) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        if (primary == null || !view.in(ServerState.HUNG, group.primary())) {
            return new Pass(group.primary() + " isn't hung");
        }
        return Start.ifReachable(
                view,
                Trigger.PRIMARY_HUNG,
                group.primary() + " is hung: " + primary.sighting().detail());
    }
}
