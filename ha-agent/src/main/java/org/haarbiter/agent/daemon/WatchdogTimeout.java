package org.haarbiter.agent.daemon;

import org.haarbiter.common.model.Leases;
import org.haarbiter.common.settings.Timing;

/** How long a watchdog tolerates an agent that makes no progress. */
enum WatchdogTimeout {
    /** The server may need a fence. */
    SHORT("ping"),

    /**
     * The agent is starting, and its primary's commits wait for acks. The masters allow that much more time for a
     * fence. Or the kernel enforces the lease.
     */
    GRACE("grace-ping"),

    /**
     * The server is read-only. The leader still expects the agent to seal it, and drops a silent sync replica after
     * twice this time.
     */
    RELAXED("relaxed-ping"),

    /**
     * The agent is starting and has no goal yet, and its server needs no fence. On an overloaded host the next agent
     * would need even more CPU time.
     */
    STARTING("starting-ping");

    static final long STARTING_MILLIS = 30_000;

    /** The keep-alive that selects this timeout in {@code ha-agent watchdog}. */
    final String ping;

    WatchdogTimeout(String ping) {
        this.ping = ping;
    }

    /** The timeout that a keep-alive selects. */
    static WatchdogTimeout ofPing(String line) {
        for (WatchdogTimeout timeout : values()) {
            if (timeout.ping.equals(line)) {
                return timeout;
            }
        }
        return SHORT;
    }

    /** The time in ms to which the watchdog's own timeout is raised; 0 for no change. */
    long minMillis(Timing timing) {
        return switch (this) {
            case SHORT -> 0;
            case GRACE -> Math.min(STARTING_MILLIS, Leases.fencingMillis(timing.leaseMillis()));
            case RELAXED -> Math.min(STARTING_MILLIS, Leases.ackLeaseMillis(timing.leaseMillis()));
            case STARTING -> STARTING_MILLIS;
        };
    }
}
