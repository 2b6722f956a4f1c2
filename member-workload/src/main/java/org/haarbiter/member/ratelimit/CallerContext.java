package org.haarbiter.member.ratelimit;

import org.haarbiter.member.settings.TrafficRules.Caller;

/**
 * The caller whose request the current thread serves. Queues in front of databases are bounded per caller, so that a
 * flood cannot fill them for the others. Thread-safe.
 */
public final class CallerContext {
    private static final Caller BACKGROUND = new Caller("", 0, 0, null);
    private static final ThreadLocal<Caller> CURRENT = ThreadLocal.withInitial(() -> BACKGROUND);

    private CallerContext() {}

    /** The current caller. Jobs and commands count as one caller with an empty name. */
    public static Caller current() {
        return CURRENT.get();
    }

    /** Attributes this thread's work to the caller until {@link #exit}. */
    public static void enter(Caller caller) {
        CURRENT.set(caller);
    }

    /** Ends the current request. */
    public static void exit() {
        CURRENT.set(BACKGROUND);
    }
}
