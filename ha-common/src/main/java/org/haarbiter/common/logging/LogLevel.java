package org.haarbiter.common.logging;

import java.util.logging.Level;

/** The severity of a log message, from most to least severe. */
public enum LogLevel {
    /** An operation failed, and an operator probably has to act. */
    ERROR(3),
    /** A failure that the process handles, such as a lost connection or a fence. */
    WARNING(4),
    /** Starts, stops, decisions and changes to servers. */
    INFO(6),
    /** Retries and expected exceptions. */
    DEBUG(7);

    private final int syslogPriority;

    LogLevel(int syslogPriority) {
        this.syslogPriority = syslogPriority;
    }

    /** Maps a level of {@code java.util.logging}; everything below its INFO is DEBUG. */
    static LogLevel of(Level level) {
        for (LogLevel candidate : values()) {
            if (level.intValue() >= candidate.julLevel().intValue()) {
                return candidate;
            }
        }
        return DEBUG;
    }

    /** The corresponding level of {@code java.util.logging}. */
    Level julLevel() {
        return switch (this) {
            case ERROR -> Level.SEVERE;
            case WARNING -> Level.WARNING;
            case INFO -> Level.INFO;
            case DEBUG -> Level.FINE;
        };
    }

    /** The priority from 0 to 7, as defined in syslog(3). */
    int syslogPriority() {
        return syslogPriority;
    }
}
