package org.haarbiter.master.core.observed;

import java.util.List;
import java.util.TreeMap;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/**
 * What this master's goals have allowed a group's primaries to do. Times are in ns on its monotonic clock. Only the
 * group's tracker changes it. Confined to the arbiter's thread.
 *
 * <p><b>The invariant:</b> every goal with a lease is recorded before it is sent, so no agent holds a longer lease,
 * fewer required acks or fewer lease peers from this leader than the ledger shows. The ledger knows nothing of earlier
 * leaders, so a reader must assume that those granted anything until {@link Leadership#leaderSinceNanos}.
 */
public final class LeaseLedger {
    /** Keeps a removed member, which may still hold a lease. */
    private final TreeMap<String, Long> grantedNanos = new TreeMap<>();

    /** The lease peers in the latest goal of a primary. */
    private List<Peer> sentPeers = List.of();

    private long acksLoweredNanos = Long.MIN_VALUE;
    private long peerDroppedNanos = Long.MIN_VALUE;
    private long restartLoggedNanos = Long.MIN_VALUE;
    private long semiSyncUntilNanos = Long.MIN_VALUE;
    private boolean commitsWait;

    /**
     * The arrival time of the member's latest heartbeat that got a lease, earlier by as much as that lease was shorter
     * than the full lease; null if this leader has granted it none.
     */
    public @Nullable Long grantedNanos(String member) {
        return grantedNanos.get(member);
    }

    /**
     * The arrival time of the primary's latest heartbeat whose response required fewer acks than desired, or the time
     * at which the log lowered the required acks, whichever is later; {@link Long#MIN_VALUE} for never.
     */
    public long acksLoweredNanos() {
        return acksLoweredNanos;
    }

    /**
     * The arrival time of the primary's latest heartbeat whose response omitted a lease peer of the response before;
     * {@link Long#MIN_VALUE} for never.
     */
    public long peerDroppedNanos() {
        return peerDroppedNanos;
    }

    /** When this master applied the latest change of the restart lease; {@link Long#MIN_VALUE} for never. */
    public long restartLoggedNanos() {
        return restartLoggedNanos;
    }

    /** The latest time at which the log may have required acks for commits; {@link Long#MIN_VALUE} for never. */
    long semiSyncUntilNanos(long nowNanos) {
        return commitsWait ? nowNanos : semiSyncUntilNanos;
    }

    /**
     * Records a goal with a lease, which answers a heartbeat that arrived at this time.
     *
     * @param group null if the group is not adopted
     */
    public void onGranted(String member, Goal goal, @Nullable Group group, RuleSettings settings, long arrivedNanos) {
        // A shorter lease is recorded as a full one that began earlier. The first counts as full, because the
        // member may still hold one from the arbiter cluster that the group has moved from.
        long shortenedNanos =
                grantedNanos.containsKey(member) ? Nanos.ofMillis(settings.leaseMillis() - goal.leaseMillis()) : 0;
        grantedNanos.merge(member, arrivedNanos - shortenedNanos, Math::max);
        if (goal.role().isElection()) {
            return;
        }
        if (!goal.peers().peers().containsAll(sentPeers)) {
            peerDroppedNanos = Math.max(peerDroppedNanos, arrivedNanos);
        }
        sentPeers = goal.peers().peers();
        if (group != null && goal.requiredAcks() < group.desiredAcks()) {
            acksLoweredNanos = Math.max(acksLoweredNanos, arrivedNanos);
        }
    }

    /**
     * Records the group's new state in the log.
     *
     * @param previous null if this master has had no state of the group
     */
    public void onApplied(@Nullable Group previous, Group group, long nowNanos) {
        if (previous != null && group.requiredAcks() < previous.requiredAcks()) {
            acksLoweredNanos = Math.max(acksLoweredNanos, nowNanos);
        }
        if (previous != null
                && group.primaryTerm().restartId() != previous.primaryTerm().restartId()) {
            restartLoggedNanos = nowNanos;
        }
        commitsWait = group.commitsWait();
        if (commitsWait || (previous == null ? !group.isJustAdopted() : previous.commitsWait())) {
            semiSyncUntilNanos = nowNanos;
        }
    }

    /** Forgets the grants of this master's earlier terms. */
    public void onLeaderStarted() {
        grantedNanos.clear();
        acksLoweredNanos = Long.MIN_VALUE;
    }
}
