package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A site with its pause, its evacuation and the affected groups.
 *
 * @param name the site
 * @param pause the pause of the groups whose primary is in the site; null if there is none
 * @param evacuation its evacuation; null if there is none
 * @param groups the groups whose primary is in the site or was evacuated from it, highest priority first
 */
public record SiteView(
        String name, @Nullable PauseView pause, @Nullable EvacuationView evacuation, List<GroupMove> groups) {
    public SiteView {
        groups = List.copyOf(groups);
    }

    /**
     * The evacuation of a site.
     *
     * @param stage {@code evacuating}, {@code stopped} (no more groups are moved), {@code failing_back} or
     *     {@code failback_stopped}
     * @param parallel the number of groups that may move concurrently
     * @param actor the operator who requested the evacuation
     * @param reason the reason for it
     * @param timestampMillis when it was requested
     */
    public record EvacuationView(String stage, int parallel, String actor, String reason, long timestampMillis) {}

    /**
     * The evacuation status of one group.
     *
     * @param group its name
     * @param priority 1 is moved first, 9 last
     * @param primary the current or designated primary
     * @param state {@code here}, {@code moving} or {@code left}
     * @param to the member that an evacuation or failback would promote now; empty if none is eligible
     * @param toSite that member's site
     * @param problem why no member is eligible; empty if one is
     */
    public record GroupMove(
            String group, int priority, String primary, String state, String to, String toSite, String problem) {}
}
