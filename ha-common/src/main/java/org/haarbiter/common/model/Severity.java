package org.haarbiter.common.model;

import com.fasterxml.jackson.annotation.JsonValue;
import java.util.Locale;

/** How much a {@link Problem} matters. The constants are declared in ascending order. */
public enum Severity {
    /** A warning that an operator has accepted with {@code hactl ack-warning}. Only masters assign it. */
    ACKNOWLEDGED,

    /**
     * Affects only applications that use a feature which the arbiter cannot observe. The group still counts as healthy.
     */
    INFO,
    /** The group is degraded or at risk. It accepts writes, and a failover is still possible. */
    WARNING,
    /** Writes are unavailable, acknowledged writes are at risk, or an automatic failover is not possible. */
    CRITICAL;

    /** The name in lower case, as the API, {@code hactl} and the metrics show it. */
    @JsonValue
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
