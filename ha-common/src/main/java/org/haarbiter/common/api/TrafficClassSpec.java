package org.haarbiter.common.api;

import java.util.List;

/**
 * A traffic class of a group, as given to {@code set-traffic-class} and {@code remove-traffic-class}.
 *
 * @param name the class name, which is also its DNS name relative to the zone
 * @param target {@code primary}, {@code replicas} or {@code members}; empty for {@code remove-traffic-class}
 * @param pins for {@code members}, the pinned members; otherwise empty
 * @param fallback for {@code members}, what the name resolves to while no pinned member is healthy: {@code none},
 *     {@code replicas} or {@code any} (replicas, or the primary if none is healthy); empty means {@code none}
 */
public record TrafficClassSpec(String name, String target, List<String> pins, String fallback) {
    public TrafficClassSpec {
        pins = List.copyOf(pins);
    }
}
