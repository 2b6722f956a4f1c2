package org.haarbiter.common.api;

/**
 * The goal that the leader has for a member.
 *
 * @param role {@code observe}, {@code primary}, {@code replica}, {@code sealed}, {@code fenced} or {@code drained}
 * @param epoch the epoch of the goal
 * @param source the server that the member shall follow; empty for none
 * @param targetPosition the position a primary must have applied before it opens; empty for none
 * @param reason the sentence an operator reads
 */
public record GoalView(String role, long epoch, String source, String targetPosition, String reason) {}
