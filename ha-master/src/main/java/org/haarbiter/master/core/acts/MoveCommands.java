package org.haarbiter.master.core.acts;

import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Adoption;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.rules.Verdict;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Judges the steps by which a group moves between two clusters. The new cluster reserves it, the old one releases it, and the new one
 * takes it over. At most one of them answers the agents at any time. In between the primary goes on as it does without masters.
 */
final class MoveCommands {
    private MoveCommands() {}

    static Outcome reserve(View view, Command.ReserveGroup command) {
        if (view.group() != null) {
            return Outcome.refused("group '" + view.name() + "' is adopted here, with primary "
                    + view.adopted().primary());
        }
        return changed(
                view,
                command.from(),
                command.epoch(),
                command,
                "is left to cluster " + command.from() + " until it is taken over");
    }

    static Outcome release(View view, Group group, Command.ReleaseGroup command) {
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        if (!PlannedSwitch.primaryIsWell(view, group)) {
            return Outcome.refused(
                    "the primary of group '" + group.name() + "' isn't well (hactl why " + group.name() + ")");
        }
        String order = standingOrder(view, group.maintenance());
        if (order != null) {
            return Outcome.refused("group '" + group.name() + "' has " + order
                    + ", which wouldn't move with it (end that first: hactl group show " + group.name() + ")");
        }
        return changed(view, command.to(), group.epoch(), command, "is released to cluster " + command.to());
    }

    /** An operator's order that the other cluster wouldn't know of; null if there is none. */
    private static @Nullable String standingOrder(View view, Group.Maintenance standing) {
        if (view.pause() != null) {
            return "a pause";
        }
        if (!standing.downtimes().isEmpty()) {
            return "a downtime";
        }
        if (!standing.orders().fenced().isEmpty()) {
            return "a fenced member";
        }
        return standing.orders().switchover() != null ? "a scheduled switch" : null;
    }

    static Outcome takeOver(View view, Command.TakeOverGroup command) {
        if (view.around().keptBy().isEmpty() || view.around().expected() == null) {
            return Outcome.refused("group '" + view.name() + "' isn't reserved for a move to these masters");
        }
        if (!command.anyway() && Adoption.ifFree(view) instanceof Verdict.Hold hold) {
            return Outcome.refused(hold.sentence());
        }
        return changed(
                view,
                "",
                newestEpoch(view),
                command,
                "is taken over from cluster " + view.around().keptBy());
    }

    /** Calls a move to these masters off. Without one, ends the other cluster's claim, once the agents report here no more. */
    static Outcome forget(View view, Command command) {
        if (view.around().expected() != null) {
            return Outcome.accepted(
                    new MemberEntries.GroupForgotten(view.name(), 0, command.by(), command.reason(), view.wallMillis()),
                    "the move of group '" + view.name() + "' is called off: it is left to cluster "
                            + view.around().keptBy());
        }
        String there = Commands.notGone(view, new TreeSet<>(view.heard().keySet()));
        return there != null
                ? Outcome.refused("group '" + view.name() + "' is another cluster's, and " + there)
                : changed(
                        view,
                        "",
                        newestEpoch(view),
                        command,
                        "is left to no other cluster: it is adopted if its agents report here");
    }

    /** The newest epoch that an agent of the group knows. */
    private static long newestEpoch(View view) {
        long epoch = 0;
        for (Heard heard : view.heard().values()) {
            epoch = Math.max(
                    epoch,
                    Math.max(
                            heard.sighting().acceptedEpoch(),
                            heard.sighting().peering().rememberedEpoch()));
        }
        return epoch;
    }

    private static Outcome changed(View view, String cluster, long epoch, Command command, String what) {
        return Outcome.accepted(
                new MemberEntries.KeeperChanged(
                        view.name(),
                        cluster,
                        epoch,
                        view.group() != null,
                        command.by(),
                        command.reason(),
                        view.wallMillis()),
                "group '" + view.name() + "' " + what);
    }
}
