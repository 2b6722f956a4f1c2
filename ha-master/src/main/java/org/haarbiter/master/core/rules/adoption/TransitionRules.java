package org.haarbiter.master.core.rules.adoption;

import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Transition;

/** The rules that run an adoption or a release; {@link TransitionPlanner} chooses its steps. Stateless. */
public final class TransitionRules {
    private TransitionRules() {}

    /** {@code Rule.RELEASE}. */
    public static Verdict checkDetaching(GroupSnapshot snapshot) {
        return TransitionEffects.isDetaching(snapshot.state(), snapshot.name())
                ? step(snapshot, true)
                : new Verdict.Skip("the primary's lease is not being ended");
    }

    /** {@code Rule.CHANGE_SERVERS}, and {@code Rule.ADOPT} during a transition. */
    public static Verdict check(GroupSnapshot snapshot) {
        return step(snapshot, snapshot.group() == null);
    }

    private static Verdict step(GroupSnapshot snapshot, boolean blocksOtherRules) {
        Transition transition = snapshot.state().runningTransition(snapshot.name());
        if (transition == null) {
            return new Verdict.Skip("no adoption or release is in progress");
        }
        TransitionPlanner.NextStep next = TransitionPlanner.next(snapshot, transition);
        LogEntry entry = next.entry();
        if (entry != null) {
            return new Verdict.Fire(entry, next.message());
        }
        String message = "hactl " + Transition.command(transition.purpose()) + " is in progress: " + next.message();
        return blocksOtherRules ? new Verdict.Block(message) : new Verdict.Skip(message);
    }
}
