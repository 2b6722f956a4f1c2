package org.haarbiter.master.core.observed;

import org.jspecify.annotations.Nullable;

/**
 * The state of the fleet's other switches and of this group's last switch, as input for the rules.
 *
 * @param inPriorityOrder whether groups are being evaluated in priority order, so that this group may take a free slot
 * @param inProgress the number of other groups in a switchover or failover
 * @param queued the number of groups waiting for a slot
 * @param abortedNanos when a switchover of this group was last aborted; {@link Long#MIN_VALUE} for never
 * @param suspectedPartition the reason why failover from the unreachable primary must wait; null if it may proceed
 * @param queuedReason the reason why a switch must wait for other groups' switches; null if it need not
 */
public record SwitchActivity(
        boolean inPriorityOrder,
        int inProgress,
        int queued,
        long abortedNanos,
        @Nullable String suspectedPartition,
        @Nullable String queuedReason) {}
