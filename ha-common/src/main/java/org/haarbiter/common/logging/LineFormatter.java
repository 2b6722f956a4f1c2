package org.haarbiter.common.logging;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.logging.Formatter;
import java.util.logging.LogRecord;

/**
 * Writes time, level, logger and message as one line, and any exception below it. A switch logs on the threads that clients wait
 * for, and the JDK's own formatter reads its pattern anew for each line. Any thread.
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
