package org.haarbiter.master.core.state.audit;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.text.TextSanitizer;
import org.jspecify.annotations.Nullable;

/**
 * One audit log record, rendered from a committed entry.
 *
 * @param index the entry's index in the Raft log
 * @param timestampMillis the leader's wall clock when it proposed the entry; for display only
 * @param group the group; empty for the whole fleet
 * @param epoch the group's epoch after the entry
 * @param kind the entry's kind, e.g. {@code switch-started}
 * @param actor the rule or the operator
 * @param message what happened and why
 * @param details evidence and positions by name
 * @param facts what reports and metrics need of a switch; null if the event has none
 */
public record AuditEvent(
        long index,
        long timestampMillis,
        String group,
        long epoch,
        String kind,
        String actor,
        String message,
        SortedMap<String, String> details,
        @Nullable SwitchFacts facts) {
    /**
     * Maximum total length of the message and details, in characters. Every master keeps
     * {@code ClusterState.MAX_RECENT_EVENTS} events in memory.
     */
    private static final int MAX_LENGTH = 10_000;

    /**
     * Values up to this length are never truncated, so names and numbers stay intact however many there are.
     */
    private static final int MIN_TRUNCATED_LENGTH = 200;

    /** Copies the details. If the total is too long, truncates each value to an equal share. */
    public AuditEvent {
        TreeMap<String, String> copy = new TreeMap<>(details);
        if (message.length() + copy.values().stream().mapToInt(String::length).sum() > MAX_LENGTH) {
            int maxValueLength = Math.max(MIN_TRUNCATED_LENGTH, MAX_LENGTH / (copy.size() + 1));
            message = TextSanitizer.truncate(message, maxValueLength);
            copy.replaceAll((name, value) -> TextSanitizer.truncate(value, maxValueLength));
        }
        details = Collections.unmodifiableSortedMap(copy);
    }

    /** Creates an event without facts of a switch. */
    public AuditEvent(
            long index,
            long timestampMillis,
            String group,
            long epoch,
            String kind,
            String actor,
            String message,
            SortedMap<String, String> details) {
        this(index, timestampMillis, group, epoch, kind, actor, message, details, null);
    }

    /** The {@link #facts}, or {@link SwitchFacts#NONE}. */
    public SwitchFacts switchFacts() {
        return facts == null ? SwitchFacts.NONE : facts;
    }
}
