package org.haarbiter.agent.engine.mysql.client;

import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * A replication channel from another cluster, which runs on the group's current primary.
 *
 * @param name the channel's name; on MariaDB, the connection's name
 * @param source the server or DNS name of the other cluster
 * @param credentials the replication account on that source
 * @param tls how the primary connects to that source
 */
public record ExternalChannelSettings(String name, HostPort source, Credentials credentials, ReplicationTls tls) {
    /** MySQL converts channel names to lower case. */
    private static final Pattern NAME = Pattern.compile("[a-z0-9_-]{1,64}");

    /** Reads the section, and records each error in it. Returns null if the section is absent. */
    static @Nullable ExternalChannelSettings read(SettingsSection section) {
        if (!section.isPresent()) {
            return null;
        }
        return new ExternalChannelSettings(
                section.string("name", NAME, "1 to 64 lower-case letters, digits, _ or -"),
                section.hostPort("source"),
                Credentials.read(section, "credentials-file", section.path("credentials-file")),
                MysqlSettings.replicationTls(section, false));
    }

    /** The name and the source, which must be the same on all members. */
    @Override
    public String toString() {
        return name + " from " + source;
    }
}
