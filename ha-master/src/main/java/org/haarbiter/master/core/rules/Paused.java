package org.haarbiter.master.core.rules;

import java.util.Map;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.FleetEntries.Resumed;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.ServerState;

/** The rules for operators' pauses and downtimes, and for their ends. Stateless. */
final class Paused {
    private Paused() {}

    /** {@link Rule#PAUSE_OVER}. */
    static Verdict over(View view) {
        Group group = view.adopted();
        String over = Pause.overBecause(group.maintenance().pause(), view.wallMillis());
        return over == null
                ? new Pass(group.maintenance().pause() == null ? "not paused" : "the pause isn't over")
                : new Act(new Resumed(group.name(), "arbiter", over, view.wallMillis()), over);
    }

    /** {@link Rule#DOWNTIME_OVER}. */
    static Verdict downtimeOver(View view) {
        Group group = view.adopted();
        for (Map.Entry<String, Pause> each : group.maintenance().downtimes().entrySet()) {
            if (each.getValue().over(view.wallMillis())) {
                String over = "its time is over (" + each.getValue().by() + ": "
                        + each.getValue().reason() + ")";
                return new Act(
                        new FleetEntries.DowntimeEnded(group.name(), each.getKey(), "arbiter", over, view.wallMillis()),
                        each.getKey() + " is under maintenance no more: " + over);
            }
        }
        return new Pass(
                group.maintenance().downtimes().isEmpty()
                        ? "no member is under maintenance"
                        : "under maintenance: "
                                + String.join(
                                        ", ", group.maintenance().downtimes().keySet()));
    }

    /** {@link Rule#REOPEN_PAUSED}. */
    static Verdict reopen(View view) {
        Group group = view.adopted();
        if (view.pause() == null) {
            return new Pass("not paused");
        }
        // A switch that waited for the confirmation would time out, and promote a replica despite the pause.
        String moved = Suitability.unconfirmedAddress(view, group.primary());
        if (moved != null && view.primaryRestarted()) {
            return new Pass(group.primary() + " was restarted, but " + moved);
        }
        return view.primaryRestarted() && view.in(ServerState.RUNNING, group.primary())
                ? Start.now(
                        view,
                        Trigger.PRIMARY_RESTARTED,
                        group.primary() + " was restarted while the group is paused",
                        group.primary())
                : new Pass(group.primary() + " wasn't restarted");
    }

    /** {@link Rule#PAUSED}. */
    static Verdict check(View view) {
        Pause pause = view.pause();
        return pause == null
                ? new Pass("not paused")
                : new Hold(
                        "paused by " + pause.by() + ": " + pause.reason(),
                        Advice.run("To end the pause", "resume " + view.pauseScope()));
    }
}
