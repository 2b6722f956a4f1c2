package org.haarbiter.master.core.state.audit;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The audit events that make up a switch. Reports and metrics read these; all other events are informational. */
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

    /** The step that an event records; null for any other event. */
    public static @Nullable SwitchStep of(AuditEvent event) {
        for (SwitchStep step : values()) {
            if (step.kind.equals(event.kind())) {
                return step;
            }
        }
        return null;
    }
}
