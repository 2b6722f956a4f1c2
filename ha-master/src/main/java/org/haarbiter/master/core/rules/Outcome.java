package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.state.Entry;
import org.jspecify.annotations.Nullable;

/**
 * The result of a request: an entry to propose, or the reason for a refusal.
 *
 * @param entry the entry; null if the request is refused
 */
public record Outcome(@Nullable Entry entry, String sentence) {
    public static Outcome accepted(Entry entry, String sentence) {
        return new Outcome(entry, sentence);
    }

    public static Outcome refused(String sentence) {
        return new Outcome(null, sentence);
    }
}
