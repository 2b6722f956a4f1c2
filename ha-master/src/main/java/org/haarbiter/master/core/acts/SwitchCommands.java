package org.haarbiter.master.core.acts;

import java.time.Instant;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.master.core.hearing.EpochReports;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Adoption;
import org.haarbiter.master.core.rules.Choice;
import org.haarbiter.master.core.rules.Goals;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.rules.Readiness;
import org.haarbiter.master.core.rules.Verdict;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands that let another member take over from the primary, now or later. */
final class SwitchCommands {
    private SwitchCommands() {}

    static Outcome schedule(View view, Group group, Command.Schedule command) {
        long aheadMillis = command.atWallMillis() - view.wallMillis();
        if (aheadMillis <= 0 || aheadMillis > Orders.Scheduled.FURTHEST_MILLIS) {
            return Outcome.refused("at: " + Instant.ofEpochMilli(command.atWallMillis())
                    + " (must be to come, and within a year; the leader's clock says "
                    + Instant.ofEpochMilli(view.wallMillis()) + ")");
        }
        String to = command.to();
        if (to != null && !group.members().containsKey(to)) {
            return PlannedSwitch.noMember(group, to);
        }
        if (to != null && to.equals(group.primary())) {
            return Outcome.refused(to + " is the primary of group '" + group.name() + "' already");
        }
        Orders.Scheduled before = group.maintenance().orders().switchover();
        Orders.Scheduled order = new Orders.Scheduled(to, command.atWallMillis(), command.by(), command.reason());
        return Outcome.accepted(
                new SwitchEntries.SwitchoverScheduled(group.name(), order, view.wallMillis()),
                "group '" + group.name() + "': " + order.words() + " is scheduled"
                        + (before == null ? "" : " (before: " + before.words() + ")"));
    }

    static Outcome unschedule(View view, Group group, Command command) {
        Orders.Scheduled order = group.maintenance().orders().switchover();
        return order == null
                ? Outcome.refused("no switch of group '" + group.name() + "' is scheduled")
                : Outcome.accepted(
                        new SwitchEntries.SwitchoverUnscheduled(
                                group.name(), order.atWallMillis(), command.by(), command.reason(), view.wallMillis()),
                        "group '" + group.name() + "': the " + order.words() + " is cancelled");
    }

    /** Why this server can't take writes now, whatever it holds; null where it can. */
    private static @Nullable String unable(View view, String member) {
        Heard heard = view.heardOf(member);
        if (heard == null) {
            return "nothing is heard of a member '" + member + "' of group '" + view.name() + "' (members heard: "
                    + String.join(", ", view.heard().keySet()) + ")";
        }
        if (!view.in(ServerState.RUNNING, member)) {
            return member + " can't be promoted: it is " + view.describe(member, heard);
        }
        Group group = view.group();
        if (group != null && group.outOfService(member)) {
            return PlannedSwitch.outOfService(group, member);
        }
        String moved = group == null ? null : Suitability.unconfirmedAddress(view, member);
        if (moved != null) {
            return member + " cannot be promoted: " + moved;
        }
        Member known = group == null ? null : group.members().get(member);
        Member donor = group == null || known == null ? null : Goals.donorNow(group, known, view.heard());
        if (donor != null) {
            return member + " can't be promoted: its data is being replaced by a copy of " + donor.name()
                    + "'s (wait until it follows)";
        }
        return heard.sighting().rebuilding()
                ? member + " can't be promoted: its data isn't whole: "
                        + heard.sighting().problems().stream()
                                .map(Problem::text)
                                .collect(Collectors.joining(" "))
                : null;
    }

    /** True if a switch is under way, and is still too young to be superseded without a target or an accepted loss. */
    private static boolean young(View view, Group group) {
        return !(group.phase() instanceof Phase.Steady)
                && view.phaseNanos() < Limits.nanos(view.limits().silenceMillis());
    }

    static Outcome failover(View view, Group group, Command.Failover command) {
        if (young(view, group) && command.to() == null && !command.acceptDataLoss()) {
            return PlannedSwitch.underWay(group);
        }
        String to = command.to();
        if (to != null) {
            Member member = group.members().get(to);
            if (member == null) {
                return PlannedSwitch.noMember(group, to);
            }
            if (to.equals(group.primary())) {
                return Outcome.refused(to + " is the primary of group '" + group.name()
                        + "', and somebody else is to take over (hactl promote " + group.name() + " " + to
                        + " --reason ... lets it go on where a switch is stuck)");
            }
            String unable = unable(view, to);
            if (unable != null) {
                return Outcome.refused(unable);
            }
            if (member.standing() == Standing.AWAY && !command.acceptDataLoss()) {
                return away(to);
            }
        }
        if (!command.acceptDataLoss()) {
            // Fenced for nothing the primary would be an outage that nobody had before.
            String without = to == null ? Readiness.of(view).missing() : Readiness.missingFor(view, to);
            if (without != null) {
                return Outcome.refused("a failover of group '" + group.name() + "' wouldn't end well: " + without);
            }
        } else if (view.heard().keySet().stream()
                .noneMatch(member -> !member.equals(group.primary()) && unable(view, member) == null)) {
            return Outcome.refused("nobody can take over from " + group.primary() + ": no other member of group '"
                    + group.name() + "' answers" + PlannedSwitch.unfit(view));
        }
        return start(view, group, to, command.acceptDataLoss(), command);
    }

    private static Outcome away(String member) {
        return Outcome.refused(member + " is away: its history may lack acknowledged writes, or hold others "
                + "(--accept-data-loss overrides)");
    }

    static Outcome promote(View view, Command.Promote command) {
        String unable = unable(view, command.member());
        Heard target = view.heardOf(command.member());
        if (unable != null || target == null) {
            return Outcome.refused(String.valueOf(unable));
        }
        Group group = view.group();
        if (group == null || LogRecovery.outdated(view)) {
            return adopt(view, command, target);
        }
        Member member = group.members().get(command.member());
        if (member == null) {
            return Outcome.refused(command.member() + " isn't part of group '" + group.name() + "' yet");
        }
        // A person supersedes every phase: a switch that gets nowhere must not keep its own way out shut.
        boolean stuck = !(group.phase() instanceof Phase.Steady);
        if (command.member().equals(group.primary())
                && !stuck
                && view.said().epochs().confirms(group)) {
            return Outcome.refused(command.member() + " is the primary of group '" + group.name() + "' already");
        }
        // Whether the one that wrote last holds everything is proved once it is cut off.
        boolean wroteLast =
                stuck && command.member().equals(group.history().lineage().opened());
        if (member.standing() == Standing.AWAY && !command.acceptDataLoss() && !wroteLast) {
            return away(command.member());
        }
        String unfit = member.standing() == Standing.AWAY ? null : Suitability.unfitness(view, member);
        if (unfit != null && !command.acceptDataLoss()) {
            return Outcome.refused(command.member() + " would do no good as the primary: " + unfit
                    + " (--accept-data-loss overrides)");
        }
        boolean planned = !stuck && PlannedSwitch.primaryIsWell(view, group) && !command.acceptDataLoss();
        if (planned && member.standing() == Standing.AWAY) {
            return Outcome.refused(command.member() + " doesn't follow the primary");
        }
        return planned
                ? PlannedSwitch.prepare(view, target, command.by(), command.reason())
                : start(view, group, command.member(), command.acceptDataLoss(), command);
    }

    private static Outcome adopt(View view, Command.Promote command, Heard target) {
        String elsewhere = Adoption.keptElsewhere(view);
        if (elsewhere != null) {
            return Outcome.refused(elsewhere);
        }
        Verdict.Hold unsupported = Adoption.unsupportedMember(view);
        if (unsupported != null) {
            return Outcome.refused(unsupported.sentence());
        }
        String replaced = Adoption.replaced(view, target);
        boolean stamped = EpochReports.newest(view.said().epochs().stamps()).epoch() > 0;
        String otherWriter = stamped ? LogRecovery.otherWriter(view, target) : null;
        if (otherWriter != null) {
            return Outcome.refused(
                    command.member() + " cannot be promoted now: " + otherWriter + " (retry in a few seconds)");
        }
        if (replaced != null && !command.acceptDataLoss()) {
            return Outcome.refused(replaced + " (--accept-data-loss overrides)");
        }
        for (String member : view.group() == null
                ? Set.<String>of()
                : view.adopted().members().keySet()) {
            if (view.heardOf(member) == null && !target.sighting().writable() && !command.acceptDataLoss()) {
                return Outcome.refused(
                        member + " has not reported, and may have newer data (--accept-data-loss overrides)");
            }
        }
        Endpoint source = target.sighting().source();
        boolean sourceHeard = source == null
                || view.heard().values().stream()
                        .anyMatch(heard -> source.equals(heard.sighting().address()));
        if (!sourceHeard && !command.acceptDataLoss()) {
            // A master that was started just now may not have heard of it yet.
            return Outcome.refused(
                    command.member() + " follows " + source
                            + ", of which nothing is heard, so it isn't known what that one holds (--accept-data-loss overrides)");
        }
        if (!target.sighting().historyComplete() && !command.acceptDataLoss()) {
            return Outcome.refused(command.member()
                    + " was restarted and may have dropped acknowledged writes, which others may hold"
                    + " (--accept-data-loss overrides)");
        }
        // It is opened as it is: nobody waits for its applier here.
        Position unapplied = target.received().minus(target.applied());
        if (!target.sighting().writable() && !unapplied.isEmpty() && !command.acceptDataLoss()) {
            return Outcome.refused(
                    command.member() + " hasn't applied " + unapplied.words()
                            + ", which it has received: ask again once it has, or mend its applier (--accept-data-loss overrides)");
        }
        for (Heard heard : view.heard().values()) {
            String member = heard.sighting().member();
            // Whoever follows an open primary has nothing that it lacks.
            boolean replica = target.sighting().writable()
                    && target.sighting().address().equals(heard.sighting().source());
            if (!replica && !view.in(ServerState.RUNNING, member) && !command.acceptDataLoss()) {
                return Outcome.refused("it isn't known what " + member + " holds now: it is "
                        + view.describe(member, heard) + " (--accept-data-loss overrides)");
            }
            if (!replica && !target.received().covers(heard.received()) && !command.acceptDataLoss()) {
                return Outcome.refused(heard.sighting().member() + " holds "
                        + heard.received().minus(target.received()).words() + ", which " + command.member()
                        + " lacks (--accept-data-loss overrides)");
            }
            if (!heard.sighting().member().equals(command.member())
                    && heard.sighting().writable()
                    // A member that an outdated log has lost sight of was fenced when its lease expired.
                    && (view.group() == null || view.fresh(member))) {
                return Outcome.refused(heard.sighting().member() + " takes writes; make it read-only first");
            }
        }
        Verdict.Act act = Adoption.adopt(view, target, command.acceptDataLoss(), command.by(), command.reason());
        String unexpected = Adoption.unlikeExpected(view);
        return Outcome.accepted(
                act.entry(), act.sentence() + (unexpected == null ? "" : ", although not as expected: " + unexpected));
    }

    static Outcome demote(View view, Group group, Command.Demote command) {
        if (!command.member().equals(group.primary())) {
            return Outcome.refused(command.member() + " isn't the primary of group '" + group.name() + "'; "
                    + group.primary() + " is");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        boolean well = PlannedSwitch.primaryIsWell(view, group);
        boolean candidate = view.reachableFollowers().stream()
                .anyMatch(follower -> Suitability.electable(view, follower)
                        && !(well && Suitability.unfitness(view, follower) != null));
        if (!candidate) {
            return Outcome.refused(
                    "no other member of group '" + group.name() + "' can be promoted" + PlannedSwitch.unfit(view));
        }
        Heard best = well ? Choice.bestFollower(view) : null;
        return best == null
                ? start(view, group, null, false, command)
                : PlannedSwitch.prepare(view, best, command.by(), command.reason());
    }

    /** Judges a drill, which is allowed only if nothing else is wrong. A drill must not turn a weakness into an outage. */
    static Outcome drill(View view, Group group, Command.Drill command) {
        Drills allowed = group.policy().drills();
        if (allowed == Drills.NONE || (command.kill() && allowed != Drills.KILL)) {
            return Outcome.refused("group '" + group.name() + "' allows "
                    + (allowed == Drills.NONE ? "no drills" : "drills by planned switches only") + " (hactl group set "
                    + group.name() + " --drills " + (command.kill() ? "kill" : "switchover")
                    + " --reason ... allows this one)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        Pause pause = view.pause();
        if (pause != null) {
            return Outcome.refused("group '" + group.name() + "' is paused by " + pause.by() + ": " + pause.reason());
        }
        String weak = weakness(view, group);
        if (weak != null) {
            return Outcome.refused("no drill while group '" + group.name() + "' isn't whole: " + weak);
        }
        String reason = "drill: " + command.reason();
        if (!command.kill()) {
            Outcome switchover = PlannedSwitch.check(view, null, command.by(), reason);
            return switchover.entry() instanceof SwitchEntries.PreparationStarted preparation
                    ? Outcome.accepted(preparation.asDrill(), switchover.sentence())
                    : switchover;
        }
        String turn = view.moves().turn();
        String unready = turn != null
                ? "it would have to wait: " + turn
                : Readiness.of(view).missing();
        if (unready == null && view.blockedMillis() > 0) {
            unready = "it has failed over by itself lately (hactl ack " + group.name() + " --reason ... ends the wait)";
        }
        return unready != null
                ? Outcome.refused("group '" + group.name() + "' wouldn't fail over now: " + unready)
                : Outcome.accepted(
                        new SwitchEntries.DrillStarted(
                                group.name(), group.epoch(), command.by(), command.reason(), view.wallMillis()),
                        "drill: the server of " + group.primary() + " is killed");
    }

    /** The first thing that a group lacks to bear a fault; null for nothing. */
    private static @Nullable String weakness(View view, Group group) {
        if (!PlannedSwitch.primaryIsWell(view, group)) {
            return group.primary() + " isn't well";
        }
        for (Member member : group.members().values()) {
            String name = member.name();
            Heard heard = view.heardOf(name);
            if (name.equals(group.primary())) {
                continue;
            }
            if (member.standing() == Standing.AWAY
                    || group.maintenance().downtimes().containsKey(name)) {
                return name + (member.standing() == Standing.AWAY ? " is away" : " is under maintenance");
            }
            if (heard == null || !view.in(ServerState.RUNNING, name) || !heard.replicates()) {
                return name + " isn't known to replicate";
            }
            if (heard.movedFrom(member)) {
                return "the new address of " + name + " is not confirmed";
            }
        }
        return null;
    }

    private static Outcome start(
            View view, Group group, @Nullable String target, boolean acceptDataLoss, Command command) {
        String unpermitted = view.unpermittedWriter();
        if (unpermitted != null) {
            return Outcome.refused(unpermitted + " (start its agent)");
        }
        return Outcome.accepted(
                new SwitchEntries.SwitchStarted(
                        group.name(),
                        group.epoch(),
                        Trigger.MANUAL,
                        false,
                        target,
                        null,
                        acceptDataLoss,
                        0,
                        view.limits().hooks().after(),
                        command.by(),
                        command.reason(),
                        view.remembered().detection(),
                        view.evidence(),
                        view.wallMillis()),
                "failover of group '" + group.name() + "' from " + group.primary()
                        + (target == null ? "" : " to " + target) + " begins");
    }
}
