package org.haarbiter.common.tls;

import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsSection;

/**
 * The setting {@code allow-plaintext}, without which a process that has no section {@code tls} uses only loopback
 * addresses.
 */
public final class PlaintextSetting {
    private static final String KEY = "allow-plaintext";

    private PlaintextSetting() {}

    /**
     * Reads the setting, and records an error if it is missing or has no effect.
     *
     * @param encrypted true if the file has a section {@code tls}
     * @param addresses those that the section protects: where the process listens, and where it connects
     * @param risk what plaintext allows, as a clause of the error message
     */
    public static boolean read(SettingsSection root, boolean encrypted, List<HostPort> addresses, String risk) {
        boolean allowed = root.flag(KEY, false);
        root.check(!(encrypted && allowed), KEY, true, "must be omitted with a section 'tls'");
        if (!encrypted && !allowed) {
            addresses.stream()
                    .filter(address -> !address.onLoopback())
                    .findFirst()
                    .ifPresent(address -> root.check(
                            false,
                            "tls",
                            "missing",
                            "required because " + address + " is not a loopback address, and " + risk
                                    + "; on a trusted network you may set '" + KEY + ": true' instead"));
        }
        return allowed;
    }
}
