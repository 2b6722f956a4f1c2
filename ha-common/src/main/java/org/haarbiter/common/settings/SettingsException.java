package org.haarbiter.common.settings;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Invalid settings. The message lists every error on its own line, with file and line number. */
public final class SettingsException extends RuntimeException {
    private final List<String> errors;

    /** Creates the exception for one or more errors, in file order. */
    public SettingsException(List<String> errors, @Nullable Throwable cause) {
        super(String.join("\n", errors), cause);
        this.errors = List.copyOf(errors);
    }

    /** Creates the exception for one error. */
    public SettingsException(String error, @Nullable Throwable cause) {
        this(List.of(error), cause);
    }

    /** Each error as {@code FILE:LINE: KEY: VALUE (must be ...)}. */
    public List<String> errors() {
        return errors;
    }
}
