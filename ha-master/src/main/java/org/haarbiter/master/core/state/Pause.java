package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * A pause of all automatic actions. An operator's commands still work during it.
 *
 * @param by who set the pause
 * @param reason why it was set
 * @param wallMillis when it was set
 * @param untilMillis when it ends by itself, by the leader's wall clock; 0 if an operator must end it
 */
public record Pause(String by, String reason, long wallMillis, long untilMillis) {

    /** The longest pause that ends by itself: a year. A pause that an operator is to end has no limit. */
    public static final long LONGEST_MILLIS = 366L * 86_400_000;

    /** Why a pause can't last so long; null where it can. */
    public static @Nullable String problem(long forMillis) {
        return forMillis < 0 || forMillis > LONGEST_MILLIS
                ? "for: " + forMillis + " ms (must be 1 to " + LONGEST_MILLIS + ", or 0 until somebody ends it)"
                : null;
    }

    /** True if the pause ends by itself, and its end has come by the given time. */
    public boolean over(long nowMillis) {
        return untilMillis > 0 && nowMillis >= untilMillis;
    }

    /** The reason why the pause has ended by itself; null if it hasn't. */
    public static @Nullable String overBecause(@Nullable Pause pause, long nowMillis) {
        return pause == null || !pause.over(nowMillis)
                ? null
                : "the pause of " + pause.by() + " was to last for " + (pause.untilMillis - pause.wallMillis) / 1_000
                        + " s: " + pause.reason();
    }
}
