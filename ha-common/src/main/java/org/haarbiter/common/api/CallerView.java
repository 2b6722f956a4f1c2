package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The caller's identity, and the master's console settings.
 *
 * @param name the name authenticated by a certificate or token; empty if authentication is not required
 * @param role {@code viewer}, {@code operator} or {@code admin}
 * @param requiredRoles the required role for each command that the caller may not run
 * @param session true if the caller was authenticated by the console's cookie
 * @param address the console's base URL for links, without a path; empty if not configured
 * @param links URLs of other tools by title, with {@code {group}}, {@code {member}} or {@code {site}} placeholders
 * @param clusters the other clusters whose status is available at {@code /v1/clusters/{name}}
 */
public record CallerView(
        String name,
        String role,
        SortedMap<String, String> requiredRoles,
        boolean session,
        String address,
        SortedMap<String, String> links,
        List<String> clusters) {
    public CallerView {
        requiredRoles = Collections.unmodifiableSortedMap(new TreeMap<>(requiredRoles));
        links = Collections.unmodifiableSortedMap(new TreeMap<>(links));
        clusters = List.copyOf(clusters);
    }
}
