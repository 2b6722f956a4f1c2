package org.haarbiter.common.http;

import java.util.Collection;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Checks the {@code Host} header of a request. A web page may point its own name at a local address, and then read what a port
 * tells anybody who reaches it. A web page can't take over an IP address, {@code localhost}, or a name that is known here.
 */
public final class HostHeader {
    private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|\\[[0-9a-f:.%a-z]+]");

    private HostHeader() {}

    /**
     * The host that the request names, if it may be a name that a web page controls.
     *
     * @param header the header as sent, with or without a port; null if the request has none (browsers always send one)
     * @param knownHosts the known host names, in lower case
     * @return null where the request is harmless
     */
    public static @Nullable String untrustedHost(@Nullable String header, Collection<String> knownHosts) {
        if (header == null) {
            return null;
        }
        String name = header.replaceFirst(":\\d+$", "").toLowerCase(Locale.ROOT);
        return ADDRESS.matcher(name).matches() || name.equals("localhost") || knownHosts.contains(name) ? null : name;
    }
}
