package org.haarbiter.testkit.workload;

import org.jspecify.annotations.Nullable;

/**
 * How a {@link DataClient} writes.
 *
 * @param minRetryMillis the shortest delay after a failed attempt
 * @param queryTimeoutSeconds the time after which the JDBC driver sends {@code KILL QUERY}; 0 for never
 * @param counter if not null, each write is a transaction that also increments this counter
 */
public record ClientBehavior(
        int minRetryMillis,
        int queryTimeoutSeconds,
        @Nullable SharedCounter counter) {
    /** Measures outages: single statements, which are retried as fast as the servers allow. */
    static final ClientBehavior PROBE = new ClientBehavior(0, 0, null);

    /** An application, which backs off for 100 ms after an error. */
    public static ClientBehavior application(int queryTimeoutSeconds, @Nullable SharedCounter counter) {
        return new ClientBehavior(100, queryTimeoutSeconds, counter);
    }
}
