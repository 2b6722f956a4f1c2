package org.haarbiter.common.api;

/**
 * A planned switch that is to come.
 *
 * @param to the member that is to take over; empty for the best candidate at that time
 * @param scheduledAtMillis the time of the switch, by the wall clock of the master that leads then
 * @param actor the operator who wants the switch
 * @param reason the reason for the switch
 */
public record ScheduledView(String to, long scheduledAtMillis, String actor, String reason) {}
