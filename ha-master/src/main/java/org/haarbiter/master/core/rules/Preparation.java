package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Hold;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Detection;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.PreparationEnded;
import org.haarbiter.master.core.state.SwitchEntries.SwitchStarted;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;

/** The time before a planned switch, in which the primary writes on. */
final class Preparation {
    /** A candidate of a planned switch that lags by no more than this, in ms, catches up within the time for draining. */
    private static final long CLOSE_MILLIS = 1_000;

    /** {@link Rule#PREPARE}. */
    static Verdict check(View view) {
        return view.adopted().phase() instanceof Phase.Preparing preparing
                ? check(view, preparing)
                : new Pass("no planned switch is being prepared");
    }

    private static Verdict check(View view, Phase.Preparing preparing) {
        Group group = view.adopted();
        String lost = Start.whyLost(view);
        if (lost != null) {
            return abandon(view, group.primary() + " was lost before: " + lost);
        }
        String candidate = preparing.candidate();
        Heard heard = view.heardOf(candidate);
        if (heard == null || !view.in(ServerState.RUNNING, candidate)) {
            return abandon(
                    view,
                    heard == null
                            ? "nothing is heard of " + candidate
                            : candidate + " is " + view.describe(candidate, heard));
        }
        String moved = Suitability.unconfirmedAddress(view, candidate);
        if (moved != null) {
            return abandon(view, candidate + " cannot be promoted: " + moved);
        }
        String veto = view.remembered().hookVeto();
        if (veto != null && !veto.isEmpty()) {
            return abandon(view, veto);
        }
        boolean timeIsUp =
                view.phaseNanos() >= Limits.nanos(view.limits().waits().drainMillis());
        Sighting s = heard.sighting();
        boolean close = heard.replicates() && s.lagMillis() <= CLOSE_MILLIS;
        if (!close) {
            String behind = candidate + " isn't close behind " + group.primary() + ": "
                    + (heard.replicates() ? s.lagMillis() + " ms" : "its replication stands still");
            return timeIsUp
                    ? abandon(view, behind + " after " + view.limits().waits().drainMillis() + " ms")
                    : new Hold(behind);
        }
        String vanguard = preparing.vanguard();
        boolean ahead = vanguard == null || follows(view, vanguard, group.member(candidate));
        if (!ahead && !timeIsUp) {
            return new Hold(vanguard + " goes over to " + candidate);
        }
        if (vanguard != null && ahead && !caughtUp(view, vanguard) && !timeIsUp) {
            return new Hold(vanguard + " follows " + candidate + ", and hasn't received through it yet all that "
                    + group.primary() + " had when it went over");
        }
        int hookMillis = view.limits().hooks().plannedMillis();
        if (hookMillis > 0 && veto == null) {
            return view.phaseNanos() < Limits.nanos(hookMillis)
                    ? new Hold("the hook that runs before the switch hasn't ended yet")
                    : abandon(view, "the hook that runs before the switch hasn't ended within " + hookMillis + " ms");
        }
        String evidence = candidate + " is close behind"
                + (vanguard == null ? "" : ahead ? ", " + vanguard + " follows it" : ", " + vanguard + " doesn't yet");
        return new Act(
                new SwitchStarted(
                        group.name(),
                        group.epoch(),
                        Trigger.MANUAL,
                        true,
                        candidate,
                        ahead ? vanguard : null,
                        false,
                        0,
                        view.limits().hooks().after(),
                        preparing.by(),
                        preparing.reason(),
                        Detection.NONE,
                        view.evidence(),
                        view.wallMillis()),
                group.primary() + " is drained now: " + evidence);
    }

    private static boolean follows(View view, String replica, Member source) {
        Heard heard = view.heardOf(replica);
        return heard != null
                && view.in(ServerState.RUNNING, replica)
                && heard.sighting().receiving()
                && source.address().equals(heard.sighting().source());
    }

    /**
     * True if the replica that went ahead has caught up. Its new source first searches its own log for what to send, which takes seconds
     * with gigabytes of log. Meanwhile the first write after the switch would wait for its acknowledgement.
     */
    private static boolean caughtUp(View view, String vanguard) {
        Heard heard = view.heardOf(vanguard);
        return heard != null
                && view.said().history().heldAllNanos(heard.received())
                        >= heard.since().followsNanos();
    }

    private static Act abandon(View view, String cause) {
        Group group = view.adopted();
        return new Act(new PreparationEnded(group.name(), group.epoch(), cause, view.wallMillis()), cause);
    }
}
