package org.haarbiter.agent.daemon;

import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.common.settings.Timing;

/**
 * The deadlines of a lease between two agents of one process, by {@link System#nanoTime}. They are those that the next agent would apply.
 *
 * @param fenceNanos when the fence must start
 * @param killNanos when a server that is still writable must be killed
 * @param killWithAcksNanos the same if its commits wait for acks
 */
record HandedOverLease(long fenceNanos, long killNanos, long killWithAcksNanos) {
    /**
     * Computes the deadlines.
     *
     * @param remainingNanos see {@link AgentCore#leaseRemainingNanos}
     * @param graceNanos see {@link AgentCore#fenceGraceNanos}
     */
    static HandedOverLease of(Timing timing, long remainingNanos, long graceNanos, long nowNanos) {
        long budgetNanos = TimeUnit.MILLISECONDS.toNanos(timing.fenceBudgetMillis());
        long endNanos = nowNanos + remainingNanos + budgetNanos;
        long killNanos = endNanos - budgetNanos / AgentNode.KILL_FRACTION;
        return new HandedOverLease(
                endNanos - budgetNanos + AgentCore.handoverExtensionNanos(graceNanos),
                killNanos,
                graceNanos > 0 ? endNanos + graceNanos : killNanos);
    }
}
