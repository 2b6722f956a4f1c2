package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.setup.EngineSettings;
import org.haarbiter.agent.engine.setup.ServerLimits;
import org.haarbiter.agent.engine.setup.Surroundings;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.settings.Section;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The settings for reaching the server, and its time limits.
 *
 * @param address where clients, replicas and the agent reach the server
 * @param socket the server's Unix socket, by which its process is found; null to find the process by what the server says
 * @param dataDirectory the server's directory as the agent sees it; null for the directory that the server names
 * @param agent the agent's account on the server
 * @param credentialsFile the file that holds user and password, for messages only
 * @param replication the account that replicas log in with at their source; null if the servers' own configuration says it
 * @param renamedCommands the server's names for the commands that the agent uses, by their usual names
 * @param tls the TLS settings for the agent's connections to the server; null for plain connections
 * @param limits how long the agent is patient with the server
 * @param stateDirectory the agent's own directory, where it notes that a rebuild is under way
 * @param proving true if the agent authenticates itself to the masters, so that its server should be as careful
 */
public record RedisSettings(
        Endpoint address,
        @Nullable Path socket,
        @Nullable Path dataDirectory,
        Credentials agent,
        String credentialsFile,
        @Nullable Credentials replication,
        Map<String, String> renamedCommands,
        @Nullable TlsSettings tls,
        ServerLimits limits,
        Path stateDirectory,
        boolean proving)
        implements EngineSettings {
    private static final Pattern COMMAND = Pattern.compile("[^\\s\"']{1,200}");

    /** Reads the section {@code server}, and notes each mistake there. */
    public static RedisSettings read(Section section, Surroundings around) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = Credentials.read(section, "credentials-file", agentFile);
        Credentials replication = section.has("replication-credentials-file")
                ? Credentials.read(
                        section, "replication-credentials-file", section.path("replication-credentials-file"))
                : null;
        return new RedisSettings(
                around.address(),
                section.has("socket") ? section.path("socket") : null,
                section.has("data-directory") ? section.path("data-directory") : null,
                agent,
                agentFile.toString(),
                replication,
                renamedCommands(section),
                TlsSettings.read(section.section("tls")),
                ServerLimits.read(section, around.timing()),
                around.stateDirectory(),
                around.proving());
    }

    private static Map<String, String> renamedCommands(Section section) {
        Map<String, String> names = new TreeMap<>();
        section.stringMap("renamed-commands").forEach((usual, present) -> {
            String command = usual.toUpperCase(Locale.ROOT);
            section.check(
                    Account.COMMANDS.contains(command),
                    "renamed-commands",
                    usual,
                    "must be one that the agent uses: " + String.join(", ", Account.COMMANDS));
            section.check(
                    COMMAND.matcher(present).matches(),
                    "renamed-commands",
                    "'" + present + "' for " + usual,
                    "must be the server's name of it: the agent can't do without");
            names.put(command, present);
        });
        return names;
    }

    @Override
    public Engine open() {
        return new RedisEngine(this);
    }

    /**
     * The account that replicas log in with; empty for the default user.
     *
     * @param live what {@code CONFIG GET masteruser} says, among others
     */
    String masterUser(Map<String, String> live) {
        return replication != null ? replication.user() : live.getOrDefault("masteruser", "");
    }

    /**
     * The password that replicas log in with; empty for none.
     *
     * @param live what {@code CONFIG GET masterauth} says, among others
     */
    String masterPassword(Map<String, String> live) {
        return replication != null ? replication.password() : live.getOrDefault("masterauth", "");
    }

    /** A description without the passwords. */
    @Override
    public String toString() {
        return agent.user() + " at " + address;
    }
}
