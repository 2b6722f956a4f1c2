package org.haarbiter.common.model.report;

import java.util.Locale;

/**
 * How much of a limited resource a server uses.
 *
 * @param used bytes or connections, 0 or more; it may exceed the limit
 * @param limit the usage at which the resource is exhausted, at least 1
 */
public record ResourceUsage(Resource resource, long used, long limit) {
    /** A resource that a server can exhaust. */
    public enum Resource {
        DISK,
        MEMORY,
        CONNECTIONS;

        /** The name in the API. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The used fraction of the limit, 0 to 1. */
    public double ratio() {
        return Math.min(1, (double) used / limit);
    }
}
