package org.haarbiter.common.logging;

/** The format of log messages. */
public enum LogFormat {
    /** Time, level, logger and message, followed by any stack trace on further lines. */
    TEXT,
    /** One JSON object per line, which includes any stack trace. */
    JSON
}
