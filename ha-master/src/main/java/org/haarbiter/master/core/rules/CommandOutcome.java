package org.haarbiter.master.core.rules;

import org.haarbiter.master.core.state.LogEntry;
import org.jspecify.annotations.Nullable;

/**
 * The result of a command: an entry to propose, or the reason for a rejection.
 *
 * @param entry the entry; null if the command is rejected
 */
public record CommandOutcome(@Nullable LogEntry entry, String message) {
    public static CommandOutcome accepted(LogEntry entry, String message) {
        return new CommandOutcome(entry, message);
    }

    public static CommandOutcome rejected(String message) {
        return new CommandOutcome(null, message);
    }
}
