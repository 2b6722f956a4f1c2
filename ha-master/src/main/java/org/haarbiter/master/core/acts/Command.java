package org.haarbiter.master.core.acts;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.master.core.hearing.View;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.rules.PlannedSwitch;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Drills;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NameEntries;
import org.haarbiter.master.core.state.OnNoAcknowledger;
import org.haarbiter.master.core.state.RecordsByHand;
import org.haarbiter.master.core.state.TrafficClass;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PositionKind;
import org.jspecify.annotations.Nullable;

/** A command that an operator may give. */
public sealed interface Command {

    /** The group; empty for the whole fleet. */
    String group();

    /** The operator who gives the command. */
    String by();

    /** The reason, in the operator's words. */
    String reason();

    /** A command that is judged by the view of its group, or by the view of no group if it is about the fleet. */
    sealed interface OfView extends Command {
        /** Judges the command; a refusal says what is wrong and changes nothing. */
        Outcome judge(View view);
    }

    /** A command that is judged by the view of an adopted group. */
    sealed interface OfGroup extends OfView {
        /** Judges the command. */
        Outcome judge(View view, Group group);

        @Override
        default Outcome judge(View view) {
            Group group = view.group();
            if (group == null) {
                return Outcome.refused("group '" + group() + "' isn't adopted");
            }
            // The command inside OnEpoch is checked in its turn.
            return LogRecovery.outdated(view) && !(this instanceof OnEpoch)
                    ? Outcome.refused("the agents of group '" + group()
                            + "' know decisions that the masters' log lacks (hactl why " + group() + ")")
                    : judge(view, group);
        }
    }

    /** A command that is judged by the log's state alone. */
    sealed interface OfState extends Command {
        /** Judges the command; a refusal says what is wrong and changes nothing. */
        Outcome judge(ClusterState state, long wallMillis);

        /** The empty name: the command is about no group of databases, and waits for no decision on such a group. */
        @Override
        default String group() {
            return "";
        }
    }

    /**
     * Make a member the primary: planned where the present primary is well, otherwise by a failover to it. On a group that
     * isn't adopted it says which member is the primary.
     *
     * @param acceptDataLoss go on where it can't be proved that no acknowledged write is lost
     */
    record Promote(String group, String member, boolean acceptDataLoss, String by, String reason) implements OfView {
        @Override
        public Outcome judge(View view) {
            return SwitchCommands.promote(view, this);
        }
    }

    /**
     * Move the primary role to another member without loss, while the primary is well.
     *
     * @param to the member that takes over; null for the best
     */
    record Switchover(String group, @Nullable String to, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return PlannedSwitch.check(view, to, by, reason);
        }
    }

    /**
     * Replace the primary now, as if it were lost. The primary is fenced at once, whatever it is doing. A replica takes over by the
     * proofs of an automatic failover.
     *
     * @param to the member that takes over; null for the best
     * @param acceptDataLoss go on even if it can't be proved that no acknowledged write is lost
     */
    record Failover(String group, @Nullable String to, boolean acceptDataLoss, String by, String reason)
            implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return SwitchCommands.failover(view, group, this);
        }
    }

    /**
     * Run a command only while the group is as the operator saw it when planning the command.
     *
     * @param epoch the group's expected epoch; at any other epoch the command is refused
     */
    record OnEpoch(OfView command, long epoch) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return group.epoch() == epoch
                    ? command.judge(view)
                    : Outcome.refused("it was planned at epoch " + epoch + ", and group '" + group.name()
                            + "' is at epoch " + group.epoch() + " with primary " + group.primary() + " (hactl plan "
                            + group.name() + " makes a new plan)");
        }

        @Override
        public String group() {
            return command.group();
        }

        @Override
        public String by() {
            return command.by();
        }

        @Override
        public String reason() {
            return command.reason();
        }
    }

    /**
     * Replace all data of a member that is away by a copy.
     *
     * @param from the member whose data is copied; null for the best
     */
    record Rebuild(String group, String member, @Nullable String from, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.rebuild(view, group, this);
        }
    }

    /**
     * Change the group's policy. Settings that aren't given stay as they are.
     *
     * @param durability null to leave it
     * @param maxLagMillis null to leave it
     * @param maxLagTransactions null to leave it
     * @param onNoAcknowledger null to leave it
     * @param priority null to leave it
     * @param drills null to leave it
     */
    record ChangePolicy(
            String group,
            @Nullable Durability durability,
            @Nullable Long maxLagMillis,
            @Nullable Long maxLagTransactions,
            @Nullable OnNoAcknowledger onNoAcknowledger,
            @Nullable Long priority,
            @Nullable Drills drills,
            String by,
            String reason)
            implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return Commands.changePolicy(view, group, this);
        }
    }

    /**
     * Announce a group whose agents are still to report.
     *
     * @param engine the engine that its agents will report
     * @param positionKind how its positions compare
     * @param members the addresses of all its servers, never empty
     * @param policy the group's name, its differences from the usual policy of its kind, the operator, and the reason
     */
    record ExpectGroup(String engine, PositionKind positionKind, SortedSet<Endpoint> members, ChangePolicy policy)
            implements OfView {
        @Override
        public Outcome judge(View view) {
            return Commands.expect(view, this);
        }

        /** Copies the members. */
        public ExpectGroup {
            members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
        }

        @Override
        public String group() {
            return policy.group();
        }

        @Override
        public String by() {
            return policy.by();
        }

        @Override
        public String reason() {
            return policy.reason();
        }
    }

    /**
     * Say where a class of the group's clients is to be sent; {@link TrafficClass#REMOVED} removes the class.
     *
     * @param name the class, and its name in the DNS
     */
    record SetClass(String group, String name, TrafficClass trafficClass, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return Commands.setClass(view, group, this);
        }
    }

    /**
     * Put records into the zone, or take them out where they have no values.
     *
     * @param records what the zone shall hold of this name and type
     */
    record SetRecords(RecordsByHand records, String by, String reason) implements OfState {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return Commands.setRecords(state, this, wallMillis);
        }
    }

    /**
     * Continue with the same primary above the epoch of the group's DNS records, so that the zone accepts updates again.
     *
     * @param dnsEpoch the epoch that the zone holds
     */
    record RaiseEpoch(String group, long dnsEpoch, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return Commands.raiseEpoch(view, group, this);
        }
    }

    /**
     * Raise the zone's serial number and the epochs of groups of endpoints to the wall clock's seconds. That exceeds any log index, and
     * what an earlier such command set.
     *
     * @param dnsEpoch the highest epoch that the zone holds for a group of endpoints; 0 if none is known
     */
    record RaiseSerial(long dnsEpoch, String by, String reason) implements OfState {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            long minimum = Math.max(dnsEpoch + 1, wallMillis / 1_000);
            return Outcome.accepted(
                    new NameEntries.SerialRaised(minimum, by, reason, wallMillis),
                    "the serial number is raised to at least " + minimum);
        }
    }

    /** A command about a group of endpoints. */
    sealed interface OfEndpoints extends OfState {
        /** The group of endpoints. */
        String name();
    }

    /**
     * Set the endpoints that a name leads to.
     *
     * @param wanted the group of endpoints; only the fields that an operator can set are read
     */
    record SetEndpoints(EndpointGroup wanted, String by, String reason) implements OfEndpoints {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return EndpointCommands.set(state, this, wallMillis);
        }

        @Override
        public String name() {
            return wanted.name();
        }
    }

    /** Forget a group of endpoints, and its name. */
    record RemoveEndpoints(String name, String by, String reason) implements OfEndpoints {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return EndpointCommands.remove(state, this, wallMillis);
        }
    }

    /** Order where clients are sent, whatever the checks find, or end such an order. */
    record OrderEndpoint(String name, String endpoint, EndpointAct act, String by, String reason)
            implements OfEndpoints {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return EndpointCommands.order(state, this, wallMillis);
        }
    }

    /** The orders that can be given for an endpoint. */
    enum EndpointAct {
        /** No clients are sent to the endpoint. */
        DRAIN,
        /** Ends the drain. */
        UNDRAIN,
        /** The endpoint stays in or out, as it is now. */
        HOLD,
        /** The endpoint is in, and stays in. */
        HOLD_IN,
        /** The endpoint is out, and stays out. */
        HOLD_OUT,
        /** Ends any of the three holds. */
        RELEASE
    }

    /** Expect a group no more, or forget an adopted one that is gone for good. */
    record ForgetGroup(String group, String by, String reason) implements OfView {
        @Override
        public Outcome judge(View view) {
            return Commands.forget(view, this);
        }
    }

    /** Leave a group to the cluster that has it at this epoch, until it is taken over. */
    record ReserveGroup(String group, String from, long epoch, String by, String reason) implements OfView {
        @Override
        public Outcome judge(View view) {
            return MoveCommands.reserve(view, this);
        }
    }

    /** Give a group up, for another cluster to take over. */
    record ReleaseGroup(String group, String to, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group adopted) {
            return MoveCommands.release(view, adopted, this);
        }
    }

    /** Let a reserved group be adopted; with {@code anyway} even if that can't happen at once. */
    record TakeOverGroup(String group, boolean anyway, String by, String reason) implements OfView {
        @Override
        public Outcome judge(View view) {
            return MoveCommands.takeOver(view, this);
        }
    }

    /** Forget a replica that is gone for good. */
    record RemoveMember(String group, String member, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.removeMember(view, group, this);
        }
    }

    /**
     * Record new addresses of members, all or none.
     *
     * @param moves the addresses that the operator was shown, by member
     */
    record ConfirmAddresses(String group, SortedMap<String, MemberEntries.Move> moves, String by, String reason)
            implements OfGroup {
        /** Copies the moves. */
        public ConfirmAddresses {
            moves = Collections.unmodifiableSortedMap(new TreeMap<>(moves));
        }

        @Override
        public Outcome judge(View view, Group group) {
            return AddressCommands.confirm(view, group, this);
        }
    }

    /** Take a replica out of service: it is fenced, and neither a candidate nor read from, until somebody ends it. */
    record Fence(String group, String member, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.fence(view, group, this);
        }
    }

    /** Put a replica that is out of service back into service. */
    record Unfence(String group, String member, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.unfence(view, group, this);
        }
    }

    /**
     * Make a planned switch later.
     *
     * @param to the member that takes over; null for the best at that time
     * @param atWallMillis the time of the switch
     */
    record Schedule(String group, @Nullable String to, long atWallMillis, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return SwitchCommands.schedule(view, group, this);
        }
    }

    /** Cancel the scheduled switch. */
    record Unschedule(String group, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return SwitchCommands.unschedule(view, group, this);
        }
    }

    /**
     * Prove that the group can switch.
     *
     * @param kill its primary's server is killed, and the rules do the rest; otherwise the switch is a planned one
     */
    record Drill(String group, boolean kill, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return SwitchCommands.drill(view, group, this);
        }
    }

    /** Let another member take over from the primary; the best is chosen. */
    record Demote(String group, String member, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return SwitchCommands.demote(view, group, this);
        }
    }

    /** Say that the failovers of a group are known: it needn't wait before the next one. */
    record Acknowledge(String group, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return Commands.acknowledge(view, group, this);
        }
    }

    /**
     * Write the reason into the switch log.
     *
     * @param epoch the switch that the note is about; 0 for the newest
     */
    record Note(String group, long epoch, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            long about = epoch == 0 ? group.epoch() : epoch;
            return about < 1 || about > group.epoch()
                    ? Outcome.refused("group '" + group.name() + "' has no switch " + about + " (must be 1 to "
                            + group.epoch() + ")")
                    : Outcome.accepted(
                            new FleetEntries.Noted(group.name(), about, by, reason, view.wallMillis()),
                            "noted at switch " + about + " of group '" + group.name() + "'");
        }
    }

    /**
     * Stop everything automatic.
     *
     * @param forMillis for how long at most; 0 until somebody ends it
     */
    record Pause(String group, String by, String reason, long forMillis) implements OfView {
        @Override
        public Outcome judge(View view) {
            return Commands.pause(view, this);
        }
    }

    /**
     * Work on a member that isn't the primary.
     *
     * @param forMillis for how long at most
     */
    record StartDowntime(String group, String member, long forMillis, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.startDowntime(view, group, this);
        }
    }

    /** End the maintenance of a member. */
    record EndDowntime(String group, String member, String by, String reason) implements OfGroup {
        @Override
        public Outcome judge(View view, Group group) {
            return MemberCommands.endDowntime(view, group, this);
        }
    }

    /** End a pause. */
    record Resume(String group, String by, String reason) implements OfView {
        @Override
        public Outcome judge(View view) {
            return Commands.resume(view, this);
        }
    }

    /** A command about a data centre as a whole. */
    sealed interface OfSite extends OfState {
        /** The data centre. */
        String site();
    }

    /**
     * Stop everything automatic for the groups whose primary is in a site.
     *
     * @param forMillis for how long at most; 0 until somebody ends it
     */
    record PauseSite(String site, String by, String reason, long forMillis) implements OfSite {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return SiteCommands.pause(state, this, wallMillis);
        }
    }

    /** End the pause of a site. */
    record ResumeSite(String site, String by, String reason) implements OfSite {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return SiteCommands.resume(state, this, wallMillis);
        }
    }

    /**
     * Move the primaries of a site elsewhere, or back.
     *
     * @param parallel how many groups may be on the move at the same time
     */
    record Evacuate(String site, Evacuation.Act act, int parallel, String by, String reason) implements OfSite {
        @Override
        public Outcome judge(ClusterState state, long wallMillis) {
            return SiteCommands.evacuate(state, this, wallMillis);
        }
    }
}
