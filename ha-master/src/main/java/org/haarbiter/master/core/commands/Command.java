package org.haarbiter.master.core.commands;

import java.util.Collections;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.rules.LogRecovery;
import org.haarbiter.master.core.rules.SwitchoverInitiator;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.DrillPolicy;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.EndpointGroup;
import org.haarbiter.master.core.state.Evacuation;
import org.haarbiter.master.core.state.FleetEntries;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.StaticRecords;
import org.haarbiter.master.core.state.TrafficClass;
import org.jspecify.annotations.Nullable;

/** A command that an operator may give. */
public sealed interface Command {

    /** The group; empty for the whole fleet. */
    String group();

    /** The operator who gives the command. */
    String actor();

    /** The reason, in the operator's words. */
    String reason();

    /** A command that is judged by the view of its group, or by the view of no group if it is about the fleet. */
    sealed interface SnapshotCommand extends Command {
        /** Judges the command; a refusal says what is wrong and changes nothing. */
        CommandOutcome validate(GroupSnapshot snapshot);
    }

    /** A command that is judged by the view of an adopted group. */
    sealed interface GroupCommand extends SnapshotCommand {
        /** Judges the command. */
        CommandOutcome validate(GroupSnapshot snapshot, Group group);

        @Override
        default CommandOutcome validate(GroupSnapshot snapshot) {
            Group group = snapshot.group();
            if (group == null) {
                return CommandOutcome.rejected("group '" + group() + "' isn't adopted");
            }
            // The command inside IfEpoch is checked in its turn.
            return LogRecovery.isOutdated(snapshot) && !(this instanceof IfEpoch)
                    ? CommandOutcome.rejected("the agents of group '" + group()
                            + "' know decisions that the masters' log lacks (hactl why " + group() + ")")
                    : validate(snapshot, group);
        }
    }

    /** A command that is judged by the log's state alone. */
    sealed interface StateCommand extends Command {
        /** Judges the command; a refusal says what is wrong and changes nothing. */
        CommandOutcome validate(ClusterState state, long timestampMillis);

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
    record Promote(String group, String member, boolean acceptDataLoss, String actor, String reason)
            implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return SwitchCommands.promote(snapshot, this);
        }
    }

    /**
     * Move the primary role to another member without loss, while the primary is well.
     *
     * @param target the member that takes over; null for the best
     */
    record Switchover(String group, @Nullable String target, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchoverInitiator.validate(snapshot, target, actor, reason);
        }
    }

    /**
     * Replace the primary now, as if it were lost. The primary is fenced at once, whatever it is doing. A replica takes over by the
     * proofs of an automatic failover.
     *
     * @param target the member that takes over; null for the best
     * @param acceptDataLoss go on even if it can't be proved that no acknowledged write is lost
     */
    record Failover(String group, @Nullable String target, boolean acceptDataLoss, String actor, String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchCommands.failover(snapshot, group, this);
        }
    }

    /**
     * Run a command only while the group is as the operator saw it when planning the command.
     *
     * @param expectedEpoch the group's expected epoch; at any other epoch the command is refused
     */
    record IfEpoch(SnapshotCommand command, long expectedEpoch) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return group.epoch() == expectedEpoch
                    ? command.validate(snapshot)
                    : CommandOutcome.rejected("it was planned at epoch " + expectedEpoch + ", and group '"
                            + group.name()
                            + "' is at epoch " + group.epoch() + " with primary " + group.primary() + " (hactl plan "
                            + group.name() + " makes a new plan)");
        }

        @Override
        public String group() {
            return command.group();
        }

        @Override
        public String actor() {
            return command.actor();
        }

        @Override
        public String reason() {
            return command.reason();
        }
    }

    /**
     * Replace all data of a member that is away by a copy.
     *
     * @param donor the member whose data is copied; null for the best
     */
    record Rebuild(String group, String member, @Nullable String donor, String actor, String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.rebuild(snapshot, group, this);
        }
    }

    /**
     * Change the group's policy. Settings that aren't given stay as they are.
     *
     * @param durability null to leave it
     * @param maxLagMillis null to leave it
     * @param maxLagTransactions null to leave it
     * @param onNoSyncReplica null to leave it
     * @param priority null to leave it
     * @param drills null to leave it
     */
    record ChangePolicy(
            String group,
            @Nullable Durability durability,
            @Nullable Long maxLagMillis,
            @Nullable Long maxLagTransactions,
            @Nullable NoSyncReplicaPolicy onNoSyncReplica,
            @Nullable Long priority,
            @Nullable DrillPolicy drills,
            String actor,
            String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return CommandValidator.changePolicy(snapshot, group, this);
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
    record RegisterGroup(String engine, PositionKind positionKind, SortedSet<HostPort> members, ChangePolicy policy)
            implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return CommandValidator.register(snapshot, this);
        }

        /** Copies the members. */
        public RegisterGroup {
            members = Collections.unmodifiableSortedSet(new TreeSet<>(members));
        }

        @Override
        public String group() {
            return policy.group();
        }

        @Override
        public String actor() {
            return policy.actor();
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
    record SetTrafficClass(String group, String name, TrafficClass trafficClass, String actor, String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return CommandValidator.setTrafficClass(snapshot, group, this);
        }
    }

    /**
     * Put records into the zone, or take them out where they have no values.
     *
     * @param records what the zone shall hold of this name and type
     */
    record SetRecords(StaticRecords records, String actor, String reason) implements StateCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return CommandValidator.setRecords(state, this, timestampMillis);
        }
    }

    /**
     * Continue with the same primary above the epoch of the group's DNS records, so that the zone accepts updates again.
     *
     * @param dnsEpoch the epoch that the zone holds
     */
    record RaiseEpoch(String group, long dnsEpoch, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return CommandValidator.raiseEpoch(snapshot, group, this);
        }
    }

    /**
     * Raise the zone's serial number and the epochs of groups of endpoints to the wall clock's seconds. That exceeds any log index, and
     * what an earlier such command set.
     *
     * @param dnsEpoch the highest epoch that the zone holds for a group of endpoints; 0 if none is known
     */
    record RaiseSerial(long dnsEpoch, String actor, String reason) implements StateCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            long minimum = Math.max(dnsEpoch + 1, timestampMillis / 1_000);
            return CommandOutcome.accepted(
                    new DnsEntries.SerialRaised(minimum, actor, reason, timestampMillis),
                    "the serial number is raised to at least " + minimum);
        }
    }

    /** A command about a group of endpoints. */
    sealed interface EndpointGroupCommand extends StateCommand {
        /** The group of endpoints. */
        String name();
    }

    /**
     * Set the endpoints that a name leads to.
     *
     * @param desired the group of endpoints; only the fields that an operator can set are read
     */
    record SetEndpoints(EndpointGroup desired, String actor, String reason) implements EndpointGroupCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return EndpointCommands.set(state, this, timestampMillis);
        }

        @Override
        public String name() {
            return desired.name();
        }
    }

    /** Forget a group of endpoints, and its name. */
    record RemoveEndpoints(String name, String actor, String reason) implements EndpointGroupCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return EndpointCommands.remove(state, this, timestampMillis);
        }
    }

    /** Order where clients are sent, whatever the checks find, or end such an order. */
    record OverrideEndpoint(String name, String endpoint, EndpointAction action, String actor, String reason)
            implements EndpointGroupCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return EndpointCommands.override(state, this, timestampMillis);
        }
    }

    /** The orders that can be given for an endpoint. */
    enum EndpointAction {
        /** No clients are sent to the endpoint. */
        DRAIN,
        /** Ends the drain. */
        UNDRAIN,
        /** The endpoint stays in or out, as it is now. */
        FREEZE,
        /** The endpoint is in, and stays in. */
        FORCE_UP,
        /** The endpoint is out, and stays out. */
        FORCE_DOWN,
        /** Ends any of the three holds. */
        CLEAR
    }

    /** Expect a group no more, or forget an adopted one that is gone for good. */
    record DeleteGroup(String group, String actor, String reason) implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return CommandValidator.delete(snapshot, this);
        }
    }

    /** Leave a group to the cluster that has it at this epoch, until it is taken over. */
    record ReserveGroup(String group, String fromCluster, long epoch, String actor, String reason)
            implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return MoveCommands.reserve(snapshot, this);
        }
    }

    /** Give a group up, for another cluster to take over. */
    record ReleaseGroup(String group, String toCluster, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group adopted) {
            return MoveCommands.release(snapshot, adopted, this);
        }
    }

    /** Let a reserved group be adopted; with {@code force} even if that can't happen at once. */
    record TakeOverGroup(String group, boolean force, String actor, String reason) implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return MoveCommands.takeOver(snapshot, this);
        }
    }

    /** Forget a replica that is gone for good. */
    record RemoveMember(String group, String member, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.removeMember(snapshot, group, this);
        }
    }

    /**
     * Record new addresses of members, all or none.
     *
     * @param moves the addresses that the operator was shown, by member
     */
    record ConfirmAddresses(String group, SortedMap<String, MemberEntries.Move> moves, String actor, String reason)
            implements GroupCommand {
        /** Copies the moves. */
        public ConfirmAddresses {
            moves = Collections.unmodifiableSortedMap(new TreeMap<>(moves));
        }

        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return AddressCommands.confirm(snapshot, group, this);
        }
    }

    /** Take a replica out of service: it is fenced, and neither a candidate nor read from, until somebody ends it. */
    record Fence(String group, String member, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.fence(snapshot, group, this);
        }
    }

    /** Put a replica that is out of service back into service. */
    record Unfence(String group, String member, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.unfence(snapshot, group, this);
        }
    }

    /**
     * Make a planned switch later.
     *
     * @param target the member that takes over; null for the best at that time
     * @param atMillis the time of the switch
     */
    record Schedule(String group, @Nullable String target, long atMillis, String actor, String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchCommands.schedule(snapshot, group, this);
        }
    }

    /** Cancel the scheduled switch. */
    record Unschedule(String group, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchCommands.unschedule(snapshot, group, this);
        }
    }

    /**
     * Prove that the group can switch.
     *
     * @param kill its primary's server is killed, and the rules do the rest; otherwise the switch is a planned one
     */
    record Drill(String group, boolean kill, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchCommands.drill(snapshot, group, this);
        }
    }

    /** Let another member take over from the primary; the best is chosen. */
    record Demote(String group, String member, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return SwitchCommands.demote(snapshot, group, this);
        }
    }

    /** Say that the failovers of a group are known: it needn't wait before the next one. */
    record Acknowledge(String group, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return CommandValidator.acknowledge(snapshot, group, this);
        }
    }

    /**
     * Write the reason into the switch log.
     *
     * @param epoch the switch that the note is about; 0 for the newest
     */
    record Note(String group, long epoch, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            long noteEpoch = epoch == 0 ? group.epoch() : epoch;
            return noteEpoch < 1 || noteEpoch > group.epoch()
                    ? CommandOutcome.rejected("group '" + group.name() + "' has no switch " + noteEpoch
                            + " (must be 1 to " + group.epoch() + ")")
                    : CommandOutcome.accepted(
                            new FleetEntries.NoteAdded(
                                    group.name(), noteEpoch, actor, reason, snapshot.timestampMillis()),
                            "noted at switch " + noteEpoch + " of group '" + group.name() + "'");
        }
    }

    /**
     * Stop everything automatic.
     *
     * @param durationMillis for how long at most; 0 until somebody ends it
     */
    record Pause(String group, String actor, String reason, long durationMillis) implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return CommandValidator.pause(snapshot, this);
        }
    }

    /**
     * Work on a member that isn't the primary.
     *
     * @param durationMillis for how long at most
     */
    record StartDowntime(String group, String member, long durationMillis, String actor, String reason)
            implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.startDowntime(snapshot, group, this);
        }
    }

    /** End the maintenance of a member. */
    record EndDowntime(String group, String member, String actor, String reason) implements GroupCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot, Group group) {
            return MemberCommands.endDowntime(snapshot, group, this);
        }
    }

    /** End a pause. */
    record Resume(String group, String actor, String reason) implements SnapshotCommand {
        @Override
        public CommandOutcome validate(GroupSnapshot snapshot) {
            return CommandValidator.resume(snapshot, this);
        }
    }

    /** A command about a data centre as a whole. */
    sealed interface SiteCommand extends StateCommand {
        /** The data centre. */
        String site();
    }

    /**
     * Stop everything automatic for the groups whose primary is in a site.
     *
     * @param durationMillis for how long at most; 0 until somebody ends it
     */
    record PauseSite(String site, String actor, String reason, long durationMillis) implements SiteCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return SiteCommands.pause(state, this, timestampMillis);
        }
    }

    /** End the pause of a site. */
    record ResumeSite(String site, String actor, String reason) implements SiteCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return SiteCommands.resume(state, this, timestampMillis);
        }
    }

    /**
     * Move the primaries of a site elsewhere, or back.
     *
     * @param parallelism how many groups may be on the move at the same time
     */
    record Evacuate(String site, Evacuation.Action action, int parallelism, String actor, String reason)
            implements SiteCommand {
        @Override
        public CommandOutcome validate(ClusterState state, long timestampMillis) {
            return SiteCommands.evacuate(state, this, timestampMillis);
        }
    }
}
