package org.haarbiter.common.api;

/**
 * The result of a manual act.
 *
 * @param accepted true if the act is committed; otherwise nothing was changed
 * @param message what begins, or why the act was refused and what to do
 * @param epoch the epoch of the switch that begins, or the group's; 0 if the act isn't about a group, or was refused
 * @param index the entry's index in the Raft log; 0 if there is no entry
 */
public record CommandResult(boolean accepted, String message, long epoch, long index) {}
