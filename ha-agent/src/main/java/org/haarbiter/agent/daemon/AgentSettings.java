package org.haarbiter.agent.daemon;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchEngine;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.mysql.MariadbEngine;
import org.haarbiter.agent.engine.mysql.MysqlEngine;
import org.haarbiter.agent.engine.mysql.MysqlSettings;
import org.haarbiter.agent.engine.mysql.RebuildSettings;
import org.haarbiter.agent.engine.mysql.ReplicationTls;
import org.haarbiter.agent.engine.redis.RedisEngine;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.settings.Section;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.settings.SettingsReader;
import org.haarbiter.settings.Timing;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * All settings of an agent, from one file.
 *
 * @param identity the member that the agent speaks for
 * @param masters the address at which each master listens for agents
 * @param stateDirectory the directory in which the agent remembers the newest epoch
 * @param metrics the address at which Prometheus reads the agent's metrics; null for none
 * @param health the address at which load balancers ask for this server's health; null for none
 * @param timing the intervals and time limits; the same as the masters'
 * @param server the server's engine, and how to reach the server
 * @param tls the TLS settings towards the masters; null for plain connections, only on loopback or a private network
 */
public record AgentSettings(
        Identity identity,
        List<Endpoint> masters,
        Path stateDirectory,
        @Nullable Endpoint metrics,
        @Nullable Endpoint health,
        Timing timing,
        Server server,
        @Nullable TlsSettings tls) {

    /** Elasticsearch's rule for names, without what would have to be escaped in a URL or in JSON. */
    private static final Pattern INDEX = Pattern.compile("[a-z0-9][a-z0-9._-]{0,254}");

    private static final Pattern COMMAND = Pattern.compile("[^\\s\"']{1,200}");

    /**
     * The least default time after which a Java server counts as hung. Garbage collection stalls it for longer than other servers are
     * given.
     */
    private static final int LEAST_HUNG_JVM_MILLIS = 1_500;

    /**
     * The default time for which a server may be busy. A script or a KEYS of some seconds is a nuisance, and so is a switch because of
     * it.
     */
    private static final int USUAL_BUSY_MILLIS = 10_000;

    /**
     * The least default time for fencing a cluster. A fence is two changes of the cluster's state, each of 150 to 400 ms under load. A
     * node that isn't told in time is killed.
     */
    private static final int CLUSTER_FENCE_MILLIS = 1_200;

    private enum EngineKind {
        MYSQL,
        MARIADB,
        REDIS,
        ELASTICSEARCH
    }

    /** The engines there are, each with what it needs. */
    public sealed interface Server {
        /** Starts an engine, which its caller closes. */
        Engine open();

        /** MySQL 8.4 or newer. */
        record Mysql(MysqlSettings settings) implements Server {
            @Override
            public Engine open() {
                return new MysqlEngine(settings);
            }
        }

        /** MariaDB 10.11 or newer. */
        record Mariadb(MysqlSettings settings) implements Server {
            @Override
            public Engine open() {
                return new MariadbEngine(settings);
            }
        }

        /** Redis 7.0 or newer, or Valkey. */
        record Redis(RedisSettings settings) implements Server {
            @Override
            public Engine open() {
                return new RedisEngine(settings);
            }
        }

        /** Elasticsearch 8 or newer. */
        record Elasticsearch(ElasticsearchSettings settings) implements Server {
            @Override
            public Engine open() {
                return new ElasticsearchEngine(settings);
            }
        }
    }

    /** Copies the masters. */
    public AgentSettings {
        masters = List.copyOf(masters);
    }

    /**
     * Reads the file.
     *
     * @throws SettingsException with every mistake
     */
    public static AgentSettings read(Path file) {
        return SettingsReader.file(file).read(AgentSettings::from);
    }

    static AgentSettings from(Section root) {
        Endpoint address = root.endpoint("address");
        Section times = root.section("timing");
        Timing given = Timing.read(times);
        Section tls = root.section("tls");
        String group = root.groupName("group");
        Path stateDirectory = root.path("state-directory");
        TlsSettings tlsSettings = TlsSettings.ofArbiter(tls, null);
        EngineKind kind = root.oneOf("engine", EngineKind.class);
        Timing timing = kind == EngineKind.ELASTICSEARCH && !times.has("fence-budget-millis")
                ? given.withFenceBudgetMillis(Math.max(CLUSTER_FENCE_MILLIS, given.fenceBudgetMillis()))
                : given;
        // Before the server's: an engine's settings may refuse what stands in for a mistake, and nothing after them is
        // looked at.
        Identity identity = new Identity(
                group,
                root.name("member"),
                root.name("site"),
                address,
                root.endpoint("agent-address"),
                root.flag("electable", true));
        List<Endpoint> masters = root.endpoints("masters", 1, 9);
        Endpoint metrics = root.has("metrics") ? root.endpoint("metrics") : null;
        Endpoint health = root.has("health") ? root.endpoint("health") : null;
        Section section = root.section("server");
        Server server = switch (kind) {
            case MYSQL -> new Server.Mysql(sql(section, address, timing, stateDirectory, tlsSettings));
            case MARIADB -> new Server.Mariadb(sql(section, address, timing, stateDirectory, tlsSettings));
            case REDIS -> new Server.Redis(redis(section, address, timing, stateDirectory, tls.given()));
            case ELASTICSEARCH -> new Server.Elasticsearch(elasticsearch(section, address, timing, tls.given()));
        };
        return new AgentSettings(identity, masters, stateDirectory, metrics, health, timing, server, tlsSettings);
    }

    private static RedisSettings redis(
            Section section, Endpoint address, Timing timing, Path stateDirectory, boolean proving) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = credentials(section, "credentials-file", agentFile);
        Credentials replication = section.has("replication-credentials-file")
                ? credentials(section, "replication-credentials-file", section.path("replication-credentials-file"))
                : null;
        return new RedisSettings(
                address,
                section.has("socket") ? section.path("socket") : null,
                section.has("data-directory") ? section.path("data-directory") : null,
                agent.user(),
                agent.password(),
                agentFile.toString(),
                replication == null ? null : replication.user(),
                replication == null ? null : replication.password(),
                renamedCommands(section),
                TlsSettings.read(section.section("tls")),
                Math.max(100, timing.hungMillis()),
                section.intAt("busy-millis", Math.max(USUAL_BUSY_MILLIS, 4 * timing.hungMillis()), 100, 600_000),
                section.intAt("disk-millis", 4 * Math.max(100, timing.hungMillis()), 100, 600_000),
                timing.watchMillis(),
                stateDirectory,
                proving);
    }

    private static Map<String, String> renamedCommands(Section section) {
        Map<String, String> names = new TreeMap<>();
        section.stringMap("renamed-commands").forEach((usual, present) -> {
            String command = usual.toUpperCase(Locale.ROOT);
            section.check(
                    RedisSettings.commands().contains(command),
                    "renamed-commands",
                    usual,
                    "must be one that the agent uses: " + String.join(", ", RedisSettings.commands()));
            section.check(
                    COMMAND.matcher(present).matches(),
                    "renamed-commands",
                    "'" + present + "' for " + usual,
                    "must be the server's name of it: the agent can't do without");
            names.put(command, present);
        });
        return names;
    }

    private static ElasticsearchSettings elasticsearch(
            Section section, Endpoint address, Timing timing, boolean proving) {
        Credentials agent = section.has("credentials-file")
                ? credentials(section, "credentials-file", section.path("credentials-file"))
                : null;
        return new ElasticsearchSettings(
                address,
                agent == null ? null : agent.user(),
                agent == null ? null : agent.password(),
                section.has("ca-file") ? section.path("ca-file") : null,
                section.strings("aliases", 1, 100, INDEX, "names of aliases, in lower case"),
                section.string("checkpoint-index", "ha-checkpoint", INDEX, "a name of an index, in lower case"),
                section.intAt("hung-millis", Math.max(LEAST_HUNG_JVM_MILLIS, timing.hungMillis()), 100, 600_000),
                section.intAt("election-millis", 4 * Math.max(500, timing.silenceMillis()), 100, 600_000),
                timing.watchMillis(),
                proving);
    }

    private static MysqlSettings sql(
            Section section, Endpoint address, Timing timing, Path stateDirectory, @Nullable TlsSettings tls) {
        Path agentFile = section.path("credentials-file");
        Credentials agent = credentials(section, "credentials-file", agentFile);
        Credentials replication =
                credentials(section, "replication-credentials-file", section.path("replication-credentials-file"));
        return new MysqlSettings(
                section.path("socket"),
                address,
                section.path("data-directory"),
                agent.user(),
                agent.password(),
                agentFile.toString(),
                replication.user(),
                replication.password(),
                replicationTls(section),
                Math.max(100, timing.hungMillis()),
                section.intAt("busy-millis", Math.max(USUAL_BUSY_MILLIS, 4 * timing.hungMillis()), 100, 600_000),
                section.intAt("disk-millis", 4 * Math.max(100, timing.hungMillis()), 100, 600_000),
                timing.watchMillis(),
                rebuild(section, stateDirectory, tls));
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

    private static Credentials credentials(Section section, String key, Path file) {
        try {
            return Credentials.read(file);
        } catch (SettingsException e) {
            section.check(false, key, file, "must hold 'user' and 'password': " + e.getMessage());
            return new Credentials("?", "?");
        }
    }
}
