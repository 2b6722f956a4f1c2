package org.haarbiter.agent.engine.mysql.client;

import java.nio.file.Path;
import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.ServerCommands;
import org.haarbiter.agent.engine.ServerTimeouts;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;

/**
 * The connection settings and timeouts for the server.
 *
 * @param socket the server's Unix socket
 * @param address the server's address for clients and replicas
 * @param dataDirectory the server's data directory; the agent writes a small file there each second to check the disk
 * @param agent the agent's account on the server
 * @param credentialsFile the file with the user name and password, for messages only
 * @param replicationAccount the account with which replicas log in to their source
 * @param replicationTls how replicas connect to their source
 * @param externalChannel the channel from another cluster that moves with the primary; null for none
 * @param timeouts the timeouts for the server
 * @param rebuild how the server's data can be replaced
 * @param manageEvents true if the agent enables replicated events on a new primary and, on MariaDB, runs the primary's
 *     event scheduler
 */
public record MysqlSettings(
        Path socket,
        HostPort address,
        Path dataDirectory,
        Credentials agent,
        String credentialsFile,
        ReplicationAccount replicationAccount,
        ReplicationTls replicationTls,
        @Nullable ExternalChannelSettings externalChannel,
        ServerTimeouts timeouts,
        RebuildSettings rebuild,
        boolean manageEvents) {

    /** The replication account's current name and password. */
    public Credentials replication() {
        return replicationAccount.current();
    }

    /** Reads the {@code server} section, and records each error in it. */
    public static MysqlSettings read(SettingsSection section, EngineContext context) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = Credentials.read(section, "credentials-file", agentFile);
        ReplicationAccount replication = ReplicationAccount.read(section, context);
        return new MysqlSettings(
                section.path("socket"),
                context.address(),
                section.path("data-directory"),
                agent,
                agentFile.toString(),
                replication,
                replicationTls(section, context.tls() != null && context.tls().directory() != null),
                ExternalChannelSettings.read(section.section("external-channel")),
                ServerTimeouts.read(section, context.timing()),
                rebuild(section, context.stateDirectory(), context.tls()),
                section.flag("manage-events", false));
    }

    private static RebuildSettings rebuild(SettingsSection section, Path stateDirectory, @Nullable TlsSettings tls) {
        return new RebuildSettings(
                stateDirectory,
                section.has("tools-directory") ? section.path("tools-directory") : null,
                ServerCommands.read(section),
                section.intAt("backup-port", 0, 1, 65_535),
                tls);
    }

    static ReplicationTls replicationTls(SettingsSection section, boolean hasBuiltInCa) {
        ReplicationTls.Mode mode = section.oneOf(
                "replication-tls",
                section.has("replication-ca-file") ? ReplicationTls.Mode.VERIFIED : ReplicationTls.Mode.SERVER_DEFAULT);
        section.check(
                hasBuiltInCa || mode != ReplicationTls.Mode.AUTOMATIC,
                "replication-tls",
                "automatic",
                "must be another mode: this one is for replication within a group whose agents have tls.directory");
        boolean verified = mode == ReplicationTls.Mode.VERIFIED;
        // Not resolved against the settings file: the server reads this path, and may have a different root directory.
        String file = section.string("replication-ca-file", "");
        boolean consistent = verified != file.isEmpty();
        section.check(
                consistent,
                "replication-ca-file",
                file,
                "must be given with replication-tls: verified, and only with it");
        return consistent ? new ReplicationTls(mode, verified ? file : null) : ReplicationTls.NONE;
    }

    /** A description without the passwords. */
    @Override
    public String toString() {
        return agent.user() + " at " + socket + " of " + address;
    }
}
