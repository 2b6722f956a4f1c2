package org.haarbiter.common.logging;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.logging.Formatter;
import java.util.logging.LogRecord;

/**
 * Formats time, level, logger and message as one line, followed by any stack trace. Replaces the JDK's formatter, which
 * parses its pattern for every line, because a switch logs on its critical path. Thread-safe.
 */
final class LineFormatter extends Formatter {
    private final DateTimeFormatter timeFormat = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ss.SSSxx", Locale.ROOT)
            .withZone(ZoneId.systemDefault());

    @Override
    public String format(LogRecord event) {
        String line =
                timeFormat.format(event.getInstant()) + " " + event.getLevel().getName() + " " + event.getLoggerName()
                        + ": " + Logging.label() + formatMessage(event) + "\n";
        if (event.getThrown() == null) {
            return line;
        }
        StringWriter trace = new StringWriter();
        event.getThrown().printStackTrace(new PrintWriter(trace));
        return line + trace + "\n";
    }
}
