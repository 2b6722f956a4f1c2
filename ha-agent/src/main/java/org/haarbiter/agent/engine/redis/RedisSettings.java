package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineContext;
import org.haarbiter.agent.engine.EngineSettings;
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
 * @param address the server's address for clients, replicas and the agent
 * @param socket the server's Unix socket, used to identify its process; null to use the pid that the server reports
 * @param dataDirectory the server's directory as the agent sees it; null for the directory that the server reports
 * @param agent the agent's account on the server
 * @param credentialsFile the file that holds user and password, for messages only
 * @param replicationAccount the account that replicas use to log in to their source; null if it is set in the servers'
 *     own configuration
 * @param renamedCommands the server's names for the commands that the agent uses, by their standard names
 * @param tls the TLS settings for the agent's connections to the server; null for plaintext
 * @param timeouts the server and disk timeouts
 * @param stateDirectory the agent's state directory, which holds the rebuild marker
 * @param secure true if the agent authenticates to the masters, in which case its server should be secured too
 * @param commands the commands that act on the host; Redis uses only {@code configure-command}
 * @param sentinel the settings for a group that Redis Sentinel monitors before its adoption
 */
public record RedisSettings(
        HostPort address,
        @Nullable Path socket,
        @Nullable Path dataDirectory,
        Credentials agent,
        String credentialsFile,
        @Nullable ReplicationAccount replicationAccount,
        Map<String, String> renamedCommands,
        @Nullable TlsSettings tls,
        ServerTimeouts timeouts,
        Path stateDirectory,
        boolean secure,
        ServerCommands commands,
        SentinelAccess sentinel)
        implements EngineSettings {
    private static final Pattern COMMAND_NAME = Pattern.compile("[^\\s\"']{1,200}");

    /** Reads the {@code server} section, and records each error in it. */
    public static RedisSettings read(SettingsSection section, EngineContext context) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = Credentials.read(section, "credentials-file", agentFile);
        ReplicationAccount replication =
                section.has(ReplicationAccount.FILE_KEY) || section.has(ReplicationAccount.MANAGED_KEY)
                        ? ReplicationAccount.read(section, context)
                        : null;
        return new RedisSettings(
                context.address(),
                section.has("socket") ? section.path("socket") : null,
                section.has("data-directory") ? section.path("data-directory") : null,
                agent,
                agentFile.toString(),
                replication,
                renamedCommands(section),
                TlsSettings.read(section.section("tls")),
                ServerTimeouts.read(section, context.timing()),
                context.stateDirectory(),
                context.secure(),
                ServerCommands.read(section),
                SentinelAccess.read(section));
    }

    private static Map<String, String> renamedCommands(SettingsSection section) {
        Map<String, String> names = new TreeMap<>();
        section.stringMap("renamed-commands").forEach((original, renamed) -> {
            String command = original.toUpperCase(Locale.ROOT);
            section.check(
                    AclRequirements.COMMANDS.contains(command),
                    "renamed-commands",
                    original,
                    "must be one that the agent uses: " + String.join(", ", AclRequirements.COMMANDS));
            section.check(
                    COMMAND_NAME.matcher(renamed).matches(),
                    "renamed-commands",
                    "'" + renamed + "' for " + original,
                    "must be the command's name on the server, since the agent requires it");
            names.put(command, renamed);
        });
        return names;
    }

    @Override
    public Engine open() {
        return new RedisEngine(this);
    }

    /** The replication account's current name and password; null if the server's own settings apply. */
    public @Nullable Credentials replication() {
        return replicationAccount == null || !replicationAccount.hasPassword() ? null : replicationAccount.current();
    }

    /** True if the agent creates the replication account, which then exists only while the server has an agent. */
    boolean managesReplicationAccount() {
        return replicationAccount != null && replicationAccount.isManaged();
    }

    /**
     * Returns the replication account; empty for the default user.
     *
     * @param config a {@code CONFIG GET} result that includes {@code masteruser}
     */
    String masterUser(Map<String, String> config) {
        Credentials replication = replication();
        return replication != null ? replication.user() : config.getOrDefault("masteruser", "");
    }

    /**
     * Returns the replication password; empty for none.
     *
     * @param config a {@code CONFIG GET} result that includes {@code masterauth}
     */
    String masterPassword(Map<String, String> config) {
        Credentials replication = replication();
        return replication != null ? replication.password() : config.getOrDefault("masterauth", "");
    }

    /** A description without the passwords. */
    @Override
    public String toString() {
        return agent.user() + " at " + address;
    }
}
