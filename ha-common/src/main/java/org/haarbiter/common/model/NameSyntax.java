package org.haarbiter.common.model;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The syntax of group, member and site names, which appear in file names, metrics and DNS records. */
public final class NameSyntax {
    /** Matches a valid name. */
    public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

    /** Describes {@link #NAME} for error messages. */
    public static final String NAME_EXPECTED =
            "1 to 63 letters, digits, '.', '_' or '-', beginning with a letter or digit";

    /** Describes the additional rule for group names, for error messages. */
    public static final String NO_UNDERSCORE = "must not contain '_': it becomes part of DNS names";

    private NameSyntax() {}

    /** Returns why the name is not a valid group name, quoting it; null if it is valid. */
    public static @Nullable String groupNameError(String name) {
        if (!NAME.matcher(name).matches()) {
            return "'" + name + "' (must be " + NAME_EXPECTED + ")";
        }
        // BIND rejects address records at names with an underscore.
        return name.indexOf('_') < 0 ? null : "'" + name + "' (" + NO_UNDERSCORE + ")";
    }
}
