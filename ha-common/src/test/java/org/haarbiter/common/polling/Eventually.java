package org.haarbiter.common.polling;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** Awaitility, configured for unit tests. System tests use the testkit's {@code Polling}. */
public final class Eventually {

    private Eventually() {}

    /**
     * Starts a wait that polls immediately and then every 2 ms. Conditions run on the calling thread, so they may use
     * objects that are not thread-safe.
     *
     * @param description the expected state, for the failure message
     * @param timeout must be positive
     */
    public static ConditionFactory await(String description, Duration timeout) {
        return Awaitility.await(description)
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(2))
                .atMost(timeout);
    }
}
