package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.SwitchCompleted;
import org.haarbiter.master.core.state.Trigger;

/** The rules for a candidate that was chosen. Stateless. */
final class Promoted {
    private Promoted() {}

    /** {@link Rule#COMPLETE}. */
    static Verdict complete(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Promoting)) {
            return new Pass("nobody is being promoted");
        }
        long openedNanos = view.openedNanos();
        if (openedNanos == Long.MAX_VALUE) {
            return new Pass(group.primary() + " hasn't opened writes yet");
        }
        if (view.nowNanos() < view.firstWritesNanos()) {
            return new Hold(
                    group.primary() + " has opened writes, and its first clients go before the entry of that",
                    false,
                    view.firstWritesNanos());
        }
        long openedMillis = view.wallMillis() - (view.nowNanos() - openedNanos) / 1_000_000;
        return new Act(
                new SwitchCompleted(
                        group.name(), group.epoch(), view.remembered().times(), openedMillis),
                group.primary() + " has opened writes");
    }

    /** {@link Rule#CANDIDATE_LOST}. */
    static Verdict lost(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Promoting)) {
            return new Pass("nobody is being promoted");
        }
        String lost = Start.whyLost(view);
        String unpermitted = lost == null ? null : view.unpermittedWriter();
        if (unpermitted != null) {
            return new Hold(unpermitted);
        }
        if (lost != null && view.moves().doubt() != null && view.silent(group.primary())) {
            return new Hold("candidate " + group.primary() + " is silent; but "
                    + view.moves().doubt());
        }
        return lost == null
                ? Stuck.check(view)
                : Start.now(view, Trigger.CANDIDATE_LOST, "candidate " + group.primary() + " was lost: " + lost, null);
    }
}
