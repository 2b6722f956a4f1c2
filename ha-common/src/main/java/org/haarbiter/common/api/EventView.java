package org.haarbiter.common.api;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * One audit log event, which is one committed entry.
 *
 * @param index the entry's index in the Raft log
 * @param timestampMillis the leader's wall-clock time when it proposed the entry
 * @param group the group; empty for the whole fleet
 * @param epoch the group's epoch after the entry
 * @param kind e.g. {@code switch-started}
 * @param actor the rule or the operator
 * @param message what happened and why
 * @param details evidence and positions by key
 */
public record EventView(
        long index,
        long timestampMillis,
        String group,
        long epoch,
        String kind,
        String actor,
        String message,
        SortedMap<String, String> details) {
    public EventView {
        details = Collections.unmodifiableSortedMap(new TreeMap<>(details));
    }
}
