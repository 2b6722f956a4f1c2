package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.SwitchAbandoned;
import org.haarbiter.master.core.state.Trigger;

/** The rules for a planned switch whose primary no longer takes writes. Stateless. */
final class Drained {
    private Drained() {}

    /** {@link Rule#DRAIN_LOST}. */
    static Verdict lost(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Draining)) {
            return new Pass("no planned switch is under way");
        }
        String lost = Start.whyLost(view);
        return lost == null
                ? new Pass(group.primary() + " is there")
                : Start.now(
                        view,
                        Trigger.DRAIN_LOST,
                        group.primary() + " was lost while drained: " + lost,
                        // The service is down now: whoever is best, not whom a person had wished for.
                        null);
    }

    /** {@link Rule#CHOOSE_DRAINED}. */
    static Verdict choose(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Draining draining)) {
            return new Pass("no planned switch is under way");
        }
        Heard from = view.heardOf(group.primary());
        if (from == null || !from.fenced(group.epoch())) {
            return new Pass(group.primary() + " isn't drained yet");
        }
        List<Heard> ready = new ArrayList<>();
        for (Member follower : view.reachableFollowers()) {
            Heard heard = view.heard().get(follower.name());
            if (heard != null
                    && follower.name().equals(draining.candidate())
                    && heard.received().covers(from.received())) {
                ready.add(heard);
            }
        }
        if (ready.isEmpty()) {
            return new Pass(draining.candidate() + " doesn't hold everything of " + group.primary() + " yet");
        }
        Heard best = Preference.best(view, ready);
        if (group.durability() == Durability.LOSSLESS && group.positionKind().streamed()) {
            // What was acknowledged last may be in the stream only.
            return view.knowsStreamsEnd(best)
                    ? Choice.choose(
                            view,
                            best,
                            best.received(),
                            List.of(),
                            "it opens once it has applied its stream to the end; " + group.primary() + " is drained")
                    : new Pass(draining.candidate() + " hasn't been told yet how far its stream goes since "
                            + group.primary() + " was drained");
        }
        return Choice.choose(
                view,
                best,
                from.received(),
                List.of(),
                "it holds everything that the drained primary " + group.primary() + " has");
    }

    /** {@link Rule#ABANDON}. */
    static Verdict abandon(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Draining)) {
            return new Pass("no planned switch is under way");
        }
        if (view.phaseNanos() < Limits.nanos(view.limits().waits().drainMillis())) {
            return new Hold("the planned switch has time left");
        }
        String cause =
                "not drained and caught up within " + view.limits().waits().drainMillis() + " ms";
        return new Act(new SwitchAbandoned(group.name(), group.epoch(), cause, view.wallMillis()), cause);
    }
}
