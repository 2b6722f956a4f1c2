package org.haarbiter.common.api;

import org.jspecify.annotations.Nullable;

/**
 * Changes to a group's policy. A null component is left unchanged.
 *
 * @param durability {@code lossless}, {@code bounded} or {@code available}
 * @param maxLagMillis for {@code bounded}: the time span of writes that a candidate may be missing, in ms; 0 for no
 *     limit
 * @param maxLagTransactions for {@code bounded}: the number of transactions that a candidate may be missing; 0 for no
 *     limit
 * @param onNoSyncReplica {@code wait} or {@code degrade}
 * @param priority the order of switches in a mass failure: 1 (first) to 9 (last)
 * @param drills what {@code hactl drill} may do: {@code none}, {@code switchover} or {@code kill}
 */
public record PolicyPatch(
        @Nullable String durability,
        @Nullable Long maxLagMillis,
        @Nullable Long maxLagTransactions,
        @Nullable String onNoSyncReplica,
        @Nullable Long priority,
        @Nullable String drills) {

    /** Changes nothing. */
    public static final PolicyPatch NONE = new PolicyPatch(null, null, null, null, null, null);
}
