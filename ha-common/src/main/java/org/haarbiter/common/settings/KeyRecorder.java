package org.haarbiter.common.settings;

import org.jspecify.annotations.Nullable;

/**
 * Answers in place of a settings file, and so learns every key that the code asks for. The reference of settings is printed from
 * that. Keys are whole paths.
 */
interface KeyRecorder {
    /** Stands for each key that people choose, such as a master's name. */
    String ANY_NAME = "NAME";

    /** Notes that a section is read. */
    void section(String key);

    /** True if this optional key or section is there. */
    boolean has(String key);

    /**
     * The key's value; null if the key isn't there.
     *
     * @param expected what the value must be, in the words of a mistake's message
     * @param fallback the value that counts if the key isn't there; null if the key is required
     */
    @Nullable
    String value(String key, String expected, @Nullable Object fallback);
}
