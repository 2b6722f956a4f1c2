package org.haarbiter.master.core.state;

import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;

/**
 * The shared settings and the users. No entry interprets a setting, so a master applies the log whether or not it can
 * use the values. There is no secret: settings name files, and users have hashes. Immutable.
 *
 * @param version the number of changes of {@code settings}; 0 until the first leader has logged its initial ones
 * @param settings the values of a {@code SettingsDocument}
 * @param initialSettings the settings of version 1, which tell an unchanged file from one that an operator has edited
 *     in vain
 * @param leaderSettings the values from the leader's own file that must be the same on every master, such as the timing
 * @param users the users, by name
 */
public record Configuration(
        long version,
        SortedMap<String, String> settings,
        SortedMap<String, String> initialSettings,
        SortedMap<String, String> leaderSettings,
        SortedMap<String, User> users) {

    /** The state before the first entry. */
    public static final Configuration NONE =
            new Configuration(0, new TreeMap<>(), new TreeMap<>(), new TreeMap<>(), new TreeMap<>());

    /**
     * A user of the admin API and the console.
     *
     * @param role {@code viewer}, {@code operator} or {@code admin}
     * @param hash the SHA-256 of the user's token, in hexadecimal
     */
    public record User(String role, String hash) {
        /** The valid format of a caller's name in the audit log. */
        public static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9@._:/+-]{0,99}");
    }

    public Configuration {
        settings = ClusterState.persistent(settings);
        initialSettings = ClusterState.persistent(initialSettings);
        leaderSettings = ClusterState.persistent(leaderSettings);
        users = ClusterState.persistent(users);
    }

    /** The settings of the section {@code dns}. */
    public SortedMap<String, String> dnsSettings() {
        return new TreeMap<>(settings).subMap("dns.", "dns/");
    }

    Configuration withSettings(SortedMap<String, String> changed) {
        return new Configuration(version + 1, changed, version == 0 ? changed : initialSettings, leaderSettings, users);
    }

    Configuration withLeaderSettings(SortedMap<String, String> changed) {
        return new Configuration(version, settings, initialSettings, changed, users);
    }

    Configuration withUsers(SortedMap<String, User> changed) {
        return new Configuration(version, settings, initialSettings, leaderSettings, changed);
    }
}
