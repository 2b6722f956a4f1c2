package org.haarbiter.common.api;

import java.util.List;

/**
 * The audit log.
 *
 * @param group the requested group; empty for all
 * @param switches the most recent switches, newest first
 * @param events all other decisions in the same period (pauses, members that left or joined), newest first
 * @param hasMore true if the limit excluded older switches
 * @param truncatedAtMillis if neither a group nor {@code since} was given, the time before which the log was not read;
 *     otherwise 0
 */
public record AuditLogView(
        String group, List<SwitchView> switches, List<EventView> events, boolean hasMore, long truncatedAtMillis) {
    public AuditLogView {
        switches = List.copyOf(switches);
        events = List.copyOf(events);
    }
}
