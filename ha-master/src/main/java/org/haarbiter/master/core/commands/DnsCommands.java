package org.haarbiter.master.core.commands;

import java.util.Objects;
import java.util.SortedMap;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DnsNameConflicts;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.haarbiter.master.core.state.dns.TrafficClass;

/** Validates commands on DNS records and traffic classes. Stateless. */
public final class DnsCommands {
    private DnsCommands() {}

    static CommandOutcome setRecords(ClusterState state, AdminCommand.SetRecords command, long timestampMillis) {
        return replaceRecords(state, command, CommandArguments.recordsToSet(command), timestampMillis);
    }

    static CommandOutcome removeRecords(ClusterState state, AdminCommand.RemoveRecords command, long timestampMillis) {
        return replaceRecords(state, command, CommandArguments.recordsToRemove(command), timestampMillis);
    }

    private static CommandOutcome replaceRecords(
            ClusterState state, AdminCommand command, StaticRecords records, long timestampMillis) {
        SortedMap<String, StaticRecords> existing = state.records();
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

    static CommandOutcome raiseEpoch(GroupSnapshot snapshot, Group group, AdminCommand.RaiseEpoch command) {
        if (command.dnsEpoch() <= group.epoch() || command.dnsEpoch() > EpochReports.MAX_EPOCH) {
            return CommandOutcome.rejected("DNS has epoch " + command.dnsEpoch() + " for group '" + group.name()
                    + "' (must be " + (group.epoch() + 1) + " to " + EpochReports.MAX_EPOCH + " to be superseded)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return SwitchoverInitiator.rejectInProgress(group);
        }
        return snapshot.isPrimaryHealthy()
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

    static CommandOutcome setTrafficClass(GroupSnapshot snapshot, Group group, AdminCommand.SetTrafficClass command) {
        return replaceTrafficClass(snapshot, group, command, CommandArguments.trafficClass(command.trafficClass()));
    }

    static CommandOutcome removeTrafficClass(
            GroupSnapshot snapshot, Group group, AdminCommand.RemoveTrafficClass command) {
        return replaceTrafficClass(snapshot, group, command, TrafficClass.REMOVED);
    }

    private static CommandOutcome replaceTrafficClass(
            GroupSnapshot snapshot, Group group, AdminCommand.TrafficClassScoped command, TrafficClass after) {
        String name = command.trafficClass().name();
        TrafficClass before = group.dns().classes().get(name);
        String previousText = before == null || before.equals(TrafficClass.REMOVED) ? "" : before.describe();
        if (after.equals(TrafficClass.REMOVED) && previousText.isEmpty()) {
            return CommandOutcome.rejected("group '" + group.name() + "' has no traffic class '" + name
                    + "' (hactl group show " + group.name() + " lists them)");
        }
        if (after.equals(before)) {
            return CommandOutcome.rejected(
                    "traffic class '" + name + "' of group '" + group.name() + "' is unchanged: " + after.describe());
        }
        for (String pin : after.pinnedMembers()) {
            if (!group.members().containsKey(pin)) {
                return SwitchoverInitiator.rejectUnknownMember(group, pin);
            }
        }
        if (before == null && group.dns().classes().size() >= TrafficClass.MAX_PER_GROUP) {
            return CommandOutcome.rejected("group '" + group.name() + "' has "
                    + group.dns().classes().size()
                    + " traffic classes, including removed ones that still have DNS records (at most "
                    + TrafficClass.MAX_PER_GROUP + ")");
        }
        return CommandOutcome.accepted(
                new DnsEntries.TrafficClassSet(
                        group.name(), name, after, command.actor(), command.reason(), snapshot.timestampMillis()),
                "traffic class '" + name + "' of group '" + group.name() + "': "
                        + (after.equals(TrafficClass.REMOVED) ? "removed" : after.describe())
                        + (previousText.isEmpty() ? "" : " (before: " + previousText + ")"));
    }

    /** Returns the entry that raises the zone's serial number. */
    public static CommandOutcome raiseSerial(AdminCommand.RaiseSerial command, long timestampMillis) {
        long minimum = Math.max(command.dnsEpoch() + 1, timestampMillis / 1_000);
        return CommandOutcome.accepted(
                new DnsEntries.SerialRaised(minimum, command.actor(), command.reason(), timestampMillis),
                "the serial number is raised to at least " + minimum);
    }
}
