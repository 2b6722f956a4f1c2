package org.haarbiter.master.core.rules;

import java.util.function.Function;
import java.util.stream.Stream;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.rules.acks.RevealedLossRule;
import org.haarbiter.master.core.rules.acks.SemiSyncRules;
import org.haarbiter.master.core.rules.acks.UnmanagedAcksRule;
import org.haarbiter.master.core.rules.acks.UnreplicatedCommitsRule;
import org.haarbiter.master.core.rules.adoption.AdoptionRule;
import org.haarbiter.master.core.rules.adoption.LogRecovery;
import org.haarbiter.master.core.rules.adoption.TransitionRules;
import org.haarbiter.master.core.rules.failover.IsolatedPrimaryRule;
import org.haarbiter.master.core.rules.failover.PrimaryUnreachableRule;
import org.haarbiter.master.core.rules.failover.PromotionRules;
import org.haarbiter.master.core.rules.goals.AdditionRules;
import org.haarbiter.master.core.rules.membership.HarmlessErrantRule;
import org.haarbiter.master.core.rules.membership.MemberJoinRule;
import org.haarbiter.master.core.rules.membership.MembershipRules;
import org.haarbiter.master.core.rules.membership.RebuildRules;
import org.haarbiter.master.core.rules.membership.SyncSetRule;
import org.haarbiter.master.core.rules.selection.CandidateSelector;
import org.haarbiter.master.core.rules.shards.ShardRules;
import org.haarbiter.master.core.rules.switchover.CatchUpRules;
import org.haarbiter.master.core.rules.switchover.DrainRules;
import org.haarbiter.master.core.rules.switchover.DrillRule;
import org.haarbiter.master.core.rules.switchover.EvacuationRules;
import org.haarbiter.master.core.rules.switchover.RequestedSwitchoverRule;
import org.haarbiter.master.core.rules.switchover.SwitchoverInitiator;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.jspecify.annotations.Nullable;

/**
 * The leader's rules for a group, as an ordered table. Evaluation stops at the first rule that fires or blocks.
 *
 * <p>Safety depends on the order in these ways, which {@code RuleOrderTest} checks:
 *
 * <ol>
 *   <li>{@link #ADOPT}, {@link #LOG_OUTDATED} and {@link #RELEASE} come first: they decide whether these masters may
 *       act at all.
 *   <li>What weakens the lossless proof is logged before the proof is used: {@link #UNMANAGED_ACKS} and
 *       {@link #UNREPLICATED_COMMITS} before any selection, and {@link #ACKS_DRIFTED} before the failover of a steady
 *       group.
 *   <li>{@link #SHARD_ELECTED} precedes {@link #SHARD_ELECTION}, so that no election starts after one has succeeded.
 *   <li>{@link #REBUILD_STOPPED} precedes the rules that block for a switch or a pause, because both must stop a
 *       rebuild.
 *   <li>{@link #DRAIN_LOST} precedes {@link #SELECT_SWITCHOVER_CANDIDATE}, because a restarted primary may report an
 *       older position.
 *   <li>The rules of a switch block until it ends, so those from {@link #ACKS_DRIFTED} on see only a steady group, or a
 *       shard whose primary is already elected.
 *   <li>{@link #PAUSED} precedes every automatic action that a pause stops.
 *   <li>A failed primary is replaced before members are compared with it, from {@link #MEMBER_OUT_OF_SYNC} on.
 *   <li>{@link #MEMBER_JOINS} precedes {@link #MEMBER_RESYNC} and {@link #MEMBER_REBUILD}, so no member is erased that
 *       could join.
 * </ol>
 */
public enum Rule {
    ADOPT(
            "A new group is only observed, and each failover that it would have had is logged. On request, or with adoption set to automatic, it is adopted once exactly one member has no source, all others replicate from it, and no check fails.",
            AdoptionRule::check),
    LOG_OUTDATED(
            "No decisions are made while an agent reports a decision that is missing from the log, or too few agents have reported to rule that out; the group is adopted again once its members prove which is the primary.",
            LogRecovery::check),
    RELEASE(
            "At the end of a release, the primary's agent stops enforcing its lease; from then on no member is promoted, unless the primary's process exits first.",
            TransitionRules::checkDetaching),
    UNMANAGED_ACKS(
            "When a semi-sync client outside the group may acknowledge commits, the log records it; no failover is lossless until that client has left and the replicas have caught up.",
            Scope.NOT_SHARDS,
            UnmanagedAcksRule::check),
    UNREPLICATED_COMMITS(
            "When a primary has completed commits without an ack, in its shutdown or because a MariaDB client cancelled one, or has imported a dump without logging it, the log records its position; only a member that has this position is promoted.",
            Scope.NOT_SHARDS,
            UnreplicatedCommitsRule::check),
    SERVER_KILLED(
            "When an agent, its stop hook or its watchdog has killed a server, the audit log records the reason.",
            ServerKillRule::check),
    LOSS_REVEALED(
            "When a replaced primary returns with writes that no ack covered, the audit log corrects the switch's claim that nothing was lost. That member is not rebuilt automatically.",
            Scope.NOT_SHARDS,
            RevealedLossRule::check),
    SHARD_ELECTED(
            "When Redis Cluster has promoted a member of a shard, or the shard's primary is back, the log records it. A shard is never fenced, and its primary is not replaced for being hung or unreachable.",
            ShardRules::checkElected),
    SHARD_ELECTION(
            "In a switch of a Redis Cluster shard, a replica requests its election, one shard at a time. The election is forced only if the primary's process has exited; during a slot migration, not before the node timeout. It skips the vote only if an operator accepts data loss.",
            ShardRules::checkElection),
    REBUILD_STOPPED(
            "An automatic rebuild is stopped if it fails, and by a switch, a pause, a freeze or a downtime. Its slot is free once its agent transfers no more data. An operator's rebuild fails if it keeps failing before it has replaced any data.",
            Scope.NOT_SHARDS,
            RebuildRules::checkStop),

    COMPLETE(
            "A switch is complete when the new primary reports that it is writable at the switch's epoch.",
            PromotionRules::checkComplete),
    CANDIDATE_LOST(
            "A candidate that exits, hangs or becomes unreachable before it is writable is replaced; so is one that stalls while another could be promoted immediately. Unless it has exited, it gets extra time in case it is only overloaded, and each further candidate gets more.",
            Scope.NOT_SHARDS,
            PromotionRules::checkCandidateLost),
    PREPARE(
            "Before a switchover, the candidate catches up and another replica is repointed to it; then the primary is drained. The switchover waits up to 2 minutes for a candidate that is gaining.",
            CatchUpRules::check),
    DRAIN_LOST(
            "A switchover becomes a failover if the old primary fails while it is drained.",
            Scope.NOT_SHARDS,
            DrainRules::checkPrimaryLost),
    SELECT_SWITCHOVER_CANDIDATE(
            "In a switchover, the candidate is selected once it has received all transactions of the drained primary.",
            Scope.NOT_SHARDS,
            DrainRules::selectCandidate),
    ABORT_SWITCHOVER(
            "A switchover is aborted if the primary cannot be drained or the candidate does not catch up in time.",
            Scope.NOT_SHARDS,
            DrainRules::checkAbort),
    SELECT_FAILOVER_CANDIDATE(
            "In a failover, the candidate is selected once it is proved that the old primary cannot write and no data is lost. A preferred replica that is behind first catches up from the most advanced one. A group that can lose writes keeps an old primary that responds again; a lossless one does so while its candidates have a long backlog.",
            Scope.NOT_SHARDS,
            CandidateSelector::check),
    DNS_PUBLISHED(
            "The DNS part of a switch is complete when every authoritative server that responds shows the new epoch.",
            DnsRules::checkPublished),
    TRAFFIC_CLASS_REMOVED(
            "A removed traffic class is deleted once its records are gone from every DNS server.",
            DnsRules::checkClassRemoved),
    ACKS_DRIFTED(
            "If an external change lowers the required acks, the log records that before the setting is restored.",
            Scope.NOT_SHARDS,
            SemiSyncRules::checkDrift),
    UPDATE_RESTART_LEASE(
            "When the primary's agent stops gracefully, the log records a lease that is 20 s longer, until the next agent no longer needs it.",
            Scope.NOT_SHARDS,
            RestartLeaseRule::check),
    PAUSE_EXPIRED("A pause with a duration ends automatically when it expires.", PauseRules::checkPauseExpired),
    DOWNTIME_EXPIRED("A member's downtime ends automatically when it expires.", PauseRules::checkDowntimeExpired),
    DRILL(
            "After a drill kills the primary's server, the normal failover rules apply; a drill that fails to kill it is aborted.",
            DrillRule::check),
    RESTARTED_WHILE_PAUSED(
            "A primary that is restarted while its group is paused becomes writable again. If it has lost writes, a replica that has them is promoted.",
            Scope.NOT_SHARDS,
            PauseRules::checkRestartWhilePaused),
    ACKS_WHILE_PAUSED(
            "During a pause, other replicas still take the place of sync replicas that are lost, so that writes continue.",
            Scope.NOT_SHARDS,
            SyncSetRule::checkWhilePaused),
    PAUSED("A pause stops all automatic actions; commands still work.", PauseRules::check),
    PRIMARY_DEAD("When the primary's process exits, a replica is promoted.", PrimaryFailureRules::checkDead),
    PRIMARY_RESTARTED(
            "A restarted primary starts fenced; it or a replica becomes writable at a new epoch.",
            Scope.NOT_SHARDS,
            PrimaryFailureRules::checkRestarted),
    PRIMARY_HUNG(
            "When the primary's process is alive but does not respond, a replica is promoted. A group that can lose writes first waits until the pause has lasted its max-pause-millis.",
            Scope.NOT_SHARDS,
            PrimaryFailureRules::checkHung),
    PRIMARY_RESET(
            "When the binary log of a MySQL or MariaDB primary was reset or closed, a replica with all earlier writes is promoted; later writes may be lost, and the old primary must be rebuilt.",
            Scope.NOT_SHARDS,
            PrimaryFailureRules::checkReset),
    PRIMARY_UNREACHABLE(
            "When the primary is unreachable from both the masters and its replicas, a replica is promoted. A lossless group does not wait for the heartbeat timeout if the primary's host responds to no probe from its replicas. A group that can lose writes waits for its max-pause-millis if the host responds to no such probe. Otherwise it waits a heartbeat timeout longer, and selects its candidate another 3 s later if the primary's agent has a watchdog.",
            snapshot -> snapshot.adopted().protocol().usesLeases()
                    ? PrimaryUnreachableRule.check(snapshot)
                    : ShardRules.checkUnreachable(snapshot)),
    PRIMARY_ISOLATED(
            "When commits block because no replica can connect to the primary, a replica is promoted, provided that the failover is lossless and another replica can send acks. A primary whose virtual IP and own address have lost their carrier is replaced within any policy's loss limit.",
            Scope.NOT_SHARDS,
            IsolatedPrimaryRule::check),
    SWITCHOVER_REQUESTED(
            "A switchover starts when the primary's server is about to be stopped, or the primary cannot keep its virtual IP. A cooldown or a change freeze does not delay it.",
            RequestedSwitchoverRule::check),
    SWITCH_SCHEDULED(
            "A scheduled switchover starts at its scheduled time, and is cancelled if it cannot start within ten minutes.",
            SwitchoverInitiator::checkScheduled),
    DECREASE_ACKS(
            "Before commits may wait for fewer acknowledgements, the log records the change.",
            Scope.NOT_SHARDS,
            SemiSyncRules::checkDecrease),
    UPDATE_SYNC_REPLICAS(
            "Replicas that have caught up acknowledge commits: those outside the primary's site if the group must survive a site, and local ones while none of those works. A broken, delayed or backup replica stops once the others have everything it may have acknowledged.",
            Scope.NOT_SHARDS,
            SyncSetRule::check),
    SYNC_REPLICAS_LOST(
            "When too few sync replicas are left, the required acks are lowered; to zero only if the group's policy allows it, or the group must survive a site and its only other site is lost.",
            Scope.NOT_SHARDS,
            SemiSyncRules::check),
    MEMBER_OUT_OF_SYNC(
            "A replica that has exited, is a lost sync replica, cannot catch up by replication, or was fenced by an operator is marked out of sync once all other replicas have everything it may have acknowledged.",
            Scope.NOT_SHARDS,
            MembershipRules::checkOutOfSync),
    MEMBER_ADDED(
            "An empty server that is not a member is fenced, gets the group's settings, and is then copied from a donor, whatever the rebuild policy is.",
            Scope.NOT_SHARDS,
            AdditionRules::check),
    MEMBER_JOINS(
            "A fenced member joins as a replica, unless it missed a switch and has errant transactions. A flapping member waits up to 20 s each time.",
            snapshot -> snapshot.adopted().protocol().electsPrimary()
                    ? ShardRules.checkJoin(snapshot)
                    : MemberJoinRule.check(snapshot)),
    ACCEPT_HARMLESS_ERRANT(
            "An errant transaction of a MySQL member is accepted if its binary log shows that it is the statement that Debian's package runs at each update. The primary then commits an empty transaction with its GTID.",
            Scope.NOT_SHARDS,
            HarmlessErrantRule::check),
    MEMBER_RESYNC(
            "A fenced Redis member with writes that the primary is missing saves its data and does a full resync, unless the rebuild policy is manual.",
            Scope.NOT_SHARDS,
            MembershipRules::checkResync),
    UPDATE_LEASE_PEERS(
            "If quorum is lost, a primary needs a lease from every electable member; the log records these peers before they take effect.",
            Scope.NOT_SHARDS,
            PeerLeaseRule::check),
    INCREASE_ACKS(
            "Once the primary requires more acks, the log records that, and the lossless proof may rely on it.",
            Scope.NOT_SHARDS,
            SemiSyncRules::checkIncrease),
    MEMBER_REBUILD(
            "If the group's policy allows it, a MySQL or MariaDB member that has diverged or cannot catch up by replication is rebuilt, unless it may have the only copy of an acknowledged write. The groups with the least redundancy get the fleet's slots first.",
            Scope.NOT_SHARDS,
            Rule::checkRebuild),

    EVACUATE(
            "A group whose primary is in an evacuated site is switched over to a member in another site.",
            EvacuationRules::checkEvacuate),
    FAILBACK(
            "A group that left an evacuated site is switched back once an operator requests failback.",
            EvacuationRules::checkFailback),
    CHANGE_SERVERS(
            "An adoption or a release changes settings, restarts replicas and switches over, one step at a time, while all members are healthy.",
            TransitionRules::check);

    /** The groups to which a rule applies. */
    private enum Scope {
        ALL,
        /** The arbiter selects and fences the primary, and repoints the replicas. */
        NOT_SHARDS
    }

    private final String description;
    private final Scope scope;

    /** A stateless static function. */
    @SuppressWarnings("ImmutableEnumChecker")
    private final Function<GroupSnapshot, Verdict> check;

    Rule(String description, Function<GroupSnapshot, Verdict> check) {
        this(description, Scope.ALL, check);
    }

    Rule(String description, Scope scope, Function<GroupSnapshot, Verdict> check) {
        this.description = description;
        this.scope = scope;
        this.check = check;
    }

    /** The rule's description, for operators. */
    public String description() {
        return description;
    }

    /** The rule's verdict, a pure function of the snapshot. Every rule but {@link #ADOPT} needs an adopted group. */
    public Verdict check(GroupSnapshot snapshot) {
        if (scope == Scope.NOT_SHARDS && snapshot.adopted().protocol().electsPrimary()) {
            return new Skip("it does not apply to a Redis Cluster shard");
        }
        return check.apply(snapshot);
    }

    private static Verdict checkRebuild(GroupSnapshot snapshot) {
        return RebuildRules.checkStart(
                snapshot,
                other -> Stream.of(values())
                        .takeWhile(rule -> rule != MEMBER_REBUILD)
                        .anyMatch(rule -> rule.check(other) instanceof Verdict.Block));
    }

    /** The first verdict that fires or blocks; null if every rule is skipped. */
    public static @Nullable Verdict decide(GroupSnapshot snapshot) {
        for (Rule rule : values()) {
            Verdict verdict = rule.check(snapshot);
            if (!(verdict instanceof Skip)) {
                return verdict;
            }
            if (snapshot.group() == null) {
                return null;
            }
        }
        return null;
    }
}
