package org.haarbiter.master.core.rules.forecast;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.PauseAllowance;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.SemiSyncRules;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.adoption.AdoptionCheck;
import org.haarbiter.master.core.rules.adoption.LogRecovery;
import org.haarbiter.master.core.rules.adoption.ObservationRule;
import org.haarbiter.master.core.rules.failover.PrimaryUnreachableRule;
import org.haarbiter.master.core.rules.failover.Readiness;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast.Acks;
import org.haarbiter.master.core.rules.forecast.SiteLossForecast.Outcome;
import org.haarbiter.master.core.rules.goals.GoalPlanner;
import org.haarbiter.master.core.rules.selection.CandidateRanking;
import org.haarbiter.master.core.rules.selection.LosslessProof;
import org.haarbiter.master.core.rules.shards.RedisClusterSnapshot;
import org.haarbiter.master.core.rules.shards.ShardElections;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.InitialAcks;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.jspecify.annotations.Nullable;

/**
 * Computes a {@link SiteLossForecast}. It gives the rules' own checks a snapshot in which the site's members have
 * fallen silent, so a change of those checks changes the forecast too. An instance evaluates one group and one site.
 */
public final class SiteLossPredictor {
    private static final String NOTHING = "nothing";

    private final GroupSnapshot now;
    private final GroupSnapshot after;
    private final Group group;
    private final ReceivedReport primary;
    private final MasterPlacement masters;
    private final String site;

    private SiteLossPredictor(GroupSnapshot now, ReceivedReport primary, MasterPlacement masters, String site) {
        this.now = now;
        this.group = now.adopted();
        this.primary = primary;
        this.masters = masters;
        this.site = site;
        this.after = now.withSilent(this::isInSite);
    }

    /**
     * Predicts the loss of a site, which need not have a member of the group. A pure function. For a Redis Cluster
     * shard it takes time in proportion to the number of groups in the fleet.
     */
    public static SiteLossForecast predict(GroupSnapshot snapshot, MasterPlacement masters, String site) {
        Group group = snapshot.group();
        if (group == null) {
            return notAdopted(snapshot, site);
        }
        if (LogRecovery.isOutdated(snapshot)) {
            return unknown("The masters have an older state than the agents.");
        }
        if (!(group.phase() instanceof Phase.Steady)) {
            return unknown("A switch is in progress.");
        }
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null) {
            return unknown(group.primary() + " is not known to be writable now.");
        }
        SiteLossPredictor predictor = new SiteLossPredictor(snapshot, primary, masters, site);
        return predictor.isInSite(group.primary()) ? predictor.withoutPrimary() : predictor.withPrimary();
    }

    private static SiteLossForecast notAdopted(GroupSnapshot snapshot, String site) {
        ReceivedReport primary = AdoptionCheck.isObserved(snapshot)
                ? snapshot.reportOf(snapshot.observedPrimary().member())
                : null;
        return primary != null && primary.report().site().equals(site)
                ? new SiteLossForecast(
                        Outcome.STOPS,
                        null,
                        List.of(),
                        null,
                        "unknown",
                        "The group is only observed, so nothing fails over.",
                        ObservationRule.remedy(snapshot))
                : unknown("The group is not adopted.");
    }

    private static SiteLossForecast unknown(String reason) {
        return new SiteLossForecast(Outcome.UNKNOWN, null, List.of(), null, "unknown", reason, Remedy.NONE);
    }

    // The primary is in another site.

    private SiteLossForecast withPrimary() {
        SiteLossForecast stopped = checkPeerLease();
        stopped = stopped != null ? stopped : checkShardMajority();
        if (stopped != null) {
            return stopped;
        }
        List<Member> left = replicas(replica -> replica.ackRole() == AckRole.SYNC
                && after.runningReport(replica.name()) != null
                && reportOf(replica.name()).report().receiving());
        if (left.size() < group.requiredAcks()) {
            return withTooFewAcks(left);
        }
        List<Member> acknowledging = group.commitsWait() ? left : List.of();
        Acks acks = Acks.of(group.primaryMember(), acknowledging);
        if (!masters.keepsQuorum(site)) {
            String lease = group.protocol().usesLeases()
                    ? group.primary() + " stays writable with a peer lease from " + String.join(", ", group.peers())
                    : group.primary() + " needs no lease";
            return continues(acknowledging, 0, quorumLost() + " " + lease + ", but the arbiter cannot fail over.");
        }
        return group.members().keySet().stream().noneMatch(this::isInSite)
                ? new SiteLossForecast(
                        Outcome.UNAFFECTED, acks, List.of(), 0L, NOTHING, "It has no member there.", Remedy.NONE)
                : continues(acknowledging, 0, "Writes continue" + describe(acknowledging) + ".");
    }

    /** Null if the primary keeps a lease. */
    private @Nullable SiteLossForecast checkPeerLease() {
        if (masters.keepsQuorum(site) || !group.protocol().usesLeases()) {
            return null;
        }
        List<String> lostPeers =
                group.peers().stream().filter(peer -> !after.isFresh(peer)).toList();
        String cause;
        if (now.settings().onQuorumLoss() == QuorumLossPolicy.FENCE) {
            cause = "on-quorum-loss is fence";
        } else if (group.peers().isEmpty()) {
            cause = "no replica is known to grant a peer lease";
        } else if (!lostPeers.isEmpty()) {
            cause = "it needs a peer lease from " + String.join(", ", lostPeers);
        } else {
            return null;
        }
        return stops(quorumLost() + " " + group.primary() + " is fenced, because " + cause + ".", keepQuorum());
    }

    /** Follows {@code SyncSetRule} and {@link SemiSyncRules#check}. */
    private SiteLossForecast withTooFewAcks(List<Member> left) {
        List<Member> acknowledging = left.isEmpty() && SyncSetPlanner.appliesTo(group) ? standIns() : left;
        // A pause lets other replicas stand in, but does not lower the required acks.
        boolean onlyStandIns = acknowledging.size() >= group.requiredAcks();
        SiteLossForecast undecided = onlyStandIns && masters.keepsQuorum(site)
                ? null
                : checkLeaderActs("Too few replicas would be left for the writes of " + group.primary() + ". ");
        if (undecided != null) {
            return undecided;
        }
        long graceMillis = now.settings().waits().standInDelayNanos() / 1_000_000;
        // The required acks are lowered by at least one in each timeout.
        long waitMillis = Math.max(graceMillis, (group.requiredAcks() - acknowledging.size()) * timeoutMillis());
        if (acknowledging.isEmpty()) {
            if (SyncSetPlanner.lostOtherSite(group, group.primaryMember().site(), member -> !after.isFresh(member))
                    != null) {
                waitMillis = graceMillis;
            } else if (group.policy().onNoSyncReplica() != NoSyncReplicaPolicy.DEGRADE) {
                return stops(
                        "No replica would be left, and the writes of " + group.primary() + " need one.", degrade());
            }
        }
        return continues(acknowledging, waitMillis, "Writes wait, and then continue" + describe(acknowledging) + ".");
    }

    private List<Member> standIns() {
        List<Member> ready = replicas(replica -> SyncSetPlanner.isReady(after, replica, primary));
        List<Member> remote = ready.stream().filter(group::isRemote).toList();
        return SyncSetPlanner.prefersRemote(now) && !remote.isEmpty() ? remote : ready;
    }

    private SiteLossForecast continues(List<Member> acknowledging, long waitMillis, String reason) {
        Acks acks = Acks.of(group.primaryMember(), acknowledging);
        return new SiteLossForecast(Outcome.CONTINUES, acks, List.of(), waitMillis, NOTHING, reason, Remedy.NONE);
    }

    private String describe(List<Member> acknowledging) {
        if (!acknowledging.isEmpty()) {
            return " with acks from " + names(acknowledging);
        }
        return group.commitsWait() ? " without acks" : "";
    }

    // The primary is in the site.

    private SiteLossForecast withoutPrimary() {
        if (group.members().keySet().stream().allMatch(this::isInSite)) {
            return stops("All members are in site " + site + ".", new Remedy("Add a replica in another site.", ""));
        }
        SiteLossForecast stopped = checkShardMajority();
        if (stopped != null) {
            return stopped;
        }
        if (!group.protocol().usesLeases()) {
            return withClusterFailover();
        }
        stopped = checkLeaderActs("");
        if (stopped != null) {
            return stopped;
        }
        Readiness readiness = Readiness.of(after);
        stopped = checkFailover(readiness);
        if (stopped != null) {
            return stopped;
        }
        // A replica that does not replicate now could not catch up.
        List<ReceivedReport> eligible = readiness.candidates().stream()
                .filter(Readiness.of(now).candidates()::contains)
                .map(this::reportOf)
                .toList();
        return eligible.isEmpty() ? stopsWithoutCandidate() : withFailoverTo(rank(eligible));
    }

    /** Null if a failover would start and select a candidate. */
    private @Nullable SiteLossForecast checkFailover(Readiness readiness) {
        List<Member> lostAcks = group.syncSet().stream()
                .filter(replica -> isInSite(replica.name()))
                .toList();
        if (group.isLosslessByAcks() && group.commitsWait() && lostAcks.size() >= group.requiredAcks()) {
            return stops(
                    "A write may be acknowledged only by " + names(lostAcks)
                            + ", in the primary's site, so a failover could lose it.",
                    group.mustSurviveSite()
                            ? new Remedy(
                                    "A local replica stops acknowledging once an electable one in another site has caught up.",
                                    "")
                            : Remedy.run(
                                    "To have every write in two sites",
                                    "group set " + group.name() + " --survive site"));
        }
        if (!readiness.blockers().isEmpty()) {
            Problem blocker = readiness.blockers().get(0);
            return stops(blocker.message(), Remedy.of(blocker));
        }
        String gap = group.isLosslessByAcks() ? LosslessProof.proofGap(after, after.runningReplicas()) : null;
        return gap == null
                ? null
                : stops(
                        "A failover could not prove that no write is lost: " + gap + ".",
                        new Remedy("Wait until the replicas have caught up.", ""));
    }

    /**
     * The replicas that may win, the likeliest first. Among equally preferred ones, the positions at the time of the
     * loss decide.
     */
    private List<Member> rank(List<ReceivedReport> eligible) {
        boolean catchesUp =
                !group.protocol().streamed() && group.policy().promotion().catchUpTimeoutMillis() > 0;
        ReceivedReport first =
                catchesUp ? CandidateRanking.preferred(now, eligible) : CandidateRanking.best(now, eligible);
        return eligible.stream()
                .filter(other -> !catchesUp || !CandidateRanking.isPreferredTo(now, first, other))
                .sorted(Comparator.comparing(
                        other -> !other.report().member().equals(first.report().member())))
                .map(other -> group.member(other.report().member()))
                .toList();
    }

    /** How long a group that can lose writes waits for a lost primary. */
    private long unreachableMillis() {
        if (!PrimaryUnreachableRule.usesHostProbes(group) || !now.leases().acceptsPeerRequests(group.primary())) {
            return PauseAllowance.agentNanos(now, primary) / 1_000_000;
        }
        // The replicas' suspicion timeout is about one heartbeat interval in every profile.
        return Math.max(
                now.settings().maxPauseMillis(group) + now.settings().waits().heartbeatIntervalMillis(),
                GoalPlanner.steadyLeaseMillis(group, primary.report(), now.settings()));
    }

    private SiteLossForecast withFailoverTo(List<Member> candidates) {
        Member candidate = candidates.get(0);
        long cooldownMillis = now.cooldownRemainingMillis(Trigger.PRIMARY_UNREACHABLE);
        // Sealed replicas stop a primary that waits for acks. Any other one must lose its lease.
        long detectionMillis = group.durability() != Durability.LOSSLESS
                ? unreachableMillis()
                : Math.max(
                        now.settings().heartbeatTimeoutMillis(),
                        group.isLosslessByAcks()
                                ? 0
                                : GoalPlanner.steadyLeaseMillis(group, primary.report(), now.settings()));
        long waitMillis = Math.max(cooldownMillis, detectionMillis);
        String reason =
                describeFailover(candidates) + (cooldownMillis > 0 ? ", once the failover cooldown has ended." : ".");
        List<Member> acknowledging = List.of();
        if (SyncSetPlanner.appliesTo(group)) {
            InitialAcks initial = SyncSetPlanner.atSelection(
                    after,
                    candidate.name(),
                    new TreeSet<>(
                            after.reachableReplicas().stream().map(Member::name).toList()),
                    after.runningReplicas());
            Map<String, AckRole> roles = initial.roles();
            acknowledging = replicas(replica -> roles.get(replica.name()) == AckRole.SYNC);
            if (acknowledging.isEmpty() && initial.lostSite().isEmpty()) {
                if (group.policy().onNoSyncReplica() != NoSyncReplicaPolicy.DEGRADE) {
                    return stops(
                            candidate.name() + " would be promoted, but no replica could acknowledge its writes.",
                            degrade());
                }
                waitMillis += timeoutMillis();
            }
        }
        Acks acks = Acks.of(candidate, acknowledging);
        if (group.protocol().streamed()) {
            reason += " The stream must survive the site.";
        } else if (group.isLosslessByAcks()) {
            reason += switch (acks) {
                case REMOTE -> " Every write is still in two sites.";
                case LOCAL -> " Replicas in its own site acknowledge its writes.";
                case NONE -> " Its writes wait for no ack until a replica is back.";
            };
        }
        return new SiteLossForecast(
                Outcome.FAILS_OVER,
                acks,
                candidates.stream().map(Member::name).toList(),
                waitMillis,
                group.describeFailoverLoss() + describeBacklog(candidate),
                reason,
                Remedy.NONE);
    }

    private static String describeFailover(List<Member> candidates) {
        return "Failover to "
                + candidates.stream()
                        .map(member -> member.name() + " (" + member.site() + ")")
                        .collect(Collectors.joining(" or "));
    }

    /** What the candidate of a group that may lose writes is missing now, as a suffix; empty if nothing. */
    private String describeBacklog(Member candidate) {
        Position newest = now.positions().newest();
        long missing = newest == null || group.durability() == Durability.LOSSLESS
                ? 0
                : newest.countAheadOf(reportOf(candidate.name()).received());
        return missing == 0 ? "" : " (now " + missing + " " + group.protocol().unit() + ")";
    }

    // Redis Cluster.

    /** The arbiter leaves an unreachable primary to Redis Cluster, which needs no master and ignores a pause. */
    private SiteLossForecast withClusterFailover() {
        List<Member> candidates = replicas(replica -> after.runningReport(replica.name()) != null
                && reportOf(replica.name()).isReplicating()
                && EligibilityCheck.promotionBlocker(now, replica) == null);
        return candidates.isEmpty()
                ? stopsWithoutCandidate()
                : new SiteLossForecast(
                        Outcome.FAILS_OVER,
                        Acks.NONE,
                        candidates.stream().map(Member::name).toList(),
                        null,
                        "recent writes, without a limit" + describeBacklog(candidates.get(0)),
                        describeFailover(candidates) + ", by Redis Cluster after cluster-node-timeout.",
                        Remedy.NONE);
    }

    /**
     * Null unless the group is a shard whose cluster would lose its majority of primaries for good. All its shards then
     * reject writes.
     */
    private @Nullable SiteLossForecast checkShardMajority() {
        if (RedisClusterSnapshot.statusOf(primary) == null) {
            return null;
        }
        RedisClusterSnapshot cluster = RedisClusterSnapshot.of(now);
        String noMajority = cluster.majorityBlockerWithout(shard ->
                shard.adopted().primaryMember().site().equals(site) || ShardElections.isPrimaryNotRunning(shard));
        if (noMajority == null) {
            return null;
        }
        return stops(
                "Redis Cluster loses its majority: " + noMajority + ". Only an operator can take over.",
                new Remedy("Spread the primaries over three sites.", ""));
    }

    // Both cases.

    /** Null if there would be a leader that may change the group. The reason starts with the prefix. */
    private @Nullable SiteLossForecast checkLeaderActs(String prefix) {
        if (!masters.keepsQuorum(site)) {
            return stops(prefix + quorumLost() + " Nothing can be decided without it.", keepQuorum());
        }
        return now.pause() == null
                ? null
                : stops(
                        prefix + "Automatic actions are paused.",
                        Remedy.run("To end the pause", "resume " + now.pauseScope()));
    }

    private Remedy keepQuorum() {
        return new Remedy(
                masters.allReachable().keepsQuorum(site)
                        ? "Bring the unreachable masters back."
                        : "Place the masters in three sites, so that no site has half of them.",
                "");
    }

    private String quorumLost() {
        return "The masters lose their quorum (" + masters.survivors(site).size() + " of "
                + masters.sites().size() + " left).";
    }

    private Remedy degrade() {
        return Remedy.run("To allow writes without one", "group set " + group.name() + " --on-no-sync-replica degrade")
                .precededBy("Add a replica outside site " + site + ".");
    }

    private SiteLossForecast stops(String reason, Remedy remedy) {
        return new SiteLossForecast(Outcome.STOPS, null, List.of(), null, lossWithoutReturn(), reason, remedy);
    }

    private SiteLossForecast stopsWithoutCandidate() {
        return stops("No eligible replica outside the site is replicating.", new Remedy("Repair one.", ""));
    }

    /** What is only in the site, and so is lost if the site is. */
    private String lossWithoutReturn() {
        if (!isInSite(group.primary())) {
            return NOTHING;
        }
        if (group.members().keySet().stream().allMatch(this::isInSite)) {
            return "all data, unless the site returns";
        }
        if (group.protocol().streamed()) {
            return group.describeFailoverLoss();
        }
        return group.isLosslessByAcks() && LosslessProof.proofGap(after, after.runningReplicas()) == null
                ? NOTHING
                : "recent writes, unless the site returns";
    }

    private long timeoutMillis() {
        return now.settings().waits().syncReplicaTimeoutMillis();
    }

    private boolean isInSite(String member) {
        Member known = group.members().get(member);
        return known != null && known.site().equals(site);
    }

    private ReceivedReport reportOf(String member) {
        return Objects.requireNonNull(now.reportOf(member));
    }

    private List<Member> replicas(Predicate<Member> condition) {
        return group.replicas().stream().filter(condition).toList();
    }

    private static String names(List<Member> members) {
        return members.stream().map(Member::name).collect(Collectors.joining(", "));
    }
}
