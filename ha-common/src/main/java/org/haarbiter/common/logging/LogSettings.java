package org.haarbiter.common.logging;

import org.haarbiter.common.settings.SettingsSection;

/**
 * The {@code log} section of a daemon's settings.
 *
 * @param level the least severe level that is written
 */
public record LogSettings(LogLevel level, LogFormat format) {
    /** Applies to omitted keys, and to messages that are logged before the settings have been read. */
    public static final LogSettings DEFAULTS = new LogSettings(LogLevel.INFO, LogFormat.TEXT);

    /** Reads {@code level} and {@code format}; invalid values are reported through the section. */
    public static LogSettings read(SettingsSection section) {
        return new LogSettings(section.oneOf("level", DEFAULTS.level), section.oneOf("format", DEFAULTS.format));
    }

    /**
     * Combines the settings of two servers that share a process: the more verbose level, and JSON if either uses it.
     */
    public LogSettings merge(LogSettings other) {
        return new LogSettings(
                level.compareTo(other.level) > 0 ? level : other.level,
                format == LogFormat.JSON ? format : other.format);
    }
}
