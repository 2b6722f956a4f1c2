package org.haarbiter.master.core.state;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * An entry of the Raft log: a decision, never a heartbeat. Applying an entry is the only way in which the state changes, on every
 * node from the same bytes. Each entry carries the epoch it was based on and changes nothing when that epoch has passed.
 */
public sealed interface LogEntry permits LogEntry.AtEpoch, LogEntry.AtAnyEpoch {

    /** The name of a kind of entry in the log. It never changes, so that a class may be renamed and old logs stay readable. */
    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.TYPE)
    @interface Kind {
        /** The name, such as {@code switch-started}. */
        String value();
    }

    /**
     * An entry that was decided on at an epoch of its group, and changes nothing once that epoch has passed. {@link Invariants} checks
     * this.
     */
    sealed interface AtEpoch extends LogEntry
            permits MemberEntries.AtEpoch, PolicyEntries.AtEpoch, SwitchEntries.AtEpoch, DnsEntries.AtEpoch {
        /** The group's epoch when the entry was proposed. */
        long epoch();
    }

    /** An entry that holds at any epoch: an operator's order, or a decision about many groups or none. */
    sealed interface AtAnyEpoch extends LogEntry
            permits MemberEntries.AtAnyEpoch, SwitchEntries.AtAnyEpoch, DnsEntries.AtAnyEpoch, FleetEntries.AtAnyEpoch {
        @Override
        default String group() {
            return "";
        }
    }

    /** The group that the entry is about; empty for the whole fleet. */
    String group();

    /** The leader's wall clock when the entry was proposed; a label for people. */
    long timestampMillis();

    /**
     * The state after this entry.
     *
     * @param index the entry's index in the log
     * @return the same object if the entry came too late and changes nothing
     */
    ClusterState applyTo(ClusterState state, long index);
}
