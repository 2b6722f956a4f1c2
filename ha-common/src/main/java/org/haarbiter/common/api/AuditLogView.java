package org.haarbiter.common.api;

import java.util.List;

/**
 * The switch log. {@code GET /v1/log?group=NAME&limit=N&epoch=E&since=WALL_MILLIS&after=INDEX}.
 *
 * @param group the group that was asked for; empty for all
 * @param switches the newest switches, newest first
 * @param events everything else that was decided in the same time (pauses, members that left or joined), newest first
 * @param hasMore older switches are known that the limit left out
 * @param truncatedAtMillis the time before which the log wasn't read, since neither a group nor {@code since} was given; otherwise 0
 */
public record AuditLogView(
        String group, List<SwitchView> switches, List<EventView> events, boolean hasMore, long truncatedAtMillis) {
    /** Copies the lists. */
    public AuditLogView {
        switches = List.copyOf(switches);
        events = List.copyOf(events);
    }
}
