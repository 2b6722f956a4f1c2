package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * A pause of all automatic actions. An operator's commands still work during it.
 *
 * @param actor who set the pause
 * @param reason why it was set
 * @param timestampMillis when it was set
 * @param untilMillis when it ends by itself, by the leader's wall clock; 0 if an operator must end it
 */
public record Pause(String actor, String reason, long timestampMillis, long untilMillis) {

    /** The longest pause that ends by itself: a year. A pause that an operator is to end has no limit. */
    public static final long MAX_MILLIS = 366L * 86_400_000;

    /** Why a pause can't last so long; null where it can. */
    public static @Nullable String problem(long durationMillis) {
        return durationMillis < 0 || durationMillis > MAX_MILLIS
                ? "for: " + durationMillis + " ms (must be 1 to " + MAX_MILLIS + ", or 0 until somebody ends it)"
                : null;
    }

    /** True if the pause ends by itself, and its end has come by the given time. */
    public boolean hasExpired(long nowMillis) {
        return untilMillis > 0 && nowMillis >= untilMillis;
    }

    /** The reason why the pause has ended by itself; null if it hasn't. */
    public static @Nullable String expiryReason(@Nullable Pause pause, long nowMillis) {
        return pause == null || !pause.hasExpired(nowMillis)
                ? null
                : "the pause of " + pause.actor() + " was to last for "
                        + (pause.untilMillis - pause.timestampMillis) / 1_000 + " s: " + pause.reason();
    }
}
