package org.haarbiter.master.core.state.policy;

import java.util.Locale;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/**
 * A group's policy: its guarantees and trade-offs.
 *
 * @param durability the durability of acknowledged writes
 * @param maxLagMillis with {@link Durability#BOUNDED}: a candidate may be missing this many ms of the primary's last
 *     writes; 0 for no limit
 * @param maxLagTransactions with {@link Durability#BOUNDED}: how many of the primary's reported transactions a
 *     candidate may be missing. For Redis, bytes of the replication stream. 0 for no limit
 * @param onNoSyncReplica with {@link Durability#LOSSLESS}: whether writes block when no sync replica is left. For Redis
 *     with {@link Durability#BOUNDED}: whether writes are rejected when no replica is attached
 * @param priority the order in which queued groups switch, from 1 (first) to 9 (last)
 * @param drills the drills that the group allows
 * @param promotion which member should take over
 * @param rebuild who rebuilds a member that has diverged or is missing purged transactions
 * @param survive the largest failure that the group must survive
 * @param maxPauseMillis unless {@link Durability#LOSSLESS}: the longest pause of the primary that causes no failover; 0
 *     for the lease
 */
public record Policy(
        Durability durability,
        long maxLagMillis,
        long maxLagTransactions,
        NoSyncReplicaPolicy onNoSyncReplica,
        int priority,
        DrillPolicy drills,
        PromotionPolicy promotion,
        RebuildPolicy rebuild,
        Survival survive,
        long maxPauseMillis) {
    /** The priority of a group that has none configured. */
    public static final int DEFAULT_PRIORITY = 5;

    private static final int LOWEST_PRIORITY = 9;

    /** The policy that blocks writes rather than lose them. */
    public static final Policy LOSSLESS =
            new Policy(Durability.LOSSLESS, 0, 0, NoSyncReplicaPolicy.WAIT, DEFAULT_PRIORITY);

    /** The policy that loses the latest writes rather than block. */
    public static final Policy AVAILABLE =
            new Policy(Durability.AVAILABLE, 0, 0, NoSyncReplicaPolicy.WAIT, DEFAULT_PRIORITY);

    /** Creates a policy that allows no drills, prefers no member and leaves rebuilds to operators. */
    public Policy(
            Durability durability,
            long maxLagMillis,
            long maxLagTransactions,
            NoSyncReplicaPolicy onNoSyncReplica,
            int priority) {
        this(
                durability,
                maxLagMillis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                DrillPolicy.NONE,
                PromotionPolicy.DEFAULT,
                RebuildPolicy.MANUAL,
                Survival.AUTO,
                0);
    }

    /** The reason why these values are not a valid policy; null if they are valid. */
    public static @Nullable String problem(
            Durability durability, long maxLagMillis, long maxLagTransactions, long priority) {
        return problem(durability, maxLagMillis, maxLagTransactions, priority, "max-lag-transactions");
    }

    /** The same, with the name that the operator knows for the limit that is not a time. */
    public static @Nullable String problem(
            Durability durability, long maxLagMillis, long maxLagTransactions, long priority, String distanceKey) {
        if (priority < 1 || priority > LOWEST_PRIORITY) {
            return "priority is " + priority + " (must be 1, switched first, to " + LOWEST_PRIORITY
                    + ", switched last)";
        }
        if (maxLagMillis < 0 || maxLagTransactions < 0) {
            return "the lag limits are " + maxLagMillis + " ms and " + maxLagTransactions
                    + " transactions (neither may be negative)";
        }
        return durability == Durability.BOUNDED && maxLagMillis == 0 && maxLagTransactions == 0
                ? "durability bounded needs a limit: max-lag-millis, " + distanceKey + ", or both (greater than 0)"
                : null;
    }

    /** Rejects an invalid policy. */
    public Policy {
        String problem = problem(durability, maxLagMillis, maxLagTransactions, priority);
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
    }

    /** A copy of this policy with another time limit for a candidate's lag. */
    public Policy withMaxLagMillis(long millis) {
        return new Policy(
                durability,
                millis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                drills,
                promotion,
                rebuild,
                survive,
                maxPauseMillis);
    }

    /** A copy of this policy with another promotion policy. */
    public Policy withPromotion(PromotionPolicy newPromotion) {
        return new Policy(
                durability,
                maxLagMillis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                drills,
                newPromotion,
                rebuild,
                survive,
                maxPauseMillis);
    }

    /** A copy of this policy with another rebuild policy. */
    public Policy withRebuild(RebuildPolicy newRebuild) {
        return new Policy(
                durability,
                maxLagMillis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                drills,
                promotion,
                newRebuild,
                survive,
                maxPauseMillis);
    }

    /** A copy of this policy that must survive another failure. */
    public Policy withSurvive(Survival failure) {
        return new Policy(
                durability,
                maxLagMillis,
                maxLagTransactions,
                onNoSyncReplica,
                priority,
                drills,
                promotion,
                rebuild,
                failure,
                maxPauseMillis);
    }

    /** The durability with its limits, as text for operators. */
    public String describe(ReplicationProtocol kind) {
        return describeDurability(kind)
                + (priority == DEFAULT_PRIORITY ? "" : ", priority " + priority)
                + (drills == DrillPolicy.NONE ? "" : ", drills " + drills.name().toLowerCase(Locale.ROOT))
                + (survive == Survival.AUTO ? "" : ", survive " + survive.name().toLowerCase(Locale.ROOT))
                + (maxPauseMillis == 0 ? "" : ", max pause " + maxPauseMillis + " ms")
                + promotion.describe()
                + (rebuild == RebuildPolicy.defaultFor(kind)
                        ? ""
                        : ", rebuild " + rebuild.name().toLowerCase(Locale.ROOT));
    }

    private String describeDurability(ReplicationProtocol kind) {
        if (durability != Durability.BOUNDED) {
            return durability == Durability.LOSSLESS ? "lossless" + describeNoSyncReplica() : "available";
        }
        return "bounded to "
                + (maxLagMillis > 0 ? maxLagMillis + " ms" : "")
                + (maxLagMillis > 0 && maxLagTransactions > 0 ? " and " : "")
                + (maxLagTransactions > 0 ? maxLagTransactions + " " + kind.unit() : "")
                + (kind.maxRequiredAcks() == 0 ? describeNoSyncReplica() : "");
    }

    private String describeNoSyncReplica() {
        return ", on-no-sync-replica " + onNoSyncReplica.name().toLowerCase(Locale.ROOT);
    }
}
