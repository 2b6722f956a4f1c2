package org.haarbiter.master.core.acts;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.haarbiter.master.core.hearing.EpochReports;
import org.haarbiter.master.core.hearing.Policies;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Expected;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PromiseEntries;
import org.haarbiter.master.core.state.RecordsByHand;
import org.haarbiter.master.core.state.TakenNames;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands. A refusal says what is wrong and changes nothing. */
public final class Commands {
    private Commands() {}

    /**
     * Judges a command.
     *
     * @param groups all known groups, adopted or not
     * @param view of the command's group
     */
    public static Outcome judge(
            ClusterState state, SortedSet<String> groups, Command command, Supplier<View> view, long wallMillis) {
        Outcome early = early(state, groups, command);
        if (early != null) {
            return early;
        }
        return command instanceof Command.OfState ofState
                ? ofState.judge(state, wallMillis)
                : ((Command.OfView) command).judge(view.get());
    }

    /** Refuses a command that is wrong without a closer look; null if the command itself must judge. */
    public static @Nullable Outcome early(ClusterState state, SortedSet<String> groups, Command command) {
        if (command.reason().isBlank()) {
            return Outcome.refused("a reason is needed (--reason)");
        }
        String group = command.group();
        boolean unheardOf = command instanceof Command.ExpectGroup
                || command instanceof Command.ReserveGroup
                || (command instanceof Command.ForgetGroup && state.keptElsewhere(group));
        if (!group.isEmpty() && !groups.contains(group) && !unheardOf) {
            return Outcome.refused("no group '" + group + "' (known: " + String.join(", ", groups) + ")");
        }
        String taken = null;
        if (command instanceof Command.SetClass set) {
            taken = TakenNames.classProblem(state, set.name(), group);
            taken = taken == null ? TakenNames.takenProblem(state, set.name()) : taken;
        } else if (command instanceof Command.ExpectGroup || command instanceof Command.ReserveGroup) {
            taken = TakenNames.groupProblem(state, group);
        }
        return taken == null ? null : Outcome.refused(taken);
    }

    static Outcome setRecords(ClusterState state, Command.SetRecords command, long wallMillis) {
        SortedMap<String, RecordsByHand> present = state.records();
        RecordsByHand records = command.records();
        String problem = records.problemBeside(present);
        if (problem == null && !records.values().isEmpty()) {
            problem = TakenNames.takenProblem(state, records.name());
        }
        return problem != null
                ? Outcome.refused(problem)
                : Outcome.accepted(
                        new NameEntries.RecordsSet(records, command.by(), command.reason(), wallMillis),
                        records.values().isEmpty()
                                ? "removed: "
                                        + Objects.requireNonNull(present.get(records.key()))
                                                .words()
                                : "set: " + records.words());
    }

    static Outcome raiseEpoch(View view, Group group, Command.RaiseEpoch command) {
        if (command.dnsEpoch() <= group.epoch() || command.dnsEpoch() > EpochReports.MAX_EPOCH) {
            return Outcome.refused("the DNS holds epoch " + command.dnsEpoch() + " of group '" + group.name()
                    + "' (must be " + (group.epoch() + 1) + " to " + EpochReports.MAX_EPOCH + " to be overtaken)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        return PlannedSwitch.primaryIsWell(view, group)
                ? Outcome.accepted(
                        new NameEntries.EpochRaised(
                                group.name(),
                                group.epoch(),
                                command.dnsEpoch(),
                                command.by(),
                                command.reason(),
                                view.wallMillis()),
                        "group '" + group.name() + "' continues at epoch " + (command.dnsEpoch() + 1))
                : Outcome.refused("the newer DNS records of group '" + group.name() + "' are kept, because "
                        + group.primary() + " is not a healthy primary (hactl why " + group.name() + ")");
    }

    private static @Nullable String notAdopted(View view, Command command) {
        return view.group() == null && !command.group().isEmpty()
                ? "group '" + command.group() + "' isn't adopted"
                : null;
    }

    static Outcome pause(View view, Command.Pause command) {
        String unknown = notAdopted(view, command);
        String problem = unknown == null ? Pause.problem(command.forMillis()) : unknown;
        return problem != null
                ? Outcome.refused(problem)
                : Outcome.accepted(
                        new FleetEntries.Paused(
                                command.group(),
                                command.by(),
                                command.reason(),
                                view.wallMillis(),
                                command.forMillis()),
                        "paused" + (command.forMillis() == 0 ? "" : " for " + command.forMillis() / 1_000 + " s"));
    }

    static Outcome acknowledge(View view, Group group, Command command) {
        int failovers = group.history().streak().failovers();
        return failovers == 0
                ? Outcome.refused("group '" + group.name() + "' has no failover that isn't acknowledged")
                : Outcome.accepted(
                        new FleetEntries.FailoversAcknowledged(
                                group.name(), command.by(), command.reason(), view.wallMillis()),
                        "the failovers of group '" + group.name() + "' are acknowledged (" + failovers + " in a row)");
    }

    static Outcome resume(View view, Command.Resume command) {
        String unknown = notAdopted(view, command);
        if (unknown != null) {
            return Outcome.refused(unknown);
        }
        Group group = view.group();
        Pause present =
                group == null ? view.around().fleetPause() : group.maintenance().pause();
        String what = group == null ? "the fleet" : "group '" + group.name() + "'";
        return present == null
                ? Outcome.refused(what + " isn't paused")
                : Outcome.accepted(
                        new FleetEntries.Resumed(command.group(), command.by(), command.reason(), view.wallMillis()),
                        "resumed");
    }

    static Outcome changePolicy(View view, Group group, Command.ChangePolicy command) {
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        Policy before = group.policy();
        Changed changed = changed(view, group.positionKind(), before, command);
        Policy after = changed.policy();
        if (after == null) {
            return Outcome.refused(changed.problem());
        }
        return after.equals(before)
                ? Outcome.refused(
                        "group '" + group.name() + "' promises that already: " + before.words(group.positionKind()))
                : Outcome.accepted(
                        new PromiseEntries.PolicyChanged(
                                group.name(), group.epoch(), after, command.by(), command.reason(), view.wallMillis()),
                        "group '" + group.name() + "' is " + after.words(group.positionKind()) + " (before: "
                                + before.words(group.positionKind()) + ")");
    }

    /** A policy with an operator's changes, or the reason why that policy can't be promised. */
    private record Changed(@Nullable Policy policy, String problem) {}

    private static Changed changed(View view, PositionKind kind, Policy before, Command.ChangePolicy command) {
        Durability durability = command.durability() == null ? before.durability() : command.durability();
        long millis = command.maxLagMillis() == null ? before.maxLagMillis() : command.maxLagMillis();
        long transactions =
                command.maxLagTransactions() == null ? before.maxLagTransactions() : command.maxLagTransactions();
        long priority = command.priority() == null ? before.priority() : command.priority();
        Drills drills = command.drills() == null ? before.drills() : command.drills();
        String problem = Policy.problem(durability, millis, transactions, priority);
        if (problem == null && drills == Drills.KILL && kind.streamed()) {
            problem = "drills kill isn't for clusters, which outlive the loss of a node (must be none or switchover)";
        }
        if (problem == null) {
            problem = durability == Durability.BOUNDED
                    ? view.limits().tooShort(millis)
                    : Policies.problem(kind, durability);
        }
        if (problem != null) {
            return new Changed(null, problem);
        }
        return new Changed(
                new Policy(
                        durability,
                        millis,
                        transactions,
                        command.onNoAcknowledger() == null ? before.onNoAcknowledger() : command.onNoAcknowledger(),
                        (int) priority,
                        drills),
                "");
    }

    static Outcome setClass(View view, Group group, Command.SetClass command) {
        TrafficClass before = group.names().classes().get(command.name());
        TrafficClass after = command.trafficClass();
        String was = before == null || before.equals(TrafficClass.REMOVED) ? "" : before.words();
        if (after.equals(TrafficClass.REMOVED) && was.isEmpty()) {
            return Outcome.refused("group '" + group.name() + "' has no traffic class '" + command.name()
                    + "' (hactl group show " + group.name() + " lists them)");
        }
        if (after.equals(before)) {
            return Outcome.refused("traffic class '" + command.name() + "' of group '" + group.name() + "': "
                    + after.words() + " already");
        }
        for (String pin : after.pins()) {
            if (!group.members().containsKey(pin)) {
                return PlannedSwitch.noMember(group, pin);
            }
        }
        if (before == null && group.names().classes().size() >= TrafficClass.MOST) {
            return Outcome.refused("group '" + group.name() + "' has "
                    + group.names().classes().size()
                    + " traffic classes, those included whose names are still to go from the DNS (at most "
                    + TrafficClass.MOST + ")");
        }
        return Outcome.accepted(
                new NameEntries.ClassSet(
                        group.name(), command.name(), after, command.by(), command.reason(), view.wallMillis()),
                "traffic class '" + command.name() + "' of group '" + group.name() + "': "
                        + (after.equals(TrafficClass.REMOVED) ? "removed" : after.words())
                        + (was.isEmpty() ? "" : " (before: " + was + ")"));
    }

    static Outcome expect(View view, Command.ExpectGroup command) {
        String name = command.group();
        Group group = view.group();
        if (group != null) {
            return Outcome.refused("group '" + name + "' is adopted already, with primary " + group.primary() + " ("
                    + group.primaryMember().address() + "; what it promises can be changed: hactl group edit " + name
                    + " --reason ...)");
        }
        Changed changed = changed(
                view, command.positionKind(), view.limits().policies().of(command.positionKind()), command.policy());
        Policy policy = changed.policy();
        return policy == null
                ? Outcome.refused(changed.problem())
                : Outcome.accepted(
                        new MemberEntries.GroupExpected(new Expected(
                                name,
                                command.engine(),
                                command.positionKind(),
                                policy,
                                command.members(),
                                command.by(),
                                command.reason(),
                                view.wallMillis())),
                        "group '" + name + "' is adopted, " + policy.words(command.positionKind())
                                + ", once the agents of "
                                + Expected.words(command.members()) + " report"
                                + (view.around().expected() == null ? "" : " (expected otherwise before)"));
    }

    static Outcome forget(View view, Command command) {
        String name = command.group();
        Group group = view.group();
        if (group != null) {
            TreeSet<String> members = new TreeSet<>(group.members().keySet());
            members.addAll(view.heard().keySet());
            String there = notGone(view, members);
            return there != null
                    ? Outcome.refused("group '" + name + "' can't be forgotten: " + there)
                    : Outcome.accepted(
                            new MemberEntries.GroupForgotten(
                                    name, group.epoch(), command.by(), command.reason(), view.wallMillis()),
                            "group '" + name + "' is forgotten, and its names leave the DNS");
        }
        if (!view.around().keptBy().isEmpty()) {
            return MoveCommands.forget(view, command);
        }
        return view.around().expected() == null
                ? Outcome.refused(
                        "group '" + name + "' isn't adopted, and is known because its agents report it: it leaves"
                                + " the list ten minutes after the last of them has stopped")
                : Outcome.accepted(
                        new MemberEntries.GroupForgotten(name, 0, command.by(), command.reason(), view.wallMillis()),
                        "group '" + name + "' is expected no more"
                                + (view.heard().isEmpty() ? "" : "; it is adopted by what its agents report"));
    }

    /** The reason why members can't be taken for gone: their agents are heard, or may be in a moment. Null if the members are gone. */
    static @Nullable String notGone(View view, SortedSet<String> members) {
        List<String> fresh = members.stream().filter(view::fresh).toList();
        if (!fresh.isEmpty()) {
            return (fresh.size() == 1 ? "the agent of " : "agents of ") + String.join(", ", fresh)
                    + (fresh.size() == 1 ? " reports" : " report")
                    + ", and would bring it back at once (stop ha-agent there for good first)";
        }
        return members.stream()
                        .allMatch(member -> view.silent(member)
                                && !view.said().clustersAtWork().contains(member))
                ? null
                : "it isn't known yet whether its agents have stopped (ask again in a few seconds)";
    }
}
