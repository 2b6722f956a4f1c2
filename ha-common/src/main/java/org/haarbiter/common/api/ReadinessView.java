package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Whether a group could fail over now.
 *
 * @param candidates the replicas eligible for automatic promotion, sorted by name
 * @param spareReplicas the number of replicas that can be lost with failover still possible; negative if too few remain
 * @param blocker why no failover could succeed, and the remedy; empty if one could
 * @param failoverMillis how long a failover would take now, in ms, without failure detection; null if none could
 *     succeed
 */
public record ReadinessView(
        List<String> candidates,
        int spareReplicas,
        String blocker,
        @Nullable Long failoverMillis) {
    public ReadinessView {
        candidates = List.copyOf(candidates);
    }
}
