package org.haarbiter.master.core.acts;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Suitability;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.Goals;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.Orders;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Standing;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.jspecify.annotations.Nullable;

/** Judges operators' commands about members: out of service and back, rebuild, and removal. */
final class MemberCommands {
    private MemberCommands() {}

    /**
     * Judges the removal of a member. A follower may have acknowledged writes that no other replica has yet, but the primary has them.
     * So once only the other replicas are attached, a member that holds the primary's position of that moment lacks nothing.
     */
    static Outcome removeMember(View view, Group group, Command.RemoveMember command) {
        String name = command.member();
        Member member = group.members().get(name);
        if (member == null) {
            return PlannedSwitch.noMember(group, name);
        }
        if (name.equals(group.primary())) {
            return Outcome.refused(name + " is the primary of group '" + group.name() + "' (first: hactl switchover "
                    + group.name() + " --reason ...)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        String there = Commands.notGone(view, new TreeSet<>(List.of(name)));
        if (there != null) {
            return Outcome.refused(name + " can't be removed: " + there);
        }
        for (Map.Entry<String, TrafficClass> each : group.names().classes().entrySet()) {
            if (each.getValue().pins().contains(name)) {
                return Outcome.refused(name + " can't be removed: traffic class '" + each.getKey()
                        + "' is pinned to it (first: hactl class remove " + group.name() + " " + each.getKey()
                        + " --reason ...)");
            }
        }
        String floor = group.floor();
        int others = group.followers().size() - (member.standing() == Standing.FOLLOWING ? 1 : 0);
        if (member.standing() == Standing.FOLLOWING && group.losslessByAcknowledgements()) {
            Heard primary = view.heardOf(group.primary());
            if (primary == null || !PlannedSwitch.primaryIsWell(view, group) || !view.saidToThisLeader(primary)) {
                return Outcome.refused(name + " can't be removed while " + group.primary()
                        + " isn't well: it may have acknowledged what no other replica has (hactl why " + group.name()
                        + ")");
            }
            if (primary.sighting().acknowledgers() > others) {
                return Outcome.refused(
                        name + " can't be removed: " + primary.sighting().acknowledgers()
                                + " servers acknowledge writes of " + group.primary() + ", and without " + name
                                + " the group has " + others + " replica(s) (stop the server of " + name + " first)");
            }
            floor = primary.sighting().received();
        }
        return Outcome.accepted(
                new MemberEntries.MemberRemoved(
                        group.name(), group.epoch(), name, floor, command.by(), command.reason(), view.wallMillis()),
                name + " is no member of group '" + group.name() + "' any more"
                        + (others > 0 ? "" : "; nobody follows " + group.primary() + " now"));
    }

    static Outcome fence(View view, Group group, Command.Fence command) {
        String name = command.member();
        Member member = group.members().get(name);
        if (member == null) {
            return PlannedSwitch.noMember(group, name);
        }
        Orders.Fenced before = group.maintenance().orders().fenced().get(name);
        if (before != null) {
            return Outcome.refused(name + " is out of service already, " + before.words());
        }
        if (name.equals(group.primary())) {
            return Outcome.refused(name + " is the primary of group '" + group.name()
                    + "', which would be left without one (first: hactl switchover " + group.name()
                    + " --reason ...)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        if (member.donor() != null) {
            return Outcome.refused(name + " is being rebuilt (hactl why " + group.name() + ")");
        }
        Heard heard = view.heardOf(name);
        Heard primary = view.heardOf(group.primary());
        if (member.standing() == Standing.FOLLOWING
                && heard != null
                && heard.sighting().receiving()
                && primary != null
                && primary.sighting().acknowledgers() - 1 < group.acknowledgers()) {
            return Outcome.refused("without " + name + " writes of " + group.primary() + " would wait: "
                    + group.acknowledgers() + " replica(s) must acknowledge each, and "
                    + (primary.sighting().acknowledgers() - 1)
                    + " would be left (first bring another one up"
                    + (group.policy().onNoAcknowledger() == OnNoAcknowledger.BLOCK
                            ? ", or let writes go on without: hactl group set " + group.name()
                                    + " --on-no-acknowledger degrade --reason ...)"
                            : ")"));
        }
        if (member.standing() == Standing.FOLLOWING
                && heard != null
                && heard.sighting().receiving()
                && group.losslessByAcknowledgements()
                && Goals.closeWithout(view, name)
                        < Math.min(group.acknowledgers(), group.followers().size() - 1)) {
            return Outcome.refused("without " + name + " writes of " + group.primary()
                    + " would wait until another replica has caught up (ask again then)");
        }
        boolean another = view.reachableFollowers().stream()
                .anyMatch(follower -> !follower.name().equals(name) && Suitability.electable(view, follower));
        return Outcome.accepted(
                new MemberEntries.MemberFenced(
                        group.name(), group.epoch(), name, command.by(), command.reason(), view.wallMillis()),
                name + " is taken out of service"
                        + (another ? "" : "; nobody else could take over now if " + group.primary() + " failed"));
    }

    static Outcome unfence(View view, Group group, Command.Unfence command) {
        if (!group.members().containsKey(command.member())) {
            return PlannedSwitch.noMember(group, command.member());
        }
        return group.outOfService(command.member())
                ? Outcome.accepted(
                        new MemberEntries.MemberUnfenced(
                                group.name(), command.member(), command.by(), command.reason(), view.wallMillis()),
                        command.member() + " may serve again, once its history is known to be part of the primary's")
                : Outcome.refused(command.member() + " of group '" + group.name()
                        + "' isn't out of service by anybody's order (hactl why " + group.name()
                        + " says what keeps it away)");
    }

    static Outcome startDowntime(View view, Group group, Command.StartDowntime command) {
        String member = command.member();
        if (!group.members().containsKey(member)) {
            return PlannedSwitch.noMember(group, member);
        }
        if (member.equals(group.primary())) {
            return Outcome.refused(member + " is the primary of group '" + group.name() + "' (first: hactl switchover "
                    + group.name() + " --reason ...)");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        if (command.forMillis() < 1 || command.forMillis() > Pause.LONGEST_MILLIS) {
            return Outcome.refused("for: " + command.forMillis() + " ms (must be 1 to " + Pause.LONGEST_MILLIS + ")");
        }
        boolean another = view.reachableFollowers().stream()
                .anyMatch(follower -> !follower.name().equals(member) && Suitability.electable(view, follower));
        return Outcome.accepted(
                new FleetEntries.DowntimeStarted(
                        group.name(), member, command.by(), command.reason(), view.wallMillis(), command.forMillis()),
                member + " is under maintenance for " + command.forMillis() / 1_000 + " s"
                        + (another ? "" : "; meanwhile nobody could take over from " + group.primary()));
    }

    static Outcome endDowntime(View view, Group group, Command.EndDowntime command) {
        return group.maintenance().downtimes().containsKey(command.member())
                ? Outcome.accepted(
                        new FleetEntries.DowntimeEnded(
                                group.name(), command.member(), command.by(), command.reason(), view.wallMillis()),
                        command.member() + " is under maintenance no more")
                : Outcome.refused(command.member() + " of group '" + group.name() + "' isn't under maintenance"
                        + (group.maintenance().downtimes().isEmpty()
                                ? ""
                                : " ("
                                        + String.join(
                                                ", ",
                                                group.maintenance().downtimes().keySet()) + " is)"));
    }

    static Outcome rebuild(View view, Group group, Command.Rebuild command) {
        Heard heard = view.heardOf(command.member());
        Member stranger = group.members().containsKey(command.member()) ? null : stranger(view, heard);
        Member member = group.members().getOrDefault(command.member(), stranger);
        if (member == null) {
            return PlannedSwitch.noMember(group, command.member());
        }
        Problem unsupported = heard == null ? null : heard.sighting().fitness().unsupportedMode();
        if (unsupported != null) {
            return Outcome.refused(command.member() + " cannot be managed: " + unsupported.text());
        }
        if (stranger != null && heard != null && heard.sighting().writable()) {
            return Outcome.refused(command.member() + " isn't a member of group '" + group.name()
                    + "', and takes writes: make it read-only first, if its data may be replaced");
        }
        if (command.member().equals(group.primary())) {
            return Outcome.refused(command.member() + " is the primary of group '" + group.name()
                    + "' (first: hactl switchover " + group.name() + " --reason ...)");
        }
        if (member.standing() == Standing.FOLLOWING) {
            return Outcome.refused(command.member()
                    + (group.outOfService(command.member())
                            ? " still counts as one that acknowledges: ask again once the others are known to hold what it has"
                                    + " (hactl why " + group.name() + ", rule MEMBER_AWAY)"
                            : " counts as one that acknowledges, and its copy is lost while it is rebuilt: hactl fence "
                                    + group.name() + " " + command.member()
                                    + " first, then rebuild it with --no-wait, and unfence it"));
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return PlannedSwitch.underWay(group);
        }
        if (heard == null || !view.in(ServerState.RUNNING, command.member())) {
            return Outcome.refused(command.member() + " can't be rebuilt: "
                    + (heard == null ? "nothing is heard of it" : "it is " + view.describe(command.member(), heard))
                    + " (its agent and its server must run)");
        }
        List<String> donors =
                Goals.donors(group, view.heard()).stream().map(Member::name).toList();
        String donor = command.from() != null ? command.from() : donors.isEmpty() ? null : donors.get(0);
        if (donor == null || !donors.contains(donor)) {
            return Outcome.refused((donor == null ? "nobody" : donor) + " can't hand out a copy (who can now: "
                    + (donors.isEmpty() ? "nobody" : String.join(", ", donors)) + ")");
        }
        Heard giving = view.heardOf(donor);
        String uncopied = giving == null
                ? null
                : giving.sighting().fitness().setup().settings().get(Setup.UNCOPIED);
        if (uncopied != null) {
            return Outcome.refused("a copy of " + donor + " would lack the rows of tables of MyISAM: " + uncopied
                    + " (first, on " + group.primary() + ": ALTER TABLE ... ENGINE=InnoDB)");
        }
        return Outcome.accepted(
                new MemberEntries.RebuildStarted(
                        group.name(),
                        group.epoch(),
                        command.member(),
                        stranger,
                        donor,
                        command.by(),
                        command.reason(),
                        surplus(view, group, heard),
                        view.wallMillis()),
                command.member() + " is rebuilt from " + donor);
    }

    /**
     * The member for a server of this engine that is heard but isn't in the group. The server was away when the group was adopted, or
     * was removed, and has other data.
     */
    private static @Nullable Member stranger(View view, @Nullable Heard heard) {
        Group group = view.adopted();
        return heard == null || heard.sighting().positionKind() != group.positionKind()
                ? null
                : Member.of(heard.sighting(), Standing.AWAY);
    }

    /** Describes the transactions that only this member holds, and whether a client may have seen them acknowledged. */
    private static SortedMap<String, String> surplus(View view, Group group, Heard heard) {
        TreeMap<String, String> evidence = new TreeMap<>();
        Heard primary = view.heardOf(group.primary());
        var beyond = primary == null ? heard.received() : heard.received().minus(primary.received());
        if (heard.sighting().rebuilding()) {
            evidence.put(
                    "surplus_acknowledged",
                    "unknown: its position does not identify its data after a log reset or an interrupted rebuild");
        } else if (!beyond.isEmpty()) {
            evidence.put("surplus", beyond.words());
            evidence.put("surplus_transactions", Long.toString(beyond.transactions()));
            evidence.put(
                    "surplus_acknowledged",
                    group.durability() == Durability.LOSSLESS
                            ? "no, unless a person accepted a loss: every switch of a lossless group keeps what was acknowledged"
                            : "some may have been: the group isn't lossless");
        }
        return evidence;
    }
}
