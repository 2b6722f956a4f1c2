package org.haarbiter.master.core.hearing;

import org.jspecify.annotations.Nullable;

/**
 * The facts that a rule needs about the fleet's other switches, and about this group's last switch.
 *
 * @param inOrder whether the groups are being asked in the order of their importance, so that this group's turn has come
 * @param underWay how many other groups are being switched, as planned or automatically
 * @param waiting how many groups wait until fewer are switched
 * @param givenUpNanos when a planned switch of this group was last given up; {@link Long#MIN_VALUE} for never
 * @param doubt why the primary's silence isn't acted upon yet; null if it may be
 * @param turn why a switch must wait for the switches of other groups; null if it needn't
 */
public record Moves(
        boolean inOrder,
        int underWay,
        int waiting,
        long givenUpNanos,
        @Nullable String doubt,
        @Nullable String turn) {}
