package org.haarbiter.agent.core;

import org.haarbiter.words.Goal;

/**
 * The lease to take writes under one epoch. The leader grants it, or all peers together, and it ends by this machine's clock.
 * Changed by one thread, read by any.
 */
final class WriteLease {
    private record Held(long epoch, long endNanos) {
        static final Held NONE = new Held(0, Long.MIN_VALUE);
    }

    private final long slackNanos;

    /** The present lease, as one reference, so that another thread never sees the end of one epoch's lease with another epoch's number. */
    private volatile Held held = Held.NONE;

    /** The end, past or future, of the newest lease that the present process has had. */
    private long newestEndNanos = Long.MIN_VALUE;

    WriteLease(AgentLimits limits) {
        this.slackNanos = AgentLimits.nanos(limits.leaseSlackMillis());
    }

    /** Extends the lease, but never shortens it within an epoch: the leader and the peers may each grant more than the other. */
    void extend(long epoch, long endNanos) {
        Held present = held;
        if (present.epoch() != epoch || present.endNanos() <= endNanos) {
            held = new Held(epoch, endNanos);
        }
        newestEndNanos = Math.max(newestEndNanos, endNanos);
    }

    /** Ends the lease: writes may not be opened any more. The server may stay open until the lease would have ended. */
    void end() {
        held = Held.NONE;
    }

    /** Forgets the lease, since the process that had it has ended, or nobody knows by which clock it ends. */
    void forget() {
        held = Held.NONE;
        newestEndNanos = Long.MIN_VALUE;
    }

    /** True while writes may be open under the epoch. Any thread. */
    boolean allows(long epoch, long nowNanos) {
        Held present = held;
        return !present.equals(Held.NONE) && present.epoch() == epoch && nowNanos < present.endNanos() - slackNanos;
    }

    /** How long writes may go on under whatever epoch, in ns; 0 for not at all. Any thread. */
    long leftNanos(long nowNanos) {
        Held present = held;
        return present.equals(Held.NONE) ? 0 : Math.max(0, present.endNanos() - slackNanos - nowNanos);
    }

    /** True if more than three fifths of the lease are left. */
    boolean isFresh(Goal wish, long nowNanos) {
        Held present = held;
        long whole = AgentLimits.nanos(wish.leaseMillis());
        return !present.equals(Held.NONE)
                && present.epoch() == wish.epoch()
                && present.endNanos() - nowNanos > whole - whole * 2 / 5;
    }

    /** The end of the lease; {@link Long#MIN_VALUE} if there is no lease. */
    long endNanos() {
        return held.endNanos();
    }

    /** The time at which the server that holds the lease must be fenced; {@link Long#MAX_VALUE} if there is no lease. */
    long fenceNanos() {
        Held present = held;
        return present.equals(Held.NONE) ? Long.MAX_VALUE : present.endNanos() - slackNanos;
    }

    /** The end, past or future, of the newest lease that the present process has had; {@link Long#MIN_VALUE} for none. */
    long newestEndNanos() {
        return newestEndNanos;
    }
}
