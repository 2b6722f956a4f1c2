package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.util.TreeMap;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.master.core.state.audit.AuditEvent;

/** The log entries of the change history and the change freeze. */
public final class ChangeEntries {

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /**
     * Applies the entry of an operator's command, and records it in the {@link ChangeHistory}. The leader may have
     * validated the command while a conflicting one was being committed. So the values are read, and the freeze and the
     * conditions of an undo are checked again, when the entry is applied.
     *
     * @param planned true if a freeze rejects the change
     */
    @LogEntry.Kind("change-requested")
    public record ChangeRequested(Change.Request request, boolean planned, LogEntry entry) implements AtAnyEpoch {
        /** The kind of the audit event of a change that was rejected when it was applied. */
        public static final String REJECTED = "change-rejected";

        @Override
        public String group() {
            return entry.group();
        }

        @Override
        public long timestampMillis() {
            return entry.timestampMillis();
        }

        @Override
        public LogEntry unwrapped() {
            return entry;
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // A stale entry returns the same object.
        public ClusterState applyTo(ClusterState state, long index) {
            boolean undo = request.undoes() != 0;
            String problem = undo
                    ? state.changes().undoProblem(request.undoes(), state)
                    : planned ? state.changes().freezeProblem(timestampMillis()) : null;
            if (problem == null) {
                problem = entry.conflict(state);
            }
            if (problem != null) {
                return reject(state, index, problem);
            }
            ClusterState next = entry.applyTo(state, index);
            if (next == state) {
                return undo
                        ? reject(
                                state,
                                index,
                                "change " + request.undoes() + " was not undone, because a concurrent change"
                                        + " conflicts with it (retry to see the cause)")
                        : state;
            }
            Setting before = SettingLookup.find(entry, state);
            boolean switching = before instanceof Setting.Primary;
            Change change = new Change(
                    next.changes().lastId() + 1,
                    index,
                    timestampMillis(),
                    request,
                    switching ? Change.Outcome.IN_PROGRESS : Change.Outcome.APPLIED,
                    switching
                            ? entry instanceof SwitchEntries.PreparationStarted
                            : before instanceof Setting.Restorable,
                    before,
                    switching ? before : SettingLookup.find(entry, next));
            return next.withChanges(next.changes().with(change));
        }

        private ClusterState reject(ClusterState state, long index, String problem) {
            return state.withEvent(
                    event(index, this, 0, REJECTED, request.actor(), problem, details("command", request.command())));
        }
    }

    /**
     * A deployment tool has posted a release marker. Only the history and the audit log change.
     *
     * @param name the name of the release
     * @param groupName the database group or endpoint group that the release concerns; empty for all
     */
    @LogEntry.Kind("release-marked")
    public record ReleaseMarked(String name, String groupName, String actor, String reason, long timestampMillis)
            implements AtAnyEpoch {
        /** The name of the command that posts a marker. */
        public static final String COMMAND = "mark-release";

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withEvent(new AuditEvent(
                    index,
                    timestampMillis,
                    groupName,
                    0,
                    "release-marked",
                    actor,
                    "release " + name + ": " + reason,
                    details("release", name)));
        }
    }

    /**
     * Starts the change freeze. Freezing again only changes the reason and the expiry.
     *
     * @param durationMillis the maximum duration; 0 until an operator ends the freeze
     */
    @LogEntry.Kind("changes-frozen")
    public record Frozen(String actor, String reason, long timestampMillis, long durationMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause freeze = new Pause(
                    actor, reason, timestampMillis, durationMillis == 0 ? 0 : timestampMillis + durationMillis);
            String text =
                    reason + (durationMillis == 0 ? "" : " (for at most " + DurationFormat.exact(durationMillis) + ")");
            return state.withChanges(state.changes().withFreeze(freeze))
                    .withEvent(event(index, this, 0, "changes-frozen", actor, text, new TreeMap<>()));
        }
    }

    /**
     * Ends the change freeze.
     *
     * @param expired true to end it only if it has expired, because an operator may have extended it meanwhile
     */
    @LogEntry.Kind("changes-unfrozen")
    public record Unfrozen(boolean expired, String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Pause freeze = state.changes().freeze();
            return freeze == null || (expired && !freeze.hasExpired(timestampMillis))
                    ? state
                    : state.withChanges(state.changes().withFreeze(null))
                            .withEvent(event(index, this, 0, "changes-unfrozen", actor, reason, new TreeMap<>()));
        }
    }

    private ChangeEntries() {}
}
