package org.haarbiter.common.model.report;

/**
 * How the service manager protects a server whose agent exits or hangs, as far as the agent can verify.
 *
 * @param kind the level of protection
 * @param withinMillis with both watchdog and stop hook, the maximum time from the agent's last keep-alive until the
 *     server is fenced, in ms; otherwise 0
 */
public record WatchdogStatus(Kind kind, int withinMillis) {
    /** No protection at all. */
    public static final WatchdogStatus NONE = new WatchdogStatus(Kind.NONE, 0);

    /** True if the agent is killed once it has not run for a while, even if its whole host was paused. */
    public boolean killsHungAgent() {
        return kind != Kind.NONE && kind != Kind.STOP_HOOK;
    }

    /** The levels of protection, from none to full. */
    public enum Kind {
        /** Nothing fences the server. */
        NONE,
        /** A hung agent is killed and restarted, but its server is not fenced. */
        WATCHDOG,
        /** The server is fenced when its agent exits, but a hung agent is not detected. */
        STOP_HOOK,
        /** Watchdog and stop hook are both configured, but the lease may expire before the server is fenced. */
        LATE,
        /**
         * Watchdog and stop hook fence the server before the lease expires, provided that masters or peers renewed it
         * until the agent failed.
         */
        IN_TIME,
        /**
         * Watchdog and stop hook always fence the server within the safety margin that the agent reserves from each
         * lease.
         */
        ALWAYS;
    }
}
