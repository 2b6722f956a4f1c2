package org.haarbiter.master.core.state;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The lines of the switch log that make up a switch. Reports and metrics read these; all other lines are for people only. */
public enum SwitchStep {
    GROUP_ADOPTED,
    SWITCH_STARTED,
    CANDIDATE_SELECTED,
    SWITCH_COMPLETED,
    SWITCH_ABORTED,
    DNS_PUBLISHED;

    private final String kind = name().toLowerCase(Locale.ROOT).replace('_', '-');

    /** The step's {@link AuditEvent#kind}. */
    public String kind() {
        return kind;
    }

    /** The step that a line tells of; null for any other line. */
    public static @Nullable SwitchStep of(AuditEvent event) {
        for (SwitchStep step : values()) {
            if (step.kind.equals(event.kind())) {
                return step;
            }
        }
        return null;
    }
}
