package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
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
 * @param socket the server's Unix socket
 * @param address where clients and replicas reach the server
 * @param dataDirectory the server's data directory; the agent writes a small file there each second, to see that the disk answers
 * @param agent the agent's account on the server
 * @param credentialsFile the file that holds user and password, for messages only
 * @param replication the account that replicas log in with at their source
 * @param replicationTls how replicas connect to their source
 * @param limits how long the agent is patient with the server
 * @param rebuild how the server's data can be replaced
 * @param manageEvents true if the operator wants the agent to enable replicated events on a new primary, and on MariaDB to run the
 *     primary's event scheduler
 */
public record MysqlSettings(
        Path socket,
        Endpoint address,
        Path dataDirectory,
        Credentials agent,
        String credentialsFile,
        Credentials replication,
        ReplicationTls replicationTls,
        ServerLimits limits,
        RebuildSettings rebuild,
        boolean manageEvents) {

    /** The settings as those of a MySQL server, 8.4 or newer. */
    public record Mysql(MysqlSettings settings) implements EngineSettings {
        @Override
        public Engine open() {
            return new MysqlEngine(settings);
        }
    }

    /** The settings as those of a MariaDB server, 10.11 or newer. */
    public record Mariadb(MysqlSettings settings) implements EngineSettings {
        @Override
        public Engine open() {
            return new MariadbEngine(settings);
        }
    }

    /** Reads the section {@code server}, and notes each mistake there. */
    public static MysqlSettings read(Section section, Surroundings around) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = Credentials.read(section, "credentials-file", agentFile);
        Credentials replication =
                Credentials.read(section, "replication-credentials-file", section.path("replication-credentials-file"));
        return new MysqlSettings(
                section.path("socket"),
                around.address(),
                section.path("data-directory"),
                agent,
                agentFile.toString(),
                replication,
                replicationTls(section),
                ServerLimits.read(section, around.timing()),
                rebuild(section, around.stateDirectory(), around.tls()),
                section.flag("manage-events", false));
    }

    private static RebuildSettings rebuild(Section section, Path stateDirectory, @Nullable TlsSettings tls) {
        String stop = section.has("stop-command") ? section.string("stop-command") : null;
        String start = section.has("start-command") ? section.string("start-command") : null;
        section.check(
                stop == null || start != null,
                "stop-command",
                String.valueOf(stop),
                "must be given together with start-command: a server that is stopped must be started again");
        return new RebuildSettings(
                stateDirectory,
                section.has("tools-directory") ? section.path("tools-directory") : null,
                stop,
                start,
                section.intAt("copy-port", 0, 1, 65_535),
                tls);
    }

    private static ReplicationTls replicationTls(Section section) {
        ReplicationTls.Mode mode = section.oneOf(
                "replication-tls",
                section.has("replication-ca-file") ? ReplicationTls.Mode.VERIFIED : ReplicationTls.Mode.SERVER_DEFAULT);
        boolean verified = mode == ReplicationTls.Mode.VERIFIED;
        // The server reads it, which may see another root directory than the agent: no path of this file's.
        String file = section.string("replication-ca-file", "");
        boolean fits = verified != file.isEmpty();
        section.check(
                fits, "replication-ca-file", file, "must be given with replication-tls: verified, and only with it");
        return fits ? new ReplicationTls(mode, verified ? file : null) : ReplicationTls.NONE;
    }

    /** A description without the passwords. */
    @Override
    public String toString() {
        return agent.user() + " at " + socket + " of " + address;
    }
}
