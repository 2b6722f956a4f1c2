package org.haarbiter.cli.command.base;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;

/** Parses durations such as {@code 90s} or {@code 12h}. */
public final class DurationParser {
    private static final Pattern DURATION = Pattern.compile("([0-9]{1,9})([smhd])");

    private DurationParser() {}

    /** As {@link #parseMillis}, but rejects 0. */
    public static long parsePositiveMillis(String option, String duration) throws CliException {
        long millis = parseMillis(option, duration);
        if (millis == 0) {
            throw new CliException(ExitCode.USAGE, option + ": '" + duration + "' (must be greater than 0)");
        }
        return millis;
    }

    /**
     * Parses a duration into milliseconds.
     *
     * @param option the option name, for the error message
     */
    public static long parseMillis(String option, String duration) throws CliException {
        Matcher matcher = DURATION.matcher(duration);
        if (!matcher.matches()) {
            throw new CliException(
                    ExitCode.USAGE,
                    option + ": '" + duration + "' (must be a number and s, m, h or d, such as 90s or 12h)");
        }
        long unitMillis = switch (matcher.group(2)) {
            case "s" -> 1_000;
            case "m" -> 60_000;
            case "h" -> 3_600_000;
            default -> 86_400_000;
        };
        return Long.parseLong(matcher.group(1)) * unitMillis;
    }
}
