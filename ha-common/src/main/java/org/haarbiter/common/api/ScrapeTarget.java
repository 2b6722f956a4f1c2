package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A master or an agent, in the format of Prometheus' HTTP service discovery.
 *
 * @param targets the one address of its metrics
 * @param labels {@code job} ({@code ha-master} or {@code ha-agent}) and {@code cluster}; for an agent also
 *     {@code group}, {@code member}, {@code site} and {@code __param_agent}, which makes any other member's agent at
 *     that address reject the scrape
 */
public record ScrapeTarget(List<String> targets, SortedMap<String, String> labels) {
    public ScrapeTarget {
        targets = List.copyOf(targets);
        labels = Collections.unmodifiableSortedMap(new TreeMap<>(labels));
    }
}
