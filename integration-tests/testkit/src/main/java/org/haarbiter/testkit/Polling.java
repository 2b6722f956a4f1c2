package org.haarbiter.testkit;

import java.time.Duration;
import java.util.concurrent.Callable;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;
import org.awaitility.core.ConditionTimeoutException;
import org.awaitility.pollinterval.PollInterval;

/**
 * Awaitility, configured for the testkit and the system tests. Conditions run on the calling thread, because most
 * fixtures are not thread-safe and a thread may have entered a network namespace. The first poll is immediate. An
 * exception from a condition ends the wait and propagates unchanged, even a checked one.
 */
public final class Polling {
    private static final Duration INTERVAL = Duration.ofMillis(10);

    private Polling() {}

    /**
     * An interval that grows by 1 ms with each poll, up to 50 ms, for conditions that query a server. A short wait
     * stays short, and a long one leaves the CPU to the servers.
     */
    public static PollInterval backOff() {
        return (polls, previous) -> Duration.ofMillis(Math.min(polls, 50));
    }

    /**
     * Starts a wait that polls every 10 ms and fails with a {@link ConditionTimeoutException}.
     *
     * @param description the expected state, for the failure message
     * @param timeout must be positive
     */
    public static ConditionFactory await(String description, Duration timeout) {
        return Awaitility.await(description)
                .pollInSameThread()
                .dontCatchUncaughtExceptions()
                .pollDelay(Duration.ZERO)
                .pollInterval(INTERVAL)
                .atMost(timeout);
    }

    /** Waits for a condition, and returns false on timeout. For callers that report a timeout themselves. */
    public static boolean becomesTrue(Duration timeout, Duration interval, Callable<Boolean> condition) {
        try {
            await("condition", timeout).pollInterval(interval).until(condition);
            return true;
        } catch (ConditionTimeoutException e) {
            return false;
        }
    }
}
