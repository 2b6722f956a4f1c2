package org.haarbiter.testkit.cluster;

import org.haarbiter.master.daemon.SharedSettings;

/** Builds a master's file from lines that mix its own settings with shared ones. */
public final class MasterFile {
    private MasterFile() {}

    /**
     * Moves the shared keys into {@code initial-settings}, which is the last section. They may name a file anywhere, by
     * its absolute path.
     */
    public static String of(String yaml) {
        StringBuilder own = new StringBuilder();
        StringBuilder initial = new StringBuilder();
        boolean shared = false;
        for (String line : yaml.lines().filter(each -> !each.isBlank()).toList()) {
            shared = line.startsWith(" ") ? shared : SharedSettings.KEYS.contains(line.replaceFirst(":.*", ""));
            (shared ? initial.append("  ") : own).append(line).append('\n');
        }
        return own + "files-directory: /\ninitial-settings:\n" + initial;
    }
}
