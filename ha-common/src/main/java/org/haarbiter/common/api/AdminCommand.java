package org.haarbiter.common.api;

import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * An operator command, as accepted by {@code POST /v1/commands}. {@link AdminCommandBinder} converts it to and from
 * JSON. Unless stated otherwise, a command requires the operator role, a group is a database group, and a member is one
 * of its servers.
 */
public sealed interface AdminCommand {
    /** The requester, {@code user@host}. */
    String actor();

    /** The reason for the command; never blank. */
    String reason();

    /** The target database group or endpoint group; null if the command has none. */
    default @Nullable String group() {
        return null;
    }

    /** The required epoch of the group, or 0 for any. The command is rejected on a mismatch. */
    default long expectedEpoch() {
        return 0;
    }

    /** Commands that require the admin role. */
    sealed interface AdminOnly extends AdminCommand {}

    /**
     * Makes a member the primary: by switchover if the current primary is healthy, otherwise by failover. In a group
     * that is not adopted, designates the primary.
     *
     * @param acceptDataLoss proceed even if acknowledged writes may be lost
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any
     */
    record Promote(String group, String member, boolean acceptDataLoss, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /**
     * Switches over the primary of a healthy group.
     *
     * @param member the new primary; null for the best candidate
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any. Ignored by a scheduled
     *     switchover
     * @param scheduledAtMillis the time of the switchover; 0 for now
     */
    record Switchover(
            String group,
            @Nullable String member,
            long expectedEpoch,
            long scheduledAtMillis,
            String actor,
            String reason)
            implements AdminCommand {}

    /** Cancels the scheduled switchover. */
    record CancelSwitchover(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Replaces the primary immediately, as if it had failed.
     *
     * @param member the new primary; null for the best candidate
     * @param acceptDataLoss proceed even if acknowledged writes may be lost
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any
     */
    record Failover(
            String group,
            @Nullable String member,
            boolean acceptDataLoss,
            long expectedEpoch,
            String actor,
            String reason)
            implements AdminCommand {}

    /** Moves the primary role from this member to another. */
    record Demote(String group, String member, String actor, String reason) implements AdminCommand {}

    /** Runs a switchover as a drill. */
    record Drill(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Kills the primary's server as a failover drill.
     *
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any
     */
    record DrillKill(String group, long expectedEpoch, String actor, String reason) implements AdminCommand {}

    /**
     * Takes a replica out of service.
     *
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any
     */
    record Fence(String group, String member, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /** Returns a fenced replica to service. */
    record Unfence(String group, String member, String actor, String reason) implements AdminCommand {}

    /**
     * Replaces a member's data with a donor's.
     *
     * @param donor the donor member; null for the best one
     * @param expectedEpoch reject the command unless the group is at this epoch; 0 for any
     */
    record Rebuild(String group, String member, @Nullable String donor, long expectedEpoch, String actor, String reason)
            implements AdminCommand {}

    /**
     * Accepts the errant transactions of a MySQL member: the other members record their GTIDs without executing them.
     *
     * @param gtids reject the command unless exactly these would be accepted; null for any
     */
    record AcceptErrant(
            String group, String member, @Nullable String gtids, String actor, String reason) implements AdminCommand {}

    /** Ends a group's failover cooldown, and resets its count of consecutive failovers. */
    record ClearCooldown(String group, String actor, String reason) implements AdminCommand {}

    /**
     * Acknowledges a standing warning, which then has the severity {@code acknowledged}. A critical problem keeps its
     * severity.
     *
     * @param group null for every group and the masters
     * @param code the problem code
     * @param clear withdraw the acknowledgement instead
     */
    record AckWarning(@Nullable String group, String code, boolean clear, String actor, String reason)
            implements AdminCommand {}

    /**
     * Reverses a change of policy, DNS records, endpoints, traffic classes or shared settings, or a switchover.
     * Requires the role that the change required. Rejected if the change has been superseded.
     *
     * @param id the change, as listed by {@code GET /v1/changes}
     */
    record Undo(long id, String actor, String reason) implements AdminCommand {}

    /**
     * Adds a release marker to the change history and the audit log, without changing anything else.
     *
     * @param name the name of the release, at most 100 characters
     * @param group the database group or endpoint group that the release concerns; null for all
     */
    record MarkRelease(String name, @Nullable String group, String actor, String reason) implements AdminCommand {}

    /**
     * Starts a change freeze, which rejects planned changes and drills, but no failover.
     *
     * @param durationMillis the maximum duration of the freeze; 0 until an operator ends it
     */
    record Freeze(long durationMillis, String actor, String reason) implements AdminCommand {}

    /** Ends the change freeze. */
    record Unfreeze(String actor, String reason) implements AdminCommand {}

    /**
     * Pauses all automation for a group, a site, or the whole fleet if neither is given.
     *
     * @param durationMillis the maximum duration of the pause; 0 until an operator resumes
     */
    record Pause(@Nullable String group, @Nullable SiteSpec site, long durationMillis, String actor, String reason)
            implements AdminCommand {}

    /** Ends the pause of a group, a site, or the whole fleet. */
    record Resume(@Nullable String group, @Nullable SiteSpec site, String actor, String reason)
            implements AdminCommand {}

    /**
     * Starts a maintenance downtime for a replica.
     *
     * @param durationMillis the maximum duration of the downtime
     */
    record StartDowntime(String group, String member, long durationMillis, String actor, String reason)
            implements AdminCommand {}

    /** Ends a replica's downtime. */
    record EndDowntime(String group, String member, String actor, String reason) implements AdminCommand {}

    /** A step of a site evacuation or failback. */
    sealed interface SiteScoped extends AdminCommand {
        /** The site. */
        SiteSpec site();
    }

    /** Moves all primaries out of a site. */
    record Evacuate(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** Stops an evacuation or failback, so that no more groups are moved. */
    record StopEvacuation(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** Moves primaries back to an evacuated site. */
    record Failback(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /** Ends an evacuation without moving the primaries back. */
    record EndEvacuation(SiteSpec site, String actor, String reason) implements SiteScoped {}

    /**
     * Verifies all DNS records and rewrites those that differ.
     *
     * @param group null for all groups
     */
    record RepairDns(@Nullable String group, String actor, String reason) implements AdminCommand {}

    /**
     * Sends a report to the configured mail recipients and webhook, once and without a retry.
     *
     * @param periodMillis how far back the report starts, 1 s to 366 days
     */
    record SendReport(long periodMillis, String actor, String reason) implements AdminCommand {}

    /** A command on one endpoint, the {@code member} of an endpoint group. */
    sealed interface EndpointScoped extends AdminCommand {
        /** The endpoint group. */
        @Override
        String group();

        /** The endpoint. */
        String member();
    }

    /** Stops sending clients to an endpoint. */
    record DrainEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Stops draining an endpoint. */
    record UndrainEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Freezes an endpoint in its current state, up or down, regardless of health checks. */
    record OverrideEndpoint(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Forces an endpoint up. */
    record OverrideEndpointUp(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Forces an endpoint down. */
    record OverrideEndpointDown(String group, String member, String actor, String reason) implements EndpointScoped {}

    /** Clears any of the three kinds of endpoint override. */
    record ClearEndpointOverride(String group, String member, String actor, String reason) implements EndpointScoped {}

    /**
     * Prepares the servers of an observed group and adopts it, or resumes that. Rejected until the agents have reported
     * their plans, which the first attempt requests.
     *
     * @param noSwitchover keep the primary, even if it needs a restart
     * @param ignoreUnmanagedReplicas proceed although replicas without an agent are connected to the primary
     */
    record Adopt(String group, boolean noSwitchover, boolean ignoreUnmanagedReplicas, String actor, String reason)
            implements AdminOnly {}

    /**
     * Stops managing a group and restores the settings of its servers, or resumes that. Rejected until the agents have
     * reported their plans, which the first attempt requests.
     *
     * @param noSwitchover keep the primary, even if it needs a restart or is not the original primary
     */
    record Release(String group, boolean noSwitchover, String actor, String reason) implements AdminOnly {}

    /** Changes a group's policy. */
    record SetPolicy(String group, PolicyPatch policy, String actor, String reason) implements AdminOnly {}

    /** Deletes a decommissioned or released group. */
    record DeleteGroup(String group, String actor, String reason) implements AdminOnly {}

    /**
     * Accepts an agent that has joined with a fleet token, or that reports for an adopted group under a new name.
     *
     * @param host where the server must be; null for any host
     */
    record AcceptMember(
            String group, String member, @Nullable String host, String actor, String reason) implements AdminOnly {}

    /** Removes a decommissioned replica. */
    record RemoveMember(String group, String member, String actor, String reason) implements AdminOnly {}

    /**
     * Atomically records new addresses for a group's members. Rejected unless every old address is in the log and every
     * new one is reported by an agent.
     *
     * @param changes at least one, and at most one per member
     */
    record ConfirmAddresses(String group, List<AddressChange> changes, String actor, String reason)
            implements AdminOnly {
        public ConfirmAddresses {
            changes = List.copyOf(changes);
        }
    }

    /** A command on one traffic class of a group. */
    sealed interface TrafficClassScoped extends AdminOnly {
        /** The traffic class. */
        TrafficClassSpec trafficClass();
    }

    /** Sets a traffic class. */
    record SetTrafficClass(String group, TrafficClassSpec trafficClass, String actor, String reason)
            implements TrafficClassScoped {}

    /** Removes the traffic class with this name. */
    record RemoveTrafficClass(String group, TrafficClassSpec trafficClass, String actor, String reason)
            implements TrafficClassScoped {}

    /** Sets the DNS records of a name and type. */
    record SetRecords(DnsRecordSpec records, String actor, String reason) implements AdminOnly {}

    /** Removes the DNS records of a name and type. */
    record RemoveRecords(DnsRecordSpec records, String actor, String reason) implements AdminOnly {}

    /** Creates or updates an endpoint group. */
    record SetEndpoints(String group, EndpointGroupSpec endpoints, String actor, String reason) implements AdminOnly {}

    /** Removes an endpoint group. */
    record RemoveEndpoints(String group, String actor, String reason) implements AdminOnly {}

    /**
     * Creates a join token, {@code ID.SECRET.PIN}. The client generates the ID and the secret, which it does not send.
     *
     * @param group the group that agents may join, or a prefix of groups followed by {@code *} for a fleet token; null
     *     if and only if {@code master} is true
     * @param member the only member that may join, which is thereby accepted; null for any
     * @param id 8 hexadecimal digits
     * @param hash the SHA-256 of the secret, which is 32 hexadecimal digits
     * @param hosts the hosts that an agent may claim besides the address that it connects from; null for none
     * @param uses how many hosts can join with it, from 1 to 64, or to 10,000 for a fleet token; null for 1 with
     *     {@code member}, 100 for a fleet token, and otherwise 5
     * @param durationMillis the lifetime, from one second to one day
     */
    record CreateToken(
            @Nullable String group,
            @Nullable String member,
            boolean master,
            String id,
            String hash,
            @Nullable List<String> hosts,
            @Nullable Long uses,
            long durationMillis,
            String actor,
            String reason)
            implements AdminOnly {}

    /**
     * Changes shared settings on all masters.
     *
     * @param settings the new values by key, in the form of {@code GET /v1/config}; an empty value removes a key or a
     *     section
     * @param expectedVersion reject the command unless the settings are at this version; 0 for any
     */
    record SetConfig(SortedMap<String, String> settings, long expectedVersion, String actor, String reason)
            implements AdminOnly {}

    /**
     * Adds a user, who can log in on every master. The client generates the token, which it does not send.
     *
     * @param role {@code viewer}, {@code operator} or {@code admin}
     * @param hash the SHA-256 of the token, which must be random: the hash is neither salted nor slow
     */
    record AddUser(String name, String role, String hash, String actor, String reason) implements AdminOnly {}

    /** Removes a user, whose token is then rejected. */
    record RemoveUser(String name, String actor, String reason) implements AdminOnly {}

    /** Revokes a join token. The certificates that were issued with it stay valid. */
    record RevokeToken(String id, String actor, String reason) implements AdminOnly {}

    /**
     * Revokes the key of an agent or a removed master that has joined with a token, and frees its name.
     *
     * @param group null if {@code member} is a master's name
     * @param force proceed even if certificates that the master has issued are still in use
     */
    record RevokeCertificate(@Nullable String group, String member, boolean force, String actor, String reason)
            implements AdminOnly {}

    /** Starts to replace the replication password of an adopted group whose members have joined with a token. */
    record RotatePassword(String group, String actor, String reason) implements AdminOnly {}

    /** A command on one master, whose Raft address is the {@code member}. */
    sealed interface MasterScoped extends AdminOnly {
        /** The master's Raft address, {@code HOST:PORT}. */
        String member();
    }

    /** Adds a master to the quorum. */
    record AddMaster(String member, String actor, String reason) implements MasterScoped {}

    /** Removes a master from the quorum. */
    record RemoveMaster(String member, String actor, String reason) implements MasterScoped {}

    /** Transfers leadership to this master. */
    record TransferLeader(String member, String actor, String reason) implements MasterScoped {}

    /**
     * Ends an upgrade by activating its format version, which rules out a rollback. All masters and the connected
     * agents must support it.
     *
     * @param version the format version of the installed release
     */
    record ActivateFormat(long version, String actor, String reason) implements AdminOnly {}

    /** A step of {@link RepairDns}, issued by the leader. The API does not accept these commands. */
    sealed interface Internal extends AdminCommand {}

    /**
     * Raises the group's epoch above that of its DNS records, without changing the primary, so that the zone accepts
     * updates again.
     *
     * @param dnsEpoch the epoch stored in the zone
     */
    record RaiseEpoch(String group, long dnsEpoch, String actor, String reason) implements Internal {}

    /**
     * Raises the zone serial and the epochs of endpoint groups to the wall-clock time in seconds. That exceeds any log
     * index and any value set by an earlier such command.
     *
     * @param dnsEpoch the highest endpoint group epoch stored in the zone; 0 if unknown
     */
    record RaiseSerial(long dnsEpoch, String actor, String reason) implements Internal {}
}
