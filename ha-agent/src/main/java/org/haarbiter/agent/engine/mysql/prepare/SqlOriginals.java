package org.haarbiter.agent.engine.mysql.prepare;

import java.util.Map;
import java.util.TreeMap;

/**
 * A view of what {@link OriginalSettings} holds for an SQL server.
 *
 * @param values the stored values; they include the original replication password
 */
record SqlOriginals(Map<String, String> values) {
    // Prefixes of names.
    static final String VARIABLE = "variable.";
    static final String PERSISTED = "persisted.";
    static final String MISSING_PLUGIN = "missing-plugin.";
    static final String CHANNEL = "channel.";

    /** "primary" or "replica". */
    static final String ROLE = "role";

    static final String SOURCE_ID = "source-server-id";
    static final String SOURCE_PASSWORD = "source-password";

    /** Set if a promotion or a rebuild has removed the original channel. */
    static final String CHANNEL_REMOVED = "channel-removed";

    /** Set if the original replication account can no longer log in. */
    static final String ACCOUNT_REJECTED = "account-rejected";

    /** The lines that configure-command has installed, or {@link #CONFIG_UNKNOWN} while it runs. */
    static final String CONFIG = "config";

    static final String CONFIG_UNKNOWN = "unknown";

    /** The CA file with which {@link SourceVerification} makes the channel verify its source. */
    static final String SOURCE_CA = "source-ca";

    /** The statements that must follow the online change in progress. */
    static final String CLEANUP = "cleanup";

    /** The variables from before the restart in progress, one {@code name=value} per line. */
    static final String RESTART_VARIABLES = "restart-variables";

    /** The statements that resume replication after the restart in progress. */
    static final String RESTART_SQL = "restart-sql";

    /** The value; empty if none is stored. */
    String get(String name) {
        return values.getOrDefault(name, "");
    }

    boolean has(String name) {
        return !get(name).isEmpty();
    }

    /** The values whose names have the prefix, by the rest of the name. */
    Map<String, String> section(String prefix) {
        Map<String, String> section = new TreeMap<>();
        values.forEach((name, value) -> {
            if (name.startsWith(prefix)) {
                section.put(name.substring(prefix.length()), value);
            }
        });
        return section;
    }

    /** True if the adoption has given the server a certificate, or was about to. */
    boolean hasCertificate() {
        return values.containsKey(VARIABLE + SqlSecurityPlan.CERTIFICATE);
    }

    boolean wasPrimary() {
        return get(ROLE).equals("primary");
    }

    @Override
    public String toString() {
        return values.keySet().toString();
    }
}
