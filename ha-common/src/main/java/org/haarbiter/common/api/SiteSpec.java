package org.haarbiter.common.api;

/**
 * A change to a data centre as a whole.
 *
 * @param name the data centre, as the agents' settings call it
 * @param parallel for {@code evacuate} and {@code failback}: how many groups may be on the move at the same time; 0 otherwise
 */
public record SiteSpec(String name, int parallel) {}
