package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PreparationStatus;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.AdoptionMode;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Fire;
import org.haarbiter.master.core.state.ConsecutiveFailovers;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.LoggedKills;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.GroupAdopted;
import org.haarbiter.master.core.state.MembershipHistory;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.OperatorOverrides;
import org.haarbiter.master.core.state.PendingHooks;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Policy;
import org.haarbiter.master.core.state.RegisteredGroup;
import org.haarbiter.master.core.state.ServingMembers;
import org.haarbiter.master.core.state.WriterHistory;
import org.jspecify.annotations.Nullable;

/** Checks whether a group can be adopted, and builds the entry that adopts it. Stateless. */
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
        return snapshot.ownerCluster().isEmpty()
                && (snapshot.settings().policies().adoption() == AdoptionMode.MANUAL || isPaused(snapshot))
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

    /** The message that blocks adoption if another arbiter cluster owns the group; otherwise null. */
    public static @Nullable String foreignOwnerReason(GroupSnapshot snapshot) {
        return snapshot.ownerCluster().isEmpty()
                ? null
                : "not adopted: it is managed by cluster " + snapshot.ownerCluster() + " ("
                        + (snapshot.registered() == null
                                ? "remove these masters from its agents' settings"
                                : "to continue its move here: hactl group move " + snapshot.name()
                                        + " --to CLUSTER --reason ...")
                        + ")";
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

    /** The verdict on an unadopted group, ignoring ownership by another arbiter cluster. */
    public static Verdict checkUnowned(GroupSnapshot snapshot) {
        return checkTopology(snapshot, null, false);
    }

    /**
     * The verdict on a group whose adoption an operator has requested.
     *
     * @param unprepared true if the servers' pending changes have not been applied yet
     */
    public static Verdict checkRequested(GroupSnapshot snapshot, String actor, boolean unprepared) {
        return checkTopology(snapshot, actor, unprepared);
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

    private static boolean hasPendingChanges(MemberReport report) {
        PreparationStatus status = report.preparation();
        return status != null && !status.changes().isEmpty();
    }

    private static Verdict checkTopology(GroupSnapshot snapshot, @Nullable String requester, boolean unprepared) {
        if (snapshot.nameConflict() != null) {
            return new Block(snapshot.nameConflict());
        }
        Block unsupported = unsupportedMember(snapshot);
        if (unsupported != null) {
            return unsupported;
        }
        List<ReceivedReport> members = List.copyOf(snapshot.reports().values());
        if (!snapshot.unconnected().isEmpty()) {
            return new Block(unconnectedMessage(snapshot));
        }
        GroupTombstone tombstone = snapshot.tombstone();
        for (ReceivedReport lastReport : members) {
            if (lastReport.report().acceptedEpoch() > (tombstone == null ? 0 : tombstone.epoch())) {
                return new Block(
                        "not adopted: the agent of " + lastReport.report().member()
                                + " is managed by other masters, at epoch "
                                + lastReport.report().acceptedEpoch()
                                + " (a group that comes from another cluster must be moved: docs/how-to/multi-cluster.md;"
                                + " if those masters are permanently gone, restart its agents or name the primary)",
                        namePrimaryRemedy(snapshot));
            }
        }
        SortedSet<String> unverified = snapshot.epochs().withoutAuthenticStamp();
        boolean recovering = requester == null && snapshot.registered() == null && snapshot.isAlreadyManaged();
        if (recovering && !unverified.isEmpty()) {
            return new Block(
                    "not adopted: its agents were managed before, and the masters cannot verify that they have managed "
                            + String.join(", ", unverified),
                    new Remedy(
                            "Stop every agent that does not belong to the group, and revoke its certificate. If they all belong to it, name the member with the newest data: 'hactl promote "
                                    + snapshot.name() + " MEMBER --reason ...'.",
                            ""));
        }
        String mismatch = registrationMismatch(snapshot);
        if (mismatch != null) {
            return new Block(
                    "not adopted: " + mismatch,
                    RecoveryAdvice.manualAdoption(snapshot, "", "To adopt the group as it is")
                            .precededBy(Remedy.run("To stop waiting", "group forget " + snapshot.name())
                                    .text()));
        }
        if (members.size() < 2) {
            return new Block(
                    "not adopted: " + (members.isEmpty() ? "no member has" : "only one member has") + " reported",
                    RecoveryAdvice.manualAdoption(snapshot, "", "To adopt the group anyway"));
        }
        long settledSince = Math.max(
                snapshot.leadership().leaderSinceNanos(), snapshot.leadership().listeningSinceNanos());
        List<ReceivedReport> roots = new ArrayList<>();
        for (ReceivedReport lastReport : members) {
            MemberReport report = lastReport.report();
            settledSince = Math.max(
                    settledSince,
                    Math.max(lastReport.sinceNanos(MemberClock.FIRST_SEEN), lastReport.sinceNanos(MemberClock.STATE)));
            if (!snapshot.isInState(ServerState.RUNNING, report.member())) {
                return new Block(
                        "not adopted: " + report.member() + " is " + snapshot.describe(report.member(), lastReport));
            }
            if (!lastReport.data().isValid()) {
                return new Block("not adopted: the data of " + report.member() + " is incomplete");
            }
            if (isRoot(report)) {
                roots.add(lastReport);
            }
        }
        if (roots.size() != 1) {
            boolean streamed = members.get(0).report().protocol().streamed();
            return new Block(
                    "not adopted: " + roots.size()
                            + (streamed ? " members are writable (" : " members have no replication source (")
                            + String.join(
                                    ", ",
                                    roots.stream().map(r -> r.report().member()).toList())
                            + "), so the primary is ambiguous",
                    namePrimaryRemedy(snapshot));
        }
        ReceivedReport root = roots.get(0);
        String staleReason = staleReason(snapshot, root);
        if (staleReason != null) {
            return new Block("not adopted: " + staleReason, namePrimaryRemedy(snapshot));
        }
        EpochStamp newest = snapshot.epochs().newestOfMembers();
        if (recovering
                && snapshot.settings().stamps().isEnabled()
                && TransitionEffects.wasAdoptedSince(snapshot)
                && !root.report().protocol().electsPrimary()
                && !newest.primary().equals(root.report().member())) {
            // Any member of an Elasticsearch group is the root if it claims to be writable.
            return new Block(
                    "not adopted: " + root.report().member() + " acts as the primary, but the agents know "
                            + newest.describe(),
                    namePrimaryRemedy(snapshot));
        }
        List<Problem> blockers = requester == null ? root.report().checks().blockers() : lastingBlockers(root.report());
        if (!blockers.isEmpty()) {
            // After adoption its agent would have to fence it and enable writes, and it can do neither.
            return new Block(
                    "not adopted: " + root.report().member() + " is not eligible as primary: "
                            + blockers.get(0).message(),
                    Remedy.of(blockers.get(0)));
        }
        if (!root.data().isComplete() && !root.report().writable()) {
            return new Block(
                    "not adopted: " + root.report().member() + " was restarted and may have lost acknowledged writes",
                    RecoveryAdvice.manualAdoption(
                            snapshot,
                            " --accept-data-loss",
                            "As a last resort, to give up the writes that the restart may have lost"));
        }
        for (ReceivedReport lastReport : members) {
            MemberReport report = lastReport.report();
            if (report.member().equals(root.report().member())) {
                continue;
            }
            if (!report.protocol().streamed() && !report.hasSource(root.report().address())) {
                return new Block("not adopted: " + report.member() + " replicates from " + report.source()
                        + ", which is not the address of " + root.report().member() + " ("
                        + root.report().address() + ")");
            }
            if (report.writable() && !(unprepared && hasPendingChanges(report))) {
                return new Block(
                        "not adopted: " + report.member() + " is a replica but is writable (set it read-only)");
            }
            if (report.protocol() != root.report().protocol()) {
                return new Block("not adopted: " + report.member() + " and "
                        + root.report().member() + " run different engines");
            }
            if (!root.received().covers(lastReport.received()) && !root.report().writable()) {
                return new Block(
                        "not adopted: "
                                + MembershipRules.errantTransactions(
                                        lastReport.errantRelativeTo(root), lastReport, root),
                        RecoveryAdvice.manualAdoption(
                                snapshot, " --accept-data-loss", "To adopt the group without those writes"));
            }
        }
        if (requester == null
                && snapshot.nowNanos() - settledSince
                        < Nanos.ofMillis(snapshot.settings().waits().adoptionDelayMillis())) {
            return new Block("not adopted yet: waiting for the topology to be stable");
        }
        if (root.report().data().unconfirmedStart()
                && root.report().agentStatus().stamp().epoch() == 0
                && !snapshot.isAlreadyManaged()) {
            // An agent whose first goal is a role assumes that it has lost its state, and no longer vouches for its
            // server's data. If the first promotion then failed, no member could be proved to have every write.
            return new Block("not adopted yet: the agent of " + root.report().member()
                    + " has not processed a response from the masters");
        }
        return adopt(
                snapshot,
                root,
                false,
                requester == null ? "rule ADOPT" : requester,
                "the other members replicate from " + root.report().address());
    }

    private static Remedy namePrimaryRemedy(GroupSnapshot snapshot) {
        String primary = snapshot.epochs().newestOfMembers().primary();
        if (snapshot.epochs().withoutAuthenticStamp().contains(primary)) {
            // An attacker may have chosen that name.
            return new Remedy(
                    "Name the member with the newest data: 'hactl promote " + snapshot.name()
                            + " MEMBER --reason ...'.",
                    "");
        }
        if (primary.isEmpty()) {
            return RecoveryAdvice.manualAdoption(snapshot, "", "To name the primary");
        }
        return Remedy.run("To name the primary once it is running", "promote " + snapshot.name() + " " + primary);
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

    /**
     * Explains that adoption waits for agents that have not connected to their servers. Part of a group is not enough,
     * because an unseen server may be its primary.
     */
    private static String unconnectedMessage(GroupSnapshot snapshot) {
        List<String> names = List.copyOf(snapshot.unconnected().keySet());
        return names.size() == 1
                ? "not adopted: the agent of " + names.get(0) + " has not connected to its server yet"
                : "not adopted: the agents of " + String.join(", ", names) + " have not connected to their servers yet";
    }

    /**
     * The differences from the group's registration, with the remedy; null if there are none or the group is not
     * registered.
     */
    public static @Nullable String registrationMismatch(GroupSnapshot snapshot) {
        RegisteredGroup registered = snapshot.registered();
        if (registered == null) {
            return null;
        }
        List<String> differences = new ArrayList<>();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            MemberReport report = lastReport.report();
            if (!registered.members().contains(report.address())) {
                differences.add(report.member() + " is at " + report.address() + ", but the registered addresses are "
                        + RegisteredGroup.describe(registered.members()) + " (see 'address' in its agent's settings)");
            }
            if (!report.engine().equals(registered.engine())) {
                differences.add(report.member() + " has engine " + report.engine() + ", but the registered engine is "
                        + registered.engine() + " (see 'group' and 'engine' in its agent's settings)");
            }
        }
        SortedSet<HostPort> pendingMembers = snapshot.pendingMembers();
        if (!pendingMembers.isEmpty()) {
            differences.add("no agent reports for the registered servers " + RegisteredGroup.describe(pendingMembers)
                    + " (start ha-agent on their hosts)");
        }
        return differences.isEmpty() ? null : String.join("; ", differences);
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
                new Group.PrimaryTerm(primary.member(), primary.instance(), 0, "", new TreeSet<>(), "", 0),
                new Phase.Steady(),
                members,
                new Group.Maintenance(null, new TreeMap<>(), OperatorOverrides.NONE),
                new Group.History(
                        ConsecutiveFailovers.NONE, WriterHistory.UNKNOWN, MembershipHistory.NONE, LoggedKills.NONE),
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
                                : outdated.history().membership().secretId(),
                        actor,
                        evidence,
                        snapshot.timestampMillis()),
                "adopted with primary " + primary.member());
    }
}
