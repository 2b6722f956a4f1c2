package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import org.haarbiter.words.Endpoint;

/**
 * The settings for reaching the server, and its time limits.
 *
 * @param socket the server's Unix socket
 * @param address where clients and replicas reach the server
 * @param dataDirectory the server's data directory; the agent writes a small file there each second, to see that the disk answers
 * @param user the agent's account on the server
 * @param password that account's password
 * @param credentialsFile the file that holds user and password, for messages only
 * @param replicationUser the account that replicas log in with at their source
 * @param replicationPassword that account's password
 * @param replicationTls how replicas connect to their source
 * @param hungMillis the server counts as hung when it has answered nothing for so long, at least 100 ms
 * @param busyMillis the same limit for a server that is working meanwhile, as its processor time shows; at least 100 ms
 * @param diskMillis the disk counts as hung when a 4 KiB write has taken so long, at least 100 ms
 * @param watchMillis how often the process is checked, 1 to 1000 ms
 * @param rebuild how the server's data can be replaced
 */
public record MysqlSettings(
        Path socket,
        Endpoint address,
        Path dataDirectory,
        String user,
        String password,
        String credentialsFile,
        String replicationUser,
        String replicationPassword,
        ReplicationTls replicationTls,
        int hungMillis,
        int busyMillis,
        int diskMillis,
        int watchMillis,
        RebuildSettings rebuild) {

    /** Checks the numbers; throws {@link IllegalArgumentException} with the offending value. */
    public MysqlSettings {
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

    /** A description without the passwords. */
    @Override
    public String toString() {
        return user + " at " + socket + " of " + address;
    }
}
