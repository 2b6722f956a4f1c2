package org.haarbiter.common.api;

import java.util.List;

/**
 * An operator's change, or a release marker.
 *
 * @param id the sequence number, which {@code undo} takes
 * @param index the index of its entry in the Raft log
 * @param timestampMillis when it was requested, by the leader's wall clock
 * @param command the command's name; {@code mark-release} for a release marker
 * @param group the database group or endpoint group; empty if it has none
 * @param actor who requested it
 * @param reason why it was requested
 * @param summary the response that the requester got
 * @param outcome {@code applied}; for a switch also {@code in-progress}, {@code aborted}, or {@code interrupted} by a
 *     failover
 * @param subject what the values belong to, such as {@code policy of orders}; empty if the command has no values
 * @param values the values that changed
 * @param undo how it relates to undos
 */
public record ChangeView(
        long id,
        long index,
        long timestampMillis,
        String command,
        String group,
        String actor,
        String reason,
        String summary,
        String outcome,
        String subject,
        List<ChangedValue> values,
        UndoStatus undo) {
    public ChangeView {
        values = List.copyOf(values);
    }

    /**
     * A value that changed.
     *
     * @param name its name, such as {@code durability}
     * @param before the earlier value; empty if it was not set
     * @param after the new value; empty if it was removed
     */
    public record ChangedValue(String name, String before, String after) {}

    /**
     * Whether a change is an undo, and whether it can be undone.
     *
     * @param undoes the ID of the change that it reversed; 0 if it is not an undo
     * @param problem why it cannot be undone; empty if it can, subject to the dry run of {@code undo}
     * @param role the role that its undo requires: {@code operator} or {@code admin}
     */
    public record UndoStatus(long undoes, String problem, String role) {}
}
