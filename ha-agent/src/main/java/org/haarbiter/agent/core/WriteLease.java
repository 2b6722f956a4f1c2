package org.haarbiter.agent.core;

import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.WindowedMax;
import org.haarbiter.common.model.goal.Goal;

/**
 * The lease to accept writes in one epoch. Granted by the leader or by all peers together; expires by the local clock.
 * Written by one thread, read by any.
 */
final class WriteLease {
    private record Grant(long epoch, long endNanos) {
        static final Grant NONE = new Grant(0, Long.MIN_VALUE);
    }

    private final long slackNanos;

    /**
     * The current lease. A single reference, so that other threads never see one epoch's expiry with another epoch's
     * number.
     */
    private volatile Grant grant = Grant.NONE;

    /** The latest lease expiry of the current process, past or future. */
    private long newestEndNanos = Long.MIN_VALUE;

    /** The same, without a restart lease. */
    private long ordinaryEndNanos = Long.MIN_VALUE;

    /** The ID of the restart lease that this agent has been granted or has inherited; 0 for none. */
    private long restartId;

    /** The expiry of that lease. */
    private long restartEndNanos;

    /** True if the current process has had a lease. */
    private boolean everHeld;

    private final AgentTimeouts timeouts;

    /** The intervals between the recent renewals. */
    private final WindowedMax renewalGapNanos = new WindowedMax();

    private long renewedNanos;

    WriteLease(AgentTimeouts timeouts) {
        this.timeouts = timeouts;
        this.slackNanos = AgentTimeouts.nanos(timeouts.leaseSlackMillis());
    }

    /**
     * Extends the lease. Never shortens it within an epoch, since either the leader or the peers may have granted the
     * later expiry.
     * Model rule: {@code LEASE_FROM_SEND}.
     */
    void extend(long epoch, long endNanos) {
        ordinaryEndNanos = Math.max(ordinaryEndNanos, endNanos);
        extendGrant(epoch, endNanos);
    }

    private void extendGrant(long epoch, long endNanos) {
        Grant current = grant;
        if (current.epoch() != epoch || current.endNanos() <= endNanos) {
            grant = new Grant(epoch, endNanos);
        }
        newestEndNanos = Math.max(newestEndNanos, endNanos);
        everHeld = true;
    }

    /**
     * The expiry of the lease that a new agent takes over, given that of the previous agent's; {@link Long#MIN_VALUE}
     * for none.
     *
     * <p>If the lease has already expired, the server has been writable without one. A fence could no longer keep that
     * promise, so the leader gets an ordinary lease to confirm the server.
     */
    static long inheritedEndNanos(AgentTimeouts timeouts, long endNanos, long nowNanos) {
        return endNanos == Long.MIN_VALUE || endNanos > nowNanos
                ? endNanos
                : nowNanos + AgentTimeouts.nanos(timeouts.leaseMillis());
    }

    /**
     * The expiry of an inherited lease once the restart is complete; never later than {@code endNanos}. Of a restart
     * lease the agent keeps an ordinary lease, plus the time that the restart has taken: a host that starts an agent
     * slowly also renews slowly.
     */
    static long endNanosAfterRestart(AgentTimeouts timeouts, long endNanos, long nowNanos) {
        long ordinaryNanos = nowNanos + AgentTimeouts.nanos(timeouts.leaseMillis());
        long usedNanos = AgentTimeouts.nanos(Leases.restartMillis(timeouts.leaseMillis())) - (endNanos - nowNanos);
        return Math.min(endNanos, ordinaryNanos + Math.max(0, usedNanos));
    }

    /** Records a restart lease. It takes effect with {@link #applyRestartLease}. */
    void holdRestartLease(long id, long endNanos) {
        restartId = id;
        restartEndNanos = endNanos;
    }

    /**
     * Extends the lease to the end of the restart lease, or gives that up if it adds nothing or is no longer logged.
     * Model rule: {@code RESTART_LOGGED_FIRST}.
     *
     * @param loggedId the ID in the latest goal; 0 for none
     */
    void applyRestartLease(long epoch, long loggedId) {
        if (restartId == 0) {
            return;
        }
        if (loggedId != 0 && restartEndNanos > ordinaryEndNanos) {
            extendGrant(epoch, restartEndNanos);
            return;
        }
        restartId = 0;
        newestEndNanos = ordinaryEndNanos;
        Grant current = grant;
        if (current.endNanos() > ordinaryEndNanos) {
            grant = ordinaryEndNanos == Long.MIN_VALUE ? Grant.NONE : new Grant(current.epoch(), ordinaryEndNanos);
        }
    }

    long restartId() {
        return restartId;
    }

    /** Records that a leader is about to renew the lease. */
    void recordRenewal(long nowNanos) {
        if (!grant.equals(Grant.NONE)) {
            renewalGapNanos.add(nowNanos - renewedNanos, nowNanos);
        }
        renewedNanos = nowNanos;
    }

    /**
     * The lease to request, in ms; 0 for the full lease. The shortest one shortens a failover that waits for it, but
     * would fence the server needlessly while renewals are late.
     *
     * @param enforcedMillis the shortest lease that is enforced if the agent fails
     */
    long desiredMillis(long enforcedMillis, long nowNanos) {
        long lateNanos = AgentTimeouts.nanos(Math.max(timeouts.minLeaseMillis(), enforcedMillis)) / 3;
        return enforcedMillis >= timeouts.leaseMillis() || renewalGapNanos.max(nowNanos) > lateNanos
                ? 0
                : enforcedMillis;
    }

    /** Revokes the lease: writes may no longer be enabled. The server may stay writable until the original expiry. */
    void revoke() {
        grant = Grant.NONE;
    }

    /** Forgets the lease, because its process has exited or is no longer managed. */
    void reset() {
        discard();
        everHeld = false;
    }

    /** False for a restarted process, which may be empty and must not serve its replicas. */
    boolean wasEverHeld() {
        return everHeld;
    }

    /** Discards the lease, because the clock is no longer reliable. */
    void discard() {
        grant = Grant.NONE;
        newestEndNanos = Long.MIN_VALUE;
        ordinaryEndNanos = Long.MIN_VALUE;
        restartEndNanos = Long.MIN_VALUE;
    }

    /** True while the lease allows writes in the epoch. Thread-safe. */
    boolean allows(long epoch, long nowNanos) {
        Grant current = grant;
        return !current.equals(Grant.NONE) && current.epoch() == epoch && nowNanos < current.endNanos() - slackNanos;
    }

    /** How long writes remain allowed in any epoch, in ns; 0 if they are not allowed. Thread-safe. */
    long remainingNanos(long nowNanos) {
        Grant current = grant;
        return current.equals(Grant.NONE) ? 0 : Math.max(0, current.endNanos() - slackNanos - nowNanos);
    }

    /** True if more than three fifths of the lease are left. */
    boolean isFresh(Goal goal, long nowNanos) {
        Grant current = grant;
        long leaseNanos = AgentTimeouts.nanos(goal.leaseMillis());
        return !current.equals(Grant.NONE)
                && current.epoch() == goal.epoch()
                && current.endNanos() - nowNanos > leaseNanos - Leases.peerRequestAge(leaseNanos);
    }

    /** The lease expiry; {@link Long#MIN_VALUE} if there is no lease. */
    long endNanos() {
        return grant.endNanos();
    }

    /**
     * The time at which the server that holds the lease must be fenced; {@link Long#MAX_VALUE} if there is no lease.
     */
    long fenceNanos() {
        Grant current = grant;
        return current.equals(Grant.NONE) ? Long.MAX_VALUE : current.endNanos() - slackNanos;
    }

    /** The latest lease expiry of the current process, past or future; {@link Long#MIN_VALUE} for none. */
    long newestEndNanos() {
        return newestEndNanos;
    }
}
