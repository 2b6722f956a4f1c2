package org.haarbiter.member.core;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An account on a platform. It belongs to at most one member.
 *
 * @param platform 1 to 20 lower-case letters, digits or hyphens
 * @param name the case-sensitive name on the platform: 1 to 100 characters without whitespace, control or format
 *     characters, or slashes
 */
public record Account(String platform, String name) {
    private static final Pattern PLATFORM = Pattern.compile("[a-z0-9][a-z0-9-]{0,19}");

    /** Invisible characters that Unicode classifies as letters, marks or symbols, such as the Hangul fillers. */
    private static final String BLANKS = "\\x{34F}\\x{115F}\\x{1160}\\x{17B4}\\x{17B5}\\x{2800}\\x{3164}\\x{FFA0}";

    /** Excludes Unicode's separators, control and format characters, which make different names look the same. */
    private static final Pattern NAME = Pattern.compile("[^\\p{Z}\\p{Cc}\\p{Cf}\\p{Cs}" + BLANKS + "/]{1,100}");

    /** Returns the client-facing error for an invalid platform or name; null if both are valid. */
    public static @Nullable String validationError(String platform, String name) {
        return !PLATFORM.matcher(platform).matches()
                ? "platform: '" + platform + "' (must be 1 to 20 lower-case letters, digits or '-')"
                : !NAME.matcher(name).matches()
                        ? "account: '" + name
                                + "' (must be 1 to 100 characters without whitespace, invisible characters or '/')"
                        : null;
    }

    /** The account's shard key. */
    String key() {
        return platform + ":" + name;
    }

    @Override
    public String toString() {
        return key();
    }
}
