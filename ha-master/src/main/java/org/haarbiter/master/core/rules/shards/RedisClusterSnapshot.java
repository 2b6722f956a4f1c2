package org.haarbiter.master.core.rules.shards;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * One shard together with the other adopted shards of its Redis Cluster, for the conditions of an election that concern
 * them all.
 *
 * @param own the shard that needs an election
 * @param primaries the number of primaries that serve slots, adopted or not; 0 if no member of the shard has reported
 *     it
 * @param others the other shards
 */
public record RedisClusterSnapshot(GroupSnapshot own, int primaries, List<GroupSnapshot> others) {

    /** Collects the shards. Takes time in proportion to the number of groups in the fleet. */
    public static RedisClusterSnapshot of(GroupSnapshot own) {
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
     * A shard's view of its cluster; null if unknown. The running primary's comes first. Otherwise a compromised
     * replica could claim to be in another Redis Cluster, whose elections would then depend on this shard.
     */
    private static @Nullable ShardStatus viewOf(GroupSnapshot shard) {
        ShardStatus primary = statusOf(shard.runningReport(shard.adopted().primary()));
        return primary != null ? primary : ReceivedReport.latestShardStatus(shard.reports().values().stream());
    }

    public static @Nullable ShardStatus statusOf(@Nullable ReceivedReport lastReport) {
        return lastReport == null ? null : lastReport.report().server().shard();
    }

    /** The configuration epoch at which the member claims slots; -1 if it claims none. */
    public static long claimedEpoch(@Nullable ReceivedReport lastReport) {
        ShardStatus status = statusOf(lastReport);
        return status != null && status.servesSlots() ? status.configEpoch() : -1;
    }

    /**
     * Why the other primaries are too few to elect a replica of this shard; null if they may be enough. Primaries of
     * shards that are not adopted are assumed to vote.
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

    /**
     * Why the primaries would be no majority without the lost ones, which may include this shard's; null if they may be
     * one.
     */
    @Nullable
    public String majorityBlockerWithout(Predicate<GroupSnapshot> isLost) {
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

    static @Nullable String migrationBlocker(GroupSnapshot snapshot) {
        ShardStatus shard = statusOf(snapshot.reportOf(snapshot.adopted().primary()));
        return shard != null && shard.migrating()
                ? snapshot.adopted().primary()
                        + " is migrating a slot, which its replicas may not know (finish the migration first)"
                : null;
    }
}
