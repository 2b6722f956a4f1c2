package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.words.Printable;

/**
 * One line of the switch log: a committed entry, rendered.
 *
 * @param index the entry's index in the Raft log
 * @param wallMillis the leader's wall clock when it proposed the entry; a label for people
 * @param group the group; empty for the whole fleet
 * @param epoch the group's epoch after the entry
 * @param kind the entry's kind, e.g. {@code switch-started}
 * @param by the rule or the person
 * @param text what happened and why, as a sentence
 * @param details evidence, positions and times by name; times end in {@code _micros}
 */
public record AuditEvent(
        long index,
        long wallMillis,
        String group,
        long epoch,
        String kind,
        String by,
        String text,
        SortedMap<String, String> details) {
    /**
     * The maximum length of the text and the details, in characters. Every master keeps {@link ClusterState#RECENT_LIMIT} events in its
     * memory.
     */
    private static final int LONGEST = 10_000;

    /** The length up to which a text is never cut. So names, numbers and times stay whole, however many there are. */
    private static final int SHORT = 200;

    /** Copies the details. Where all is too long, no text keeps more than its share. */
    public AuditEvent {
        TreeMap<String, String> copy = new TreeMap<>(details);
        if (text.length() + copy.values().stream().mapToInt(String::length).sum() > LONGEST) {
            int share = Math.max(SHORT, LONGEST / (copy.size() + 1));
            text = Printable.cut(text, share);
            copy.replaceAll((name, value) -> Printable.cut(value, share));
        }
        details = Collections.unmodifiableSortedMap(copy);
    }
}
