package org.haarbiter.master.core.rules;

import static org.haarbiter.common.model.ShardStatus.ELECTION_TIMEOUT_MILLIS;
import static org.haarbiter.master.core.rules.RedisClusterSnapshot.claimedEpoch;
import static org.haarbiter.master.core.rules.RedisClusterSnapshot.statusOf;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PeerList;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ShardStatus;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Fire;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * The rules and goals for a group that is one shard of a Redis Cluster. Redis Cluster decides which member is the primary, and the log
 * follows it. Without leases nothing stops a primary, so an election is forced only while the primary's own agent reports that its process
 * has exited. {@link LeasedShardRules} has the elections with leases. Stateless.
 */
public final class ShardRules {
    private static final Skip NOT_A_SHARD = new Skip("the group is not a Redis Cluster shard");

    /** How often a shard that waits for another shard's election is evaluated. */
    private static final long QUEUE_POLL_NANOS = Timeouts.nanos(10);

    private ShardRules() {}

    /** The verdict that replaces a rule's own for a shard; null if the rule applies unchanged. */
    static @Nullable Verdict override(Rule rule, GroupSnapshot snapshot) {
        boolean leased = isLeased(snapshot);
        return switch (rule) {
            case MEMBER_JOINS -> checkJoin(snapshot);
            case UNMANAGED_ACKS,
                    COMMITS_CANCELLED,
                    CANDIDATE_LOST,
                    SELECT_SWITCHOVER_CANDIDATE,
                    ABORT_SWITCHOVER,
                    DRAIN_LOST,
                    SELECT_FAILOVER_CANDIDATE,
                    ACKS_DRIFTED,
                    RESTARTED_WHILE_PAUSED,
                    PRIMARY_RESTARTED,
                    PRIMARY_RESET,
                    PRIMARY_ISOLATED,
                    DECREASE_ACKS,
                    SYNC_REPLICAS_LOST,
                    MEMBER_OUT_OF_SYNC,
                    MEMBER_RESYNC,
                    MEMBER_REBUILD,
                    REBUILD_STOPPED,
                    INCREASE_ACKS -> new Skip("it does not apply to a Redis Cluster shard");
            case PRIMARY_HUNG, UPDATE_LEASE_PEERS ->
                leased ? null : new Skip("it does not apply to a Redis Cluster shard without leases");
            case PRIMARY_UNREACHABLE -> leased ? null : checkUnreachable(snapshot);
            default -> null;
        };
    }

    private static boolean isLeased(GroupSnapshot snapshot) {
        return snapshot.adopted().positionKind().usesLeases();
    }

    private static Verdict checkUnreachable(GroupSnapshot snapshot) {
        String primary = snapshot.adopted().primary();
        return new Skip(
                snapshot.isUnreachable(primary)
                        ? primary
                                + " is unreachable but may still accept writes, so its failover is left to Redis Cluster"
                        : primary + " is reachable");
    }

    /** {@link Rule#SHARD_ELECTED}. */
    static Verdict checkElected(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!group.positionKind().electsPrimary()) {
            return NOT_A_SHARD;
        }
        ReceivedReport elected = electedMember(snapshot);
        if (elected == null) {
            return new Skip("no member is known to be the shard's primary");
        }

        MemberReport report = elected.report();
        boolean samePrimary = report.member().equals(group.primary());
        boolean sameProcess = samePrimary && report.instance().equals(group.primaryInstance());
        String message = samePrimary
                ? report.member()
                        + (sameProcess
                                ? " is still the shard's primary"
                                : " was restarted, and is still the shard's primary")
                : "Redis Cluster has promoted " + report.member();
        if (!group.phase().isSelectingCandidate()) {
            return sameProcess
                    ? new Skip(message)
                    : FailoverInitiator.start(
                            snapshot, samePrimary ? Trigger.PRIMARY_RESTARTED : Trigger.SHARD_ELECTED, message, null);
        }

        // A switchover replaces a working primary, and a takeover one that has lost its majority.
        TargetRole role = electionRole(group.phase());
        boolean named = group.phase() instanceof Phase.Sealing sealing
                && group.primary().equals(sealing.target());
        if (samePrimary
                && (role == TargetRole.ELECT || (role == TargetRole.TAKE_OVER && !report.writable() && !named))) {
            return new Skip(message);
        }
        Verdict objection = isLeased(snapshot) ? LeasedShardRules.checkElected(snapshot, samePrimary, message) : null;
        if (objection != null) {
            return objection;
        }
        TreeSet<String> replicas = new TreeSet<>();
        group.replicas().forEach(replica -> replicas.add(replica.name()));
        TreeMap<String, String> evidence = new TreeMap<>(snapshot.evidence());
        evidence.putAll(snapshot.timestamps().switchDurations());
        return new Fire(
                new SwitchEntries.CandidateSelected(
                        group.name(),
                        group.epoch(),
                        report.member(),
                        report.instance(),
                        report.serverId(),
                        claimedEpoch(elected),
                        report.received(),
                        replicas,
                        message,
                        evidence,
                        snapshot.timestampMillis()),
                message);
    }

    /** The running member whose claim to the shard's slots is the newest; null if there is none. */
    private static @Nullable ReceivedReport electedMember(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport newest = snapshot.reportOf(group.primary());
        // A replaced primary soon stops being writable. Until then, the other claim may concern another shard's slots.
        if (!isWritable(snapshot, group.primary())) {
            for (String member : group.members().keySet()) {
                ReceivedReport lastReport = snapshot.reportOf(member);
                if (snapshot.isInState(ServerState.RUNNING, member)
                        && claimedEpoch(lastReport) > claimedEpoch(newest)) {
                    newest = lastReport;
                }
            }
        }
        if (newest == null
                || !snapshot.isInState(ServerState.RUNNING, newest.report().member())) {
            return null;
        }
        // A former primary that restarts behind a partition still claims the slots.
        long logged = group.primaryTerm().configEpoch();
        return claimedEpoch(newest) >= (newest.report().member().equals(group.primary()) ? logged : logged + 1)
                ? newest
                : null;
    }

    private static boolean isWritable(GroupSnapshot snapshot, String member) {
        ReceivedReport lastReport = snapshot.reportOf(member);
        return lastReport != null
                && snapshot.isInState(ServerState.RUNNING, member)
                && lastReport.report().writable();
    }

    /** True if the report proves that the server accepts no writes. A server that is only loading may finish at any moment. */
    private static boolean isDown(@Nullable ReceivedReport lastReport) {
        return lastReport != null && lastReport.report().state() == ServerState.DEAD;
    }

    private static boolean isPrimaryDown(GroupSnapshot snapshot) {
        String primary = snapshot.adopted().primary();
        return snapshot.isFresh(primary) && isDown(snapshot.reportOf(primary));
    }

    private static boolean isPrimaryDownOrHung(GroupSnapshot snapshot) {
        return isPrimaryDown(snapshot)
                || snapshot.isInState(ServerState.HUNG, snapshot.adopted().primary());
    }

    /** The kind of election of a switch that is selecting its candidate. */
    private static TargetRole electionRole(Phase phase) {
        if (phase instanceof Phase.Electing electing) {
            return electing.role();
        }
        if (phase instanceof Phase.Sealing sealing) {
            return sealing.acceptDataLoss() ? TargetRole.TAKE_OVER : TargetRole.ELECT_FORCED;
        }
        return TargetRole.ELECT;
    }

    /** {@link Rule#SHARD_ELECTION}. */
    static Verdict checkElection(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (!group.positionKind().electsPrimary()) {
            return NOT_A_SHARD;
        }
        if (!group.phase().isSelectingCandidate()) {
            return new Skip("no switch is in progress");
        }
        if (isLeased(snapshot)) {
            return LeasedShardRules.checkElection(snapshot);
        }
        if (electionRole(group.phase()) == TargetRole.ELECT) {
            return checkSwitchover(snapshot);
        }
        if (group.phase() instanceof Phase.Sealing sealing) {
            return checkFailover(snapshot, sealing);
        }

        String candidate = ((Phase.Electing) group.phase()).candidate();
        if (snapshot.isInState(ServerState.DEAD, candidate) || snapshot.isUnreachable(candidate)) {
            return FailoverInitiator.start(
                    snapshot, Trigger.CANDIDATE_LOST, "candidate " + candidate + " failed", null);
        }
        return snapshot.phaseNanos() < Timeouts.nanos(ELECTION_TIMEOUT_MILLIS)
                ? new Block("waiting for Redis Cluster to promote " + candidate)
                : new Block(
                        "Redis Cluster has not promoted " + candidate
                                + ", which needs the votes of a majority of the primaries",
                        takeover(snapshot));
    }

    private static Verdict checkSwitchover(GroupSnapshot snapshot) {
        Verdict end = endOfSwitchover(snapshot);
        if (end != null) {
            return end;
        }
        if (snapshot.adopted().phase() instanceof Phase.Electing electing) {
            // The request and its result are each one heartbeat late at most.
            long timeoutMillis = ELECTION_TIMEOUT_MILLIS + snapshot.timeouts().heartbeatTimeoutMillis();
            return snapshot.phaseNanos() < Timeouts.nanos(timeoutMillis)
                    ? new Block("waiting for Redis Cluster to promote " + electing.candidate())
                    : abort(
                            snapshot,
                            "Redis Cluster has not promoted " + electing.candidate() + " within " + timeoutMillis
                                    + " ms");
        }
        String candidate = ((Phase.Draining) snapshot.adopted().phase()).candidate();
        return startElection(snapshot, candidate, TargetRole.ELECT, "");
    }

    /** The verdict that ends a switchover whose primary has exited, or whose election cannot start; null if it may continue. */
    static @Nullable Verdict endOfSwitchover(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (isPrimaryDown(snapshot)) {
            return FailoverInitiator.start(
                    snapshot, Trigger.DRAIN_LOST, group.primary() + " exited during the switchover", null);
        }
        String blocker = group.phase() instanceof Phase.Draining draining
                ? switchoverBlocker(snapshot, draining.candidate())
                : null;
        return blocker == null ? null : abort(snapshot, blocker);
    }

    /** Why a shard cannot be switched over to this replica now; null if it can. */
    static @Nullable String switchoverBlocker(GroupSnapshot snapshot, String candidate) {
        ReceivedReport lastReport = snapshot.reportOf(candidate);
        if (lastReport == null || !isReplicaOfPrimary(snapshot, lastReport)) {
            return candidate + " is not a running replica of "
                    + snapshot.adopted().primary();
        }
        List<Problem> blockers = lastReport.report().eligibility().blockers();
        return blockers.isEmpty()
                ? migrationBlocker(snapshot)
                : candidate + " cannot be promoted: " + blockers.get(0).text();
    }

    static @Nullable String migrationBlocker(GroupSnapshot snapshot) {
        ShardStatus shard = statusOf(snapshot.reportOf(snapshot.adopted().primary()));
        return shard != null && shard.migrating()
                ? snapshot.adopted().primary()
                        + " is migrating a slot, which its replicas may not know (finish the migration first)"
                : null;
    }

    /** Why an operator cannot start a failover of this shard; null if they can. */
    public static @Nullable String failoverBlocker(GroupSnapshot snapshot, boolean acceptDataLoss) {
        Group group = snapshot.adopted();
        if (isWritable(snapshot, group.primary()) && !(isLeased(snapshot) && acceptDataLoss)) {
            return group.primary() + " accepts writes"
                    + (isLeased(snapshot) ? "" : ", and a Redis Cluster node without leases cannot be fenced")
                    + " (hactl switchover " + group.name() + " --reason ... replaces it)";
        }
        if (acceptDataLoss) {
            String migration = migrationBlocker(snapshot);
            return migration == null
                    ? null
                    : migration
                            + ". If it is lost, make sure that it is stopped, run CLUSTER FAILOVER TAKEOVER on its most advanced"
                            + " replica, and then repair the slot with 'redis-cli --cluster fix'";
        }
        if (isLeased(snapshot)) {
            return group.phase() instanceof Phase.Electing electing
                    ? takeover(snapshot).appendTo("the election of " + electing.candidate() + " may still succeed")
                    : null;
        }
        return isPrimaryDown(snapshot) ? null : takeover(snapshot).appendTo(notDownMessage(group));
    }

    /** Why no replica could be elected if a drill killed this shard's primary; null if one could. */
    public static @Nullable String drillBlocker(GroupSnapshot snapshot) {
        return RedisClusterSnapshot.of(snapshot).majorityBlocker(ShardRules::isPrimaryNotRunning);
    }

    static boolean isPrimaryNotRunning(GroupSnapshot snapshot) {
        return !snapshot.isInState(ServerState.RUNNING, snapshot.adopted().primary());
    }

    private static String notDownMessage(Group group) {
        return "the process of " + group.primary()
                + " is not known to have exited, so its failover is left to Redis Cluster";
    }

    /** The remedy for a shard that Redis Cluster cannot fail over. */
    public static Remedy takeover(GroupSnapshot snapshot) {
        return Remedy.run(
                "If Redis Cluster has lost the majority of its primaries, first make sure that they are stopped. Then, to take over without a vote",
                "failover " + snapshot.name() + " --accept-data-loss");
    }

    private static Verdict checkFailover(GroupSnapshot snapshot, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        if (!sealing.acceptDataLoss()) {
            // A failed election would keep the replica from starting another for four node timeouts.
            String blocker = isPrimaryDown(snapshot)
                    ? RedisClusterSnapshot.of(snapshot).majorityBlocker(ShardRules::isPrimaryDownOrHung)
                    : notDownMessage(group);
            if (blocker != null) {
                return new Block(blocker, takeover(snapshot));
            }
        }
        String reason = ", the most advanced replica: the process of " + group.primary() + " has exited";
        return selectCandidate(
                snapshot, sealing, candidate -> startElection(snapshot, candidate, TargetRole.ELECT_FORCED, reason));
    }

    /**
     * Waits for the hook and the replicas of a failover, and selects the candidate.
     *
     * @param elect starts the candidate's election, unless an operator has requested a takeover
     */
    static Verdict selectCandidate(GroupSnapshot snapshot, Phase.Sealing sealing, Function<String, Verdict> elect) {
        Group group = snapshot.adopted();
        boolean leased = isLeased(snapshot);
        int hookMillis = snapshot.timeouts().hooks().failoverMillis();
        if (snapshot.timestamps().hookVeto() == null && snapshot.phaseNanos() < Timeouts.nanos(hookMillis)) {
            return new Block("waiting up to " + hookMillis + " ms for the pre-switch hook");
        }

        List<ReceivedReport> replicas = new ArrayList<>();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null || !isReplicaOfPrimary(snapshot, lastReport)) {
                continue;
            }
            // The link to an unreachable primary stays open for a minute, so the wait has a timeout.
            if (lastReport.report().sealedEpoch() != group.epoch()
                    && ((!sealing.acceptDataLoss() && !leased)
                            || snapshot.phaseNanos()
                                    < Timeouts.nanos(snapshot.timeouts().heartbeatTimeoutMillis()))) {
                return new Block("waiting for " + member.name() + " to lose its connection to " + group.primary());
            }
            replicas.add(lastReport);
        }

        List<ReceivedReport> candidates = replicas.stream()
                .filter(replica -> isCandidate(snapshot, sealing, replica, replicas))
                .toList();
        if (candidates.isEmpty()) {
            return new Block(
                    "no eligible replica has all writes of the others"
                            + (leased ? "" : ", so the failover is left to Redis Cluster")
                            + SwitchoverInitiator.describeIneligible(snapshot),
                    takeover(snapshot));
        }
        String candidate = CandidateRanking.best(snapshot, candidates).report().member();
        return sealing.acceptDataLoss()
                ? startElection(snapshot, candidate, TargetRole.TAKE_OVER, ": data loss accepted by an operator")
                : elect.apply(candidate);
    }

    private static boolean isCandidate(
            GroupSnapshot snapshot, Phase.Sealing sealing, ReceivedReport replica, List<ReceivedReport> replicas) {
        String name = replica.report().member();
        boolean named = name.equals(sealing.target());
        if (sealing.target() != null && !named) {
            return false;
        }
        boolean mostAdvanced =
                replicas.stream().allMatch(other -> replica.received().covers(other.received()));
        if (sealing.acceptDataLoss()) {
            return named || mostAdvanced;
        }
        return mostAdvanced
                && replica.report().eligibility().blockers().isEmpty()
                && (named
                        || EligibilityCheck.ineligibleReason(
                                        snapshot, snapshot.adopted().member(name))
                                == null);
    }

    static boolean isReplicaOfPrimary(GroupSnapshot snapshot, ReceivedReport lastReport) {
        return snapshot.isInState(ServerState.RUNNING, lastReport.report().member())
                && lastReport.report().server().shard() != null
                && snapshot.adopted()
                        .primaryMember()
                        .address()
                        .equals(lastReport.report().source());
    }

    /**
     * Starts the election, unless another shard's is running.
     *
     * @param details follows the command and the candidate's name in the logged reason
     */
    static Verdict startElection(GroupSnapshot snapshot, String candidate, TargetRole role, String details) {
        Group group = snapshot.adopted();
        ShardStatus shard = Objects.requireNonNull(statusOf(snapshot.reportOf(candidate)));
        String option = role == TargetRole.ELECT ? "" : role == TargetRole.TAKE_OVER ? " TAKEOVER" : " FORCE";
        String reason = "CLUSTER FAILOVER" + option + " on " + candidate + details;
        Phase.Electing election = new Phase.Electing(candidate, role, shard.cluster(), snapshot.timestampMillis());
        String competitor = election.competitor(snapshot.state());
        return competitor != null
                ? new Block(
                        "waiting for the election in group '" + competitor + "' of the same Redis Cluster",
                        false,
                        snapshot.nowNanos() + QUEUE_POLL_NANOS)
                : new Fire(
                        new SwitchEntries.ElectionStarted(
                                group.name(), group.epoch(), election, reason, snapshot.timestampMillis()),
                        reason);
    }

    static Fire abort(GroupSnapshot snapshot, String cause) {
        return new Fire(
                new SwitchEntries.SwitchAborted(
                        snapshot.name(), snapshot.adopted().epoch(), cause, snapshot.timestampMillis()),
                cause);
    }

    /** {@link Rule#MEMBER_JOINS} for a shard: a member joins once Redis Cluster has made it a replica. */
    private static Verdict checkJoin(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            MemberReport report = lastReport.report();
            Member logged = group.members().get(report.member());
            boolean changed = logged == null
                    || logged.status() != MembershipStatus.IN_SYNC
                    || logged.electable() != report.electable();
            if (changed
                    && group.phase() instanceof Phase.Steady
                    && isReplicaOfPrimary(snapshot, lastReport)
                    && lastReport.isReplicating()) {
                Member member = Member.of(report, MembershipStatus.IN_SYNC)
                        .withAddress(logged == null ? report.address() : logged.address());
                return new Fire(
                        MemberEntries.MemberJoined.of(
                                group.name(),
                                group.epoch(),
                                member,
                                "it replicates from " + group.primary(),
                                snapshot.timestampMillis()),
                        report.member() + " joins");
            }
        }
        return new Skip("no member is waiting to join");
    }

    /** The goal of a shard's member, other than a primary with leases. */
    static Goal goal(
            Group group, ReceivedReport lastReport, Map<String, ReceivedReport> reports, long term, Timeouts timeouts) {
        String name = lastReport.report().member();
        if (!group.members().containsKey(name)) {
            return goal(group, term, TargetRole.OBSERVE, 0, "the member is not part of the group yet");
        }
        if (name.equals(group.primary())) {
            return group.phase() instanceof Phase.Drilling
                            && lastReport.report().instance().equals(group.primaryInstance())
                    ? goal(group, term, TargetRole.KILLED, 0, "a drill is in progress")
                    : goal(
                            group,
                            term,
                            TargetRole.PRIMARY,
                            timeouts.leaseMillis(),
                            "primary of epoch " + group.epoch());
        }

        if (group.phase() instanceof Phase.Electing electing
                && electing.candidate().equals(name)) {
            ReceivedReport primary = reports.get(group.primary());
            boolean stillDown = primary != null
                    && isDown(primary)
                    && lastReport.arrivedNanos() - primary.arrivedNanos()
                            < Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
            if (electing.role() != TargetRole.ELECT_FORCED
                    || stillDown
                    || group.positionKind().usesLeases()) {
                return goal(group, term, electing.role(), timeouts.leaseMillis(), "it replaces " + group.primary());
            }
        }
        return group.phase() instanceof Phase.Sealing
                ? goal(group, term, TargetRole.SEALED, 0, "a switch is in progress")
                : goal(group, term, TargetRole.REPLICA, 0, "replica of " + group.primary());
    }

    private static Goal goal(Group group, long term, TargetRole role, long leaseMillis, String reason) {
        HostPort source = role == TargetRole.REPLICA || role.isElection()
                ? group.primaryMember().address()
                : null;
        return new Goal(term, group.epoch(), role, source, "", leaseMillis, 0, false, null, PeerList.NONE, reason);
    }
}
