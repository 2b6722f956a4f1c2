package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Site;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Planned switches that move primaries away from an evacuated site, and back. */
public final class Relocation {

    /** An abandoned switch is tried again after this many times the drain limit. The cause of the candidate's lag may pass. */
    private static final int AGAIN_DRAINS = 4;

    /**
     * The target of a group's move.
     *
     * @param to the member that would take over; empty if none can now
     * @param problem the reason why no member can take over; empty if one can
     */
    public record Move(String to, String problem) {}

    private Relocation() {}

    /** True if the group is to leave a site or to return to one, whether or not it can now. */
    public static boolean wanted(View view) {
        for (Map.Entry<String, Site> each : view.around().sites().entrySet()) {
            Evacuation evacuation = each.getValue().evacuation();
            if (evacuation != null
                    && (leaves(view, each.getKey(), evacuation) || returns(view, each.getKey(), evacuation))) {
                return true;
            }
        }
        return false;
    }

    private static boolean leaves(View view, String site, Evacuation evacuation) {
        return evacuation.stage() == Evacuation.Stage.LEAVING
                && view.adopted().primaryMember().site().equals(site);
    }

    private static boolean returns(View view, String site, Evacuation evacuation) {
        return evacuation.stage() == Evacuation.Stage.RETURNING
                && evacuation.left().containsKey(view.name())
                && !view.adopted().primaryMember().site().equals(site);
    }

    /** The move that an adopted group would make if the site of its primary were evacuated now. */
    public static Move leaving(View view) {
        Group group = view.adopted();
        String site = group.primaryMember().site();
        String held = held(view);
        if (held != null) {
            return new Move("", held);
        }
        Heard best = Choice.bestFollower(view, member -> !member.site().equals(site) && !view.avoided(member.site()));
        return best != null ? new Move(best.sighting().member(), "") : new Move("", nobody(view, site));
    }

    /**
     * The move that a group would make back to a site now: to its former primary there, or to another member there.
     *
     * @param former the member that was the group's primary in that site
     */
    public static Move returning(View view, String site, String former) {
        String held = held(view);
        if (held != null) {
            return new Move("", held);
        }
        Heard best = Choice.bestFollower(view, member -> member.name().equals(former));
        if (best == null) {
            best = Choice.bestFollower(view, member -> member.site().equals(site));
        }
        return best != null
                ? new Move(best.sighting().member(), "")
                : new Move("", "nobody in " + site + " can take over: " + why(view, former));
    }

    static Verdict away(View view) {
        String site = view.adopted().primaryMember().site();
        Site known = view.around().sites().get(site);
        Evacuation evacuation = known == null ? null : known.evacuation();
        if (evacuation == null || !evacuation.stage().avoids()) {
            return new Pass("its primary isn't in a site that is evacuated");
        }
        return leaves(view, site, evacuation)
                ? start(view, evacuation, leaving(view), "site " + site + " is evacuated", "EVACUATE")
                : new Pass("the evacuation of " + site + " is stopped");
    }

    static Verdict back(View view) {
        for (Map.Entry<String, Site> each : view.around().sites().entrySet()) {
            Evacuation evacuation = each.getValue().evacuation();
            String former = evacuation == null ? null : evacuation.left().get(view.name());
            String site = each.getKey();
            if (evacuation == null || former == null || !returns(view, site, evacuation)) {
                continue;
            }
            return start(
                    view,
                    evacuation,
                    returning(view, site, former),
                    "the groups of site " + site + " return",
                    "RETURN");
        }
        return new Pass("it needn't return to a site");
    }

    private static Verdict start(View view, Evacuation evacuation, Move move, String cause, String rule) {
        String because = cause + " (" + evacuation.by() + ": " + evacuation.reason() + ")";
        if (move.to().isEmpty()) {
            return new Pass(because + "; but " + move.problem());
        }
        long again = Limits.nanos((long) AGAIN_DRAINS * view.limits().waits().drainMillis());
        if (view.moves().givenUpNanos() != Long.MIN_VALUE
                && view.nowNanos() - view.moves().givenUpNanos() < again) {
            return new Pass(because + "; a planned switch was given up a moment ago, the next one is tried "
                    + again / 1_000_000_000 + " s after it");
        }
        if (!view.moves().inOrder() || view.moves().underWay() >= evacuation.parallel()) {
            return new Pass(because + "; it waits for its turn: " + view.moves().underWay()
                    + " other groups are being switched, at most " + evacuation.parallel() + " may be");
        }
        return new Act(PlannedSwitch.preparation(view, move.to(), "rule " + rule, because), because);
    }

    /** Why the group can't be switched over as planned now, wherever to; null where it can. */
    private static @Nullable String held(View view) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Steady)) {
            return "a switch is under way";
        }
        Pause pause = view.pause();
        if (pause != null) {
            return "it is paused by " + pause.by() + ": " + pause.reason();
        }
        return PlannedSwitch.primaryIsWell(view, group) ? null : group.primary() + " isn't well";
    }

    private static String nobody(View view, String site) {
        List<String> reasons = new ArrayList<>();
        for (Member member : view.adopted().members().values()) {
            if (!member.site().equals(site)) {
                reasons.add(
                        view.avoided(member.site())
                                ? member.name() + " is in " + member.site() + ", which is evacuated, too"
                                : why(view, member.name()));
            }
        }
        return reasons.isEmpty()
                ? "it has no member outside " + site
                : "nobody outside " + site + " can take over: " + String.join("; ", reasons);
    }

    /** Why a member can't take over as planned. */
    private static String why(View view, String name) {
        Member member = view.adopted().member(name);
        Heard heard = view.heardOf(name);
        if (heard == null || !view.fresh(name)) {
            return "nothing is heard of " + name;
        }
        if (!view.in(ServerState.RUNNING, name)) {
            return name + " is " + heard.sighting().state().name().toLowerCase(java.util.Locale.ROOT);
        }
        if (member.standing() == Standing.AWAY) {
            return name + " is away";
        }
        return Suitability.electable(view, member)
                ? name + " doesn't receive and apply what is written"
                : name + " isn't electable";
    }
}
