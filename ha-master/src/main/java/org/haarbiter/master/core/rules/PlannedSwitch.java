package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Verdict.Act;
import org.haarbiter.master.core.rules.Verdict.Pass;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.words.Release;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Decides when the primary may hand over to a replica without a loss, and begins that switch. */
public final class PlannedSwitch {
    /**
     * Judges a planned switch that somebody wants.
     *
     * @param to the member that takes over; null for the best
     */
    public static Outcome check(View view, @Nullable String to, String by, String reason) {
        Group group = view.adopted();
        if (!(group.phase() instanceof Phase.Steady)) {
            return underWay(group);
        }
        if (!primaryIsWell(view, group)) {
            return Outcome.refused(group.primary() + " isn't well, so a planned switch can't be made (hactl failover "
                    + group.name() + " --reason ... replaces it)");
        }
        if (to == null) {
            Heard best = Choice.bestFollower(view);
            return best == null
                    ? Outcome.refused("no electable follower of group '" + group.name()
                            + "' is running and receives from " + group.primary() + unfit(view))
                    : prepare(view, best, by, reason);
        }
        Member member = group.members().get(to);
        if (member == null) {
            return noMember(group, to);
        }
        if (to.equals(group.primary())) {
            return Outcome.refused(to + " is the primary of group '" + group.name() + "' already");
        }
        Heard target = view.heardOf(to);
        if (group.outOfService(to)) {
            return Outcome.refused(outOfService(group, to));
        }
        if (member.standing() == Standing.AWAY) {
            return Outcome.refused(to + " doesn't follow " + group.primary() + " (hactl why " + group.name()
                    + " says what keeps it away)");
        }
        if (target == null || !view.in(ServerState.RUNNING, to)) {
            return Outcome.refused(to + " can't be promoted: "
                    + (target == null ? "nothing is heard of it" : "it is " + view.describe(to, target)));
        }
        return prepare(view, target, by, reason);
    }

    /** Prepares a planned switch. A replica that the primary can spare goes over to the candidate first. */
    public static Outcome prepare(View view, Heard candidate, String by, String reason) {
        Group group = view.adopted();
        String name = candidate.sighting().member();
        String moved = Suitability.unconfirmedAddress(view, name);
        if (moved != null) {
            return Outcome.refused(name + " cannot be promoted: " + moved);
        }
        String site = group.member(name).site();
        if (view.avoided(site) && !view.avoided(group.primaryMember().site())) {
            return Outcome.refused(name + " is in site " + site + ", which is evacuated: the group would leave it again"
                    + " (hactl return " + site + " --reason ... ends that)");
        }
        String older = olderThan(view, candidate);
        if (older != null) {
            return Outcome.refused(name + " is of release "
                    + Release.of(candidate.sighting().version()) + ", and nobody of an older one could follow it: "
                    + older + " (upgrade another replica first)");
        }
        if (!candidate.replicates()) {
            return Outcome.refused(name + " doesn't receive and apply what " + group.primary() + " writes: it is "
                    + view.describe(name, candidate));
        }
        return Outcome.accepted(
                preparation(view, name, by, reason),
                "planned switch of group '" + group.name() + "' from " + group.primary() + " to " + name + " begins");
    }

    /** The other replicas, if there are any and all of them run older releases than the candidate; null otherwise. */
    private static @Nullable String olderThan(View view, Heard candidate) {
        Release own = Release.of(candidate.sighting().version());
        List<String> others = new ArrayList<>();
        for (Member follower : view.reachableFollowers()) {
            Heard heard = view.heardOf(follower.name());
            if (heard == null || heard.equals(candidate)) {
                continue;
            }
            if (Release.of(heard.sighting().version()).compareTo(own) >= 0) {
                return null;
            }
            others.add(follower.name());
        }
        return others.isEmpty() ? null : String.join(", ", others);
    }

    /** The first entry of a planned switch to a member that replicates. */
    static SwitchEntries.PreparationStarted preparation(View view, String candidate, String by, String reason) {
        Group group = view.adopted();
        Heard primary = view.heardOf(group.primary());
        boolean spare = primary != null && primary.sighting().acknowledgers() > group.acknowledgers();
        String vanguard = !spare
                ? null
                : view.reachableFollowers().stream()
                        .map(Member::name)
                        .filter(member -> !member.equals(candidate) && !group.outOfService(member))
                        .findFirst()
                        .orElse(null);
        return new SwitchEntries.PreparationStarted(
                group.name(), group.epoch(), candidate, vanguard, by, reason, false, view.wallMillis());
    }

    public static boolean primaryIsWell(View view, Group group) {
        Heard primary = view.heardOf(group.primary());
        return primary != null
                && view.in(ServerState.RUNNING, group.primary())
                && primary.sighting().openEpoch() == group.epoch();
    }

    public static Outcome underWay(Group group) {
        return Outcome.refused("a switch of group '" + group.name() + "' is under way (hactl why " + group.name()
                + " says what it waits for)");
    }

    public static Outcome noMember(Group group, String member) {
        return Outcome.refused("no member '" + member + "' in group '" + group.name() + "' (known: "
                + String.join(", ", group.members().keySet()) + ")");
    }

    public static String outOfService(Group group, String member) {
        return member + " is out of service (hactl unfence " + group.name() + " " + member + " --reason ... ends it)";
    }

    /** The reasons against the reachable replicas, as the end of a sentence; empty if there are none. */
    public static String unfit(View view) {
        List<String> reasons = new ArrayList<>();
        for (Member follower : view.reachableFollowers()) {
            String moved = Suitability.unconfirmedAddress(view, follower.name());
            String reason = moved != null ? moved : Suitability.unfitness(view, follower);
            if (reason != null) {
                reasons.add(follower.name() + ": " + reason);
            }
        }
        return reasons.isEmpty() ? "" : " (" + String.join("; ", reasons) + ")";
    }

    private PlannedSwitch() {}

    /** {@link Rule#SWITCH_SCHEDULED}. */
    static Verdict scheduled(View view) {
        Group group = view.adopted();
        Orders.Scheduled order = group.maintenance().orders().switchover();
        if (order == null) {
            return new Pass("no switch is scheduled");
        }
        long lateMillis = view.wallMillis() - order.atWallMillis();
        if (lateMillis < 0) {
            return new Pass("there is to be a " + order.words());
        }
        Outcome outcome = check(view, order.to(), order.by(), order.reason());
        Entry entry = outcome.entry();
        if (entry != null && lateMillis < Orders.Scheduled.PATIENCE_MILLIS) {
            return new Act(entry, "the time has come: " + outcome.sentence());
        }
        String cause = entry == null ? outcome.sentence() : "its time passed while it couldn't be made";
        return lateMillis < Orders.Scheduled.PATIENCE_MILLIS
                ? new Pass("the time has come for the " + order.words() + ", and it can't be made yet: " + cause)
                : new Act(
                        new SwitchEntries.SwitchoverUnscheduled(
                                group.name(), order.atWallMillis(), "arbiter", cause, view.wallMillis()),
                        "the " + order.words() + " isn't made any more: " + cause);
    }
}
