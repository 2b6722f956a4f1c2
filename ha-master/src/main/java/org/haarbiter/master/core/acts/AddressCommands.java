package org.haarbiter.master.core.acts;

import java.util.Map;
import java.util.SortedMap;
import java.util.function.Function;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.AddressesConfirmed;
import org.haarbiter.master.core.state.MemberEntries.Move;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/** Validates the confirmation of members' new addresses. Stateless. */
public final class AddressCommands {
    private AddressCommands() {}

    /** Accepts only addresses that are still as the operator saw them, and that leave each member of the group with its own. */
    static Outcome confirm(View view, Group group, Command.ConfirmAddresses command) {
        SortedMap<String, Endpoint> reported = view.unconfirmedAddresses();
        for (Map.Entry<String, Move> each : command.moves().entrySet()) {
            String name = each.getKey();
            Move move = each.getValue();
            Member member = group.members().get(name);
            if (member == null) {
                return PlannedSwitch.noMember(group, name);
            }
            if (!member.address().equals(move.from())) {
                return Outcome.refused(
                        "the recorded address of " + name + " is " + member.address() + ", not " + move.from());
            }
            if (!move.to().equals(reported.get(name))) {
                Heard last = view.heardOf(name);
                return Outcome.refused(
                        last == null || !view.fresh(name)
                                ? "the agent of " + name + " is unreachable, so " + move.to() + " cannot be confirmed"
                                : "the agent of " + name + " reports "
                                        + last.sighting().address() + ", and no move to " + move.to());
            }
            for (Member other : group.members().values()) {
                if (!other.name().equals(name) && addressAfter(command, other).equals(move.to())) {
                    return taken(name, move, group, other);
                }
            }
        }
        AddressesConfirmed entry = new AddressesConfirmed(
                group.name(), command.moves(), command.by(), command.reason(), view.wallMillis());
        return Outcome.accepted(entry, "new address in group '" + group.name() + "': " + entry.describe());
    }

    private static Endpoint addressAfter(Command.ConfirmAddresses command, Member member) {
        Move move = command.moves().get(member.name());
        return move == null ? member.address() : move.to();
    }

    /**
     * Rejects a new address that belongs to a member of another group. A member that reports a new address itself has vacated its old
     * one; otherwise two groups, which are confirmed one at a time, could never swap addresses.
     *
     * @param views the view of a group, by name; called only for groups that have one of the addresses
     * @return null if there is no collision
     */
    public static @Nullable Outcome collision(
            ClusterState state, Command.ConfirmAddresses command, Function<String, View> views) {
        for (Group group : state.groups().values()) {
            if (group.name().equals(command.group())) {
                continue;
            }
            for (Member other : group.members().values()) {
                for (Map.Entry<String, Move> each : command.moves().entrySet()) {
                    if (other.address().equals(each.getValue().to())
                            && !views.apply(group.name()).unconfirmedAddresses().containsKey(other.name())) {
                        return taken(each.getKey(), each.getValue(), group, other);
                    }
                }
            }
        }
        return null;
    }

    private static Outcome taken(String name, Move move, Group group, Member other) {
        return Outcome.refused(name + " cannot move to " + move.to() + ", which would also be the address of "
                + other.name() + " of group '" + group.name() + "'. If that member has moved too, start its agent and"
                + " confirm both together. If it is gone, remove it first.");
    }
}
