package org.haarbiter.master.core.rules.shards;

import static org.haarbiter.master.core.rules.shards.RedisClusterSnapshot.statusOf;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ShardStatus;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a failover from breaking a resharding. Only the two primaries know that a slot is open. A restarted one resumes
 * the migration, but after an election the moved keys cannot be read, and the target rejects all commands. So a primary
 * that may have an open slot is replaced no sooner than Redis Cluster alone would replace it. Stateless.
 */
final class ReshardingCheck {
    /**
     * Redis Cluster declares a failure after one to one and a half node timeouts. It never does without a majority.
     * A primary that is loading its data is waited for beyond this limit.
     */
    private static final int MAX_WAIT_TIMEOUTS = 2;

    /** Limits the delay that a compromised member can cause. */
    private static final long MAX_NODE_TIMEOUT_MILLIS = 120_000;

    /**
     * A primary that has not reported within this many heartbeat timeouts has a problem of its own, which must not
     * delay this shard.
     */
    private static final int MAX_REPORT_TIMEOUTS = 2;

    private ReshardingCheck() {}

    /** The verdict that delays the forced election of a failover; null if it may start. */
    static @Nullable Block delayElection(RedisClusterSnapshot cluster) {
        // The replicas would copy a primary that restarts without its data. An open slot can be repaired, but that
        // cannot.
        ShardStatus own = primaryStatus(cluster.own());
        return own != null && !own.persistent()
                ? null
                : check(cluster, cluster.own().phaseSinceNanos());
    }

    /** The primary had stopped responding by {@code failedNanos}. */
    private static @Nullable Block check(RedisClusterSnapshot cluster, long failedNanos) {
        GroupSnapshot shard = cluster.own();
        List<ShardStatus.Primary> views = shard.reports().values().stream()
                .filter(replica -> ShardElections.isReplicaOfPrimary(shard, replica))
                .map(replica -> Objects.requireNonNull(statusOf(replica)).primary())
                .toList();
        // A replica that is cut off from the cluster bus does not learn of the failure.
        if (views.isEmpty() || views.stream().anyMatch(ShardStatus.Primary::failed)) {
            return null;
        }
        ShardStatus own = primaryStatus(shard);
        ShardStatus.Primary primary = own != null ? own.primary() : views.get(0);
        long maxWaitMillis = MAX_WAIT_TIMEOUTS * Math.min(primary.nodeTimeoutMillis(), MAX_NODE_TIMEOUT_MILLIS);
        boolean overdue = shard.nowNanos() - failedNanos >= Nanos.ofMillis(maxWaitMillis)
                && !shard.isInState(ServerState.STARTING, shard.adopted().primary());
        String reason = overdue ? null : waitReason(cluster, primary, failedNanos);
        return reason == null ? null : new Block(reason);
    }

    private static @Nullable String waitReason(
            RedisClusterSnapshot cluster, ShardStatus.Primary primary, long failedNanos) {
        String name = cluster.own().adopted().primary();
        ShardStatus own = primaryStatus(cluster.own());
        boolean open = own != null && own.migrating();
        String silent = null;
        for (GroupSnapshot other : cluster.others()) {
            ShardStatus status = primaryStatus(other);
            open |= status != null && status.openSlots().peers().contains(primary.id());
            silent = silent == null && mayStillReport(other, failedNanos)
                    ? other.adopted().primary()
                    : silent;
        }
        if (open) {
            return name
                    + " takes part in a slot migration, which an election would break. It may return until Redis Cluster"
                    + " declares it failed (cluster-node-timeout is " + primary.nodeTimeoutMillis() + " ms)";
        }
        long reportNanos =
                MAX_REPORT_TIMEOUTS * Nanos.ofMillis(cluster.own().settings().heartbeatTimeoutMillis());
        return silent == null || isRuledOut(cluster.own()) || cluster.own().nowNanos() - failedNanos >= reportNanos
                ? null
                : "waiting for " + silent + " to report whether it has begun a slot migration with " + name;
    }

    /** True if another shard's primary is expected to respond, and has not done so since this time. */
    private static boolean mayStillReport(GroupSnapshot other, long sinceNanos) {
        String primary = other.adopted().primary();
        ReceivedReport lastReport = other.reportOf(primary);
        return !other.isUnreachable(primary)
                && !ShardElections.isDown(lastReport)
                && !isRuledOut(other)
                && (lastReport == null || !other.probedAfter(sinceNanos, lastReport));
    }

    private static boolean isRuledOut(GroupSnapshot shard) {
        ShardStatus status = primaryStatus(shard);
        return status != null
                && status.openSlots().ruledOut()
                && shard.isFresh(shard.adopted().primary());
    }

    private static @Nullable ShardStatus primaryStatus(GroupSnapshot shard) {
        return statusOf(shard.reportOf(shard.adopted().primary()));
    }
}
