package org.haarbiter.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The name of the operator who runs the command, for the audit log. It is reported by the client and not authenticated.
 */
final class CurrentUser {
    private CurrentUser() {}

    static String of(Map<String, String> environment) {
        // The user who ran sudo is more informative than "root".
        String user = environment.getOrDefault("SUDO_USER", System.getProperty("user.name", "unknown"));
        return user + "@" + host(environment);
    }

    private static String host(Map<String, String> environment) {
        try {
            // Avoid resolving the local host name, because DNS may be what is broken.
            return Files.readString(Path.of("/proc/sys/kernel/hostname")).strip();
        } catch (IOException e) {
            return environment.getOrDefault("HOSTNAME", "unknown-host");
        }
    }
}
