package org.haarbiter.cli.command.base;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;

/** Parses and formats scheduled times. The default time zone is the local one. */
public final class TimeParser {
    private static final DateTimeFormatter DISPLAY_FORMAT =
            DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss XXX", Locale.ROOT);

    private TimeParser() {}

    /**
     * Parses a time into Unix milliseconds.
     *
     * @param option the option name, for the error message
     */
    public static long parseMillis(String option, String text, ZonedDateTime now) throws CliException {
        try {
            if (text.indexOf('T') < 0) {
                ZonedDateTime today = now.with(LocalTime.parse(text));
                return (today.isAfter(now) ? today : today.plusDays(1))
                        .toInstant()
                        .toEpochMilli();
            }
            boolean zoned = text.endsWith("Z") || text.matches(".*T.*[+-][0-9:]+");
            Instant instant = zoned
                    ? OffsetDateTime.parse(text).toInstant()
                    : LocalDateTime.parse(text).atZone(now.getZone()).toInstant();
            return instant.toEpochMilli();
        } catch (DateTimeException e) {
            throw new CliException(
                    ExitCode.USAGE,
                    option + ": '" + text
                            + "' (must be a time such as 03:30, meaning its next occurrence, or 2026-12-24T03:30, optionally"
                            + " with a zone such as Z or +01:00)");
        }
    }

    public static String format(long timestampMillis) {
        return Instant.ofEpochMilli(timestampMillis)
                .atZone(ZoneId.systemDefault())
                .format(DISPLAY_FORMAT);
    }
}
