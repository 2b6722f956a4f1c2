package org.haarbiter.master.core.rules.adoption;

import java.util.List;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.rules.shards.RedisClusterSnapshot;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.GroupAdopted;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.PendingHooks;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SelectionLineage;
import org.haarbiter.master.core.state.dns.ServingMembers;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** The checks that automatic and manual adoptions share, and the entry that adopts a group. Stateless. */
public final class AdoptionCheck {

    /** The problems of SQL and Redis servers that {@code hactl adopt} normally removes. */
    public static final List<ProblemCode> FIXED_BY_ADOPTION = List.of(
            ProblemCode.BINLOG_DISABLED,
            ProblemCode.BINLOG_FORMAT_NOT_ROW,
            ProblemCode.GTID_DISABLED,
            ProblemCode.SEMI_SYNC_PLUGIN_MISSING,
            ProblemCode.STARTS_WRITABLE,
            ProblemCode.UNSAFE_SERVER_SETTING,
            ProblemCode.REDIS_SENTINEL_ATTACHED,
            ProblemCode.REDIS_REPLICATION_AUTH);

    /** True if the group is not adopted, and the masters do not try to adopt it. */
    public static boolean isObserved(GroupSnapshot snapshot) {
        if (snapshot.group() != null || snapshot.state().runningTransition(snapshot.name()) != null) {
            return false;
        }
        if (TransitionEffects.isReleased(snapshot)) {
            return true;
        }
        return (snapshot.settings().policies().adoption() == AdoptionMode.MANUAL || isPaused(snapshot))
                && !snapshot.isAlreadyManaged();
    }

    /** True if the fleet, or the site of a member of a group that is not adopted, is paused. */
    public static boolean isPaused(GroupSnapshot snapshot) {
        return snapshot.state().fleetPause() != null
                || snapshot.reports().values().stream()
                        .map(member ->
                                snapshot.state().sites().get(member.report().site()))
                        .anyMatch(site -> site != null && site.pause() != null);
    }

    /**
     * Blocks even manual adoption if one of the group's servers runs in a mode that agents cannot manage; otherwise
     * null.
     */
    public static @Nullable Block unsupportedMember(GroupSnapshot snapshot) {
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            Problem unsupported = lastReport.report().checks().unsupportedMode();
            if (unsupported != null) {
                return new Block(
                        "not adopted: " + lastReport.report().member() + " cannot be managed: " + unsupported.message(),
                        Remedy.of(unsupported));
            }
        }
        return null;
    }

    /** True if the member is at the top of its group's replication topology. */
    static boolean isRoot(MemberReport report) {
        return report.protocol().streamed() ? report.writable() : report.source() == null;
    }

    /** The member's promotion blockers, without those about settings if changes of its settings are pending. */
    public static List<Problem> lastingBlockers(MemberReport report) {
        return report.checks().blockers().stream()
                .filter(blocker -> !hasPendingChanges(report) || !FIXED_BY_ADOPTION.contains(blocker.code()))
                .toList();
    }

    static boolean hasPendingChanges(MemberReport report) {
        PreparationStatus status = report.preparation();
        return status != null && !status.changes().isEmpty();
    }

    /**
     * The reason why a read-only member may be missing writes: the agents know of another primary that the log does
     * not. Otherwise null.
     */
    public static @Nullable String staleReason(GroupSnapshot snapshot, ReceivedReport member) {
        Group group = snapshot.group();
        EpochReports epochs = snapshot.epochs();
        EpochStamp newest = group == null ? epochs.newestOfMembers() : EpochReports.newest(epochs.unknownTo(group));
        GroupTombstone tombstone = snapshot.tombstone();
        String name = member.report().member();
        return member.report().writable()
                        || newest.epoch() <= (tombstone == null ? 0 : tombstone.epoch())
                        || newest.primary().equals(name)
                ? null
                : name + " may have outdated data, because the agents know " + newest.describe();
    }

    /** The ID that the log or the agents already have for the group; 0 if there is none. */
    private static long groupId(GroupSnapshot snapshot, MemberReport primary) {
        Group outdated = snapshot.group();
        if (outdated != null) {
            return outdated.stamp().groupId();
        }
        long primaryGroupId = primary.agentStatus().stamp().groupId();
        return primaryGroupId != 0
                ? primaryGroupId
                : snapshot.epochs().newestOfMembers().groupId();
    }

    public static Fire adopt(
            GroupSnapshot snapshot,
            ReceivedReport primaryReport,
            boolean acceptDataLoss,
            String actor,
            String evidence) {
        MemberReport primary = primaryReport.report();
        Group outdated = snapshot.group();
        Policy policy = outdated == null ? snapshot.policyOnAdoption(primary.protocol()) : outdated.policy();
        // The promotion does not wait for the applier, so no member would ever have what the operator has given up.
        boolean dropsUnapplied = acceptDataLoss && !(primary.writable() && isRoot(primary));
        // What a stream consumer has not applied stays in the stream.
        Position kept =
                dropsUnapplied && !primary.protocol().streamed() ? primaryReport.applied() : primaryReport.received();
        TreeMap<String, Member> members = new TreeMap<>();
        if (outdated != null) {
            // A member that does not report may have missed a switch that is not in the log.
            outdated.members()
                    .forEach((name, m) -> members.put(
                            name,
                            new Member(
                                    name,
                                    m.site(),
                                    m.address(),
                                    m.serverId(),
                                    m.electable(),
                                    MembershipStatus.OUT_OF_SYNC,
                                    null)));
        }
        // When an operator names the primary of a group that the masters have lost, the outsiders wait for an admin.
        boolean lost = outdated == null
                && snapshot.state().runningTransition(snapshot.name()) == null
                && TransitionEffects.wasAdoptedSince(snapshot);
        SortedSet<String> outsiders = lost ? snapshot.epochs().outsiders() : new TreeSet<>();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            MemberReport report = lastReport.report();
            if (outsiders.contains(report.member()) && !report.member().equals(primary.member())) {
                continue;
            }
            // A replica of the primary may have sent acks, and counts even while it is down. Other members join once
            // they are fenced and their history is known: a former writer may have commits that are still waiting, and
            // may still have the new primary as its configured source.
            boolean replicates =
                    (primary.protocol().streamed() ? !report.writable() : report.hasSource(primary.address()))
                            && (kept.covers(lastReport.logged()) || (primary.writable() && !acceptDataLoss));
            boolean inSync = report.member().equals(primary.member()) || replicates;
            MembershipStatus status = inSync ? MembershipStatus.IN_SYNC : MembershipStatus.OUT_OF_SYNC;
            members.put(report.member(), Member.of(report, status));
        }
        Group group = new Group(
                snapshot.name(),
                primary.engine(),
                primary.protocol(),
                policy,
                1,
                new Group.PrimaryTerm(
                        primary.member(),
                        primary.instance(),
                        0,
                        0,
                        "",
                        SelectionLineage.NONE,
                        new TreeSet<>(),
                        "",
                        0,
                        0),
                new Phase.Steady(),
                members,
                new Group.Maintenance(null, new TreeMap<>(), OperatorOverrides.NONE),
                Group.History.UNKNOWN,
                new Group.DnsState(new TreeMap<>(), ServingMembers.ofAll(members.navigableKeySet()), 0),
                PendingHooks.NONE,
                null);
        // A writable primary guarantees only the acks that it already requires; a fenced one starts with the policy's.
        int requiredAcks = primary.writable()
                ? Math.min(Math.max(0, primary.requiredAcks()), group.desiredAcks())
                : group.initialAcks();
        return new Fire(
                new GroupAdopted(
                        snapshot.name(),
                        primary.engine(),
                        primary.protocol(),
                        policy,
                        new GroupAdopted.InitialPrimary(
                                primary.member(),
                                primary.instance(),
                                requiredAcks,
                                dropsUnapplied ? primary.applied() : primary.received(),
                                Math.max(0, RedisClusterSnapshot.claimedEpoch(primaryReport))),
                        acceptDataLoss,
                        members,
                        outdated == null ? 0 : outdated.epoch(),
                        // Every stamp that blocks the group must be superseded, however high its epoch is.
                        Math.max(
                                snapshot.epochs().highestEpoch(),
                                outdated == null
                                        ? 0
                                        : EpochReports.newest(snapshot.epochs().unknownTo(outdated))
                                                .epoch()),
                        groupId(snapshot, primary),
                        // A member that has not reported may still have a stamp from masters with the log's secret.
                        outdated == null
                                ? snapshot.settings().stamps().secretId()
                                : outdated.history().stamps().secretId(),
                        actor,
                        evidence,
                        snapshot.timestampMillis()),
                "adopted with primary " + primary.member());
    }
}
