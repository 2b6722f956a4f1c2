package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The operator-defined settings of a group. Current settings contain no null; in desired settings, null means
 * the default.
 *
 * @param policy the group's durability policy and its priority in a mass failure
 * @param trafficClasses all its traffic classes, by name
 */
public record GroupSettings(PolicyPatch policy, @Nullable List<TrafficClassSpec> trafficClasses) {
    public GroupSettings {
        trafficClasses = trafficClasses == null ? null : List.copyOf(trafficClasses);
    }
}
