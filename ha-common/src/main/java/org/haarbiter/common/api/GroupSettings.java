package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings that operators make for a group. In a group's present settings nothing is null; in wanted settings null means
 * unchanged.
 *
 * @param policy what the group promises of its writes, and its turn when many groups switch
 * @param trafficClasses all its traffic classes, by name
 */
public record GroupSettings(PolicyPatch policy, @Nullable List<TrafficClassSpec> trafficClasses) {
    /** Copies the list. */
    public GroupSettings {
        trafficClasses = trafficClasses == null ? null : List.copyOf(trafficClasses);
    }
}
