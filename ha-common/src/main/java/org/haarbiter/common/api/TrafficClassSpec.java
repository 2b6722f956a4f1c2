package org.haarbiter.common.api;

import java.util.List;

/**
 * A traffic class of a group, as {@code set-class} and {@code remove-class} name it.
 *
 * @param name the class, and its name in the DNS, relative to the zone
 * @param follows {@code primary}, {@code replicas} or {@code members}; empty for {@code remove-class}
 * @param pins with {@code members}: the pinned members; empty otherwise
 * @param fallBack with {@code members}: where the name leads while no pinned member is healthy. One of {@code none},
 *     {@code replicas} or {@code any} (replicas, and where none is healthy the primary); empty for {@code none}
 */
public record TrafficClassSpec(String name, String follows, List<String> pins, String fallBack) {
    /** Copies the list. */
    public TrafficClassSpec {
        pins = List.copyOf(pins);
    }
}
