package org.haarbiter.common.api;

import java.util.List;

/**
 * All endpoint groups.
 *
 * @param groups sorted by name
 */
public record EndpointsView(List<EndpointGroupView> groups) {
    public EndpointsView {
        groups = List.copyOf(groups);
    }
}
