package org.haarbiter.common.api;

import java.util.List;

/**
 * A traffic class of a group, as {@code set-traffic-class} and {@code remove-traffic-class} name it.
 *
 * @param name the class, and its name in the DNS, relative to the zone
 * @param target {@code primary}, {@code replicas} or {@code members}; empty for {@code remove-traffic-class}
 * @param pins with {@code members}: the pinned members; empty otherwise
 * @param fallback with {@code members}: where the name leads while no pinned member is healthy. One of {@code none},
 *     {@code replicas} or {@code any} (replicas, and where none is healthy the primary); empty for {@code none}
 */
public record TrafficClassSpec(String name, String target, List<String> pins, String fallback) {
    /** Copies the list. */
    public TrafficClassSpec {
        pins = List.copyOf(pins);
    }
}
