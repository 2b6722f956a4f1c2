package org.haarbiter.common.settings;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** Settings that can't be used. The message lists every mistake, one a line, each with its file and line. */
public final class SettingsException extends RuntimeException {
    private final List<String> errors;

    /** Creates the exception for at least one mistake, in the order of the file. */
    public SettingsException(List<String> errors, @Nullable Throwable cause) {
        super(String.join("\n", errors), cause);
        this.errors = List.copyOf(errors);
    }

    /** Creates the exception for one mistake. */
    public SettingsException(String error, @Nullable Throwable cause) {
        this(List.of(error), cause);
    }

    /** Each mistake as {@code FILE:LINE: KEY: VALUE (must be ...)}. */
    public List<String> errors() {
        return errors;
    }
}
