package org.haarbiter.agent.core;

import org.haarbiter.common.model.Goal;

/**
 * The lease to take writes under one epoch. The leader grants it, or all peers together, and it ends by this machine's clock.
 * Changed by one thread, read by any.
 */
final class WriteLease {
    private record Grant(long epoch, long endNanos) {
        static final Grant NONE = new Grant(0, Long.MIN_VALUE);
    }

    private final long slackNanos;

    /** The present lease, as one reference, so that another thread never sees the end of one epoch's lease with another epoch's number. */
    private volatile Grant grant = Grant.NONE;

    /** The end, past or future, of the newest lease that the present process has had. */
    private long newestEndNanos = Long.MIN_VALUE;

    WriteLease(AgentTimeouts timeouts) {
        this.slackNanos = AgentTimeouts.nanos(timeouts.leaseSlackMillis());
    }

    /** Extends the lease, but never shortens it within an epoch: the leader and the peers may each grant more than the other. */
    void extend(long epoch, long endNanos) {
        Grant current = grant;
        if (current.epoch() != epoch || current.endNanos() <= endNanos) {
            grant = new Grant(epoch, endNanos);
        }
        newestEndNanos = Math.max(newestEndNanos, endNanos);
    }

    /** Ends the lease: writes may not be opened any more. The server may stay open until the lease would have ended. */
    void revoke() {
        grant = Grant.NONE;
    }

    /** Forgets the lease, since the process that had it has ended, or nobody knows by which clock it ends. */
    void reset() {
        grant = Grant.NONE;
        newestEndNanos = Long.MIN_VALUE;
    }

    /** True while writes may be open under the epoch. Any thread. */
    boolean allows(long epoch, long nowNanos) {
        Grant current = grant;
        return !current.equals(Grant.NONE) && current.epoch() == epoch && nowNanos < current.endNanos() - slackNanos;
    }

    /** How long writes may go on under whatever epoch, in ns; 0 for not at all. Any thread. */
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
                && current.endNanos() - nowNanos > leaseNanos - leaseNanos * 2 / 5;
    }

    /** The end of the lease; {@link Long#MIN_VALUE} if there is no lease. */
    long endNanos() {
        return grant.endNanos();
    }

    /** The time at which the server that holds the lease must be fenced; {@link Long#MAX_VALUE} if there is no lease. */
    long fenceNanos() {
        Grant current = grant;
        return current.equals(Grant.NONE) ? Long.MAX_VALUE : current.endNanos() - slackNanos;
    }

    /** The end, past or future, of the newest lease that the present process has had; {@link Long#MIN_VALUE} for none. */
    long newestEndNanos() {
        return newestEndNanos;
    }
}
