package org.haarbiter.common.api;

/**
 * The site arguments of a command.
 *
 * @param name the site, as configured in the agents' settings
 * @param parallel for {@code evacuate} and {@code failback}, the number of groups that may move concurrently; otherwise
 *     0
 */
public record SiteSpec(String name, int parallel) {}
