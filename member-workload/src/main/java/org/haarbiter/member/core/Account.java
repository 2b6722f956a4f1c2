package org.haarbiter.member.core;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * An account of a platform. It belongs to at most one member.
 *
 * @param platform 1 to 20 lower-case letters, digits or hyphens
 * @param name as the platform has it: 1 to 100 characters without blanks and slashes; {@code Anna} and {@code anna} are two
 */
public record Account(String platform, String name) {
    private static final Pattern PLATFORM = Pattern.compile("[a-z0-9][a-z0-9-]{0,19}");
    private static final Pattern NAME = Pattern.compile("[^\\s\\p{Cntrl}/]{1,100}");

    /** The mistake in the platform or the name, as a sentence for the sender; null if there is none. */
    public static @Nullable String validationError(String platform, String name) {
        return !PLATFORM.matcher(platform).matches()
                ? "platform: '" + platform + "' (must be 1 to 20 lower-case letters, digits or '-')"
                : !NAME.matcher(name).matches()
                        ? "account: '" + name + "' (must be 1 to 100 characters without blanks and '/')"
                        : null;
    }

    /** The key by which the account's shard is found. */
    String key() {
        return platform + ":" + name;
    }

    @Override
    public String toString() {
        return key();
    }
}
