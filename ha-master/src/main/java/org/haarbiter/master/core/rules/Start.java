package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.SwitchEntries.SwitchStarted;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Begins switches that no operator has asked for. */
final class Start {
    /** Why the group's primary can't be counted on any more; null where it can. */
    static @Nullable String whyLost(View view) {
        String primary = view.adopted().primary();
        Heard last = view.heardOf(primary);
        if (view.silent(primary) && !view.said().clustersAtWork().contains(primary)) {
            return "nothing heard for " + view.silentNanos(primary) / 1_000_000 + " ms";
        }
        if (last == null) {
            return null;
        }
        if (view.primaryRestarted()) {
            return "its server was restarted";
        }
        return view.primaryEnded() || view.in(ServerState.HUNG, primary)
                ? last.sighting().detail()
                : null;
    }

    /** Begins a switch only where it could end well: enough replicas can be sealed, or one can be promoted. */
    static Verdict ifReachable(View view, Trigger trigger, String cause) {
        Readiness readiness = Readiness.of(view);
        if (!readiness.obstacles().isEmpty()) {
            return new Hold(
                    Problem.sentence(cause) + " " + readiness.obstacles().get(0).message(), readiness.advice());
        }
        Problem cooldown = Readiness.cooldown(view);
        if (cooldown != null) {
            return new Hold(Problem.sentence(cause) + " " + cooldown.message(), Advice.of(cooldown));
        }
        return inTurn(view, trigger, cause);
    }

    static Verdict inTurn(View view, Trigger trigger, String cause) {
        String turn = view.moves().turn();
        return turn == null
                ? now(view, trigger, cause, null)
                : new Hold(cause + "; it waits: " + turn, true, Long.MAX_VALUE);
    }

    static Act now(View view, Trigger trigger, String cause, @Nullable String target) {
        Group group = view.adopted();
        return new Act(
                new SwitchStarted(
                        group.name(),
                        group.epoch(),
                        trigger,
                        false,
                        target,
                        null,
                        false,
                        trigger.isFailover() ? view.nextInARow() : 0,
                        view.limits().hooks().after(),
                        "rule " + trigger.name(),
                        cause,
                        view.remembered().detection(),
                        view.evidence(),
                        view.wallMillis()),
                cause);
    }

    private Start() {}
}
