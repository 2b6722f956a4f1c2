package org.haarbiter.agent.core;

/**
 * The times an agent works by.
 *
 * @param leaseSlackMillis the agent begins to fence this long before its lease ends, so that the fence is up in time
 * @param killMarginMillis the agent kills a server that is still open this long before the lease ends, unless that server harms nobody
 * @param retryMillis the delay before a command is repeated that failed, or whose effect doesn't show
 * @param rebuildRetryMillis the delay after a rebuild, whatever came of it, before another rebuild may begin under the same epoch
 * @param clockJumpMillis if the wall clock runs ahead of the monotonic clock by this much, the machine was suspended: the lease is over
 * @param confirmTimeoutMillis how long a restarted agent leaves its open server open before a leader has confirmed it
 * @param leaseMillis how long a lease lasts
 * @param maxClockDriftPerMille how much faster one clock may run than another, in thousandths: a promise lasts longer by this much
 * @param clientEvictionMillis how long a former primary keeps disconnecting its clients after it has become a replica; 0 for never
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
        int clientEvictionMillis) {
    static long nanos(long millis) {
        return millis * 1_000_000;
    }
}
