package org.haarbiter.common.api;

import org.jspecify.annotations.Nullable;

/**
 * The changes to a group's policy. A null component stays unchanged.
 *
 * @param durability {@code lossless}, {@code bounded} or {@code available}
 * @param maxLagMillis with {@code bounded}: the time span of writes that a candidate may lack, in ms; 0 for any
 * @param maxLagTransactions with {@code bounded}: how many transactions a candidate may lack; 0 for any
 * @param onNoSyncReplica {@code wait} or {@code degrade}
 * @param priority which groups switch first when many must: 1 before all others to 9 after them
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
