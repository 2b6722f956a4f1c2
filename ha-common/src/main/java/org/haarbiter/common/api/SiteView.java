package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A data centre: the operators' orders for it, and the groups that they affect. {@code GET /v1/sites/NAME}.
 *
 * @param name the data centre
 * @param pause the pause of the groups whose primary is there; null if there is none
 * @param evacuation its evacuation; null if its primaries may stay
 * @param groups the groups whose primary is there, and the groups that left because of the evacuation; the most important first
 */
public record SiteView(
        String name, @Nullable PauseView pause, @Nullable EvacuationView evacuation, List<GroupMove> groups) {
    /** Copies the list. */
    public SiteView {
        groups = List.copyOf(groups);
    }

    /**
     * The evacuation of a data centre: why its primaries are to be elsewhere.
     *
     * @param stage {@code evacuating}; {@code stopped}, where no further group is moved; {@code failing_back}; {@code failback_stopped}
     * @param parallel how many groups may be on the move at the same time
     * @param actor the operator who wants the evacuation
     * @param reason the reason for it
     * @param timestampMillis since when
     */
    public record EvacuationView(String stage, int parallel, String actor, String reason, long timestampMillis) {}

    /**
     * One group.
     *
     * @param group its name
     * @param priority 1 is moved before all others, 9 after them
     * @param primary the member that takes writes, or is to
     * @param state {@code here}, {@code moving} or {@code left}
     * @param to the member that would take over if the group left, or came back, now; empty if no member could
     * @param toSite that member's data centre
     * @param problem why no member could take over; empty if one could
     */
    public record GroupMove(
            String group, int priority, String primary, String state, String to, String toSite, String problem) {}
}
