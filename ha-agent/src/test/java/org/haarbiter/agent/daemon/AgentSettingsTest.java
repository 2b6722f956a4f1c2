package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.haarbiter.agent.engine.elasticsearch.ElasticsearchSettings;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.redis.RedisClusterSettings;
import org.haarbiter.agent.engine.redis.RedisSettings;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AgentSettingsTest {
    private static final String COMMON = """
            group: cache-0001
            member: cache-0001-a
            site: north
            address: "10.0.1.21:6379"
            agent-address: "10.0.1.21:7401"
            masters: ["10.0.1.11:7201"]
            state-directory: state
            timing: {profile: normal}
            allow-plaintext: true
            """;

    @TempDir
    Path directory;

    @BeforeEach
    void credentials() throws IOException {
        credentials("agent.yaml", "ha_agent");
        credentials("replication.yaml", "repl");
    }

    private void credentials(String name, String user) throws IOException {
        Path file = directory.resolve(name);
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(file, "user: " + user + "\npassword: secret\n");
    }

    private AgentSettings read(String text) throws IOException {
        Path file = directory.resolve("agent-settings.yaml");
        Files.writeString(file, COMMON + text);
        return AgentSettings.read(file);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "mysql\nserver: {socket: s, data-directory: d, replication-credentials-file: replication.yaml,",
                "mariadb\nserver: {socket: s, data-directory: d, replication-credentials-file: replication.yaml,",
                "redis\nserver: {replication-credentials-file: replication.yaml,",
                "redis-cluster\nserver: {",
                "elasticsearch\nserver: {aliases: [orders],"
            })
    void onlyListenersAndLogChangeWithoutRestart(String engine) throws IOException {
        String text = "engine: " + engine + " credentials-file: agent.yaml}\n";
        AgentSettings running = read(text);
        assertThat(read(text + "metrics: \"10.0.1.21:9101\"\nlog: {level: debug}\n")
                        .needsNoRestartFrom(running))
                .isTrue();
        assertThat(read(text + "electable: false\n").needsNoRestartFrom(running))
                .isFalse();
        String file = engine.contains("replication") ? "replication.yaml" : "agent.yaml";
        Files.writeString(
                directory.resolve(file),
                Files.readString(directory.resolve(file)).replace("secret", "new"));
        assertThat(read(text).needsNoRestartFrom(running)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({
        "10.9.0.21:9111, 10.9.0.21:9111",
        "0.0.0.0:9111, 10.0.1.21:9111",
        "[::]:9111, 10.0.1.21:9111",
        "127.0.0.1:9111, null"
    })
    void advertisesMetricsThatOtherHostsCanRead(String listen, String advertised) throws IOException {
        AgentSettings settings =
                read("engine: redis\nserver: {credentials-file: agent.yaml}\nmetrics: \"" + listen + "\"\n");

        assertThat(String.valueOf(settings.advertisedMetrics())).isEqualTo(advertised);
    }

    private RedisSettings redis(String text) throws IOException {
        return (RedisSettings) read(text).server();
    }

    @Test
    void redisRequiresOnlyCredentials() throws IOException {
        RedisSettings settings = redis("engine: redis\nserver: {credentials-file: agent.yaml}\n");
        assertThat(settings.address()).hasToString("10.0.1.21:6379");
        assertThat(settings.agent().user()).isEqualTo("ha_agent");
        assertThat(settings.socket()).isNull();
        assertThat(settings.dataDirectory()).isNull();
        assertThat(settings.replication()).isNull();
        assertThat(settings.tls()).isNull();
        assertThat(settings.toString()).doesNotContain("secret");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            redis         | "10.0.1.100/24"         | without a prefix length
            redis         | "10.0.1.300"            | 10.0.1.300 (must be a unicast IP address
            redis         | "fe80::1"               | not link-local
            redis         | "10.0.1.21"             | must differ from address
            redis         | "fd00::1", "fd00:0::1"  | must be listed only once
            elasticsearch | "10.0.1.100"            | not supported for engine elasticsearch
            """)
    void rejectsInvalidVirtualIps(String engine, String addresses, String message) {
        assertThatThrownBy(() -> read("engine: " + engine + "\nserver: {credentials-file: agent.yaml}\nvirtual-ips: ["
                        + addresses + "]\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContainingAll("virtual-ips", message);
    }

    @Test
    void readsAllRedisSettings() throws IOException {
        RedisSettings settings = redis("""
                engine: redis
                server:
                  credentials-file: agent.yaml
                  replication-credentials-file: replication.yaml
                  socket: /run/redis/redis-server.sock
                  data-directory: /var/lib/redis
                  disk-timeout-millis: 4000
                  tls: {certificate: a.crt, key: a.key, ca: ca.crt}
                """);
        assertThat(settings.socket()).hasToString("/run/redis/redis-server.sock");
        assertThat(settings.dataDirectory()).hasToString("/var/lib/redis");
        assertThat(settings.replication()).isEqualTo(new Credentials("repl", "secret"));
        assertThat(settings.timeouts().diskTimeoutMillis()).isEqualTo(4_000);
        assertThat(settings.tls()).isNotNull();
    }

    @Test
    void readsHealthAddress() throws IOException {
        String server = "engine: redis\nserver: {credentials-file: agent.yaml}\n";
        assertThat(read(server).health()).isNull();
        assertThat(read("health: \"10.0.1.21:9201\"\n" + server).health()).hasToString("10.0.1.21:9201");
        assertThatThrownBy(() -> read("health: 9201\n" + server))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("health: ");
    }

    /** The setting is commented out in the samples. */
    @ParameterizedTest
    @ValueSource(strings = {"ha-agent.yaml", "ha-agent-redis.yaml", "ha-agent-elasticsearch.yaml"})
    void samplesIncludeHealthAddress(String sample) throws IOException {
        String line = Files.readString(Path.of("../conf/agent", sample))
                .lines()
                .filter(l -> l.startsWith("#health:"))
                .findFirst()
                .orElseThrow();
        String server = "engine: redis\nserver: {credentials-file: agent.yaml}\n";
        assertThat(read(line.substring(1) + "\n" + server).health()).isNotNull();
    }

    @Test
    void plaintextBeyondLoopbackNeedsTheSetting() throws IOException {
        String exposed =
                COMMON.replace("allow-plaintext: true", "engine: redis\nserver: {credentials-file: agent.yaml}");
        Path file = directory.resolve("plain.yaml");
        for (String host : List.of("10.0.1.21", "10.0.1.11")) {
            assertThatThrownBy(() -> AgentSettings.read(Files.writeString(file, exposed.replace(host, "127.0.0.1"))))
                    .hasMessageContainingAll("tls: missing", "'allow-plaintext: true'");
        }
        assertThat(AgentSettings.read(Files.writeString(file, exposed.replace("10.0.1.", "127.0.0.")))
                        .tls())
                .isNull();
    }

    @Test
    void reportsAllErrorsAtOnce() {
        assertThatThrownBy(() -> read("engine: redis\nserver: {credentials-file: none.yaml, backup-port: 7404}\n"))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("credentials-file")
                .hasMessageContaining("backup-port");
    }

    @Test
    void readsSqlEnginesAndRejectsUnknownEngine() throws IOException {
        String server = """
                server:
                  socket: /run/mysqld/mysqld.sock
                  data-directory: /var/lib/mysql
                  credentials-file: agent.yaml
                  replication-credentials-file: replication.yaml
                """;
        assertThat(read("engine: mysql\n" + server).server())
                .isInstanceOfSatisfying(
                        SqlEngineSettings.class,
                        sql -> assertThat(sql.dialect()).isEqualTo(SqlDialect.MYSQL));
        assertThat(read("engine: mariadb\n" + server).server())
                .isInstanceOfSatisfying(
                        SqlEngineSettings.class,
                        sql -> assertThat(sql.dialect()).isEqualTo(SqlDialect.MARIADB));
        assertThatThrownBy(() -> read("engine: oracle\n" + server))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("redis");
    }

    /** The samples list every key; paths and credentials are placeholders. */
    @Test
    void readsRedisSample() throws IOException {
        String sample = Files.readString(Path.of("../conf/agent/ha-agent-redis.yaml"))
                .replace(
                        "/etc/ha-arbiter/agent-credentials.yaml",
                        directory.resolve("agent.yaml").toString())
                .replace(
                        "# replication-credentials-file: /etc/ha-arbiter/replication-credentials.yaml",
                        "replication-credentials-file: " + directory.resolve("replication.yaml"));
        Path file = directory.resolve("sample.yaml");
        Files.writeString(file, sample);
        assertThat(AgentSettings.read(file).server()).isInstanceOf(RedisSettings.class);
    }

    @Test
    void readsRedisClusterSampleAndRejectsHostName() throws IOException {
        String sample = Files.readString(Path.of("../conf/agent/ha-agent-redis-cluster.yaml"))
                .replace(
                        "/etc/ha-arbiter/agent-credentials.yaml",
                        directory.resolve("agent.yaml").toString());
        Path file = Files.writeString(directory.resolve("sample.yaml"), sample);
        assertThat(AgentSettings.read(file).server()).isInstanceOf(RedisClusterSettings.class);

        Files.writeString(file, sample.replace("10.0.1.21:6379", "cache1:6379"));
        assertThatThrownBy(() -> AgentSettings.read(file))
                .hasMessageContaining("cache1:6379")
                .hasMessageContaining("IP address");
    }

    @Test
    void readsElasticsearchSampleAndValidatesAliases() throws IOException {
        String sample = Files.readString(Path.of("../conf/agent/ha-agent-elasticsearch.yaml"));
        Path file = directory.resolve("sample.yaml");
        Files.writeString(file, sample);
        AgentSettings settings = AgentSettings.read(file);
        assertThat(settings.server()).isInstanceOf(ElasticsearchSettings.class);
        assertThat(settings.timing().fenceBudgetMillis()).isEqualTo(1_200);
        Files.writeString(file, sample.replace("{profile: normal}", "{profile: fast}"));
        assertThat(AgentSettings.read(file).timing().fenceBudgetMillis()).isEqualTo(499);
        Files.writeString(file, sample.replace("{profile: normal}", "{profile: normal, fence-budget-millis: 300}"));
        assertThat(AgentSettings.read(file).timing().fenceBudgetMillis()).isEqualTo(300);
        Files.writeString(
                file, sample.replace("  # ca-file: /etc/ha-arbiter/elasticsearch-ca.crt", "  ca-file: nodes.crt"));
        assertThat(AgentSettings.read(file).server())
                .isInstanceOfSatisfying(
                        ElasticsearchSettings.class,
                        server -> assertThat(server.ca()).isEqualTo(directory.resolve("nodes.crt")));
        Files.writeString(file, sample.replace("[orders]", "[Orders]"));
        assertThatThrownBy(() -> AgentSettings.read(file))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("aliases: Orders (must be")
                .hasMessageContaining("lower case");
    }
}
