package org.haarbiter.master.core.state;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.SwitchFacts;
import org.jspecify.annotations.Nullable;

/**
 * A Raft log entry: a decision, never a heartbeat. The state changes only by applying entries, from the same bytes on
 * every node. An entry that is based on an epoch has no effect once that epoch has passed.
 */
public sealed interface LogEntry permits LogEntry.OfGroup, LogEntry.AtAnyEpoch {

    /**
     * The name of a kind of entry in the log. It never changes, so that a class may be renamed and old logs stay
     * readable.
     */
    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.TYPE)
    @interface Kind {
        /** The name, such as {@code switch-started}. */
        String value();
    }

    /** An entry that changes one adopted group. It has no effect if there is no such group. */
    sealed interface OfGroup extends LogEntry
            permits AtEpoch, MemberEntries.OfGroup, SwitchEntries.OfGroup, FleetEntries.OfGroup {
        /**
         * The entry's effect on its group.
         *
         * @param state the state before the entry
         * @param index the entry's index in the log
         * @return null if the entry is stale
         */
        @Nullable
        GroupChange change(Group current, ClusterState state, long index);

        @Override
        default ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(group());
            if (current == null || (this instanceof AtEpoch entry && entry.epoch() != current.epoch())) {
                return state;
            }
            GroupChange change = change(current, state, index);
            if (change == null) {
                return state;
            }
            String kind = change.kind();
            return state.with(
                    change.group(),
                    new AuditEvent(
                            index,
                            timestampMillis(),
                            group(),
                            change.group().epoch(),
                            kind != null
                                    ? kind
                                    : getClass().getAnnotation(Kind.class).value(),
                            change.actor(),
                            change.message(),
                            change.details(),
                            change.facts().equals(SwitchFacts.NONE) ? null : change.facts()));
        }
    }

    /**
     * An entry that is based on an epoch of its group, and has no effect once that epoch has passed. {@link Invariants}
     * checks this.
     */
    sealed interface AtEpoch extends OfGroup
            permits MemberEntries.AtEpoch, PolicyEntries.AtEpoch, SwitchEntries.AtEpoch, DnsEntries.AtEpoch {
        /** The group's epoch when the entry was proposed. */
        long epoch();
    }

    /** Any other entry: one that creates or deletes a group, or that concerns many groups or none. */
    sealed interface AtAnyEpoch extends LogEntry
            permits MemberEntries.AtAnyEpoch,
                    DnsEntries.AtAnyEpoch,
                    ChangeEntries.AtAnyEpoch,
                    ConfigEntries.AtAnyEpoch,
                    EnrollmentEntries.AtAnyEpoch,
                    FleetEntries.AtAnyEpoch,
                    PasswordEntries.AtAnyEpoch,
                    ReportEntries.AtAnyEpoch,
                    TransitionEntries.AtAnyEpoch {
        @Override
        default String group() {
            return "";
        }
    }

    /** The group that the entry is about; empty for the whole fleet. */
    String group();

    /** The leader's wall clock when the entry was proposed; for display. */
    long timestampMillis();

    /**
     * The entry that takes effect: the wrapped entry of a {@link ChangeEntries.ChangeRequested}, otherwise this one.
     */
    default LogEntry unwrapped() {
        return this;
    }

    /**
     * Why an operator's entry would have no effect in this state, for the rejection of the command; null if no reason
     * is known.
     */
    default @Nullable String conflict(ClusterState state) {
        return null;
    }

    /**
     * The state after this entry.
     *
     * @param index the entry's index in the log
     * @return the same object if the entry is stale and has no effect
     */
    ClusterState applyTo(ClusterState state, long index);
}
