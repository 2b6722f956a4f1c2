package org.haarbiter.master.core.rules.shards;

import static org.haarbiter.master.core.rules.shards.RedisClusterSnapshot.statusOf;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.failover.FailoverInitiator;
import org.haarbiter.master.core.rules.selection.CandidateRanking;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/** Selects the candidate of a Redis Cluster shard, and starts or aborts its election. Stateless. */
public final class ShardElections {
    /** How often a shard that waits for another shard's election is evaluated. */
    private static final long QUEUE_POLL_NANOS = Nanos.ofMillis(10);

    private ShardElections() {}

    /**
     * True if the report proves that the server accepts no writes. A server that is only loading may finish at any
     * moment.
     */
    static boolean isDown(@Nullable ReceivedReport lastReport) {
        return lastReport != null && lastReport.report().state() == ServerState.DEAD;
    }

    static boolean isPrimaryDown(GroupSnapshot snapshot) {
        String primary = snapshot.adopted().primary();
        return snapshot.isFresh(primary) && isDown(snapshot.reportOf(primary));
    }

    public static boolean isPrimaryNotRunning(GroupSnapshot snapshot) {
        return !snapshot.isInState(ServerState.RUNNING, snapshot.adopted().primary());
    }

    /**
     * The verdict that ends a switchover whose primary has exited, or whose election cannot start; null if it may
     * continue.
     */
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
    public static @Nullable String switchoverBlocker(GroupSnapshot snapshot, String candidate) {
        ReceivedReport lastReport = snapshot.reportOf(candidate);
        if (lastReport == null || !isReplicaOfPrimary(snapshot, lastReport)) {
            return candidate + " is not a running replica of "
                    + snapshot.adopted().primary();
        }
        List<Problem> blockers = lastReport.report().checks().blockers();
        return blockers.isEmpty()
                ? RedisClusterSnapshot.migrationBlocker(snapshot)
                : candidate + " cannot be promoted: " + blockers.get(0).text();
    }

    /** The remedy for a shard that Redis Cluster cannot fail over. */
    public static Remedy takeover(GroupSnapshot snapshot) {
        return Remedy.run(
                "If Redis Cluster has lost the majority of its primaries, first make sure that they are stopped. Then, as a last resort, to take over without a vote and give up the writes that only the primary has",
                "failover " + snapshot.name() + " --accept-data-loss");
    }

    /** Waits for the hook and the replicas of a failover, selects the candidate, and starts its election. */
    static Verdict selectCandidate(GroupSnapshot snapshot, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        int hookMillis = snapshot.settings().hooks().failoverMillis();
        if (snapshot.observations().switchProgress().hookVeto() == null
                && snapshot.phaseNanos() < Nanos.ofMillis(hookMillis)) {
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
                    && (!sealing.acceptDataLoss()
                            || snapshot.phaseNanos()
                                    < Nanos.ofMillis(snapshot.settings().heartbeatTimeoutMillis()))) {
                return new Block("waiting for " + member.name() + " to lose its connection to " + group.primary());
            }
            replicas.add(lastReport);
        }

        List<ReceivedReport> candidates = replicas.stream()
                .filter(replica -> isCandidate(snapshot, sealing, replica, replicas))
                .toList();
        if (candidates.isEmpty()) {
            return new Block(
                    "no eligible replica has all writes of the others, so the failover is left to Redis Cluster"
                            + EligibilityCheck.describeIneligible(snapshot),
                    takeover(snapshot));
        }
        String candidate = CandidateRanking.best(snapshot, candidates).report().member();
        return sealing.acceptDataLoss()
                ? startElection(snapshot, candidate, TargetRole.TAKE_OVER, ": data loss accepted by an operator")
                : startElection(
                        snapshot,
                        candidate,
                        TargetRole.ELECT_FORCED,
                        ", the most advanced replica: the process of " + group.primary() + " has exited");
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
                && replica.report().checks().blockers().isEmpty()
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
}
