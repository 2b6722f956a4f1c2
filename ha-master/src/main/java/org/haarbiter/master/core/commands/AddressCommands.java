package org.haarbiter.master.core.commands;

import java.util.Map;
import java.util.SortedMap;
import java.util.function.Function;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.AddressesConfirmed;
import org.haarbiter.master.core.state.MemberEntries.Move;
import org.jspecify.annotations.Nullable;

/** Validates the confirmation of members' new addresses. Stateless. */
public final class AddressCommands {
    private AddressCommands() {}

    /**
     * Accepts the addresses only if they are unchanged since the operator saw them and remain unique within the group.
     */
    static CommandOutcome confirm(GroupSnapshot snapshot, Group group, AdminCommand.ConfirmAddresses command) {
        SortedMap<String, Move> moves = CommandArguments.moves(command);
        SortedMap<String, HostPort> unconfirmed = snapshot.unconfirmedAddresses();
        for (Map.Entry<String, Move> entry : moves.entrySet()) {
            String name = entry.getKey();
            Move move = entry.getValue();
            Member member = group.members().get(name);
            if (member == null) {
                return SwitchoverInitiator.rejectUnknownMember(group, name);
            }
            if (!member.address().equals(move.from())) {
                return CommandOutcome.rejected(
                        "the recorded address of " + name + " is " + member.address() + ", not " + move.from());
            }
            if (!move.to().equals(unconfirmed.get(name))) {
                ReceivedReport lastReport = snapshot.reportOf(name);
                return CommandOutcome.rejected(
                        lastReport == null || !snapshot.isFresh(name)
                                ? "the agent of " + name + " is unreachable, so " + move.to() + " cannot be confirmed"
                                : "the agent of " + name + " reports "
                                        + lastReport.report().address() + ", not a move to " + move.to());
            }
            for (Member other : group.members().values()) {
                if (!other.name().equals(name) && addressAfter(moves, other).equals(move.to())) {
                    return addressTaken(name, move, group, other);
                }
            }
        }
        AddressesConfirmed entry = new AddressesConfirmed(
                group.name(), moves, command.actor(), command.reason(), snapshot.timestampMillis());
        return CommandOutcome.accepted(entry, "new address in group '" + group.name() + "': " + entry.describe());
    }

    private static HostPort addressAfter(SortedMap<String, Move> moves, Member member) {
        Move move = moves.get(member.name());
        return move == null ? member.address() : move.to();
    }

    /**
     * Rejects a new address that belongs to a member of another group. A member that reports a new address itself has
     * vacated its old one; otherwise two groups, which are confirmed one at a time, could never swap addresses.
     *
     * @param snapshots supplies a group's snapshot by name; called only for groups that have one of the addresses
     * @return null if there is no collision
     */
    public static @Nullable CommandOutcome findCollision(
            ClusterState state, AdminCommand.ConfirmAddresses command, Function<String, GroupSnapshot> snapshots) {
        SortedMap<String, Move> moves = CommandArguments.moves(command);
        for (Group group : state.groups().values()) {
            if (group.name().equals(command.group())) {
                continue;
            }
            for (Member other : group.members().values()) {
                for (Map.Entry<String, Move> entry : moves.entrySet()) {
                    if (other.address().equals(entry.getValue().to())
                            && !snapshots
                                    .apply(group.name())
                                    .unconfirmedAddresses()
                                    .containsKey(other.name())) {
                        return addressTaken(entry.getKey(), entry.getValue(), group, other);
                    }
                }
            }
        }
        return null;
    }

    private static CommandOutcome addressTaken(String name, Move move, Group group, Member other) {
        return CommandOutcome.rejected(name + " cannot move to " + move.to() + ", which would also be the address of "
                + other.name() + " of group '" + group.name() + "'. If that member has moved too, start its agent and"
                + " confirm both together. If it is gone, remove it first.");
    }
}
