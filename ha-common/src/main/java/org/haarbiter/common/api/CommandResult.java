package org.haarbiter.common.api;

/**
 * The result of an operator command.
 *
 * @param accepted true if the command was committed; otherwise nothing changed
 * @param message what was started, or the reason for the rejection and the remedy
 * @param epoch the epoch of the started switch, or of the group; 0 if the command has no group or was rejected
 * @param index the entry's index in the Raft log; 0 if there is no entry
 */
public record CommandResult(boolean accepted, String message, long epoch, long index) {}
