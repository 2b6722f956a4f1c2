package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A manual act, as {@code POST /v1/commands} takes it; {@link AdminCommandBinder} reads and writes its JSON. Unless stated otherwise, an
 * operator may ask for it, a group is a database group, and a member is one of its servers.
 */
public sealed interface AdminCommand {
    /** The requester, {@code user@host}. */
    String actor();

    /** The reason for the act; never blank. */
    String reason();

    /** The database group or endpoint group that the command names; null if it names none. */
    default @Nullable String group() {
        return null;
    }

    /** The epoch at which the group must be, or the command is rejected; 0 for any. */
    default long expectedEpoch() {
        return 0;
    }

    /** The acts that only an admin may ask for. */
    sealed interface AdminOnly extends AdminCommand {}

    /**
     * Make a member the primary: by a switchover if the current primary is healthy, otherwise by a failover. In a group that is not
     * adopted, it designates the primary.
     *
     * @param acceptDataLoss go on where it can't be proved that no acknowledged write is lost
     * @param expectedEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Promote(String group, String member, boolean acceptDataLoss, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /**
     * Move the primary of a healthy group.
     *
     * @param member the member that takes over; null for the best candidate
     * @param expectedEpoch refuse the switch unless the group is at this epoch; 0 for any. A scheduled switchover ignores it
     * @param scheduledAtMillis the time of the switch; 0 for now
     */
    record Switchover(
            String group,
            @Nullable String member,
            long expectedEpoch,
            long scheduledAtMillis,
            String actor,
            String reason)
            implements AdminCommand {}

    /** Cancel the scheduled switch. */
    record CancelSwitchover(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Replace the primary now, as if it were lost.
     *
     * @param member the member that takes over; null for the best candidate
     * @param acceptDataLoss go on where it can't be proved that no acknowledged write is lost
     * @param expectedEpoch refuse the failover unless the group is at this epoch; 0 for any
     */
    record Failover(
            String group,
            @Nullable String member,
            boolean acceptDataLoss,
            long expectedEpoch,
            String actor,
            String reason)
            implements AdminCommand {}

    /** Let another member take over from this member. */
    record Demote(String group, String member, String actor, String reason) implements AdminCommand {}

    /** Prove that the group can switch, by a planned switch. */
    record Drill(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Prove that the group can switch, by killing the primary's server.
     *
     * @param expectedEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record DrillKill(String group, long expectedEpoch, String actor, String reason) implements AdminCommand {}

    /**
     * Take a replica out of service.
     *
     * @param expectedEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Fence(String group, String member, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /** Put a fenced replica back into service. */
    record Unfence(String group, String member, String actor, String reason) implements AdminCommand {}

    /**
     * Replace a member's data by a copy.
     *
     * @param donor the member to copy from; null for the best
     * @param expectedEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record Rebuild(String group, String member, @Nullable String donor, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /** Acknowledge the failovers of a group. */
    record Ack(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Write the reason into the switch log, and change nothing.
     *
     * @param epoch the switch that the note is about; 0 for the newest
     */
    record Note(String group, long epoch, String actor, String reason) implements AdminCommand {}

    /**
     * Stop everything automatic: for a group, a data centre, or the whole fleet where neither is given.
     *
     * @param durationMillis the longest duration of the pause; 0 until somebody ends it
     */
    record Pause(@Nullable String group, @Nullable SiteSpec site, long durationMillis, String actor, String reason)
            implements AdminCommand {}

    /** End the pause of a group, a data centre, or the whole fleet. */
    record Resume(@Nullable String group, @Nullable SiteSpec site, String actor, String reason)
            implements AdminCommand {}

    /**
     * Begin a downtime, to work on a replica.
     *
     * @param durationMillis the longest duration of the downtime
     */
    record StartDowntime(String group, String member, long durationMillis, String actor, String reason)
            implements AdminCommand {}

    /** End a replica's downtime. */
    record EndDowntime(String group, String member, String actor, String reason) implements AdminCommand {}

    /** A step of the evacuation of a site, or of its failback. */
    sealed interface SiteScoped extends AdminCommand {
        /** The site. */
        SiteSpec site();
    }

    /** Move the primaries of a data centre elsewhere. */
    record Evacuate(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** Stop an evacuation or a return: move no further group. */
    record StopEvacuation(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** Move the primaries back to an evacuated data centre. */
    record Failback(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** End an evacuation, and leave the primaries where they are. */
    record EndEvacuation(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /**
     * Read all DNS records back and write what differs.
     *
     * @param group null for all groups
     */
    record RepairDns(@Nullable String group, String actor, String reason) implements AdminCommand {}

    /** An act on one endpoint, which is the {@code member} of a group of endpoints. */
    sealed interface EndpointScoped extends AdminCommand {
        /** The group of endpoints. */
        @Override
        String group();

        /** The endpoint. */
        String member();
    }

    /** Send no clients to an endpoint. */
    record DrainEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** End the draining of an endpoint. */
    record UndrainEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Leave an endpoint in or out, as it is now, whatever the checks find. */
    record OverrideEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Take an endpoint in, and leave it in. */
    record OverrideEndpointUp(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Take an endpoint out, and leave it out. */
    record OverrideEndpointDown(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** End any of the three kinds of hold on an endpoint. */
    record ClearEndpointOverride(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Change a group's policy. */
    record SetPolicy(String group, PolicyPatch policy, String actor, String reason) implements AdminOnly {}

    /**
     * Announce a group whose agents are still to report.
     *
     * @param policy the differences from the default policy of such groups; null for none
     */
    record RegisterGroup(
            String group,
            GroupRegistration registration,
            @Nullable PolicyPatch policy,
            String actor,
            String reason) implements AdminOnly {}

    /** Forget a group that is gone for good, or expect it no more. */
    record DeleteGroup(String group, String actor, String reason) implements AdminOnly {}

    /**
     * The first step of a group's move to this cluster: neither adopt it nor answer its agents.
     *
     * @param from the cluster that has it
     * @param epoch its epoch there
     */
    record ReserveGroup(String group, String from, long epoch, String actor, String reason) implements AdminOnly {}

    /**
     * The second step of a group's move, in the cluster that has it: give it up, and leave its DNS names as they are.
     *
     * @param to the cluster that is to take it over
     * @param expectedEpoch refuse the act unless the group is at this epoch; 0 for any
     */
    record ReleaseGroup(String group, String to, long expectedEpoch, String actor, String reason)
            implements AdminOnly {}

    /**
     * The last step of a group's move to this cluster. The sender vouches that the other cluster has released it.
     *
     * @param force go on even if the group can't be adopted at once
     */
    record TakeOverGroup(String group, boolean force, String actor, String reason) implements AdminOnly {}

    /** Forget a replica that is gone for good. */
    record RemoveMember(String group, String member, String actor, String reason) implements AdminOnly {}

    /**
     * Record new addresses of a group's members, all or none. Rejected unless each old address is in the log and each new one is reported.
     *
     * @param changes at least one, and at most one for each member
     */
    record ConfirmAddresses(String group, List<AddressChange> changes, String actor, String reason)
            implements AdminOnly {
        /** Copies the list. */
        public ConfirmAddresses {
            changes = List.copyOf(changes);
        }
    }

    /** A command on one traffic class of a group. */
    sealed interface TrafficClassScoped extends AdminOnly {
        /** The traffic class. */
        TrafficClassSpec trafficClass();
    }

    /** Set a traffic class. */
    record SetTrafficClass(String group, TrafficClassSpec trafficClass, String actor, String reason)
            implements TrafficClassScoped {}

    /** Remove the traffic class of this name. */
    record RemoveTrafficClass(String group, TrafficClassSpec trafficClass, String actor, String reason)
            implements TrafficClassScoped {}

    /** Set the DNS records of a name and type. */
    record SetRecords(DnsRecordSpec records, String actor, String reason) implements AdminOnly {}

    /** Remove the DNS records of a name and type. */
    record RemoveRecords(DnsRecordSpec records, String actor, String reason) implements AdminOnly {}

    /** Set a group of endpoints. */
    record SetEndpoints(String group, EndpointGroupSpec endpoints, String actor, String reason) implements AdminOnly {}

    /** Remove a group of endpoints. */
    record RemoveEndpoints(String group, String actor, String reason) implements AdminOnly {}

    /** An act on one master, whose Raft address is the {@code member}. */
    sealed interface MasterScoped extends AdminOnly {
        /** The master's Raft address, {@code HOST:PORT}. */
        String member();
    }

    /** Let a master join the quorum. */
    record AddMaster(String member, String actor, String reason) implements MasterScoped {}

    /** Let a master leave the quorum. */
    record RemoveMaster(String member, String actor, String reason) implements MasterScoped {}

    /** Let this master lead. */
    record TransferLeader(String member, String actor, String reason) implements MasterScoped {}

    /** A step of {@link RepairDns}, which the leader issues itself. The API does not accept these commands. */
    sealed interface Internal extends AdminCommand {}

    /**
     * Continue with the same primary above the epoch of the group's DNS records, so that the zone accepts updates again.
     *
     * @param dnsEpoch the epoch that the zone holds
     */
    record RaiseEpoch(String group, long dnsEpoch, String actor, String reason) implements Internal {}

    /**
     * Raise the zone's serial number and the epochs of endpoint groups to the wall clock's seconds. That exceeds any log index, and
     * what an earlier such command set.
     *
     * @param dnsEpoch the highest epoch that the zone holds for an endpoint group; 0 if none is known
     */
    record RaiseSerial(long dnsEpoch, String actor, String reason) implements Internal {}
}
