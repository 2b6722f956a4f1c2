package org.haarbiter.common.logging;

import com.fasterxml.jackson.core.io.JsonStringEncoder;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.logging.Formatter;
import java.util.logging.LogRecord;
import org.haarbiter.common.model.text.EnumLabels;

/**
 * Formats a log record as text or as JSON. Replaces the JDK's formatter, which parses its pattern for every line,
 * because a switch logs on its critical path. Thread-safe.
 */
final class LineFormatter extends Formatter {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern(
                    "uuuu-MM-dd'T'HH:mm:ss.SSSxxx", Locale.ROOT)
            .withZone(ZoneId.systemDefault());

    private final LogFormat format;
    private final boolean journal;

    /**
     * Creates a formatter.
     *
     * @param journal true if journald reads the output: every line then begins with its priority, as described in
     *     sd-daemon(3), and text has no timestamp. JSON keeps it, so that its fields are the same everywhere
     */
    LineFormatter(LogFormat format, boolean journal) {
        this.format = format;
        this.journal = journal;
    }

    /** True if the output is neither JSON nor for the journal. */
    boolean isPlainText() {
        return format == LogFormat.TEXT && !journal;
    }

    @Override
    public String format(LogRecord event) {
        LogLevel level = LogLevel.of(event.getLevel());
        String entry = format == LogFormat.JSON ? json(event, level) : text(event, level);
        if (!journal) {
            return entry + "\n";
        }
        // journald stores each line as an entry, and also ends a line at a NUL character.
        String priority = "<" + level.syslogPriority() + ">";
        return priority + entry.replace('\0', ' ').replace("\n", "\n" + priority) + "\n";
    }

    private String text(LogRecord event, LogLevel level) {
        String label = Logging.label();
        return (journal ? "" : TIME.format(event.getInstant()) + " ") + level + " " + event.getLoggerName() + ": "
                + (label.isEmpty() ? "" : "[" + label + "] ") + formatMessage(event)
                + (event.getThrown() == null ? "" : "\n" + stackTrace(event.getThrown()));
    }

    private String json(LogRecord event, LogLevel level) {
        StringBuilder json = new StringBuilder("{");
        appendField(json, "time", TIME.format(event.getInstant()));
        appendField(json, "level", EnumLabels.kebab(level));
        appendField(json, "logger", String.valueOf(event.getLoggerName()));
        if (!Logging.label().isEmpty()) {
            appendField(json, "server", Logging.label());
        }
        appendField(json, "message", String.valueOf(formatMessage(event)));
        if (event.getThrown() != null) {
            appendField(json, "exception", stackTrace(event.getThrown()));
        }
        return json.append('}').toString();
    }

    private static void appendField(StringBuilder json, String name, String value) {
        json.append(json.length() > 1 ? ",\"" : "\"").append(name).append("\":\"");
        JsonStringEncoder.getInstance().quoteAsString(value, json);
        json.append('"');
    }

    private static String stackTrace(Throwable error) {
        StringWriter trace = new StringWriter();
        error.printStackTrace(new PrintWriter(trace));
        return trace.toString().stripTrailing();
    }
}
