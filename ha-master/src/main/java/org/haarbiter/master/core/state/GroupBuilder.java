package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.SortedSet;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.dns.TrafficClass;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.haarbiter.master.core.state.history.ErrantHistory;
import org.haarbiter.master.core.state.history.LoggedKills;
import org.haarbiter.master.core.state.history.MembershipHistory;
import org.haarbiter.master.core.state.history.ServerIdHistory;
import org.haarbiter.master.core.state.history.StampHistory;
import org.haarbiter.master.core.state.history.WriterHistory;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** A mutable copy of a group's fields, so that an update sets only the fields that it changes. */
final class GroupBuilder {
    private final Group original;
    Policy policy;
    long epoch;
    String primary;
    String primaryInstance;
    int requiredAcks;
    String minPosition;
    SelectionLineage lineage;
    Phase phase;
    SortedMap<String, Member> members;
    SortedSet<String> peers;
    String unmanagedAcks;
    long selectionEpoch;
    long configEpoch;
    long restartId;

    @Nullable
    Pause pause;

    SortedMap<String, Pause> downtimes;
    ConsecutiveFailovers consecutiveFailovers;
    SortedMap<String, TrafficClass> classes;
    ServingMembers serving;
    long publishedEpoch;
    OperatorOverrides overrides;
    WriterHistory writerHistory;
    ServerIdHistory serverIds;
    PendingHooks pendingHooks;
    MembershipHistory membership;
    StampHistory stamps;
    LoggedKills kills;
    ErrantHistory errant;

    @Nullable
    UnfinishedSwitch unfinishedSwitch;

    GroupBuilder(Group original) {
        this.original = original;
        this.policy = original.policy();
        this.epoch = original.epoch();
        this.primary = original.primaryTerm().primary();
        this.primaryInstance = original.primaryTerm().primaryInstance();
        this.requiredAcks = original.primaryTerm().requiredAcks();
        this.minPosition = original.primaryTerm().minPosition();
        this.lineage = original.primaryTerm().lineage();
        this.phase = original.phase();
        this.members = original.members();
        this.peers = original.primaryTerm().peers();
        this.unmanagedAcks = original.primaryTerm().unmanagedAcks();
        this.selectionEpoch = original.primaryTerm().selectionEpoch();
        this.configEpoch = original.primaryTerm().configEpoch();
        this.restartId = original.primaryTerm().restartId();
        this.pause = original.maintenance().pause();
        this.downtimes = original.maintenance().downtimes();
        this.consecutiveFailovers = original.history().consecutiveFailovers();
        this.classes = original.dns().classes();
        this.serving = original.dns().serving();
        this.publishedEpoch = original.dns().publishedEpoch();
        this.overrides = original.maintenance().overrides();
        this.writerHistory = original.history().writerHistory();
        this.serverIds = original.history().serverIds();
        this.pendingHooks = original.pendingHooks();
        this.unfinishedSwitch = original.unfinishedSwitch();
        this.kills = original.history().kills();
        this.errant = original.history().errant();
        this.membership = original.history().membership();
        this.stamps = original.history().stamps();
    }

    Group build() {
        return new Group(
                original.name(),
                original.engine(),
                original.protocol(),
                policy,
                epoch,
                new Group.PrimaryTerm(
                        primary,
                        primaryInstance,
                        selectionEpoch,
                        requiredAcks,
                        minPosition,
                        lineage,
                        peers,
                        unmanagedAcks,
                        configEpoch,
                        restartId),
                phase,
                members,
                new Group.Maintenance(pause, downtimes, overrides),
                new Group.History(consecutiveFailovers, writerHistory, serverIds, membership, stamps, kills, errant),
                new Group.DnsState(classes, serving, publishedEpoch),
                pendingHooks,
                unfinishedSwitch);
    }
}
