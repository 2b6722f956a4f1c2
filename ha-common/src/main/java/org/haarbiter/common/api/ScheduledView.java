package org.haarbiter.common.api;

/**
 * A scheduled switchover.
 *
 * @param to the new primary; empty for the best candidate at that time
 * @param scheduledAtMillis the time of the switchover, by the wall clock of the leader at that time
 * @param actor the operator who scheduled it
 * @param reason the reason for the switchover
 */
public record ScheduledView(String to, long scheduledAtMillis, String actor, String reason) {}
