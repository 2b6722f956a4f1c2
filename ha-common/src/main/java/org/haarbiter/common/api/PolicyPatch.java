package org.haarbiter.common.api;

import java.util.SortedMap;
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
 * @param sitePolicy whether the primary stays in its site: {@code any}, {@code prefer-same} or {@code same-only}
 * @param catchUpTimeoutMillis how long a failover waits for a preferred replica to catch up, in ms, at most 600000; 0
 *     disables the catch-up
 * @param promotionPriorities by member: 1 (promoted first) to 9999, or 0 for never. 100 restores the default. Omitted
 *     members are left unchanged
 * @param rebuild who rebuilds a member that has diverged or is missing purged transactions: {@code manual} or
 *     {@code automatic}
 * @param survive what the group must survive: {@code host}, {@code site}, or {@code auto} for {@code site} if its
 *     members are in several sites
 * @param maxPauseMillis unless {@code lossless}: the longest pause of the primary that causes no failover, in ms, at
 *     most the lease; 0 for the lease
 */
public record PolicyPatch(
        @Nullable String durability,
        @Nullable Long maxLagMillis,
        @Nullable Long maxLagTransactions,
        @Nullable String onNoSyncReplica,
        @Nullable Long priority,
        @Nullable String drills,
        @Nullable String sitePolicy,
        @Nullable Long catchUpTimeoutMillis,
        @Nullable SortedMap<String, Long> promotionPriorities,
        @Nullable String rebuild,
        @Nullable String survive,
        @Nullable Long maxPauseMillis) {

    /** The promotion priority of a member that has none configured; the same as Redis's default replica-priority. */
    public static final long DEFAULT_PROMOTION_PRIORITY = 100;

    /** The highest value of a promotion priority. */
    public static final long MAX_PROMOTION_PRIORITY = 9_999;

    /** The highest value of {@link #catchUpTimeoutMillis}. */
    public static final long MAX_CATCH_UP_TIMEOUT_MILLIS = 600_000;

    /** Changes nothing. */
    public static final PolicyPatch NONE =
            new PolicyPatch(null, null, null, null, null, null, null, null, null, null, null, null);
}
