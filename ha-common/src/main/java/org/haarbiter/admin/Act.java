package org.haarbiter.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A manual act, as {@code POST /v1/commands} takes it; {@link Acts} reads and writes its JSON. Unless stated otherwise, an
 * operator may ask for it, a group is a database group, and a member is one of its servers.
 */
public sealed interface Act {
    /** The requester, {@code user@host}. */
    String by();

    /** The reason for the act; never blank. */
    String reason();

    /** The acts that only an admin may ask for. */
    sealed interface OfAdmin extends Act {}

    /**
     * Make a member the primary.
     *
     * @param acceptDataLoss go on where it can't be proved that no acknowledged write is lost
     * @param onEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Promote(String group, String member, boolean acceptDataLoss, long onEpoch, String by, String reason)
            implements Act {}

    /**
     * Move the primary of a healthy group.
     *
     * @param member the member that takes over; null for the best candidate
     * @param onEpoch refuse the switch unless the group is at this epoch; 0 for any
     * @param atWallMillis the time of the switch; 0 for now
     */
    record Switchover(String group, @Nullable String member, long onEpoch, long atWallMillis, String by, String reason)
            implements Act {}

    /** Cancel the scheduled switch. */
    record CancelSwitchover(String group, String by, String reason) implements Act {}

    /**
     * Replace the primary now, as if it were lost.
     *
     * @param member the member that takes over; null for the best candidate
     * @param acceptDataLoss go on where it can't be proved that no acknowledged write is lost
     * @param onEpoch refuse the failover unless the group is at this epoch; 0 for any
     */
    record Failover(
            String group, @Nullable String member, boolean acceptDataLoss, long onEpoch, String by, String reason)
            implements Act {}

    /** Let another member take over from this member. */
    record Demote(String group, String member, String by, String reason) implements Act {}

    /** Prove that the group can switch, by a planned switch. */
    record Drill(String group, String by, String reason) implements Act {}

    /**
     * Prove that the group can switch, by killing the primary's server.
     *
     * @param onEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record DrillKill(String group, long onEpoch, String by, String reason) implements Act {}

    /**
     * Take a replica out of service.
     *
     * @param onEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Fence(String group, String member, long onEpoch, String by, String reason) implements Act {}

    /** Put a fenced replica back into service. */
    record Unfence(String group, String member, String by, String reason) implements Act {}

    /**
     * Replace a member's data by a copy.
     *
     * @param donor the member to copy from; null for the best
     * @param onEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Rebuild(String group, String member, @Nullable String donor, long onEpoch, String by, String reason)
            implements Act {}

    /** Acknowledge the failovers of a group. */
    record Ack(String group, String by, String reason) implements Act {}

    /**
     * Write the reason into the switch log, and change nothing.
     *
     * @param epoch the switch that the note is about; 0 for the newest
     */
    record Note(String group, long epoch, String by, String reason) implements Act {}

    /**
     * Stop everything automatic: for a group, a data centre, or the whole fleet where neither is given.
     *
     * @param forMillis the longest duration of the pause; 0 until somebody ends it
     */
    record Pause(@Nullable String group, @Nullable SiteChange site, long forMillis, String by, String reason)
            implements Act {}

    /** End the pause of a group, a data centre, or the whole fleet. */
    record Resume(@Nullable String group, @Nullable SiteChange site, String by, String reason) implements Act {}

    /**
     * Begin a downtime, to work on a replica.
     *
     * @param forMillis the longest duration of the downtime
     */
    record StartDowntime(String group, String member, long forMillis, String by, String reason) implements Act {}

    /** End a replica's downtime. */
    record EndDowntime(String group, String member, String by, String reason) implements Act {}

    /** Move the primaries of a data centre elsewhere. */
    record Evacuate(SiteChange site, String by, String reason) implements Act {}

    /** Stop an evacuation or a return: move no further group. */
    record StopEvacuation(SiteChange site, String by, String reason) implements Act {}

    /** Move the primaries back to an evacuated data centre. */
    record Return(SiteChange site, String by, String reason) implements Act {}

    /** End an evacuation, and leave the primaries where they are. */
    record EndEvacuation(SiteChange site, String by, String reason) implements Act {}

    /**
     * Read all DNS records back and write what differs.
     *
     * @param group null for all groups
     */
    record RepairDns(@Nullable String group, String by, String reason) implements Act {}

    /** An act on one endpoint, which is the {@code member} of a group of endpoints. */
    sealed interface OfEndpoint extends Act {
        /** The group of endpoints. */
        String group();

        /** The endpoint. */
        String member();
    }

    /** Send no clients to an endpoint. */
    record DrainEndpoint(String group, String member, String by, String reason) implements OfEndpoint {}

    /** End the draining of an endpoint. */
    record UndrainEndpoint(String group, String member, String by, String reason) implements OfEndpoint {}

    /** Leave an endpoint in or out, as it is now, whatever the checks find. */
    record HoldEndpoint(String group, String member, String by, String reason) implements OfEndpoint {}

    /** Take an endpoint in, and leave it in. */
    record HoldEndpointIn(String group, String member, String by, String reason) implements OfEndpoint {}

    /** Take an endpoint out, and leave it out. */
    record HoldEndpointOut(String group, String member, String by, String reason) implements OfEndpoint {}

    /** End any of the three kinds of hold on an endpoint. */
    record ReleaseEndpoint(String group, String member, String by, String reason) implements OfEndpoint {}

    /** Change a group's policy. */
    record SetPolicy(String group, PolicyChange policy, String by, String reason) implements OfAdmin {}

    /**
     * Announce a group whose agents are still to report.
     *
     * @param policy the differences from the default policy of such groups; null for none
     */
    record ExpectGroup(
            String group, ExpectedGroup expected, @Nullable PolicyChange policy, String by, String reason)
            implements OfAdmin {}

    /** Forget a group that is gone for good, or expect it no more. */
    record ForgetGroup(String group, String by, String reason) implements OfAdmin {}

    /**
     * The first step of a group's move to this cluster: neither adopt it nor answer its agents.
     *
     * @param from the cluster that has it
     * @param epoch its epoch there
     */
    record ReserveGroup(String group, String from, long epoch, String by, String reason) implements OfAdmin {}

    /**
     * The second step of a group's move, in the cluster that has it: give it up, and leave its DNS names as they are.
     *
     * @param to the cluster that is to take it over
     * @param onEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record ReleaseGroup(String group, String to, long onEpoch, String by, String reason) implements OfAdmin {}

    /**
     * The last step of a group's move to this cluster. The sender vouches that the other cluster has released it.
     *
     * @param anyway go on even if the group can't be adopted at once
     */
    record TakeOverGroup(String group, boolean anyway, String by, String reason) implements OfAdmin {}

    /** Forget a replica that is gone for good. */
    record RemoveMember(String group, String member, String by, String reason) implements OfAdmin {}

    /**
     * Record new addresses of a group's members, all or none. Rejected unless each old address is in the log and each new one is reported.
     *
     * @param changes at least one, and at most one for each member
     */
    record ConfirmAddresses(String group, List<AddressChange> changes, String by, String reason) implements OfAdmin {
        /** Copies the list. */
        public ConfirmAddresses {
            changes = List.copyOf(changes);
        }
    }

    /** Set a traffic class. */
    record SetClass(String group, ClassChange trafficClass, String by, String reason) implements OfAdmin {}

    /** Remove the traffic class of this name. */
    record RemoveClass(String group, ClassChange trafficClass, String by, String reason) implements OfAdmin {}

    /** Set the DNS records of a name and type. */
    record SetRecords(RecordsChange records, String by, String reason) implements OfAdmin {}

    /** Remove the DNS records of a name and type. */
    record RemoveRecords(RecordsChange records, String by, String reason) implements OfAdmin {}

    /** Set a group of endpoints. */
    record SetEndpoints(String group, EndpointsChange endpoints, String by, String reason) implements OfAdmin {}

    /** Remove a group of endpoints. */
    record RemoveEndpoints(String group, String by, String reason) implements OfAdmin {}

    /** An act on one master, whose Raft address is the {@code member}. */
    sealed interface OfMaster extends OfAdmin {
        /** The master's Raft address, {@code HOST:PORT}. */
        String member();
    }

    /** Let a master join the quorum. */
    record AddMaster(String member, String by, String reason) implements OfMaster {}

    /** Let a master leave the quorum. */
    record RemoveMaster(String member, String by, String reason) implements OfMaster {}

    /** Let this master lead. */
    record TransferLeader(String member, String by, String reason) implements OfMaster {}
}
