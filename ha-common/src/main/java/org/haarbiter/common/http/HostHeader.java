package org.haarbiter.common.http;

import java.util.Collection;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Checks the {@code Host} header against DNS rebinding: a web page can point its own name at a local address and read
 * whatever that port serves without authentication. It cannot do so with an IP address, {@code localhost} or a known
 * host name.
 */
public final class HostHeader {
    private static final Pattern ADDRESS = Pattern.compile("[0-9.]+|\\[[0-9a-f:.%a-z]+]");
    private static final Pattern PORT = Pattern.compile(":\\d+$");

    private HostHeader() {}

    /**
     * Returns the requested host if an attacker's web page might control it.
     *
     * @param header the header as sent, with or without a port; null if the request has none (browsers always send one)
     * @param knownHosts the known host names, in lower case
     * @return null if the host is trusted
     */
    public static @Nullable String untrustedHost(@Nullable String header, Collection<String> knownHosts) {
        if (header == null) {
            return null;
        }
        String name = PORT.matcher(header).replaceFirst("").toLowerCase(Locale.ROOT);
        return ADDRESS.matcher(name).matches() || name.equals("localhost") || knownHosts.contains(name) ? null : name;
    }
}
