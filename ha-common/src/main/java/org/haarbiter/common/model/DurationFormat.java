package org.haarbiter.common.model;

import java.util.Locale;

/** Formats durations for operators. Stateless. */
public final class DurationFormat {
    private DurationFormat() {}

    /**
     * Formats a duration that an operator has chosen, in the largest unit that is exact, such as 90 s, 15 min or 72 h.
     */
    public static String exact(long millis) {
        if (millis == 0 || millis % 60_000 != 0) {
            return millis % 1_000 == 0 ? millis / 1_000 + " s" : millis + " ms";
        }
        return millis % 3_600_000 == 0 ? millis / 3_600_000 + " h" : millis / 60_000 + " min";
    }

    /**
     * Formats a duration that is not negative, such as 850 ms, 4.2 s, 3 min or 5 h. Minutes and hours are rounded down.
     */
    public static String format(long millis) {
        if (millis < 1_000) {
            return millis + " ms";
        }
        if (millis < 120_000) {
            return String.format(Locale.ROOT, "%.1f s", millis / 1_000.0);
        }
        return millis < 7_200_000 ? millis / 60_000 + " min" : millis / 3_600_000 + " h";
    }
}
