package org.haarbiter.agent.daemon;

import java.util.concurrent.TimeUnit;

/**
 * Decides when an agent adds, announces and removes its virtual IP addresses. The addresses only route clients: the
 * lease and the fence prevent two writers, whichever hosts hold them. Times are local monotonic nanoseconds. Not
 * thread-safe.
 */
final class VirtualIpPolicy {
    /**
     * How long the addresses stay after the server has stopped accepting writes. Until the successor announces them,
     * this host then refuses a client at once. Without the address it would drop the client's SYN, which TCP repeats
     * only after a second.
     */
    private static final long LINGER_NANOS = 1_000_000_000L;

    /** The kernel may expire an address 20 ms early, and connections must be reset before that. */
    private static final long EXPIRY_MARGIN_NANOS = 50_000_000L;

    /**
     * A frozen holder's address outlasts its lease: the lifetime is rounded up to seconds, and the kernel may be a
     * second late.
     */
    private static final long LATE_EXPIRY_NANOS = 2_000_000_000L;

    /** While a previous holder may exist, a single ARP packet from it turns a client back. */
    private static final long FAST_ANNOUNCE_NANOS = 250_000_000L;

    private static final long SLOW_ANNOUNCE_NANOS = 3_000_000_000L;

    /**
     * The agent's state after an iteration of its loop.
     *
     * @param managed true if the agent has a goal, and may change its host
     * @param epoch the epoch of the goal
     * @param primaryUntilNanos when the fence begins unless the lease is renewed; {@link Long#MIN_VALUE} unless the
     *     member is a primary with a lease and a server process
     * @param leaseEndNanos the expiry of that lease
     * @param mayWrite false once the server is known not to accept writes
     */
    record Input(boolean managed, long epoch, long primaryUntilNanos, long leaseEndNanos, boolean mayWrite) {
        /** Before the first iteration. */
        static final Input NONE = new Input(false, 0, Long.MIN_VALUE, Long.MIN_VALUE, true);

        boolean isPrimary(long nowNanos) {
            return nowNanos < primaryUntilNanos;
        }

        /** The rest of the lease in whole seconds, rounded up; 0 if the addresses must not be added. */
        int lifetimeSeconds(long nowNanos) {
            return isPrimary(nowNanos) ? (int) TimeUnit.NANOSECONDS.toSeconds(leaseEndNanos - nowNanos - 1) + 1 : 0;
        }
    }

    enum Action {
        NONE,
        ASSIGN,
        ANNOUNCE,
        REMOVE
    }

    private final long leaseNanos;

    /** The epoch in which the member is the primary; 0 if it is not. */
    private long primaryEpoch;

    private long assignedUntilNanos = Long.MIN_VALUE;
    private long fastUntilNanos;
    private long announceNanos = Long.MAX_VALUE;

    /** {@link Long#MAX_VALUE} unless the host may have the addresses. */
    private long removeNanos = Long.MAX_VALUE;

    VirtualIpPolicy(int leaseMillis) {
        this.leaseNanos = TimeUnit.MILLISECONDS.toNanos(leaseMillis);
    }

    /** Records that the host already has an address, from a previous agent or another tool. */
    void onInherited(long nowNanos) {
        removeNanos = nowNanos + leaseNanos;
    }

    /** Returns the action to take now. Call again until it is {@link Action#NONE}. */
    Action next(Input input, long nowNanos) {
        if (input.isPrimary(nowNanos)) {
            return nextAsPrimary(input, nowNanos);
        }
        primaryEpoch = 0;
        announceNanos = Long.MAX_VALUE;
        if (removeNanos != Long.MAX_VALUE && !input.mayWrite()) {
            removeNanos = Math.min(removeNanos, nowNanos + LINGER_NANOS);
        }
        if (nowNanos < removeNanos) {
            return Action.NONE;
        }
        removeNanos = Long.MAX_VALUE;
        return Action.REMOVE;
    }

    private Action nextAsPrimary(Input input, long nowNanos) {
        if (primaryEpoch != input.epoch()) {
            primaryEpoch = input.epoch();
            assignedUntilNanos = Long.MIN_VALUE;
            announceNanos = nowNanos;
            fastUntilNanos = nowNanos + leaseNanos + LATE_EXPIRY_NANOS;
        }
        if (assignedUntilNanos != input.leaseEndNanos()) {
            assignedUntilNanos = input.leaseEndNanos();
            removeNanos = Math.max(input.primaryUntilNanos(), input.leaseEndNanos() - EXPIRY_MARGIN_NANOS);
            return Action.ASSIGN;
        }
        if (nowNanos < announceNanos) {
            return Action.NONE;
        }
        announceNanos = nowNanos + (nowNanos < fastUntilNanos ? FAST_ANNOUNCE_NANOS : SLOW_ANNOUNCE_NANOS);
        return Action.ANNOUNCE;
    }

    /** When {@link #next} may return an action without a new input; {@link Long#MAX_VALUE} for never. */
    long deadlineNanos() {
        return Math.min(announceNanos, removeNanos);
    }
}
