package org.haarbiter.common.api;

/**
 * The leader's goal for a member.
 *
 * @param role {@code observe}, {@code primary}, {@code replica}, {@code sealed}, {@code fenced} or {@code drained}
 * @param epoch the epoch of the goal
 * @param source the server to replicate from; empty for none
 * @param targetPosition the position that a primary must apply before it enables writes; empty for none
 * @param reason an explanation for the operator
 */
public record GoalView(String role, long epoch, String source, String targetPosition, String reason) {}
