package org.haarbiter.common.settings;

import org.jspecify.annotations.Nullable;

/**
 * Stands in for a settings file and records every key that the code reads, to generate the settings reference. Keys are
 * full paths.
 */
interface KeyRecorder {
    /** The placeholder for a user-defined key, such as a master's name. */
    String ANY_NAME = "NAME";

    /** Records that a section is read. */
    void section(String key);

    /** Whether this optional key or section is present. */
    boolean has(String key);

    /**
     * Returns the key's value; null if it is absent.
     *
     * @param expected the constraint, as worded in error messages
     * @param defaultValue null if the key is required
     */
    @Nullable
    String value(String key, String expected, @Nullable Object defaultValue);
}
