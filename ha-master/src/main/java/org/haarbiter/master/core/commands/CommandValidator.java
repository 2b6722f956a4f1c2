package org.haarbiter.master.core.commands;

import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.rules.SwitchoverInitiator;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.haarbiter.master.core.state.DrillPolicy;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.PolicyEntries;
import org.haarbiter.master.core.state.RegisteredGroup;
import org.haarbiter.master.core.state.StaticRecords;
import org.haarbiter.master.core.state.TrafficClass;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands. A refusal says what is wrong and changes nothing. */
public final class CommandValidator {
    private CommandValidator() {}

    /**
     * Judges a command.
     *
     * @param groups all known groups, adopted or not
     * @param snapshot of the command's group
     */
    public static CommandOutcome validate(
            ClusterState state,
            SortedSet<String> groups,
            Command command,
            Supplier<GroupSnapshot> snapshot,
            long timestampMillis) {
        CommandOutcome rejection = precheck(state, groups, command);
        if (rejection != null) {
            return rejection;
        }
        return command instanceof Command.StateCommand stateCommand
                ? stateCommand.validate(state, timestampMillis)
                : ((Command.SnapshotCommand) command).validate(snapshot.get());
    }

    /** Refuses a command that is wrong without a closer look; null if the command itself must judge. */
    public static @Nullable CommandOutcome precheck(ClusterState state, SortedSet<String> groups, Command command) {
        if (command.reason().isBlank()) {
            return CommandOutcome.rejected("a reason is needed (--reason)");
        }
        String group = command.group();
        boolean allowsUnknownGroup = command instanceof Command.RegisterGroup
                || command instanceof Command.ReserveGroup
                || (command instanceof Command.DeleteGroup && state.isOwnedElsewhere(group));
        if (!group.isEmpty() && !groups.contains(group) && !allowsUnknownGroup) {
            return CommandOutcome.rejected("no group '" + group + "' (known: " + String.join(", ", groups) + ")");
        }
        String conflict = null;
        if (command instanceof Command.SetTrafficClass setClass) {
            conflict = DnsNameConflicts.forTrafficClass(state, setClass.name(), group);
            conflict = conflict == null ? DnsNameConflicts.withEndpointGroup(state, setClass.name()) : conflict;
        } else if (command instanceof Command.RegisterGroup || command instanceof Command.ReserveGroup) {
            conflict = DnsNameConflicts.forGroup(state, group);
        }
        return conflict == null ? null : CommandOutcome.rejected(conflict);
    }

    static CommandOutcome setRecords(ClusterState state, Command.SetRecords command, long timestampMillis) {
        SortedMap<String, StaticRecords> existing = state.records();
        StaticRecords records = command.records();
        String problem = records.conflictWith(existing);
        if (problem == null && !records.values().isEmpty()) {
            problem = DnsNameConflicts.withEndpointGroup(state, records.name());
        }
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new DnsEntries.RecordsSet(records, command.actor(), command.reason(), timestampMillis),
                        records.values().isEmpty()
                                ? "removed: "
                                        + Objects.requireNonNull(existing.get(records.key()))
                                                .describe()
                                : "set: " + records.describe());
    }

    static CommandOutcome raiseEpoch(GroupSnapshot snapshot, Group group, Command.RaiseEpoch command) {
        if (command.dnsEpoch() <= group.epoch() || command.dnsEpoch() > EpochReports.MAX_EPOCH) {
            return CommandOutcome.rejected("the DNS holds epoch " + command.dnsEpoch() + " of group '" + group.name()
                    + "' (must be " + (group.epoch() + 1) + " to " + EpochReports.MAX_EPOCH + " to be overtaken)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return SwitchoverInitiator.rejectInProgress(group);
        }
        return SwitchoverInitiator.isPrimaryHealthy(snapshot, group)
                ? CommandOutcome.accepted(
                        new DnsEntries.EpochRaised(
                                group.name(),
                                group.epoch(),
                                command.dnsEpoch(),
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis()),
                        "group '" + group.name() + "' continues at epoch " + (command.dnsEpoch() + 1))
                : CommandOutcome.rejected("the newer DNS records of group '" + group.name() + "' are kept, because "
                        + group.primary() + " is not a healthy primary (hactl why " + group.name() + ")");
    }

    private static @Nullable String notAdopted(GroupSnapshot snapshot, Command command) {
        return snapshot.group() == null && !command.group().isEmpty()
                ? "group '" + command.group() + "' isn't adopted"
                : null;
    }

    static CommandOutcome pause(GroupSnapshot snapshot, Command.Pause command) {
        String notAdopted = notAdopted(snapshot, command);
        String problem = notAdopted == null ? Pause.problem(command.durationMillis()) : notAdopted;
        return problem != null
                ? CommandOutcome.rejected(problem)
                : CommandOutcome.accepted(
                        new FleetEntries.Paused(
                                command.group(),
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis(),
                                command.durationMillis()),
                        "paused"
                                + (command.durationMillis() == 0
                                        ? ""
                                        : " for " + command.durationMillis() / 1_000 + " s"));
    }

    static CommandOutcome acknowledge(GroupSnapshot snapshot, Group group, Command command) {
        int failovers = group.history().consecutiveFailovers().count();
        return failovers == 0
                ? CommandOutcome.rejected("group '" + group.name() + "' has no failover that isn't acknowledged")
                : CommandOutcome.accepted(
                        new FleetEntries.FailoversAcknowledged(
                                group.name(), command.actor(), command.reason(), snapshot.timestampMillis()),
                        "the failovers of group '" + group.name() + "' are acknowledged (" + failovers + " in a row)");
    }

    static CommandOutcome resume(GroupSnapshot snapshot, Command.Resume command) {
        String notAdopted = notAdopted(snapshot, command);
        if (notAdopted != null) {
            return CommandOutcome.rejected(notAdopted);
        }
        Group group = snapshot.group();
        Pause existing = group == null
                ? snapshot.fleet().fleetPause()
                : group.maintenance().pause();
        String subject = group == null ? "the fleet" : "group '" + group.name() + "'";
        return existing == null
                ? CommandOutcome.rejected(subject + " isn't paused")
                : CommandOutcome.accepted(
                        new FleetEntries.Resumed(
                                command.group(), command.actor(), command.reason(), snapshot.timestampMillis()),
                        "resumed");
    }

    static CommandOutcome changePolicy(GroupSnapshot snapshot, Group group, Command.ChangePolicy command) {
        if (!(group.phase() instanceof Phase.Steady)) {
            return SwitchoverInitiator.rejectInProgress(group);
        }
        Policy before = group.policy();
        PolicyResult result = applyPolicyChange(snapshot, group.positionKind(), before, command);
        Policy after = result.policy();
        if (after == null) {
            return CommandOutcome.rejected(result.problem());
        }
        return after.equals(before)
                ? CommandOutcome.rejected(
                        "group '" + group.name() + "' promises that already: " + before.describe(group.positionKind()))
                : CommandOutcome.accepted(
                        new PolicyEntries.PolicyChanged(
                                group.name(),
                                group.epoch(),
                                after,
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis()),
                        "group '" + group.name() + "' is " + after.describe(group.positionKind()) + " (before: "
                                + before.describe(group.positionKind()) + ")");
    }

    /** A policy with an operator's changes, or the reason why that policy can't be promised. */
    private record PolicyResult(@Nullable Policy policy, String problem) {}

    private static PolicyResult applyPolicyChange(
            GroupSnapshot snapshot, PositionKind kind, Policy before, Command.ChangePolicy command) {
        Durability durability = command.durability() == null ? before.durability() : command.durability();
        long maxLagMillis = command.maxLagMillis() == null ? before.maxLagMillis() : command.maxLagMillis();
        long maxLagTransactions =
                command.maxLagTransactions() == null ? before.maxLagTransactions() : command.maxLagTransactions();
        long priority = command.priority() == null ? before.priority() : command.priority();
        DrillPolicy drills = command.drills() == null ? before.drills() : command.drills();
        String problem = Policy.problem(durability, maxLagMillis, maxLagTransactions, priority);
        if (problem == null && drills == DrillPolicy.KILL && kind.streamed()) {
            problem = "drills kill isn't for clusters, which outlive the loss of a node (must be none or switchover)";
        }
        if (problem == null) {
            problem = durability == Durability.BOUNDED
                    ? snapshot.timeouts().lagLimitProblem(maxLagMillis)
                    : DefaultPolicies.problem(kind, durability);
        }
        if (problem != null) {
            return new PolicyResult(null, problem);
        }
        return new PolicyResult(
                new Policy(
                        durability,
                        maxLagMillis,
                        maxLagTransactions,
                        command.onNoSyncReplica() == null ? before.onNoSyncReplica() : command.onNoSyncReplica(),
                        (int) priority,
                        drills),
                "");
    }

    static CommandOutcome setTrafficClass(GroupSnapshot snapshot, Group group, Command.SetTrafficClass command) {
        TrafficClass before = group.dns().classes().get(command.name());
        TrafficClass after = command.trafficClass();
        String previousText = before == null || before.equals(TrafficClass.REMOVED) ? "" : before.describe();
        if (after.equals(TrafficClass.REMOVED) && previousText.isEmpty()) {
            return CommandOutcome.rejected("group '" + group.name() + "' has no traffic class '" + command.name()
                    + "' (hactl group show " + group.name() + " lists them)");
        }
        if (after.equals(before)) {
            return CommandOutcome.rejected("traffic class '" + command.name() + "' of group '" + group.name() + "': "
                    + after.describe() + " already");
        }
        for (String pin : after.pinnedMembers()) {
            if (!group.members().containsKey(pin)) {
                return SwitchoverInitiator.rejectUnknownMember(group, pin);
            }
        }
        if (before == null && group.dns().classes().size() >= TrafficClass.MAX_PER_GROUP) {
            return CommandOutcome.rejected("group '" + group.name() + "' has "
                    + group.dns().classes().size()
                    + " traffic classes, those included whose names are still to go from the DNS (at most "
                    + TrafficClass.MAX_PER_GROUP + ")");
        }
        return CommandOutcome.accepted(
                new DnsEntries.TrafficClassSet(
                        group.name(),
                        command.name(),
                        after,
                        command.actor(),
                        command.reason(),
                        snapshot.timestampMillis()),
                "traffic class '" + command.name() + "' of group '" + group.name() + "': "
                        + (after.equals(TrafficClass.REMOVED) ? "removed" : after.describe())
                        + (previousText.isEmpty() ? "" : " (before: " + previousText + ")"));
    }

    static CommandOutcome register(GroupSnapshot snapshot, Command.RegisterGroup command) {
        String name = command.group();
        Group group = snapshot.group();
        if (group != null) {
            return CommandOutcome.rejected("group '" + name + "' is adopted already, with primary " + group.primary()
                    + " ("
                    + group.primaryMember().address() + "; what it promises can be changed: hactl group edit " + name
                    + " --reason ...)");
        }
        PolicyResult result = applyPolicyChange(
                snapshot,
                command.positionKind(),
                snapshot.timeouts().policies().of(command.positionKind()),
                command.policy());
        Policy policy = result.policy();
        return policy == null
                ? CommandOutcome.rejected(result.problem())
                : CommandOutcome.accepted(
                        new MemberEntries.GroupRegistered(new RegisteredGroup(
                                name,
                                command.engine(),
                                command.positionKind(),
                                policy,
                                command.members(),
                                command.actor(),
                                command.reason(),
                                snapshot.timestampMillis())),
                        "group '" + name + "' is adopted, " + policy.describe(command.positionKind())
                                + ", once the agents of "
                                + RegisteredGroup.describe(command.members()) + " report"
                                + (snapshot.fleet().registered() == null ? "" : " (expected otherwise before)"));
    }

    static CommandOutcome delete(GroupSnapshot snapshot, Command command) {
        String name = command.group();
        Group group = snapshot.group();
        if (group != null) {
            TreeSet<String> members = new TreeSet<>(group.members().keySet());
            members.addAll(snapshot.reports().keySet());
            String stillActive = whyStillActive(snapshot, members);
            return stillActive != null
                    ? CommandOutcome.rejected("group '" + name + "' can't be forgotten: " + stillActive)
                    : CommandOutcome.accepted(
                            new MemberEntries.GroupDeleted(
                                    name, group.epoch(), command.actor(), command.reason(), snapshot.timestampMillis()),
                            "group '" + name + "' is forgotten, and its names leave the DNS");
        }
        if (!snapshot.fleet().ownerCluster().isEmpty()) {
            return MoveCommands.delete(snapshot, command);
        }
        return snapshot.fleet().registered() == null
                ? CommandOutcome.rejected(
                        "group '" + name + "' isn't adopted, and is known because its agents report it: it leaves"
                                + " the list ten minutes after the last of them has stopped")
                : CommandOutcome.accepted(
                        new MemberEntries.GroupDeleted(
                                name, 0, command.actor(), command.reason(), snapshot.timestampMillis()),
                        "group '" + name + "' is expected no more"
                                + (snapshot.reports().isEmpty() ? "" : "; it is adopted by what its agents report"));
    }

    /** The reason why members can't be taken for gone: their agents are heard, or may be in a moment. Null if the members are gone. */
    static @Nullable String whyStillActive(GroupSnapshot snapshot, SortedSet<String> members) {
        List<String> reporting = members.stream().filter(snapshot::isFresh).toList();
        if (!reporting.isEmpty()) {
            return (reporting.size() == 1 ? "the agent of " : "agents of ") + String.join(", ", reporting)
                    + (reporting.size() == 1 ? " reports" : " report")
                    + ", and would bring it back at once (stop ha-agent there for good first)";
        }
        return members.stream()
                        .allMatch(member -> snapshot.isUnreachable(member)
                                && !snapshot.agents().activeClusters().contains(member))
                ? null
                : "it isn't known yet whether its agents have stopped (ask again in a few seconds)";
    }
}
