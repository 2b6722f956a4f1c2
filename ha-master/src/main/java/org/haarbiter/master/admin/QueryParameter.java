package org.haarbiter.master.admin;

import java.util.List;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;

/**
 * An optional query parameter of a {@link Route}.
 *
 * @param type the JSON Schema type: {@code string}, {@code boolean} or {@code integer}
 * @param defaultValue the value of an omitted parameter; null if it has none
 * @param choices the allowed values; empty if they are not enumerated
 * @param min the lowest value of an integer
 * @param max the highest value of an integer; {@link #UNBOUNDED} if it has no limit
 */
record QueryParameter(
        String name,
        String type,
        @Nullable String defaultValue,
        List<String> choices,
        long min,
        long max,
        String description) {
    static final long UNBOUNDED = Long.MAX_VALUE;

    static QueryParameter text(String name, String description) {
        return new QueryParameter(name, "string", null, List.of(), 0, 0, description);
    }

    /** The first choice is the default. */
    static QueryParameter choice(String name, List<String> choices, String description) {
        return new QueryParameter(name, "string", choices.get(0), choices, 0, 0, description);
    }

    static QueryParameter flag(String name, String description) {
        return new QueryParameter(name, "boolean", "false", List.of("true", "false"), 0, 0, description);
    }

    /** A non-negative integer without a default. */
    static QueryParameter number(String name, String description) {
        return new QueryParameter(name, "integer", null, List.of(), 0, UNBOUNDED, description);
    }

    static QueryParameter number(String name, long defaultValue, long min, long max, String description) {
        return new QueryParameter(name, "integer", Long.toString(defaultValue), List.of(), min, max, description);
    }

    boolean isInteger() {
        return type.equals("integer");
    }

    /** Describes the valid values, for error messages and the reference page. */
    String expected() {
        if (isInteger()) {
            return max == UNBOUNDED ? "a non-negative integer" : "an integer from " + min + " to " + max;
        }
        return choices.isEmpty() ? "a string" : String.join(" or ", choices);
    }

    void validate(String value) throws AdminException {
        // Any number of at most 18 digits fits into a long.
        boolean valid = isInteger()
                ? value.matches("\\d{1,18}") && Long.parseLong(value) >= min && Long.parseLong(value) <= max
                : choices.isEmpty() || choices.contains(value);
        if (!valid) {
            throw new AdminException(Kind.BAD_REQUEST, name + " must be " + expected() + ", got '" + value + "'");
        }
    }
}
