package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Who acknowledges the first commits of a new primary. Immutable.
 *
 * @param roles by replica; an omitted one keeps its role
 * @param lostSite the site that has every other member and is lost, or has not rejoined a primary that writes without
 *     it. Commits then wait for no ack. Empty if they wait
 */
public record InitialAcks(SortedMap<String, AckRole> roles, String lostSite) {
    /** For a group whose replicas all have the same role. */
    public static final InitialAcks UNCHANGED = new InitialAcks(new TreeMap<>(), "");

    public InitialAcks {
        roles = Collections.unmodifiableSortedMap(new TreeMap<>(roles));
    }
}
