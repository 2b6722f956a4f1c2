package org.haarbiter.master.core.state.policy;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.api.PolicyPatch;

/**
 * Which member an operator wants to take over. Immutable.
 *
 * @param sitePolicy whether the primary should stay in its site
 * @param catchUpTimeoutMillis how long a failover waits for a preferred replica that is behind; 0 disables the catch-up
 * @param priorities the promotion priorities that differ from the default, by member; lowest first, 0 for never
 */
public record PromotionPolicy(SitePolicy sitePolicy, long catchUpTimeoutMillis, SortedMap<String, Long> priorities) {

    /** No member is preferred. */
    public static final PromotionPolicy DEFAULT = new PromotionPolicy(SitePolicy.ANY, 5_000, new TreeMap<>());

    public PromotionPolicy {
        priorities = new TreeMap<>(priorities);
        priorities.values().removeIf(priority -> priority == PolicyPatch.DEFAULT_PROMOTION_PRIORITY);
        priorities = Collections.unmodifiableSortedMap(priorities);
    }

    /** True if the member's priority is 0. */
    public boolean forbids(String member) {
        Long priority = priorities.get(member);
        return priority != null && priority == 0;
    }

    public PromotionPolicy without(String member) {
        TreeMap<String, Long> remaining = new TreeMap<>(priorities);
        remaining.remove(member);
        return new PromotionPolicy(sitePolicy, catchUpTimeoutMillis, remaining);
    }

    /** The values that differ from {@link #DEFAULT}, each preceded by a comma. */
    String describe() {
        return (sitePolicy == SitePolicy.ANY ? "" : ", site-policy " + sitePolicy.label())
                + (catchUpTimeoutMillis == DEFAULT.catchUpTimeoutMillis
                        ? ""
                        : ", catch-up timeout " + catchUpTimeoutMillis + " ms")
                + (priorities.isEmpty() ? "" : ", promotion priorities " + priorities);
    }
}
