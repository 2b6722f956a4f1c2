package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ShardStatus;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * One shard together with the other adopted shards of its Redis Cluster, for the conditions of an election that concern them all.
 *
 * <p>A fence stops a replaced primary from writing, but not from winning its slots back, which would discard its successor's writes. Redis
 * Cluster gives slots to the higher configuration epoch, and one of two primaries with equal epochs takes a new, highest one. So with leases
 * no epoch may be used twice: see {@link #epochBlocker}.
 *
 * @param own the shard that needs an election
 * @param primaries the number of primaries that serve slots, adopted or not; 0 if no member of the shard has reported it
 * @param others the other shards
 */
record RedisClusterSnapshot(GroupSnapshot own, int primaries, List<GroupSnapshot> others) {

    /** Collects the shards. Takes time in proportion to the number of groups in the fleet. */
    static RedisClusterSnapshot of(GroupSnapshot own) {
        ShardStatus status = viewOf(own);
        List<GroupSnapshot> others = new ArrayList<>();
        for (Group group : own.state().groups().values()) {
            if (status == null
                    || !group.protocol().electsPrimary()
                    || group.name().equals(own.name())) {
                continue;
            }
            GroupSnapshot other = own.snapshotOf().apply(group.name());
            ShardStatus otherStatus = viewOf(other);
            if ((otherStatus != null && otherStatus.cluster().equals(status.cluster()))
                    || (group.phase() instanceof Phase.Electing electing
                            && electing.cluster().equals(status.cluster()))) {
                others.add(other);
            }
        }
        return new RedisClusterSnapshot(own, status == null ? 0 : status.primaries(), others);
    }

    /**
     * A shard's view of its cluster; null if unknown. The running primary's comes first. Otherwise a compromised replica could claim to be
     * in another Redis Cluster, and block the elections there with a false epoch.
     */
    private static @Nullable ShardStatus viewOf(GroupSnapshot shard) {
        ShardStatus primary = statusOf(shard.runningReport(shard.adopted().primary()));
        return primary != null ? primary : ReceivedReport.latestShardStatus(shard.reports().values().stream());
    }

    static @Nullable ShardStatus statusOf(@Nullable ReceivedReport lastReport) {
        return lastReport == null ? null : lastReport.report().server().shard();
    }

    /** The configuration epoch at which the member claims slots; -1 if it claims none. */
    static long claimedEpoch(@Nullable ReceivedReport lastReport) {
        ShardStatus status = statusOf(lastReport);
        return status != null && status.servesSlots() ? status.configEpoch() : -1;
    }

    /** The highest configuration epoch of a shard that is logged, or that a member has last reported. */
    private static long newestEpoch(GroupSnapshot shard) {
        long epoch = shard.adopted().primaryTerm().configEpoch();
        for (ReceivedReport lastReport : shard.reports().values()) {
            epoch = Math.max(epoch, claimedEpoch(lastReport));
        }
        return epoch;
    }

    /**
     * Why the other primaries are too few to elect a replica of this shard; null if they may be enough. Primaries of shards that are not
     * adopted are assumed to vote.
     *
     * @param cannotVote tests another shard. A shard in a drill never counts as a voter
     */
    @Nullable
    String majorityBlocker(Predicate<GroupSnapshot> cannotVote) {
        return majorityBlocker(1
                + others.stream()
                        .filter(other -> other.adopted().phase() instanceof Phase.Drilling || cannotVote.test(other))
                        .count());
    }

    /** Why the primaries would be no majority without the lost ones, which may include this shard's; null if they may be one. */
    @Nullable
    String majorityBlockerWithout(Predicate<GroupSnapshot> isLost) {
        return majorityBlocker(
                (isLost.test(own) ? 1 : 0) + others.stream().filter(isLost).count());
    }

    private @Nullable String majorityBlocker(long absent) {
        long voters = primaries - absent;
        int required = primaries / 2 + 1;
        return primaries == 0 || voters >= required
                ? null
                : "an election needs the votes of " + required + " of the Redis Cluster's " + primaries
                        + " primaries, but at most " + Math.max(0, voters) + " can vote";
    }

    /** Describes two shards that have the same configuration epoch; null if there are none. Connected nodes resolve that within seconds. */
    @Nullable
    String epochCollision() {
        TreeMap<Long, String> shards = new TreeMap<>();
        shards.put(newestEpoch(own), own.name());
        for (GroupSnapshot other : others) {
            String first = shards.put(newestEpoch(other), other.name());
            if (first != null) {
                return "groups '" + first + "' and '" + other.name() + "' both have the configuration epoch "
                        + newestEpoch(other);
            }
        }
        return null;
    }

    /** Why this replica's election might use an epoch that some primary already has; null if it would not. */
    @Nullable
    String epochBlocker(String candidate, ShardStatus status) {
        long newest = newestEpoch(own);
        for (GroupSnapshot other : others) {
            if (other.adopted().phase() instanceof Phase.Electing electing
                    && !other.isInState(ServerState.RUNNING, electing.candidate())) {
                return "the outcome of the election of " + electing.candidate() + " in group '" + other.name()
                        + "' is unknown";
            }
            newest = Math.max(newest, newestEpoch(other));
        }
        return status.currentEpoch() < newest
                ? candidate + " knows only the configuration epoch " + status.currentEpoch()
                        + " of its Redis Cluster, which has reached " + newest
                : epochCollision();
    }

    /** Why a replica with this status may not take over without a vote, apart from {@link #epochBlocker}; null if it may. */
    @Nullable
    String takeoverBlocker(ShardStatus status) {
        long leased = 1
                + others.stream()
                        .filter(other -> other.adopted().protocol().usesLeases())
                        .count();
        if (leased < primaries) {
            return "only " + leased + " of the " + primaries + " shards are known to be adopted with leases";
        }
        if (status.automaticFailover()) {
            return "some node may start its own election (it lacks the flag 'nofailover' in CLUSTER NODES)";
        }
        for (GroupSnapshot other : others) {
            String primary = other.adopted().primary();
            if (!other.isFresh(primary) && OldPrimaryFenceCheck.fenceProof(other) == null) {
                return primary + " of group '" + other.name() + "' is unreachable and may accept writes: "
                        + OldPrimaryFenceCheck.mayBeWritableReason(other);
            }
            String blocker = primaryBlocker(other);
            if (blocker != null) {
                return blocker;
            }
        }
        return primaryBlocker(own);
    }

    /** Why the last report of a shard's primary rules out a takeover; null if it does not. */
    private static @Nullable String primaryBlocker(GroupSnapshot shard) {
        String primary = shard.adopted().primary();
        ReceivedReport lastReport = shard.reportOf(primary);
        if (lastReport == null) {
            return primary + " has not reported to this master, so it may have been migrating a slot";
        }
        // For example, it would not restart fenced.
        List<Problem> blockers = lastReport.report().checks().blockers();
        return blockers.isEmpty()
                ? migrationBlocker(shard)
                : primary + " has last reported a problem: " + blockers.get(0).message();
    }

    static @Nullable String migrationBlocker(GroupSnapshot snapshot) {
        ShardStatus shard = statusOf(snapshot.reportOf(snapshot.adopted().primary()));
        return shard != null && shard.migrating()
                ? snapshot.adopted().primary()
                        + " is migrating a slot, which its replicas may not know (finish the migration first)"
                : null;
    }
}
