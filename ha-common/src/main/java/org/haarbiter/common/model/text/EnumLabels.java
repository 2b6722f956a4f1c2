package org.haarbiter.common.model.text;

import java.util.Locale;

/** The spelling of enum constants in settings, commands and reports. Thread-safe. */
public final class EnumLabels {
    private EnumLabels() {}

    /** Formats a constant: {@code HELD_BY_TWO} becomes {@code held-by-two}. */
    public static String kebab(Enum<?> constant) {
        return kebab(constant.name());
    }

    /** Like {@link #kebab(Enum)}, for the name of a constant. */
    public static String kebab(String name) {
        return name.toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
