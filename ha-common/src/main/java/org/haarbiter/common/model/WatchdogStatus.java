package org.haarbiter.common.model;

/**
 * The protection that a service manager gives a server whose agent has ended or stands still, as far as the agent has evidence.
 *
 * @param kind how far the protection reaches
 * @param withinMillis with both watchdog and stop hook: the longest time from the agent's last sign of life until the server is
 *     fenced, in ms; otherwise 0
 */
public record WatchdogStatus(Kind kind, int withinMillis) {
    /** No protection at all. */
    public static final WatchdogStatus NONE = new WatchdogStatus(Kind.NONE, 0);

    /** The levels of protection, from none to full. */
    public enum Kind {
        /** Nothing fences the server. */
        NONE,
        /** An agent that stands still is killed and started again, but nothing fences its server. */
        WATCHDOG,
        /** The server is fenced when its agent has ended, but an agent that stands still isn't noticed. */
        STOP_HOOK,
        /** Watchdog and stop hook are both there, but the server is fenced only after a lease may have ended. */
        LATE,
        /** Watchdog and stop hook fence the server before the lease ends, if the masters or peers have answered the agent up to then. */
        IN_TIME,
        /** Watchdog and stop hook fence the server within the time that an agent keeps back of each lease, whatever has happened before. */
        ALWAYS;

        /** True if both cases are covered: an agent that has ended, and an agent that stands still. */
        public boolean complete() {
            return compareTo(LATE) >= 0;
        }
    }
}
