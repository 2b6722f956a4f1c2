package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * One record of the {@link ChangeHistory}: an operator's command that took effect, or a release marker. Immutable.
 *
 * @param id the sequence number, from 1
 * @param index the index of its entry in the log
 * @param timestampMillis the leader's wall clock; for display only
 * @param reversible true if changes of this kind can be undone; {@link ChangeHistory#undoProblem} decides for this one
 * @param before the affected setting before the change; null if the command has none
 * @param after the same setting after the change
 */
public record Change(
        long id,
        long index,
        long timestampMillis,
        Request request,
        Outcome outcome,
        boolean reversible,
        @Nullable Setting before,
        @Nullable Setting after) {

    /**
     * What an operator requested.
     *
     * @param command the command's name in the API
     * @param group the database group or endpoint group; empty if the command has none
     * @param summary the response that the operator got
     * @param undoes the ID of the change that this one reverses; 0 if it is not an undo
     */
    public record Request(String command, String group, String actor, String reason, String summary, long undoes) {}

    /** How a change ended. Only a switch can have another outcome than {@link #APPLIED}. */
    public enum Outcome {
        /** The change has taken effect. */
        APPLIED,
        /** The switch has not ended yet. */
        IN_PROGRESS,
        /** The switch has ended, and the primary is the same; or a command on a master has failed. */
        ABORTED,
        /** A failover has replaced the switch. */
        INTERRUPTED
    }

    Change ended(Outcome newOutcome, @Nullable Setting newAfter) {
        return new Change(id, index, timestampMillis, request, newOutcome, reversible, before, newAfter);
    }

    /** The approximate size in characters. */
    int size() {
        return request.actor().length()
                + request.reason().length()
                + request.summary().length()
                + (before == null ? 0 : before.size())
                + (after == null ? 0 : after.size());
    }

    /** A short reference to this change, for messages. */
    String describe() {
        return "change " + id + " (" + request.command() + " by " + request.actor() + ": " + request.reason() + ")";
    }
}
