package org.haarbiter.master.core.state;

import org.haarbiter.common.model.DurationFormat;
import org.jspecify.annotations.Nullable;

/**
 * A pause of all automatic actions. Operator commands still work during it.
 *
 * @param actor who set the pause
 * @param reason why it was set
 * @param timestampMillis when it was set
 * @param untilMillis when it expires, by the leader's wall clock; 0 if an operator must end it
 */
public record Pause(String actor, String reason, long timestampMillis, long untilMillis) {

    /** The maximum duration of a timed pause: a year. A pause without an expiry is unlimited. */
    public static final long MAX_MILLIS = 366L * 86_400_000;

    /** The reason why this duration is invalid; null if it is valid. */
    public static @Nullable String problem(long durationMillis) {
        return durationMillis < 0 || durationMillis > MAX_MILLIS
                ? "for: " + durationMillis + " ms (must be 1 to " + MAX_MILLIS + ", or 0 for no expiry)"
                : null;
    }

    /** True if the pause has an expiry time and the given time has reached it. */
    public boolean hasExpired(long nowMillis) {
        return untilMillis > 0 && nowMillis >= untilMillis;
    }

    /** The message for an expired pause; null if it has not expired. */
    public static @Nullable String expiryReason(@Nullable Pause pause, long nowMillis) {
        return pause == null || !pause.hasExpired(nowMillis)
                ? null
                : "the pause set by " + pause.actor() + " expired after "
                        + DurationFormat.exact(pause.untilMillis - pause.timestampMillis) + ": " + pause.reason();
    }
}
