package org.haarbiter.master.core.rules.verdict;

import org.haarbiter.master.core.state.ChangeEntries;
import org.haarbiter.master.core.state.ClusterState;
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

    /**
     * The final outcome once the entry is applied: a rejection if a concurrent change or freeze was committed first.
     *
     * @param state a state at or shortly after the entry
     * @param index the entry's index in the log
     */
    public CommandOutcome afterApplying(ClusterState state, long index) {
        return state.recentEvents().stream()
                .filter(event -> event.index() == index && event.kind().equals(ChangeEntries.ChangeRequested.REJECTED))
                .findFirst()
                .map(event -> rejected(event.message()))
                .orElse(this);
    }

    public static CommandOutcome rejected(String message) {
        return new CommandOutcome(null, message);
    }
}
