package org.haarbiter.master.core.observed;

import org.jspecify.annotations.Nullable;

/**
 * The facts that a rule needs about the fleet's other switches, and about this group's last switch.
 *
 * @param inPriorityOrder whether the groups are being asked in the order of their importance, so that this group's turn has come
 * @param inProgress how many other groups are being switched, as planned or automatically
 * @param queued how many groups wait until fewer are switched
 * @param abortedNanos when a planned switch of this group was last given up; {@link Long#MIN_VALUE} for never
 * @param suspectedPartition why the primary's silence isn't acted upon yet; null if it may be
 * @param queuedReason why a switch must wait for the switches of other groups; null if it needn't
 */
public record SwitchActivity(
        boolean inPriorityOrder,
        int inProgress,
        int queued,
        long abortedNanos,
        @Nullable String suspectedPartition,
        @Nullable String queuedReason) {}
