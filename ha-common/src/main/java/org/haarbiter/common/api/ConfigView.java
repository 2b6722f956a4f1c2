package org.haarbiter.common.api;

import java.util.SortedMap;

/**
 * The shared settings and the users.
 *
 * @param version increases with every change of the settings; 0 until the first leader has logged the initial ones
 * @param settings the values that are set, by key, such as {@code dns.zone}. A name in a key has double quotes if it
 *     contains a dot or an equals sign. A list is in YAML's flow style
 * @param users each user's role, by name
 */
public record ConfigView(long version, SortedMap<String, String> settings, SortedMap<String, String> users) {}
