package org.haarbiter.agent.core;

/**
 * The deadlines of a lease that one agent has left to the next, in local monotonic nanoseconds.
 *
 * @param fenceNanos when the fence must start
 * @param killNanos when a server that is still writable must be killed
 * @param killWithAcksNanos the same if its commits wait for acks
 */
public record HandedOverLease(long fenceNanos, long killNanos, long killWithAcksNanos) {
    /**
     * Computes the deadlines. The masters rely only on the end of the grace period, so a slow start of the next agent
     * may use half of it.
     *
     * @param graceNanos see {@link AgentCore#handoverGraceNanos}
     */
    static HandedOverLease of(AgentTimeouts timeouts, long endNanos, long graceNanos) {
        long killNanos = endNanos - AgentTimeouts.nanos(timeouts.killMarginMillis());
        return new HandedOverLease(
                endNanos - AgentTimeouts.nanos(timeouts.leaseSlackMillis()) + graceNanos / 2,
                killNanos,
                graceNanos > 0 ? endNanos + graceNanos : killNanos);
    }
}
