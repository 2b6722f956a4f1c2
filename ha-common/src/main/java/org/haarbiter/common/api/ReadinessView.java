package org.haarbiter.common.api;

import java.util.List;

/**
 * Whether a group could bear the loss of its primary now.
 *
 * @param candidates the replicas that could each take over automatically, by name
 * @param spareReplicas how many replicas may be lost before a failover isn't possible any more; negative where too few are left
 * @param blocker why no failover could succeed, with what to do; empty if a failover could
 */
public record ReadinessView(List<String> candidates, int spareReplicas, String blocker) {
    /** Copies the list. */
    public ReadinessView {
        candidates = List.copyOf(candidates);
    }
}
