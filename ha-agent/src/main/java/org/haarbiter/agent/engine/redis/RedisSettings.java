package org.haarbiter.agent.engine.redis;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * The settings for reaching the server, and its time limits.
 *
 * @param address where clients, replicas and the agent reach the server
 * @param socket the server's Unix socket, by which its process is found; null to find the process by what the server says
 * @param dataDirectory the server's directory as the agent sees it; null for the directory that the server names
 * @param user the agent's account on the server
 * @param password that account's password
 * @param credentialsFile the file that holds user and password, for messages only
 * @param replicationUser the account that replicas log in with at their source; null if the servers' own configuration names it
 * @param replicationPassword that account's password; null as above
 * @param renamedCommands the server's names for the commands that the agent uses, by their usual names
 * @param tls the TLS settings for the agent's connections to the server; null for plain connections
 * @param hungMillis the server counts as hung when it has answered nothing for so long, at least 100 ms
 * @param busyMillis the same limit for a server that is working meanwhile, as its processor time shows; at least 100 ms
 * @param diskMillis the disk counts as hung when a 4 KiB write has taken so long, at least 100 ms
 * @param watchMillis how often the process is checked, 1 to 1000 ms
 * @param stateDirectory the agent's own directory, where it notes that a rebuild is under way
 * @param proving true if the agent authenticates itself to the masters, so that its server should be as careful
 */
public record RedisSettings(
        Endpoint address,
        @Nullable Path socket,
        @Nullable Path dataDirectory,
        String user,
        String password,
        String credentialsFile,
        @Nullable String replicationUser,
        @Nullable String replicationPassword,
        Map<String, String> renamedCommands,
        @Nullable TlsSettings tls,
        int hungMillis,
        int busyMillis,
        int diskMillis,
        int watchMillis,
        Path stateDirectory,
        boolean proving) {

    /** Checks the numbers; throws {@link IllegalArgumentException} with the offending value. */
    public RedisSettings {
        atLeast("hung-millis", hungMillis, 100);
        atLeast("busy-millis", busyMillis, 100);
        atLeast("disk-millis", diskMillis, 100);
        atLeast("watch-millis", watchMillis, 1);
    }

    private static void atLeast(String name, int value, int least) {
        if (value < least) {
            throw new IllegalArgumentException(name + ": " + value + " (must be at least " + least + ")");
        }
    }

    /**
     * The account that replicas log in with; empty for the default user.
     *
     * @param live what {@code CONFIG GET masteruser} says, among others
     */
    String masterUser(Map<String, String> live) {
        return replicationUser != null ? replicationUser : live.getOrDefault("masteruser", "");
    }

    /**
     * The password that replicas log in with; empty for none.
     *
     * @param live what {@code CONFIG GET masterauth} says, among others
     */
    String masterPassword(Map<String, String> live) {
        return replicationPassword != null ? replicationPassword : live.getOrDefault("masterauth", "");
    }

    /** Commands that a server can have under other names. */
    public static List<String> commands() {
        return Account.COMMANDS;
    }

    /** A description without the passwords. */
    @Override
    public String toString() {
        return user + " at " + address;
    }
}
