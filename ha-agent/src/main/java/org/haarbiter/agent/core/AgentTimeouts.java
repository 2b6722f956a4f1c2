package org.haarbiter.agent.core;

/**
 * The agent's timeouts and intervals.
 *
 * @param leaseSlackMillis how long before lease expiry the agent starts fencing, so that the fence completes in time
 * @param killMarginMillis how long before lease expiry the agent kills a server that is still writable, unless it is
 *     harmless
 * @param retryMillis the delay before retrying a command that failed or had no visible effect
 * @param rebuildRetryMillis the minimum delay between rebuilds in the same epoch, regardless of their outcome
 * @param clockJumpMillis if the wall clock gains this much on the monotonic clock, the machine was suspended and the
 *     lease is invalid
 * @param confirmTimeoutMillis how long a restarted agent leaves its server writable without confirmation from a leader
 * @param leaseMillis the lease duration
 * @param maxClockDriftPerMille the maximum rate difference between two clocks, in thousandths; a peer lease grant is
 *     extended by this much
 * @param clientEvictionMillis how long a former primary keeps disconnecting its clients after it has become a replica;
 *     0 for never
 * @param minLeaseMillis the shortest lease that the agent requests
 * @param suspicionTimeoutMillis how long a primary's host may be silent before a replica's agent reports that; 0 for
 *     never
 */
public record AgentTimeouts(
        int leaseSlackMillis,
        int killMarginMillis,
        int retryMillis,
        int rebuildRetryMillis,
        int clockJumpMillis,
        int confirmTimeoutMillis,
        int leaseMillis,
        int maxClockDriftPerMille,
        int clientEvictionMillis,
        int minLeaseMillis,
        int suspicionTimeoutMillis) {
    /** The interval between two probes of a healthy primary, in ns. It adds to the time that a detection takes. */
    long suspicionIntervalNanos() {
        return nanos(suspicionTimeoutMillis) * 2 / 5;
    }

    /**
     * True if a failed step has run out of time, and was not rejected. Its last statement may time out slightly before
     * the step does.
     */
    public static boolean isUsedUp(long timeoutNanos, long elapsedNanos) {
        return elapsedNanos >= timeoutNanos * 9 / 10;
    }

    static long nanos(long millis) {
        return millis * 1_000_000;
    }
}
