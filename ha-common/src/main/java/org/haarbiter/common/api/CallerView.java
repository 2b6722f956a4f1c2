package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The caller's identity, and what a console needs to know of its master. {@code GET /v1/me}.
 *
 * @param name the name that a certificate or a token proves; empty if no proof is required
 * @param role {@code viewer}, {@code operator} or {@code admin}
 * @param requiredRoles for each act that the caller may not give, the role that it needs
 * @param session true if the caller is known by the console's cookie
 * @param address the console's address for links, without a path; empty if the settings have none
 * @param links the addresses of other tools by their titles, with {@code {group}}, {@code {member}} or {@code {site}} in them
 * @param clusters the other clusters whose status is at {@code /v1/clusters/NAME}
 */
public record CallerView(
        String name,
        String role,
        SortedMap<String, String> requiredRoles,
        boolean session,
        String address,
        SortedMap<String, String> links,
        List<String> clusters) {
    /** Copies the maps. */
    public CallerView {
        requiredRoles = Collections.unmodifiableSortedMap(new TreeMap<>(requiredRoles));
        links = Collections.unmodifiableSortedMap(new TreeMap<>(links));
        clusters = List.copyOf(clusters);
    }
}
